/* search_store.c - one index over keys in private memory (see search_store.h). */
#include "tests/lib/search_store.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/xassert.h"
#include "lib/json/json_parse.h"
#include "search/aggregate/ft_aggregate.h"
#include "search/query/ft_search.h"

#define SEGMENTS_MAX 256u

struct words {
    struct resp_arg *at;
    size_t count;
};

struct key {
    struct words words; /* its name, then its fields and values */
    struct buf tokens;  /* of JSON */
    uint64_t stamp;
    int64_t expiry_ms;
    bool changed;
};

struct store {
    struct ft_work memory;
    struct ft_schema *schema;
    struct key *keys;
    size_t key_count;
    struct ft_segment segments[SEGMENTS_MAX];
    uint32_t segment_count, segments_made;
    uint64_t generation, clock, steps, step_limit;
    struct buf reply;
};

static char last_error[FT_ERROR_MAX];

static struct ft_text
text_of(struct resp_arg word)
{
    return (struct ft_text){word.data, word.len};
}

/* Each word has memory of its own, so that a sanitizer sees a read beyond it. */
static struct words
split_line(const char *line, struct ft_work *w)
{
    struct words words = {0};
    char *bytes = malloc(strlen(line) + 1);
    xassert(bytes);
    while (*(line += strspn(line, " "))) {
        char end = *line == '`' ? *line++ : ' ';
        size_t len = 0;
        for (; *line && *line != end; line++) {
            bool is_byte = line[0] == '\\' && line[1] == 'x' && isxdigit((unsigned char)line[2]) &&
                isxdigit((unsigned char)line[3]);
            bytes[len++] = is_byte ? (char)strtol((char[]){line[2], line[3], 0}, NULL, 16) : *line;
            line += is_byte ? 3 : 0;
        }
        line += *line != 0;
        char *word = ft_alloc_raw(w, len, 1);
        words.at = ft_grow(w, words.at, words.count, sizeof *words.at);
        xassert(word && words.at);
        words.at[words.count++] = (struct resp_arg){.data = memcpy(word, bytes, len), .len = len};
    }
    free(bytes);
    return words;
}

/* ---- the index ---- */

static bool
end_definition(struct ft_work *w)
{
    snprintf(last_error, sizeof last_error, "%s", w->error);
    ft_work_end(w);
    return !w->stop;
}

struct store *
store_open(const char *line)
{
    struct ft_work w;
    ft_work_begin(&w, NULL, NULL);
    struct words words = split_line(line, &w);
    struct ft_schema *schema = ft_schema_create(words.at, words.count, &w);
    if (!end_definition(&w))
        return NULL;
    struct store *s = calloc(1, sizeof *s);
    xassert(s);
    ft_work_begin(&s->memory, NULL, NULL);
    s->schema = schema;
    s->step_limit = UINT64_MAX;
    return s;
}

const char *
store_error(void)
{
    return last_error;
}

void
store_close(struct store *s)
{
    for (size_t i = 0; i < s->key_count; i++)
        buf_destroy(&s->keys[i].tokens);
    buf_destroy(&s->reply);
    ft_schema_destroy(s->schema);
    ft_work_end(&s->memory);
    free(s);
}

static bool
redefine(struct store *s, const char *line,
    bool (*change)(struct ft_schema *, const struct resp_arg *, size_t, struct ft_work *))
{
    struct ft_work w;
    ft_work_begin(&w, NULL, NULL);
    struct words words = split_line(line, &w);
    change(s->schema, words.at, words.count, &w);
    return end_definition(&w);
}

bool
store_alter(struct store *s, const char *line)
{
    return redefine(s, line, ft_schema_alter);
}

bool
store_add_synonyms(struct store *s, const char *line)
{
    return redefine(s, line, ft_schema_add_synonyms) && ft_schema_sort_synonyms(s->schema);
}

/* ---- keys ---- */

static struct key *
find_key(struct store *s, struct ft_text name)
{
    for (size_t i = 0; i < s->key_count; i++)
        if (ft_text_equal(text_of(s->keys[i].words.at[0]), name))
            return &s->keys[i];
    return NULL;
}

void
store_put(struct store *s, const char *line, int64_t expiry_ms)
{
    struct words words = split_line(line, &s->memory);
    if (!words.count)
        return;
    struct key *key = find_key(s, text_of(words.at[0]));
    if (!key) {
        s->keys = ft_grow(&s->memory, s->keys, s->key_count, sizeof *key);
        key = &s->keys[s->key_count++];
    }
    buf_destroy(&key->tokens);
    *key = (struct key){
        .words = words, .stamp = ++s->clock, .expiry_ms = expiry_ms, .changed = true};
    if (s->schema->on_json && words.count > 1 &&
        !json_parse(&key->tokens, words.at[1].data, words.at[1].len, &(struct json_parse){0}))
        key->words.count = 1;
}

static bool
hash_field(void *words, struct ft_text name, struct ft_text *value, int64_t *expiry_ms)
{
    const struct words *hash = words;
    (void)expiry_ms;
    for (size_t i = 1; i + 1 < hash->count; i += 2) {
        if (ft_text_equal(text_of(hash->at[i]), name)) {
            *value = text_of(hash->at[i + 1]);
            return true;
        }
    }
    return false;
}

static void
hash_each_field(void *words, ft_field_fn *visit, void *arg)
{
    const struct words *hash = words;
    for (size_t i = 1; i + 1 < hash->count; i += 2)
        if (!visit(arg, text_of(hash->at[i]), text_of(hash->at[i + 1])))
            return;
}

static struct ft_source
source_of(const struct store *s, struct key *key, struct json_doc *doc)
{
    if (!s->schema->on_json)
        return (struct ft_source){
            .field = hash_field, .each_field = hash_each_field, .arg = &key->words};
    json_doc_whole(doc, (const uint8_t *)key->tokens.data);
    return (struct ft_source){.json = doc};
}

static bool
read_key(void *store, struct ft_text name, ft_read_fn *read, void *arg)
{
    struct json_doc doc;
    struct ft_source source = source_of(store, find_key(store, name), &doc);
    return read(arg, &source);
}

/* ---- segments ---- */

static uint64_t
copy_block(struct store *s, const char *bytes, size_t len)
{
    return (uintptr_t)memcpy(ft_alloc_raw(&s->memory, len, 1), bytes, len) - (uintptr_t)s;
}

static void
add_segment(struct store *s, struct buf *bytes)
{
    uint64_t index[1 + FT_FANOUT] = {0};
    struct ft_storage storage = {
        .levels = s->segments_made++ % 3, .children_offset = 8, .base = (char *)s};
    xassert(s->segment_count < SEGMENTS_MAX);
    if (bytes->len > (size_t)FT_FANOUT * FT_LEAF)
        storage.levels = 0;
    for (size_t at = 0; storage.levels && at < bytes->len; at += FT_LEAF)
        index[1 + at / FT_LEAF] = copy_block(
            s, bytes->data + at, bytes->len - at < FT_LEAF ? bytes->len - at : FT_LEAF);
    uint64_t root = storage.levels ? 0 : copy_block(s, bytes->data, bytes->len);
    for (uint32_t level = 0; level < storage.levels; level++)
        index[1] = root = copy_block(s, (const char *)index, sizeof index);
    storage.root = storage.base + root;
    ft_segment_open(&s->segments[s->segment_count++], storage);
    buf_destroy(bytes);
}

static void
mark_dead(struct store *s, struct ft_text name)
{
    for (struct ft_segment *in = s->segments; in < s->segments + s->segment_count; in++) {
        uint32_t document = ft_segment_find(in, name);
        if (document != FT_NO_DOCUMENT && !ft_state_death(ft_segment_state(in, document)))
            *ft_segment_state_word(in, document) = ft_state_died(
                ft_segment_state(in, document), s->generation);
    }
}

void
store_publish(struct store *s)
{
    struct ft_work w;
    struct ft_batch batch = {.schema = s->schema};
    struct buf bytes = {0};
    ft_work_begin(&w, NULL, NULL);
    s->generation++;
    for (size_t i = 0; i < s->key_count; i++) {
        struct key *key = &s->keys[i];
        if (!key->changed)
            continue;
        key->changed = false;
        mark_dead(s, text_of(key->words.at[0]));
        if (key->words.count == 1)
            continue;
        struct json_doc doc;
        struct ft_source source = source_of(s, key, &doc);
        xassert(ft_batch_add(
            &batch, text_of(key->words.at[0]), key->stamp, key->expiry_ms, &source, &w));
    }
    if (batch.count) {
        xassert(ft_segment_build(&batch, &bytes, &w));
        add_segment(s, &bytes);
    }
    ft_work_end(&w);
    if (s->segment_count == SEGMENTS_MAX)
        store_merge(s, SEGMENTS_MAX);
}

void
store_merge(struct store *s, uint32_t count)
{
    struct ft_work w;
    struct buf bytes = {0};
    uint32_t **numbers;
    ft_work_begin(&w, NULL, NULL);
    count = count < s->segment_count ? count : s->segment_count;
    const struct ft_segment *sources = &s->segments[s->segment_count - count];
    xassert(ft_segment_merge(s->schema, sources, count, s->generation, &bytes, &numbers, &w));
    struct ft_segment merged;
    ft_segment_open(&merged, (struct ft_storage){.root = bytes.data});
    for (uint32_t i = 0; i < count; i++)
        for (uint32_t d = 0; d < sources[i].head.documents; d++)
            xassert(ft_state_death(ft_segment_state(&sources[i], d))
                    ? numbers[i][d] == FT_NO_DOCUMENT
                    : ft_segment_facts(&merged, numbers[i][d]).stamp ==
                        ft_segment_facts(&sources[i], d).stamp);
    s->segment_count -= count;
    add_segment(s, &bytes);
    ft_work_end(&w);
}

struct ft_view
store_view(struct store *s)
{
    store_publish(s);
    struct ft_view v = {.schema = s->schema,
        .segments = s->segments,
        .segment_count = s->segment_count,
        .generation = s->generation,
        .now_ms = STORE_NOW_MS,
        .read_key = read_key,
        .arg = s};
    for (uint32_t i = 0; i < s->segment_count; i++) {
        for (uint32_t d = 0; d < s->segments[i].head.documents; d++) {
            uint64_t state = ft_segment_state(&s->segments[i], d);
            v.documents += !ft_state_death(state);
            v.length_sum += ft_state_death(state) ? 0 : ft_state_length(state);
        }
    }
    return v;
}

/* ---- queries ---- */

static const struct ft_settings settings = {.dialect = 1,
    .prefix_min = 2,
    .expansions_max = 65536,
    .search_rows_max = FT_ROWS_MAX,
    .aggregate_rows_max = UINT64_MAX};

void
store_limit_steps(struct store *s, uint64_t steps)
{
    s->step_limit = steps;
}

static bool
count_steps(void *store, uint64_t steps)
{
    struct store *s = store;
    return (s->steps += steps) < s->step_limit;
}

static const char *
answer(
    struct store *s, const char *line, bool (*run)(struct store *, struct words, struct ft_work *))
{
    struct ft_work w;
    ft_work_begin(&w, count_steps, s);
    s->steps = 0;
    buf_clear(&s->reply, SIZE_MAX);
    bool done = run(s, split_line(line, &w), &w);
    xassert(done == !w.stop);
    if (!done) {
        buf_clear(&s->reply, SIZE_MAX);
        buf_printf(&s->reply, "-%s", w.error);
    }
    buf_append(&s->reply, "", 1);
    ft_work_end(&w);
    return s->reply.data;
}

static void
print_text(struct buf *out, const char *before, struct ft_text text)
{
    buf_append_str(out, before);
    buf_append(out, text.bytes, text.len);
}

static bool
print_content(
    struct store *s, const struct ft_request *r, const struct ft_hit *hit, struct ft_work *w)
{
    struct json_doc doc;
    struct ft_source source = source_of(s, find_key(s, hit->key), &doc);
    struct ft_pair *pairs;
    size_t count;
    if (!ft_search_content(r, hit, &source, &pairs, &count, w))
        return false;
    buf_append_str(&s->reply, " [");
    for (size_t i = 0; i < count; i++) {
        print_text(&s->reply, i ? " " : "", pairs[i].name);
        print_text(&s->reply, "=", pairs[i].value.bytes ? pairs[i].value : FT_TEXT("nil"));
    }
    buf_append_str(&s->reply, "]");
    return true;
}

static bool
run_search(struct store *s, struct words words, struct ft_work *w)
{
    struct ft_view view = store_view(s);
    struct ft_request r;
    struct ft_result result;
    if (!ft_request_read(&r, s->schema, words.at, words.count, settings, w) ||
        !ft_search_run(&r, &view, &result, w))
        return false;
    buf_printf(&s->reply, "%ju", (uintmax_t)result.total);
    for (const struct ft_hit *hit = result.hits; hit < result.hits + result.count; hit++) {
        print_text(&s->reply, " ", hit->key);
        if (r.with_scores)
            buf_printf(&s->reply, " %.4g", hit->score);
        if (r.with_sort_keys)
            print_text(&s->reply, " ", hit->sort_key.bytes ? hit->sort_key : FT_TEXT("nil"));
        if (!r.no_content && !print_content(s, &r, hit, w))
            return false;
    }
    return true;
}

const char *
store_search(struct store *s, const char *line)
{
    return answer(s, line, run_search);
}

static void
print_value(struct buf *out, const char *before, const struct ft_value *v)
{
    char digits[FT_NUMBER_CHARS];
    buf_append_str(out, before);
    if (v->kind == FT_NUMBER) {
        buf_append(out, digits, ft_number_write(v->number, digits));
    } else if (v->kind == FT_LIST) {
        buf_append_str(out, "(");
        for (size_t i = 0; i < v->count; i++)
            print_value(out, i ? " " : "", &v->items[i]);
        buf_append_str(out, ")");
    } else {
        print_text(out, "", v->kind == FT_STRING ? v->text : FT_TEXT("nil"));
    }
}

static bool
run_aggregate(struct store *s, struct words words, struct ft_work *w)
{
    struct ft_view view = store_view(s);
    struct ft_aggregate a;
    struct ft_table table;
    bool is_hybrid = words.count && ft_text_is(text_of(words.at[0]), "SEARCH");
    if (!(is_hybrid ? ft_hybrid_read : ft_aggregate_read)(
            &a, s->schema, words.at, words.count, settings, w) ||
        !ft_aggregate_run(&a, &view, &table, w))
        return false;
    buf_printf(&s->reply, "%ju", (uintmax_t)table.total);
    for (size_t row = 0; row < table.count; row++) {
        buf_append_str(&s->reply, " [");
        for (size_t i = 0; i < table.rows[row].count; i++) {
            print_text(&s->reply, i ? " " : "", table.rows[row].cells[i].name);
            print_value(&s->reply, "=", &table.rows[row].cells[i].value);
        }
        buf_append_str(&s->reply, "]");
    }
    return true;
}

const char *
store_aggregate(struct store *s, const char *line)
{
    return answer(s, line, run_aggregate);
}

static bool
run_explain(struct store *s, struct words words, struct ft_work *w)
{
    struct ft_request r;
    struct ft_text text;
    if (!ft_request_read(&r, s->schema, words.at, words.count, settings, w) ||
        !ft_request_explain(&r, &text, w))
        return false;
    print_text(&s->reply, "", text);
    return true;
}

const char *
store_explain(struct store *s, const char *line)
{
    return answer(s, line, run_explain);
}
