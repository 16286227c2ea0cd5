/* ft_spelling.c - see ft_spelling.h. */
#include "search/query/ft_spelling.h"

#include <stdlib.h>

#include "search/query/ft_matches.h"
#include "search/query/ft_pattern.h"

#define EDITS_MAX 4

static bool
read_dictionary_name(struct ft_spelling *s, struct ft_args *a)
{
    struct ft_dictionary d = {.excludes = ft_args_take(a, "EXCLUDE")};
    if (!d.excludes && !ft_args_take(a, "INCLUDE"))
        return ft_fail(a->work, "Bad arguments for TERMS: expected INCLUDE or EXCLUDE");
    if (!ft_args_text(a, "TERMS", &d.name) ||
        !(s->dictionaries = ft_grow(a->work, s->dictionaries, s->dictionary_count, sizeof d)))
        return false;
    s->dictionaries[s->dictionary_count++] = d;
    return true;
}

bool
ft_spelling_read(struct ft_spelling *s, const struct ft_schema *schema, struct ft_settings settings,
    struct ft_args *a)
{
    struct ft_options options = ft_options_default(schema, settings);
    struct ft_text text;
    int64_t edits = 1;
    *s = (struct ft_spelling){0};
    bool done = ft_args_text(a, "the query", &text);
    while (done && ft_args_left(a)) {
        if (ft_args_take(a, "DISTANCE"))
            done = ft_args_try_integer(a, 1, EDITS_MAX, &edits) ||
                ft_fail(a->work, "Bad arguments for DISTANCE: expected 1 to %d", EDITS_MAX);
        else
            done = ft_args_take(a, "TERMS") ? read_dictionary_name(s, a)
                                            : ft_options_read(&options, a);
        done = done && ft_step(a->work, 16);
    }
    s->edits = (unsigned)edits;
    return done && (s->query = ft_query_read(schema, text, &options, a->work));
}

/* The check of one word. Its caller sees at the end whether the work has stopped. */
struct checker {
    const struct ft_spelling *spelling;
    const struct ft_view *view;
    struct ft_node pattern; /* the word, as a fuzzy one */
    struct ft_misspelling *result;
    struct ft_work *work;
    size_t indexed; /* the result's first corrections are from the index, sorted by word */
};

/* The living documents that have a folded word in these fields; it stops counting at `most`. */
static uint64_t
count_documents(const struct checker *c, struct ft_text word, ft_mask fields, uint64_t most)
{
    char term[FT_TERM_MAX];
    const size_t head = ft_term_begin(term, FT_TERM_WORD, NULL);
    uint64_t count = 0;
    xassert(word.len <= FT_WORD_MAX);
    memcpy(term + head, word.bytes, word.len);
    for (uint32_t i = 0; i < c->view->segment_count && ft_step(c->work, 64); i++) {
        const struct ft_segment *s = &c->view->segments[i];
        struct ft_postings p;
        ft_postings_open(&p, s, ft_segment_list(s, (struct ft_text){term, head + word.len}), 0);
        for (; p.document != FT_NO_DOCUMENT && count < most && ft_step(c->work, 1);
             ft_postings_next(&p))
            count += (ft_postings_fields(&p, p.at) & fields) &&
                ft_view_sees(c->view, s, p.document);
    }
    return count;
}

static bool
is_similar(const struct checker *c, struct ft_text word)
{
    uint64_t steps = 8;
    const bool matches = ft_pattern_matches(&c->pattern, word, &steps);
    return ft_step(c->work, steps) && matches;
}

static void
add_correction(const struct checker *c, struct ft_text word, double score)
{
    struct ft_misspelling *r = c->result;
    struct ft_correction *grown = ft_grow(c->work, r->corrections, r->count, sizeof *grown);
    if (!grown)
        return;
    r->corrections = grown;
    grown[r->count++] = (struct ft_correction){word, score};
}

static void
search_index_words(const struct checker *c)
{
    const struct ft_arena mark = c->work->scratch;
    char head[FT_TERM_MAX] = {0};
    const struct ft_text prefix = {head, ft_term_begin(head, FT_TERM_WORD, NULL)};
    struct ft_walk walk;
    ft_walk_begin(&walk, c->view->segments, c->view->segment_count, prefix, c->work);
    while (!c->work->stop && ft_walk_next(&walk)) {
        struct ft_text word = {walk.term.bytes + prefix.len, walk.term.len - prefix.len};
        const uint64_t count = is_similar(c, word)
            ? count_documents(c, word, c->pattern.fields, UINT64_MAX)
            : 0;
        if (count > 0 && ft_keep_unfolded(c->work, &word))
            add_correction(c, word, (double)count);
    }
    ft_scratch_release(c->work, mark);
}

static int
compare_words(const void *p, const void *q)
{
    const struct ft_correction *a = p, *b = q;
    return ft_text_compare(a->word, b->word);
}

static int
order_words(const void *a, const void *b, void *arg)
{
    (void)arg;
    return compare_words(a, b);
}

static bool
is_indexed(const struct checker *c, struct ft_text folded)
{
    struct ft_correction key = {.word = folded};
    return c->indexed > 0 && ft_keep_unfolded(c->work, &key.word) &&
        bsearch(&key, c->result->corrections, c->indexed, sizeof key, compare_words);
}

/* Adds the corrections that the index lacks. False: the dictionary excludes the word. */
static bool
search_dictionary(const struct checker *c, const struct ft_dictionary *d)
{
    char bytes[FT_WORD_MAX];
    for (size_t i = 0; i < d->count && ft_step(c->work, 1 + d->words[i].len); i++) {
        const struct ft_text word = {
            bytes, ft_word_fold(d->words[i], c->spelling->query->word_rules, bytes)};
        if (d->excludes && ft_text_equal(word, c->pattern.text))
            return false;
        if (!d->excludes && is_similar(c, word) && !is_indexed(c, word))
            add_correction(c, d->words[i], 0);
    }
    return true;
}

static int
compare_corrections(const void *p, const void *q, void *arg)
{
    const struct ft_correction *a = p, *b = q;
    (void)arg;
    if (a->score != b->score)
        return a->score > b->score ? -1 : 1;
    return ft_text_compare(a->word, b->word);
}

/* Several dictionaries may have the same word, which stays once. */
static bool
sort_corrections(struct ft_misspelling *r, struct ft_work *w)
{
    const size_t count = r->count;
    if (!ft_sort(w, r->corrections, count, sizeof *r->corrections, compare_corrections, NULL))
        return false;
    r->count = 0;
    for (size_t i = 0; i < count; i++)
        if (i == 0 || !ft_text_equal(r->corrections[r->count - 1].word, r->corrections[i].word))
            r->corrections[r->count++] = r->corrections[i];
    return true;
}

static struct ft_node
fuzzy_pattern(const struct ft_spelling *s, struct ft_node word)
{
    word.form = FT_FUZZY;
    word.edits = s->edits;
    return word;
}

bool
ft_spelling_find(const struct ft_spelling *s, const struct ft_node *node,
    const struct ft_view *view, struct ft_misspelling *result, struct ft_work *w)
{
    const struct checker c = {s, view, fuzzy_pattern(s, *node), result, w, 0};
    *result = (struct ft_misspelling){0};
    if (node->kind != FT_NODE_WORD || node->form != FT_EXACT ||
        count_documents(&c, node->text, FT_ALL_FIELDS, 1))
        return !w->stop;
    search_index_words(&c);
    result->word = node->text;
    return !w->stop;
}

bool
ft_spelling_finish(const struct ft_spelling *s, const struct ft_node *node, uint64_t documents,
    struct ft_misspelling *result, struct ft_work *w)
{
    struct checker c = {s, NULL, fuzzy_pattern(s, *node), result, w, 0};
    struct ft_correction *all = result->corrections;
    if (!result->word.bytes || !ft_sort(w, all, result->count, sizeof *all, order_words, NULL))
        return !w->stop;
    for (size_t i = 0; i < result->count; i++) {
        if (c.indexed > 0 && ft_text_equal(all[c.indexed - 1].word, all[i].word))
            all[c.indexed - 1].score += all[i].score;
        else
            all[c.indexed++] = all[i];
    }
    result->count = c.indexed;
    for (size_t i = 0; i < result->count; i++)
        all[i].score /= (double)documents;
    for (size_t i = 0; i < s->dictionary_count; i++) {
        if (!search_dictionary(&c, &s->dictionaries[i])) {
            *result = (struct ft_misspelling){0};
            return !w->stop;
        }
    }
    return !w->stop && ft_keep_unfolded(w, &result->word) && sort_corrections(result, w);
}
