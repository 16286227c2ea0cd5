/* ft_lookup.c - finds the terms of a query's words and tags (see ft_lookup.h). */
#include "search/query/ft_lookup.h"

#include "lib/base/crc.h"
#include "search/query/ft_counts.h"
#include "search/query/ft_pattern.h"

struct finder {
    const struct ft_query *query;
    const struct ft_view *view;
    const struct ft_node *node;
    struct ft_lookup *lookup; /* of that node */
    ft_mask stemmed;          /* ft_lookup_stemmed_fields */
    uint64_t since;           /* of the synonym that is being found; else 0 */
    uint32_t expanded;        /* terms of all patterns so far */
    struct ft_work *work;
};

static bool
add_term(struct finder *f, struct ft_text text, const struct ft_list *lists, ft_mask fields)
{
    uint32_t segments = f->view->segment_count;
    struct ft_term term = {.fields = fields, .since = f->since};
    for (uint32_t i = 0; i < segments; i++)
        term.documents += lists[i].count;
    if (!term.documents)
        return true;
    struct ft_lookup *l = f->lookup;
    if (f->view->shard) {
        const uint64_t place = htole64((uint64_t)f->node->number << 32 | l->sought);
        term.id = crc64(crc64(1, &place, sizeof place), text.bytes, text.len);
        term.documents = ft_counts_of_term(&f->view->shard->counts, term.id);
    }
    if (!(term.lists = ft_alloc_raw(f->work, segments, sizeof *lists)) ||
        !(l->terms = ft_grow(f->work, l->terms, l->count, sizeof term)))
        return false;
    memcpy(term.lists, lists, segments * sizeof *lists);
    l->terms[l->count++] = term;
    return true;
}

static struct ft_text
write_term(char bytes[FT_TERM_MAX], enum ft_term_kind kind, const struct ft_field *field,
    struct ft_text text)
{
    size_t head = ft_term_begin(bytes, kind, field);
    size_t len = text.len < FT_WORD_MAX ? text.len : FT_WORD_MAX;
    memcpy(bytes + head, text.bytes, len);
    return (struct ft_text){bytes, head + len};
}

static bool
find_exact(struct finder *f, enum ft_term_kind kind, struct ft_text text, ft_mask fields)
{
    char bytes[FT_TERM_MAX];
    struct ft_text term = write_term(bytes, kind, f->node->field, text);
    struct ft_arena mark = f->work->scratch;
    struct ft_list *lists = ft_scratch(f->work, f->view->segment_count, sizeof *lists);
    for (uint32_t i = 0; lists && i < f->view->segment_count; i++)
        lists[i] = ft_segment_list(&f->view->segments[i], term);
    f->lookup->sought++;
    bool done = lists && add_term(f, term, lists, fields);
    ft_scratch_release(f->work, mark);
    return done && ft_step(f->work, 64 * (uint64_t)f->view->segment_count);
}

/* The setting only raises the limit. Redis drops the terms beyond its default of 200 without an
 * error, so a low value from its configuration must not make queries fail. */
static bool
count_expansion(struct finder *f)
{
    const uint64_t asked = f->query->options.settings.expansions_max;
    const uint64_t limit = asked > FT_CLAUSES_MAX ? asked : FT_CLAUSES_MAX;
    return f->expanded++ < limit ||
        ft_fail(f->work,
            "The patterns of the query match more than %ju terms: narrow them, or raise "
            "search-max-prefix-expansions",
            (uintmax_t)limit);
}

static bool
find_matching(struct finder *f, enum ft_term_kind kind, ft_mask fields)
{
    char bytes[FT_TERM_MAX];
    size_t head = ft_term_begin(bytes, kind, f->node->field);
    struct ft_text prefix = write_term(bytes, kind, f->node->field, ft_pattern_prefix(f->node));
    struct ft_arena mark = f->work->scratch;
    struct ft_walk walk;
    bool done = ft_walk_begin(&walk, f->view->segments, f->view->segment_count, prefix, f->work);
    while (done && ft_walk_next(&walk)) {
        uint64_t steps = 4 + walk.count;
        struct ft_text text = {walk.term.bytes + head, walk.term.len - head};
        if (ft_pattern_matches(f->node, text, &steps))
            done = count_expansion(f) && add_term(f, walk.term, walk.lists, fields);
        done = done && ft_step(f->work, steps);
    }
    ft_scratch_release(f->work, mark);
    return done;
}

static bool
share_group(const struct ft_synonym *own, const struct ft_synonym *end, struct ft_text group)
{
    while (own < end && !ft_text_equal(own->group, group))
        own++;
    return own < end;
}

bool
ft_synonyms_each(const struct ft_schema *s, struct ft_text word, ft_synonym_fn *visit, void *arg,
    struct ft_work *w)
{
    if (!s->synonym_count)
        return true;
    const struct ft_synonym *own = s->synonyms, *end = s->synonyms + s->synonym_count;
    for (const struct ft_synonym *high = end; own < high;) {
        const struct ft_synonym *middle = own + (high - own) / 2;
        if (ft_text_compare(middle->word, word) < 0)
            own = middle + 1;
        else
            high = middle;
    }
    const struct ft_synonym *own_end = own;
    while (own_end < end && ft_text_equal(own_end->word, word))
        own_end++;
    const struct ft_synonym *due = NULL; /* the entries of a word lie together */
    for (const struct ft_synonym *other = s->synonyms; own < own_end && other < end; other++) {
        if (!ft_step(w, (uint64_t)(own_end - own)))
            return false;
        if ((other >= own && other < own_end) || !share_group(own, own_end, other->group))
            continue;
        const bool is_next_word = due && !ft_text_equal(other->word, due->word);
        if (is_next_word && !visit(arg, due))
            return false;
        if (!due || is_next_word || other->since < due->since)
            due = other;
    }
    return !due || visit(arg, due);
}

static bool
find_synonym(void *finder, const struct ft_synonym *synonym)
{
    struct finder f = *(struct finder *)finder;
    f.since = synonym->since;
    return find_exact(&f, FT_TERM_WORD, synonym->word, f.node->fields);
}

struct ft_text
ft_lookup_sound(const struct ft_query *q, const struct ft_node *word, char code[FT_PHONETIC_MAX])
{
    const bool expands = word->form == FT_EXACT && !word->verbatim && !q->options.no_stems;
    return expands && word->phonetic ? ft_phonetic_code(word->text, code) : FT_TEXT("");
}

static bool
find_word(struct finder *f)
{
    const struct ft_node *node = f->node;
    ft_mask stemmed = node->fields & f->stemmed;
    struct ft_text stem;
    if (!find_exact(f, FT_TERM_WORD, node->text, node->fields))
        return false;
    if (node->verbatim)
        return true;
    if (!ft_synonyms_each(f->query->schema, node->text, find_synonym, f, f->work))
        return false;
    char code[FT_PHONETIC_MAX];
    const struct ft_text sound = ft_lookup_sound(f->query, node, code);
    if (sound.len > 0 && !find_exact(f, FT_TERM_SOUND, sound, node->fields))
        return false;
    if (!stemmed)
        return true;
    return ft_stem(f->query->options.language, node->text, &stem, f->work) &&
        ft_keep(f->work, &stem) && find_exact(f, FT_TERM_STEM, stem, stemmed) &&
        (ft_text_equal(stem, node->text) || find_exact(f, FT_TERM_WORD, stem, stemmed));
}

static bool
find_terms(struct finder *f)
{
    const struct ft_node *node = f->node;
    bool is_word = node->kind == FT_NODE_WORD;
    if (node->kind == FT_NODE_MISSING)
        return find_exact(f, FT_TERM_MISSING, FT_TEXT(""), FT_ALL_FIELDS);
    if (node->form == FT_EXACT)
        return is_word ? find_word(f) : find_exact(f, FT_TERM_TAG, node->text, FT_ALL_FIELDS);
    return ft_pattern_is_void(f->query, node) ||
        find_matching(
            f, is_word ? FT_TERM_WORD : FT_TERM_TAG, is_word ? node->fields : FT_ALL_FIELDS);
}

ft_mask
ft_lookup_stemmed_fields(const struct ft_query *q)
{
    ft_mask stemmed = 0;
    for (uint32_t i = 0; !q->options.no_stems && i < q->schema->field_count; i++) {
        const struct ft_field *field = &q->schema->fields[i];
        if (field->type == FT_TYPE_TEXT && !field->nostem)
            stemmed |= (ft_mask)1 << field->text_number;
    }
    return stemmed;
}

struct ft_lookup *
ft_lookup_all(const struct ft_query *q, const struct ft_view *v, struct ft_work *w)
{
    struct ft_lookup *lookups = ft_alloc(w, q->node_count, sizeof *lookups);
    struct finder f = {.query = q, .view = v, .stemmed = ft_lookup_stemmed_fields(q), .work = w};
    for (uint32_t i = 0; lookups && i < q->node_count; i++) {
        f.node = q->nodes[i];
        f.lookup = &lookups[i];
        f.since = f.node->kind == FT_NODE_WORD ? f.node->since : 0;
        if (ft_node_has_terms(f.node) && !find_terms(&f))
            return NULL;
    }
    return lookups;
}
