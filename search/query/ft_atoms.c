/* ft_atoms.c - splits atoms into words (see ft_atoms.h). */
#include "search/query/ft_atoms.h"

#include "lib/base/built.h"
#include "search/query/ft_lookup.h"

#define SYNONYM_PIECES_MAX 16u /* a longer run of a query's words is not tried as one synonym */

static bool
is_chinese(const struct ft_parser *p)
{
    return p->query->word_rules & FT_CHINESE_WORDS;
}

/* ---- words and phrases ---- */

struct text_options {
    bool index_empty, phonetic;
};

/* Notes the TEXT fields that words are sought in now. Returns the options that any of them has. */
static struct text_options
use_text_fields(struct ft_parser *p)
{
    const struct ft_schema *s = p->query->schema;
    struct text_options any = {0};
    for (uint32_t i = 0; i < s->field_count; i++) {
        if (s->fields[i].type == FT_TYPE_TEXT && p->fields >> s->fields[i].text_number & 1) {
            ft_query_uses(p->query, &s->fields[i]);
            any.index_empty |= s->fields[i].index_empty;
            any.phonetic |= s->fields[i].phonetic;
        }
    }
    ft_step(p->work, s->field_count);
    return any;
}

static bool
make_word(struct ft_parser *p, const struct ft_atom *atom, struct ft_node **node)
{
    const struct ft_query *q = p->query;
    char bytes[FT_WORD_MAX];
    bool as_it_is = atom->is_parameter || atom->form == FT_WILDCARD;
    struct ft_text word = {
        bytes, (as_it_is ? ft_word_fold : ft_word_normalize)(atom->text, q->word_rules, bytes)};
    *node = NULL;
    if (!BUILT_WITH_ICU && is_chinese(p))
        return ft_fail(p->work, BUILT_WITHOUT_ICU);
    if (atom->form == FT_EXACT && !as_it_is && !q->options.no_stopwords &&
        ft_schema_is_stopword(q->schema, word))
        return true;
    const struct text_options any = use_text_fields(p);
    if (!any.index_empty && !atom->text.len && atom->form == FT_EXACT && p->dialect > 1)
        return ft_parser_fail_empty(p);
    if (!ft_keep(p->work, &word) || !(*node = ft_parser_node(p, FT_NODE_WORD)))
        return false;
    (*node)->text = word;
    (*node)->form = atom->form;
    (*node)->verbatim = atom->quoted || q->options.verbatim;
    (*node)->phonetic = any.phonetic;
    (*node)->fields = p->fields;
    return true;
}

static bool
join_as_phrase(struct ft_parser *p, struct ft_operands words, struct ft_node **node)
{
    if (!ft_parser_join(p, FT_NODE_AND, words, node))
        return false;
    if (words.count > 1) {
        (*node)->slop = 0;
        (*node)->in_order = true;
    }
    return true;
}

bool
ft_atoms_phrase(struct ft_parser *p, struct ft_text rest, struct ft_node **node)
{
    struct ft_operands words = {0};
    struct ft_atom word = {.quoted = true};
    struct ft_words text = {.rest = rest, .rules = p->query->word_rules, .work = p->work};
    while (ft_words_next(&text, &word.text)) {
        if (!make_word(p, &word, node) || !ft_parser_add(p, &words, *node))
            return false;
        /* As in RediSearch; redis-om explains this error to its users. */
        if (!*node && p->dialect == 1 && words.count < 2)
            return ft_parser_fail_at(p, "Syntax error", (size_t)(word.text.bytes - p->text.bytes));
    }
    return join_as_phrase(p, words, node);
}

/* ---- pieces ---- */

/* The words of a text, as they are written there. */
struct pieces {
    struct ft_text *texts;
    size_t count;
};

static bool
split_text(struct ft_parser *p, struct ft_text text, unsigned rules, struct pieces *pieces)
{
    struct ft_words words = {.run = text, .rules = rules, .work = p->work};
    *pieces = (struct pieces){0};
    while (ft_words_next(&words, &text)) {
        if (!(pieces->texts = ft_grow(p->work, pieces->texts, pieces->count, sizeof text)))
            return false;
        pieces->texts[pieces->count++] = text;
    }
    return !p->work->stop;
}

static struct ft_text
text_of_pieces(struct pieces pieces)
{
    const struct ft_text first = pieces.texts[0], last = pieces.texts[pieces.count - 1];
    return (struct ft_text){first.bytes, (size_t)(last.bytes - first.bytes) + last.len};
}

/* Adds a word for each piece of the atom. Its stars stay at its ends. */
static bool
add_pieces(
    struct ft_parser *p, struct ft_atom atom, struct pieces pieces, struct ft_operands *words)
{
    const bool star_before = atom.form == FT_SUFFIX || atom.form == FT_INFIX;
    const bool star_behind = atom.form == FT_PREFIX || atom.form == FT_INFIX;
    struct ft_node *node;
    for (size_t i = 0; i < pieces.count; i++) {
        atom.text = pieces.texts[i];
        atom.form = ft_form_of_stars(star_before && i == 0, star_behind && i + 1 == pieces.count);
        if (is_chinese(p) && pieces.count > 1 &&
            atom.text.len < p->query->options.settings.prefix_min)
            atom.form = FT_EXACT; /* so short a pattern would match nothing */
        if (!make_word(p, &atom, &node) || !ft_parser_add(p, words, node))
            return false;
    }
    return true;
}

/* Joins the operands, and adds the result to `outer`. */
static bool
add_joined(struct ft_parser *p, enum ft_node_kind kind, struct ft_operands operands,
    struct ft_operands *outer)
{
    struct ft_node *node;
    return ft_parser_join(p, kind, operands, &node) && ft_parser_add(p, outer, node);
}

/* ---- Chinese synonyms ---- */

struct alternatives {
    struct ft_parser *parser;
    struct ft_operands nodes;
};

/* ft_lookup.c finds a synonym of one piece. One of several becomes a phrase here. */
static bool
add_split_synonym(void *alternatives, const struct ft_synonym *synonym)
{
    struct alternatives *a = alternatives;
    struct ft_parser *p = a->parser;
    struct ft_operands words = {0};
    struct pieces pieces;
    struct ft_node *phrase;
    if (!split_text(p, synonym->word, p->query->word_rules, &pieces) ||
        (pieces.count > 1 && !add_pieces(p, (struct ft_atom){.quoted = true}, pieces, &words)))
        return false;
    for (size_t i = 0; i < words.count; i++)
        words.nodes[i]->since = synonym->since;
    return join_as_phrase(p, words, &phrase) && ft_parser_add(p, &a->nodes, phrase);
}

/* Adds one node that matches the text as a word, or any of its synonyms. */
static bool
add_with_synonyms(
    struct ft_parser *p, struct ft_atom atom, struct ft_text text, struct ft_operands *words)
{
    struct alternatives a = {.parser = p};
    struct ft_node *word;
    atom.text = text;
    if (!make_word(p, &atom, &word) || !ft_parser_add(p, &a.nodes, word))
        return false;
    return !word ||
        (ft_synonyms_each(p->query->schema, word->text, add_split_synonym, &a, p->work) &&
            add_joined(p, FT_NODE_OR, a.nodes, words));
}

static bool
stop_at_synonym(void *arg, const struct ft_synonym *synonym)
{
    (void)arg, (void)synonym;
    return false;
}

/* The longest beginning of the pieces that has synonyms, or else the first piece. */
static struct pieces
leading_synonym(struct ft_parser *p, struct pieces run)
{
    char bytes[FT_WORD_MAX];
    if (run.count > SYNONYM_PIECES_MAX)
        run.count = SYNONYM_PIECES_MAX;
    for (; run.count > 1; run.count--) {
        const struct ft_text word = {
            bytes, ft_word_normalize(text_of_pieces(run), p->query->word_rules, bytes)};
        if (!ft_step(p->work, 64 + 8 * word.len) ||
            !ft_synonyms_each(p->query->schema, word, stop_at_synonym, NULL, p->work))
            break;
    }
    return run;
}

static bool
add_chinese_words(
    struct ft_parser *p, struct ft_atom atom, struct pieces rest, struct ft_operands *words)
{
    while (rest.count > 0) {
        const struct pieces run = leading_synonym(p, rest);
        struct ft_operands split = {0}, forms = {0};
        for (size_t i = 0; run.count > 1 && i < run.count; i++)
            if (!add_with_synonyms(p, atom, run.texts[i], &split))
                return false;
        if (!add_joined(p, FT_NODE_AND, split, &forms) ||
            !add_with_synonyms(p, atom, text_of_pieces(run), &forms) ||
            !add_joined(p, FT_NODE_OR, forms, words))
            return false;
        rest = (struct pieces){rest.texts + run.count, rest.count - run.count};
    }
    return !p->work->stop;
}

/* ---- atoms ---- */

static bool
add_chinese_pattern(
    struct ft_parser *p, struct ft_atom atom, struct pieces split, struct ft_operands *words)
{
    struct pieces unsplit;
    struct ft_operands of_split = {0}, of_unsplit = {0}, forms = {0};
    return split_text(p, atom.text, p->query->word_rules & ~(unsigned)FT_CHINESE_WORDS, &unsplit) &&
        add_pieces(p, atom, split, &of_split) && add_joined(p, FT_NODE_AND, of_split, &forms) &&
        (unsplit.count == split.count || add_pieces(p, atom, unsplit, &of_unsplit)) &&
        add_joined(p, FT_NODE_AND, of_unsplit, &forms) && add_joined(p, FT_NODE_OR, forms, words);
}

bool
ft_atoms_add(struct ft_parser *p, struct ft_atom atom, struct ft_operands *words)
{
    const struct ft_query *q = p->query;
    struct pieces pieces = {0};
    struct ft_node *node;
    if (atom.form != FT_WILDCARD && !split_text(p, atom.text, q->word_rules, &pieces))
        return false;
    /* Plain punctuation is left out. A parameter is not: the query would find more without it. */
    if (!pieces.count && (atom.form != FT_EXACT || atom.is_parameter || !atom.text.len))
        return make_word(p, &atom, &node) && ft_parser_add(p, words, node);
    if (is_chinese(p) && atom.form != FT_EXACT)
        return add_chinese_pattern(p, atom, pieces, words);
    if (is_chinese(p) && q->schema->synonym_count > 0 && !q->options.verbatim)
        return add_chinese_words(p, atom, pieces, words);
    return add_pieces(p, atom, pieces, words);
}

bool
ft_atoms_fuzzy(struct ft_parser *p, struct ft_atom atom, unsigned edits, struct ft_node **node)
{
    struct ft_operands split = {0}, forms = {0};
    struct pieces pieces = {0};
    atom.form = FT_FUZZY;
    if (!make_word(p, &atom, node) ||
        (is_chinese(p) && !split_text(p, atom.text, p->query->word_rules, &pieces)))
        return false;
    (*node)->edits = edits;
    return pieces.count < 2 ||
        (ft_parser_add(p, &forms, *node) && add_pieces(p, atom, pieces, &split) &&
            add_joined(p, FT_NODE_AND, split, &forms) &&
            ft_parser_join(p, FT_NODE_OR, forms, node));
}
