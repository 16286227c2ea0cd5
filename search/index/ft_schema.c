/* ft_schema.c - reads the definition of an index (see ft_schema.h); fields are in ft_field.c.
 *
 * The readers allocate from the schema's own work and fail there; the public functions pass the
 * error on to their caller's.
 */
#include "search/index/ft_schema.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/built.h"
#include "search/base/ft_expression.h"
#include "search/base/ft_words.h"
#include "search/index/ft_field.h"
#include "search/index/ft_segment.h"

#define STOPWORDS_MAX 1024u
#define CHINESE_RULES_VERSION 1u /* rises when FT_CHINESE_WORDS gives other words */
#define SYNONYMS_MAX 65536u
/* Words grow when they are folded, and the schema's memory must hold all that were accepted. */
#define SYNONYM_BYTES_MAX (FT_MEMORY_MAX / 4)

static const char *const english_stopwords[] = {"a", "an", "and", "are", "as", "at", "be", "but",
    "by", "for", "if", "in", "into", "is", "it", "no", "not", "of", "on", "or", "such", "that",
    "the", "their", "then", "there", "these", "they", "this", "to", "was", "will", "with"};

static int
compare_texts(const void *a, const void *b)
{
    return ft_text_compare(*(const struct ft_text *)a, *(const struct ft_text *)b);
}

/* ---- options of the index ---- */

static bool
read_texts(
    struct ft_args *a, const char *option, uint32_t most, struct ft_text **texts, uint32_t *count)
{
    struct ft_args list;
    if (!ft_args_list(a, option, &list))
        return false;
    if (list.count > most)
        return ft_fail(a->work, "%s takes at most %u words", option, most);
    if (!(*texts = ft_alloc(a->work, list.count, sizeof **texts)))
        return false;
    for (*count = 0; ft_args_left(&list); ++*count) {
        (*texts)[*count] = ft_args_next(&list);
        if (!ft_keep(a->work, &(*texts)[*count]))
            return false;
    }
    return true;
}

static bool
fold_stopwords(struct ft_schema *s)
{
    for (uint32_t i = 0; i < s->stopword_count; i++)
        if (!ft_keep_folded(&s->memory, ft_schema_word_rules(s, s->language), &s->stopwords[i]))
            return false;
    qsort(s->stopwords, s->stopword_count, sizeof *s->stopwords, compare_texts);
    return true;
}

static bool
read_kept(struct ft_args *a, const char *option, struct ft_text *text)
{
    return ft_args_text(a, option, text) && ft_keep(a->work, text);
}

static bool
read_index_option(struct ft_schema *s, struct ft_args *a)
{
    struct ft_work *w = a->work;
    struct ft_text word;
    const struct ft_flag flags[] = {{"NOOFFSETS", &s->no_offsets}, {"NOHL", &s->no_highlight},
        {"NOFREQS", &s->no_freqs}, {"NOFIELDS", &s->no_fields},
        {"MAXTEXTFIELDS", &s->max_text_fields}, {"SKIPINITIALSCAN", &s->skip_initial_scan},
        {"UNICODEWORDS", &s->unicode_words}, {"ASYNC", NULL}, {0}};
    if (ft_args_take_flag(a, flags))
        return true;
    if (ft_args_take(a, "ON")) {
        if (!ft_args_text(a, "ON", &word))
            return false;
        s->on_json = ft_text_is(word, "JSON");
        return s->on_json || ft_text_is(word, "HASH") ||
            ft_fail(w, "Invalid rule type: %.*s", FT_SHOW(word));
    }
    if (ft_args_take(a, "PREFIX"))
        return read_texts(a, "PREFIX", FT_PREFIXES_MAX, &s->prefixes, &s->prefix_count);
    if (ft_args_take(a, "STOPWORDS")) {
        s->has_stopwords = true;
        return read_texts(a, "STOPWORDS", STOPWORDS_MAX, &s->stopwords, &s->stopword_count);
    }
    if (ft_args_take(a, "FILTER"))
        return read_kept(a, "FILTER", &s->filter_text);
    if (ft_args_take(a, "LANGUAGE")) {
        s->has_language = true;
        return ft_args_text(a, "LANGUAGE", &word) &&
            (ft_language_find(word, &s->language) ||
                ft_fail(w, "Invalid language: `%.*s` is not supported", FT_SHOW(word)));
    }
    if (ft_args_take(a, "LANGUAGE_FIELD"))
        return read_kept(a, "LANGUAGE_FIELD", &s->language_field.identifier);
    if (ft_args_take(a, "SCORE_FIELD"))
        return read_kept(a, "SCORE_FIELD", &s->score_field.identifier);
    if (ft_args_take(a, "SCORE"))
        return ft_args_text(a, "SCORE", &word) &&
            ((ft_number_read(word, &s->score) && s->score >= 0 && s->score <= 1) ||
                ft_fail(w, "Invalid score"));
    if (ft_args_take(a, "INDEXALL"))
        return (s->index_all = ft_args_take(a, "ENABLE")) || ft_args_take(a, "DISABLE") ||
            ft_fail(w, "Invalid argument for `INDEXALL`, use ENABLE/DISABLE");
    static const char *const left_out[] = {"TEMPORARY", "PAYLOAD_FIELD", "NOSCOREIDX", NULL};
    const int refused = ft_args_try_choice(a, left_out);
    if (refused >= 0)
        return ft_fail_unsupported(w, left_out[refused]);
    word = ft_args_next(a);
    return ft_fail(w, "Unknown argument `%.*s`", FT_SHOW(word));
}

static bool
set_defaults(struct ft_schema *s)
{
    static struct ft_text all_keys = {"", 0};
    if (!s->prefix_count) {
        s->prefixes = &all_keys;
        s->prefix_count = 1;
    }
    if (!s->has_stopwords) {
        s->stopword_count = sizeof english_stopwords / sizeof *english_stopwords;
        if (!(s->stopwords = ft_alloc(&s->memory, s->stopword_count, sizeof *s->stopwords)))
            return false;
        for (uint32_t i = 0; i < s->stopword_count; i++)
            s->stopwords[i] = (struct ft_text){english_stopwords[i], strlen(english_stopwords[i])};
    } else if (!fold_stopwords(s)) {
        return false;
    }
    for (uint32_t i = 0; i < s->stopword_count; i++)
        if (s->stopwords[i].len > s->stopword_len_max)
            s->stopword_len_max = s->stopwords[i].len;
    return true;
}

/* Each use of a property in FILTER is an input of its own. */
static bool
add_filter_input(void *schema, struct ft_text name, uint32_t *slot)
{
    struct ft_schema *s = schema;
    const struct ft_field *field = ft_schema_field(s, name);
    if (s->filter_input_count == FT_FIELDS_MAX)
        return ft_fail(&s->memory, "FILTER uses more than %u properties", FT_FIELDS_MAX);
    s->filter_inputs = ft_grow(
        &s->memory, s->filter_inputs, s->filter_input_count, sizeof *s->filter_inputs);
    if (!s->filter_inputs)
        return false;
    *slot = s->filter_input_count++;
    struct ft_filter_input *input = &s->filter_inputs[*slot];
    input->locator = field ? field->locator : (struct ft_locator){name, NULL};
    input->is_numeric = field && field->type == FT_TYPE_NUMERIC;
    return field || !s->on_json || ft_locator_compile(&input->locator, &s->memory);
}

static bool
compile_rules(struct ft_schema *s)
{
    struct ft_locator *locators[] = {&s->language_field, &s->score_field};
    for (size_t i = 0; s->on_json && i < 2; i++)
        if (locators[i]->identifier.bytes && !ft_locator_compile(locators[i], &s->memory))
            return false;
    struct ft_scope scope = {.resolve = add_filter_input, .arg = s, .missing_is_false = true};
    if (s->filter_text.bytes)
        s->filter = ft_expression_read(s->filter_text, &scope, &s->memory);
    return !s->memory.stop;
}

/* ---- fields ---- */

static bool
add_fields(struct ft_schema *s, struct ft_args *a)
{
    if (!ft_args_left(a))
        return ft_fail(a->work, "Fields arguments are missing");
    while (ft_args_left(a)) {
        struct ft_field field = {.number = s->field_count, .text_number = s->text_field_count};
        if (!ft_field_read(&field, s->on_json, a))
            return false;
        if (ft_schema_field(s, field.name))
            return ft_fail(a->work, "Duplicate field in schema - %.*s", FT_SHOW(field.name));
        if (s->field_count == FT_FIELDS_MAX)
            return ft_fail(a->work, "Schema is limited to %u fields", FT_FIELDS_MAX);
        if (field.type == FT_TYPE_TEXT && s->text_field_count++ == FT_TEXT_FIELDS_MAX)
            return ft_fail(a->work, "Schema is limited to %u TEXT fields", FT_TEXT_FIELDS_MAX);
        if (!(s->fields = ft_grow(a->work, s->fields, s->field_count, sizeof field)))
            return false;
        s->fields[s->field_count++] = field;
    }
    return true;
}

static bool
set_format(struct ft_schema *s)
{
    uint32_t fingerprint;
    if (!ft_words_fingerprint(s->language, &fingerprint, &s->memory))
        return false;
    if (s->language == FT_CHINESE || s->language_field.identifier.bytes)
        fingerprint ^= ft_chinese_version() ^ CHINESE_RULES_VERSION << 24;
    fingerprint ^= !BUILT_WITH_GEOS; /* such a build indexes shapes without checking them */
    s->format = (uint64_t)fingerprint << 32 | FT_SEGMENT_FORMAT;
    return true;
}

static bool
read_definition(struct ft_schema *s, struct ft_args *a)
{
    while (!ft_args_take(a, "SCHEMA")) {
        if (!ft_args_left(a))
            return ft_fail(a->work, "No schema found");
        if (!read_index_option(s, a))
            return false;
    }
    return set_defaults(s) && add_fields(s, a) && compile_rules(s) && set_format(s);
}

struct ft_schema *
ft_schema_create(const struct resp_arg *words, size_t n, struct ft_work *w)
{
    struct ft_schema *s = calloc(1, sizeof *s);
    if (!s) {
        ft_fail_memory(w);
        return NULL;
    }
    s->score = 1;
    ft_work_begin(&s->memory, NULL, NULL);
    if (read_definition(s, &(struct ft_args){words, n, 0, &s->memory}))
        return s;
    ft_fail_as(w, &s->memory);
    ft_schema_destroy(s);
    return NULL;
}

void
ft_schema_destroy(struct ft_schema *s)
{
    if (s)
        ft_work_end(&s->memory);
    free(s);
}

/* ---- changes ---- */

/* Runs a change that only appends to arrays or replaces them. So the old head undoes a failure. */
static bool
change_schema(struct ft_schema *s, bool (*change)(struct ft_schema *, struct ft_args *),
    const struct resp_arg *words, size_t n, struct ft_work *w)
{
    struct ft_schema before = *s;
    if (change(s, &(struct ft_args){words, n, 0, &s->memory}))
        return true;
    ft_fail_as(w, &s->memory);
    before.memory = s->memory;
    before.memory.stop = FT_STOP_NONE;
    *s = before;
    return false;
}

static bool
read_alter(struct ft_schema *s, struct ft_args *a)
{
    ft_args_take(a, "SKIPINITIALSCAN");
    if (!ft_args_take(a, "SCHEMA"))
        return ft_fail(a->work, "ALTER must be followed by SCHEMA");
    if (!ft_args_take(a, "ADD"))
        return ft_fail(a->work, "Unknown action passed to ALTER SCHEMA");
    return ft_args_left(a) ? add_fields(s, a) : ft_fail(a->work, "No fields provided");
}

bool
ft_schema_alter(struct ft_schema *s, const struct resp_arg *words, size_t n, struct ft_work *w)
{
    return change_schema(s, read_alter, words, n, w);
}

static bool
has_room_for_synonyms(const struct ft_schema *s, const struct ft_args *a)
{
    return ft_args_left(a) <= SYNONYMS_MAX - s->synonym_count ||
        ft_fail(a->work, "An index can have at most %u synonyms", SYNONYMS_MAX);
}

static bool
read_synonyms(struct ft_schema *s, struct ft_args *a)
{
    struct ft_synonym synonym;
    if (!read_kept(a, "SYNUPDATE", &synonym.group))
        return false;
    if (!ft_args_take(a, "SKIPINITIALSCAN")) {
        s->synonyms_since = 0;
        s->synonyms_for_all = s->synonym_count;
    }
    synonym.since = s->synonyms_since;
    if (!has_room_for_synonyms(s, a))
        return false;
    while (ft_args_left(a)) {
        synonym.word = ft_args_next(a);
        if (!ft_keep_folded(a->work, ft_schema_word_rules(s, s->language), &synonym.word))
            return false;
        if (s->synonym_count == s->synonym_peak &&
            !(s->synonyms = ft_grow(a->work, s->synonyms, s->synonym_peak++, sizeof synonym)))
            return false;
        s->synonyms[s->synonym_count++] = synonym;
    }
    return true;
}

bool
ft_schema_check_synonyms(
    const struct ft_schema *s, const struct resp_arg *words, size_t n, struct ft_work *w)
{
    struct ft_args a = {words, n, 0, w};
    struct ft_text group;
    size_t bytes = s->memory.lasting.bytes;
    for (size_t i = 0; i < n; i++)
        bytes += words[i].len;
    if (bytes > SYNONYM_BYTES_MAX)
        return ft_fail(
            w, "The synonyms of an index are limited to %zu MiB", SYNONYM_BYTES_MAX >> 20);
    if (!ft_args_text(&a, "SYNUPDATE", &group))
        return false;
    ft_args_take(&a, "SKIPINITIALSCAN");
    return has_room_for_synonyms(s, &a);
}

static int
compare_synonyms(const void *a, const void *b)
{
    const struct ft_synonym *x = a, *y = b;
    int order = ft_text_compare(x->word, y->word);
    return order ? order : ft_text_compare(x->group, y->group);
}

bool
ft_schema_add_synonyms(
    struct ft_schema *s, const struct resp_arg *words, size_t n, struct ft_work *w)
{
    /* Repeated synonyms do not count for the limit. */
    if (n > SYNONYMS_MAX - s->synonym_count && !ft_schema_sort_synonyms(s))
        return ft_fail_memory(w);
    return change_schema(s, read_synonyms, words, n, w);
}

/* Sorts only the added synonyms, and merges them in from the back. */
static bool
merge_added_synonyms(struct ft_schema *s)
{
    size_t old = s->synonyms_sorted, n = s->synonym_count - old;
    struct ft_synonym *added = malloc(n * sizeof *added);
    if (!added)
        return false;
    memcpy(added, s->synonyms + old, n * sizeof *added);
    qsort(added, n, sizeof *added, compare_synonyms);
    while (n > 0) {
        struct ft_synonym *to = &s->synonyms[old + n - 1];
        const bool is_old = old > 0 && compare_synonyms(&s->synonyms[old - 1], &added[n - 1]) > 0;
        *to = is_old ? s->synonyms[--old] : added[--n];
    }
    free(added);
    return true;
}

bool
ft_schema_sort_synonyms(struct ft_schema *s)
{
    while (s->synonyms_for_all > 0)
        s->synonyms[--s->synonyms_for_all].since = 0;
    if (s->synonyms_sorted == s->synonym_count)
        return true;
    if (!merge_added_synonyms(s))
        return false;
    uint32_t kept = 1;
    for (uint32_t i = 1; i < s->synonym_count; i++) {
        struct ft_synonym *last = &s->synonyms[kept - 1];
        if (compare_synonyms(last, &s->synonyms[i]))
            s->synonyms[kept++] = s->synonyms[i];
        else if (s->synonyms[i].since < last->since)
            last->since = s->synonyms[i].since;
    }
    s->synonym_count = s->synonyms_sorted = kept;
    return true;
}

void
ft_schema_set_synonyms_since(struct ft_schema *s, uint64_t stamp)
{
    s->synonyms_since = stamp;
}

/* ---- questions ---- */

const struct ft_field *
ft_schema_field(const struct ft_schema *s, struct ft_text name)
{
    for (uint32_t i = 0; i < s->field_count; i++)
        if (ft_text_equal(s->fields[i].name, name))
            return &s->fields[i];
    return NULL;
}

bool
ft_schema_covers(const struct ft_schema *s, struct ft_text key)
{
    for (uint32_t i = 0; i < s->prefix_count; i++)
        if (ft_text_begins(key, s->prefixes[i]))
            return true;
    return false;
}

unsigned
ft_schema_word_rules(const struct ft_schema *s, unsigned language)
{
    return (s->language == FT_TURKISH ? FT_DOTLESS_I : 0u) |
        (s->unicode_words ? FT_UNICODE_WORDS : 0u) |
        (language == FT_CHINESE ? FT_UNICODE_WORDS | FT_CHINESE_WORDS : 0u);
}

bool
ft_schema_is_stopword(const struct ft_schema *s, struct ft_text word)
{
    return word.len <= s->stopword_len_max &&
        bsearch(&word, s->stopwords, s->stopword_count, sizeof word, compare_texts);
}

const char *
ft_schema_language(const struct ft_schema *s)
{
    return ft_language_names[s->language];
}
