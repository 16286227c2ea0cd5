/* ft_highlight.c - marks words, and cuts fragments (see ft_highlight.h). */
#include "search/query/ft_highlight.h"

#include <ctype.h>

#include "search/query/ft_lookup.h"
#include "search/query/ft_pattern.h"

struct selection {
    bool wanted;
    struct ft_args fields; /* none: all TEXT fields */
};

struct ft_highlight {
    struct selection tags, summary;
    struct ft_text open, close, separator;
    int64_t fragments, fragment_words;
};

/* ---- options ---- */

static bool
begin_options(struct ft_highlight **h, struct ft_work *w)
{
    if (*h)
        return true;
    if (!(*h = ft_alloc_raw(w, 1, sizeof **h)))
        return false;
    **h = (struct ft_highlight){.open = FT_TEXT("<b>"),
        .close = FT_TEXT("</b>"),
        .separator = FT_TEXT("... "),
        .fragments = 3,
        .fragment_words = 20};
    return true;
}

static bool
read_selection(struct selection *s, struct ft_args *a)
{
    s->wanted = true;
    return !ft_args_take(a, "FIELDS") || ft_args_list(a, "FIELDS", &s->fields);
}

bool
ft_highlight_read_tags(struct ft_highlight **h, struct ft_args *a)
{
    return begin_options(h, a->work) && read_selection(&(*h)->tags, a) &&
        (!ft_args_take(a, "TAGS") ||
            (ft_args_text(a, "TAGS", &(*h)->open) && ft_args_text(a, "TAGS", &(*h)->close)));
}

bool
ft_highlight_read_summary(struct ft_highlight **h, struct ft_args *a)
{
    bool done = begin_options(h, a->work) && read_selection(&(*h)->summary, a);
    while (done) {
        if (ft_args_take(a, "FRAGS"))
            done = ft_args_integer(a, "FRAGS", 1, UINT16_MAX, &(*h)->fragments);
        else if (ft_args_take(a, "LEN"))
            done = ft_args_integer(a, "LEN", 0, INT32_MAX, &(*h)->fragment_words);
        else if (ft_args_take(a, "SEPARATOR"))
            done = ft_args_text(a, "SEPARATOR", &(*h)->separator);
        else
            break;
    }
    return done;
}

bool
ft_highlight_check(const struct ft_highlight *h, const struct ft_schema *s, struct ft_work *w)
{
    struct ft_args lists[] = {h->tags.fields, h->summary.fields};
    if (s->no_highlight || s->no_offsets)
        return ft_fail(
            w, "Cannot use highlight/summarize because NOOFFSETS or NOHL was given for the index");
    for (size_t i = 0; i < 2; i++) {
        while (ft_args_left(&lists[i]) && ft_step(w, s->field_count)) {
            struct ft_text name = ft_args_next(&lists[i]);
            if (!ft_schema_field(s, name))
                return ft_fail(w, "No such property `%.*s`", FT_SHOW(name));
        }
    }
    return !w->stop;
}

static bool
selects(struct selection s, const struct ft_field *field, struct ft_work *w)
{
    bool found = !s.fields.count;
    while (!found && ft_args_left(&s.fields) && ft_step(w, 1))
        found = ft_text_equal(ft_args_next(&s.fields), field->name);
    return s.wanted && found;
}

/* ---- which words the query sought ---- */

struct word {
    uint32_t first, end; /* its bytes in the text */
    uint32_t sought;     /* 1 more than the number of a node that matches it; 0: none does */
};

struct marker {
    const struct ft_highlight *options;
    const struct ft_query *query;
    const struct ft_field *field;
    struct ft_text text;
    struct ft_text word, stem; /* the current word, folded */
    struct word *words;
    uint32_t count;
    bool with_tags;
    struct buf out;
    struct ft_work *work;
};

static bool
differs_from_word(void *marker, const struct ft_synonym *synonym)
{
    return !ft_text_equal(((struct marker *)marker)->word, synonym->word);
}

static bool
sounds_like_word(struct marker *m, const struct ft_node *node)
{
    char sought[FT_PHONETIC_MAX], own[FT_PHONETIC_MAX];
    if (!m->field->phonetic || m->word.len < FT_PHONETIC_WORD_MIN)
        return false;
    const struct ft_text sound = ft_lookup_sound(m->query, node, sought);
    return ft_step(m->work, 2 * (uint64_t)FT_PHONETIC_STEPS) && sound.len > 0 &&
        ft_text_equal(sound, ft_phonetic_code(m->word, own));
}

static bool
node_seeks_word(struct marker *m, const struct ft_node *node)
{
    uint64_t steps = 0;
    struct ft_text stem;
    if (!(node->fields >> m->field->text_number & 1) || ft_pattern_is_void(m->query, node))
        return false;
    bool matches = ft_pattern_matches(node, m->word, &steps);
    if (!ft_step(m->work, steps) || matches || node->form != FT_EXACT || node->verbatim)
        return matches;
    if (sounds_like_word(m, node) ||
        !ft_synonyms_each(m->query->schema, node->text, differs_from_word, m, m->work))
        return true;
    return !m->field->nostem && ft_stem(m->query->options.language, node->text, &stem, m->work) &&
        (ft_text_equal(stem, m->stem) || ft_text_equal(stem, m->word));
}

static uint32_t
find_seeker(struct marker *m, const struct ft_node *node)
{
    if (node->kind == FT_NODE_WORD)
        return node_seeks_word(m, node) ? node->number + 1 : 0;
    uint32_t found = 0;
    for (uint32_t i = 0;
         node->kind != FT_NODE_NOT && !found && i < node->child_count && ft_step(m->work, 1); i++)
        found = find_seeker(m, node->children[i]);
    return found;
}

static bool
split_words(struct marker *m)
{
    char word[FT_WORD_MAX], stem[FT_WORD_MAX];
    struct ft_words text = {.rest = m->text, .rules = m->query->word_rules, .work = m->work};
    struct ft_text written;
    if (!(m->words = ft_scratch(m->work, m->text.len / 2 + 1, sizeof *m->words)))
        return false;
    while (ft_words_next(&text, &written) && ft_step(m->work, 8)) {
        m->word = (struct ft_text){word, ft_word_normalize(written, text.rules, word)};
        if (!ft_stem(m->query->options.language, m->word, &m->stem, m->work))
            return false;
        m->stem.bytes = memcpy(stem, m->stem.bytes, m->stem.len);
        uint32_t first = (uint32_t)(written.bytes - m->text.bytes);
        bool is_stopword = ft_schema_is_stopword(m->query->schema, m->word);
        m->words[m->count++] = (struct word){
            first, first + (uint32_t)written.len, is_stopword ? 0 : find_seeker(m, m->query->root)};
    }
    return !m->work->stop;
}

/* ---- writing ---- */

/* A summary has one blank for each run of white space. */
static void
write_bytes(struct marker *m, uint32_t first, uint32_t end, bool summarizes)
{
    const char *bytes = m->text.bytes;
    if (!summarizes)
        buf_append(&m->out, bytes + first, end - first);
    for (uint32_t at = first; summarizes && at < end; at++) {
        if (!isspace((unsigned char)bytes[at]))
            buf_append(&m->out, bytes + at, 1);
        else if (at == first || !isspace((unsigned char)bytes[at - 1]))
            buf_append(&m->out, " ", 1);
    }
}

/* Writes these bytes of the text, in which these words lie. */
static void
write_words(struct marker *m, struct ft_span bytes, struct ft_span words, bool summarizes)
{
    for (uint32_t i = words.first; i < words.end && m->out.len <= m->work->memory_max; i++) {
        const struct word *word = &m->words[i];
        if (!word->sought || !m->with_tags)
            continue;
        write_bytes(m, bytes.first, word->first, summarizes);
        buf_append(&m->out, m->options->open.bytes, m->options->open.len);
        write_bytes(m, word->first, word->end, summarizes);
        buf_append(&m->out, m->options->close.bytes, m->options->close.len);
        bytes.first = word->end;
    }
    write_bytes(m, bytes.first, bytes.end, summarizes);
}

struct fragment {
    struct ft_span words;
    uint32_t changes, hits; /* how often the sought word is another one than before; sought words */
};

/* The fragment whose first sought word is this one; it begins at word `from` at the earliest. */
static struct fragment
cut_fragment(const struct marker *m, uint32_t hit, uint32_t from)
{
    uint32_t len = (uint32_t)m->options->fragment_words, last = hit;
    struct fragment f = {.hits = 1};
    for (uint32_t i = hit + 1; i < m->count && i <= last + len / 2 && i < hit + len; i++) {
        if (!m->words[i].sought)
            continue;
        f.changes += m->words[i].sought != m->words[last].sought;
        f.hits++;
        last = i;
    }
    uint32_t end = last + 1, context = len > end - hit ? (len - (end - hit)) / 2 : 0;
    f.words.first = hit - from > context ? hit - context : from;
    f.words.end = m->count - end > context ? end + context : m->count;
    return f;
}

static int
compare_fragments(const void *p, const void *q, void *arg)
{
    (void)arg;
    const struct fragment *a = p, *b = q;
    if (a->changes != b->changes)
        return a->changes > b->changes ? -1 : 1;
    return (a->hits < b->hits) - (a->hits > b->hits);
}

static void
write_span(struct marker *m, struct ft_span words)
{
    write_words(
        m, (struct ft_span){m->words[words.first].first, m->words[words.end - 1].end}, words, true);
}

/* As in RediSearch, context reaches to a separator. So a word with which the text ends is none, and
 * a sought word in front of it keeps that separator. */
static void
write_fragment(struct marker *m, struct ft_span words)
{
    const struct word *last = &m->words[words.end - 1];
    const bool drops_last = !last->sought && last->end == m->text.len;
    words.end -= drops_last;
    write_span(m, words);
    last -= drops_last;
    if (drops_last && last->sought && ft_is_separator(m->text.bytes[last->end]))
        write_bytes(m, last->end, last->end + 1, true);
    buf_append(&m->out, m->options->separator.bytes, m->options->separator.len);
}

/* The best fragments, each with the separator behind it; without any, the text's beginning. */
static bool
write_summary(struct marker *m)
{
    const struct ft_highlight *h = m->options;
    struct fragment *fragments = ft_scratch(m->work, m->count, sizeof *fragments);
    uint32_t count = 0;
    for (uint32_t i = 0; fragments && i < m->count; i++) {
        if (!m->words[i].sought)
            continue;
        fragments[count] = cut_fragment(m, i, count ? fragments[count - 1].words.end : 0);
        i = fragments[count++].words.end - 1;
    }
    if (!fragments ||
        !ft_sort(m->work, fragments, count, sizeof *fragments, compare_fragments, NULL))
        return false;
    for (uint32_t i = 0; i < count && i < h->fragments && m->out.len <= m->work->memory_max; i++)
        write_fragment(m, fragments[i].words);
    int64_t words = h->fragments * h->fragment_words;
    if (!count && m->count && words)
        write_span(m, (struct ft_span){0, words < m->count ? (uint32_t)words : m->count});
    return true;
}

bool
ft_highlight_apply(const struct ft_highlight *h, const struct ft_query *q,
    struct ft_text identifier, struct ft_text *value, struct ft_work *w)
{
    struct marker m = {.options = h, .query = q, .text = *value, .work = w};
    bool summarizes = false;
    for (uint32_t i = 0; i < q->schema->field_count && !m.with_tags && !summarizes; i++) {
        m.field = &q->schema->fields[i];
        if (m.field->type != FT_TYPE_TEXT ||
            !ft_text_equal(m.field->locator.identifier, identifier))
            continue;
        m.with_tags = selects(h->tags, m.field, w);
        summarizes = selects(h->summary, m.field, w);
    }
    if (!m.with_tags && !summarizes)
        return ft_step(w, q->schema->field_count);
    struct ft_arena mark = w->scratch;
    bool done = split_words(&m) && (!summarizes || write_summary(&m));
    if (done && !summarizes)
        write_words(
            &m, (struct ft_span){0, (uint32_t)value->len}, (struct ft_span){0, m.count}, false);
    *value = (struct ft_text){m.out.data, m.out.len};
    done = done && (!buf_failed(&m.out) || ft_fail_memory(w)) && ft_keep(w, value);
    buf_destroy(&m.out);
    ft_scratch_release(w, mark);
    return done;
}
