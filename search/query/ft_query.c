/* ft_query.c - parses the words and the operators of a query (see ft_query.h and ft_parser.h).
 *
 * In dialect 2 a blank binds tighter than a bar, and a field's name, "-" and "~" take one item:
 *
 *     query    = sequence { "|" sequence }
 *     sequence = item { item }
 *     item     = ( "-" | "~" | "@name:" ) item  |  primary { "=>" attributes }
 *
 * In dialect 1 a run of plain words is one item. Else a bar binds tighter than a blank, a field's
 * name takes a union, and "-" and "~" take all that follows, up to the next such sign:
 *
 *     query    = union { union }
 *     union    = item { "|" item }
 *     item     = ( "-" | "~" ) query  |  "@name:" union  |  primary { "=>" attributes }
 */
#include "search/query/ft_query.h"

#include "lib/base/clock.h"
#include "search/base/ft_expression.h"
#include "search/query/ft_atoms.h"
#include "search/query/ft_parser.h"

static bool parse_item(struct ft_parser *p, struct ft_node **node);
static bool parse_union(struct ft_parser *p, struct ft_node **node);
static bool parse_sequence(struct ft_parser *p, const char *enders, struct ft_node **node);

static bool
parse_query(struct ft_parser *p, struct ft_node **node)
{
    return p->dialect == 1 ? parse_sequence(p, "", node) : parse_union(p, node);
}

/* ---- words ---- */

/* Is the next thing a word without stars or quotes? */
static bool
at_plain_word(struct ft_parser *p)
{
    if (!ft_is_letter(ft_parser_peek(p)) && !ft_parser_number_len(p))
        return false;
    struct ft_parser trial = *p;
    struct ft_atom atom;
    return ft_parser_atom(&trial, &atom) && atom.form == FT_EXACT;
}

static bool
parse_words(struct ft_parser *p, struct ft_node **node)
{
    struct ft_operands words = {0};
    bool is_run = p->dialect == 1 && at_plain_word(p);
    do {
        struct ft_atom atom;
        if (!ft_parser_atom(p, &atom))
            return false;
        if (atom.quoted && atom.form == FT_EXACT && atom.text.len)
            return ft_atoms_phrase(p, atom.text, node);
        if (!ft_atoms_add(p, atom, &words))
            return false;
    } while (is_run && at_plain_word(p));
    return ft_parser_join(p, FT_NODE_AND, words, node);
}

static bool
parse_fuzzy(struct ft_parser *p, struct ft_node **node)
{
    unsigned edits = 0;
    struct ft_atom atom;
    while (edits < 3 && ft_parser_take(p, "%"))
        edits++;
    if (!ft_parser_atom(p, &atom))
        return false;
    if (atom.form != FT_EXACT || atom.quoted)
        return ft_parser_syntax_error(p);
    for (unsigned i = 0; i < edits; i++)
        if (!ft_parser_expect(p, "%"))
            return false;
    return ft_atoms_fuzzy(p, atom, edits, node);
}

/* ---- fields ---- */

/* Moves past "ismissing(" if it stands here. */
static bool
take_ismissing(struct ft_parser *p)
{
    struct ft_text keyword = FT_TEXT("ismissing");
    struct ft_parser trial = *p;
    if (p->dialect == 1 || p->text.len - p->at < keyword.len ||
        !ft_text_is((struct ft_text){p->text.bytes + p->at, keyword.len}, keyword.bytes))
        return false;
    trial.at += keyword.len;
    if (!ft_parser_take(&trial, "("))
        return false;
    p->at = trial.at;
    return true;
}

static bool
parse_missing(struct ft_parser *p, struct ft_node **node)
{
    struct ft_name name;
    if (!ft_parser_name(p, &name) || !ft_parser_expect(p, ")"))
        return false;
    const struct ft_field *field = ft_schema_field(p->query->schema, name.text);
    if (!field || !field->index_missing)
        return ft_parser_fail_at(p,
            field ? "'ismissing' requires defining the field with 'INDEXMISSING'" : "Unknown field",
            name.at);
    ft_query_uses(p->query, field);
    if (!(*node = ft_parser_node(p, FT_NODE_MISSING)))
        return false;
    (*node)->field = field;
    return true;
}

/* The names in "@a|b:". */
struct text_fields {
    ft_mask mask;
    struct ft_name wrong; /* the first that names no TEXT field; optional */
};

static bool
add_text_field(struct ft_parser *p, struct ft_name name, struct text_fields *fields)
{
    const struct ft_field *field = ft_schema_field(p->query->schema, name.text);
    if (!field || field->type != FT_TYPE_TEXT) {
        fields->wrong = fields->wrong.text.bytes ? fields->wrong : name;
        return ft_step(p->work, p->query->schema->field_count);
    }
    if (!ft_parser_field(p, name, FT_TYPE_TEXT, &field))
        return false;
    if (field)
        fields->mask |= (ft_mask)1 << field->text_number;
    return true;
}

/* As in RediSearch, a syntax error behind the names comes before the error for a wrong name. */
static bool
parse_in_fields(struct ft_parser *p, struct text_fields fields, struct ft_node **node)
{
    const struct ft_field *unused;
    ft_mask outer = p->fields;
    p->fields &= fields.mask;
    p->in_field++;
    bool done = p->dialect == 1 ? parse_union(p, node) : parse_item(p, node);
    p->in_field--;
    p->fields = outer;
    return done &&
        (!fields.wrong.text.bytes || ft_parser_field(p, fields.wrong, FT_TYPE_TEXT, &unused));
}

static bool
parse_field(struct ft_parser *p, struct ft_node **node)
{
    struct ft_name name;
    struct text_fields fields = {0};
    if (!ft_parser_name(p, &name))
        return false;
    while (ft_parser_ahead(p, 0) == ' ')
        p->at++;
    int sign = ft_parser_ahead(p, 0);
    if (p->dialect > 1 && (sign == '<' || sign == '>' || sign == '=' || sign == '!'))
        return ft_clause_comparison(p, name, node);
    bool several = false;
    for (; ft_parser_take(p, "|"); several = true) {
        if (!add_text_field(p, name, &fields))
            return false;
        ft_parser_peek(p);
        name.at = p->at;
        if (!ft_parser_word(p, &name.text))
            return false;
    }
    if (!ft_parser_expect(p, ":"))
        return false;
    if (!several && ft_parser_peek(p) == '{')
        return ft_clause_tags(p, name, node);
    if (!several && ft_parser_peek(p) == '[')
        return ft_clause_brackets(p, name, node);
    return add_text_field(p, name, &fields) && parse_in_fields(p, fields, node);
}

/* ---- operators ---- */

static bool
parse_signed(struct ft_parser *p, struct ft_node **node)
{
    bool negates = p->text.bytes[p->at++] == '-';
    bool done = p->dialect > 1 ? parse_item(p, node)
                               : parse_sequence(p, negates ? "-~\"" : "~", node);
    return done && ft_parser_wrap(p, negates ? FT_NODE_NOT : FT_NODE_OPTIONAL, node);
}

/* In dialect 1 it can only be the whole query. */
static bool
parse_star(struct ft_parser *p, struct ft_node **node)
{
    const size_t at = p->at++;
    const bool is_first = p->depth == 1 && p->query->node_count == 0;
    if (p->dialect == 1 && !(is_first && ft_parser_peek(p) == FT_END))
        return ft_parser_fail_at(p, "Syntax error", is_first ? p->at : at);
    return (*node = ft_parser_node(p, FT_NODE_ALL)) != NULL;
}

static bool
parse_primary(struct ft_parser *p, struct ft_node **node)
{
    int c = ft_parser_peek(p);
    if (take_ismissing(p))
        return parse_missing(p, node);
    if (ft_parser_at_atom(p))
        return parse_words(p, node);
    if (c == '@' && (p->dialect == 1 || !p->in_field))
        return parse_field(p, node);
    if (c == '-' || c == '~')
        return parse_signed(p, node);
    if (c == '%')
        return parse_fuzzy(p, node);
    if (ft_parser_take(p, "("))
        return parse_query(p, node) && ft_parser_expect(p, ")");
    return c == '*' && !p->in_field ? parse_star(p, node) : ft_parser_syntax_error(p);
}

/* Moves past "=>" if this sign follows it. */
static bool
take_arrow_to(struct ft_parser *p, char sign)
{
    ft_parser_peek(p);
    size_t before = p->at;
    if (ft_parser_take(p, "=>") && ft_parser_peek(p) == sign)
        return true;
    p->at = before;
    return false;
}

static bool
parse_item(struct ft_parser *p, struct ft_node **node)
{
    *node = NULL;
    if (p->depth++ > FT_DEPTH_MAX)
        return ft_fail(p->work, "The query is more than %u levels deep", FT_DEPTH_MAX);
    bool done = parse_primary(p, node);
    p->depth--;
    while (done && take_arrow_to(p, '{'))
        done = ft_clause_attributes(p, *node);
    return done;
}

static bool
parse_union(struct ft_parser *p, struct ft_node **node)
{
    struct ft_operands operands = {0};
    do {
        bool done = p->dialect == 1 ? parse_item(p, node) : parse_sequence(p, "", node);
        if (!done || !ft_parser_add(p, &operands, *node))
            return false;
    } while (ft_parser_take(p, "|"));
    return ft_parser_join(p, FT_NODE_OR, operands, node);
}

static bool
ends_sequence(struct ft_parser *p, const char *enders)
{
    int c = ft_parser_peek(p);
    return c == FT_END || c == ')' || c == '|' || c == '=' ||
        (c && strchr(enders, c) && !ft_parser_number_len(p));
}

static bool
parse_sequence(struct ft_parser *p, const char *enders, struct ft_node **node)
{
    struct ft_operands operands = {0};
    do {
        bool done = p->dialect == 1 ? parse_union(p, node) : parse_item(p, node);
        if (!done || !ft_parser_add(p, &operands, *node))
            return false;
    } while (!ends_sequence(p, enders));
    return ft_parser_join(p, FT_NODE_AND, operands, node);
}

/* ---- the whole query ---- */

static ft_mask
fields_of_option(const struct ft_schema *schema, struct ft_args names, struct ft_work *w)
{
    ft_mask fields = names.count ? 0 : FT_ALL_FIELDS;
    while (ft_args_left(&names) && ft_step(w, schema->field_count)) {
        const struct ft_field *field = ft_schema_field(schema, ft_args_next(&names));
        if (field && field->type == FT_TYPE_TEXT)
            fields |= (ft_mask)1 << field->text_number;
    }
    return fields;
}

/* FILTER, GEOFILTER and INKEYS narrow the query. */
static bool
add_filters(struct ft_parser *p)
{
    struct ft_query *q = p->query;
    struct ft_operands operands = {0};
    struct ft_node *node;
    if (!ft_parser_add(p, &operands, q->root))
        return false;
    for (size_t i = 0; i < q->options.filter_count; i++)
        if (!ft_clause_filter(p, q->options.filters[i], &node) ||
            !ft_parser_add(p, &operands, node))
            return false;
    if (q->options.in_keys.words) {
        if (!(node = ft_parser_node(p, FT_NODE_KEYS)) || !ft_parser_add(p, &operands, node))
            return false;
        node->keys = q->options.in_keys;
    }
    return ft_parser_join(p, FT_NODE_AND, operands, &q->root);
}

static bool
collect_yields(struct ft_query *q, struct ft_work *w)
{
    for (uint32_t i = 0; i < q->node_count; i++) {
        struct ft_node *node = q->nodes[i];
        if (node->kind != FT_NODE_VECTOR || !node->yield_name.bytes)
            continue;
        if (ft_schema_field(q->schema, node->yield_name))
            return ft_fail(
                w, "Property `%.*s` already exists in schema", FT_SHOW(node->yield_name));
        if (ft_query_yield(q, node->yield_name) != FT_NO_YIELD)
            return ft_fail(
                w, "Property `%.*s` specified more than once", FT_SHOW(node->yield_name));
        if (!ft_step(w, q->yield_count + q->schema->field_count) ||
            !(q->yields = ft_grow(w, q->yields, q->yield_count, sizeof node)))
            return false;
        q->yields[q->yield_count++] = node;
    }
    return true;
}

static bool
parse_whole(struct ft_parser *p)
{
    struct ft_query *q = p->query;
    if (p->text.len > FT_QUERY_MAX)
        return ft_fail(p->work, "The query has more than %u bytes", FT_QUERY_MAX);
    if (ft_parser_peek(p) != FT_END && !parse_query(p, &q->root))
        return false;
    if (p->dialect > 1 && take_arrow_to(p, '[')) {
        if (!ft_clause_nearest(p) ||
            (take_arrow_to(p, '{') && !ft_clause_attributes(p, q->nearest)))
            return false;
        if (!q->nearest->yield_name.bytes && !ft_clause_name_distance(p))
            return false;
    }
    if (ft_parser_peek(p) != FT_END)
        return ft_parser_syntax_error(p);
    if (!q->root && !(q->root = ft_parser_node(p, FT_NODE_NOTHING)))
        return false;
    return add_filters(p) && collect_yields(q, p->work) && !p->work->stop;
}

struct ft_query *
ft_query_read(const struct ft_schema *schema, struct ft_text text, const struct ft_options *options,
    struct ft_work *w)
{
    struct ft_query *q = ft_alloc(w, 1, sizeof *q);
    if (!q)
        return NULL;
    q->schema = schema;
    q->options = *options;
    q->word_rules = ft_schema_word_rules(schema, options->language);
    struct ft_parser p = {.query = q, .text = text, .dialect = options->dialect, .work = w};
    p.fields = fields_of_option(schema, options->in_fields, w);
    if (!parse_whole(&p))
        return NULL;
    if (options->settings.profile) {
        *options->settings.profile = (struct ft_profile){q, clock_ns()};
        q->costs = ft_alloc(w, q->node_count, sizeof *q->costs);
    }
    return w->stop ? NULL : q;
}

uint32_t
ft_query_yield(const struct ft_query *q, struct ft_text name)
{
    for (uint32_t i = 0; i < q->yield_count; i++)
        if (ft_text_equal(q->yields[i]->yield_name, name))
            return i;
    return FT_NO_YIELD;
}

void
ft_query_uses(struct ft_query *q, const struct ft_field *field)
{
    if (field->number >= q->fields_end)
        q->fields_end = field->number + 1;
}
