/* ft_parser.c - characters, errors and new nodes of the query parser (see ft_parser.h). */
#include "search/query/ft_parser.h"

#include <ctype.h>

static bool
is_quote(const struct ft_parser *p, int c)
{
    return c == '"' || (c == '\'' && p->dialect > 1);
}

/* From the opening quote that lies so many places ahead, the place of the closing one; 0: none. */
static size_t
closing_quote(const struct ft_parser *p, size_t opening)
{
    int quote = ft_parser_ahead(p, opening), c;
    for (size_t n = opening + 1; (c = ft_parser_ahead(p, n)) != FT_END; n += c == '\\' ? 2 : 1)
        if (c == quote)
            return n;
    return 0;
}

static bool
has_meaning(const struct ft_parser *p, int c)
{
    int next = ft_parser_ahead(p, 1);
    if (c == '@' || c == '$')
        return ft_is_letter(next);
    if (c == '=' && next == '>')
        return true;
    if (c == '\'')
        return p->dialect > 1 && closing_quote(p, 0);
    return ft_is_letter(c) || strchr("\"%()*-:;[]{|}~", c);
}

int
ft_parser_peek(struct ft_parser *p)
{
    int c;
    while ((c = ft_parser_ahead(p, 0)) != FT_END && !has_meaning(p, c))
        p->at++;
    return c;
}

bool
ft_parser_take(struct ft_parser *p, const char *signs)
{
    ft_parser_peek(p);
    size_t len = strlen(signs);
    for (size_t i = 0; i < len; i++)
        if (ft_parser_ahead(p, i) != signs[i])
            return false;
    p->at += len;
    return true;
}

bool
ft_parser_expect(struct ft_parser *p, const char *signs)
{
    return ft_parser_take(p, signs) || ft_parser_syntax_error(p);
}

bool
ft_parser_fail_at(struct ft_parser *p, const char *what, size_t at)
{
    struct ft_text rest = {p->text.bytes + at, p->text.len - at}, near = {0};
    if (!ft_word_next(&rest, &near))
        for (rest = p->text; ft_word_next(&rest, &near);)
            continue;
    const bool has_knn = p->dialect == 1 && memmem(p->text.bytes, p->text.len, "=>[", 3);
    return ft_fail(p->work, "%s at offset %zu near %.*s%s", what, at, FT_SHOW(near),
        has_knn ? ": KNN needs DIALECT 2" : "");
}

bool
ft_parser_syntax_error(struct ft_parser *p)
{
    return ft_parser_fail_at(p, "Syntax error", p->at);
}

static size_t
behind_digits(const struct ft_parser *p, size_t n)
{
    while (isdigit(ft_parser_ahead(p, n)))
        n++;
    return n;
}

size_t
ft_parser_number_len(const struct ft_parser *p)
{
    size_t sign = ft_parser_ahead(p, 0) == '-', n = behind_digits(p, sign);
    if (n == sign)
        return 0;
    if (ft_parser_ahead(p, n) == '.' && isdigit(ft_parser_ahead(p, n + 1)))
        n = behind_digits(p, n + 1);
    if (tolower(ft_parser_ahead(p, n)) == 'e') {
        size_t exponent = n + 1 +
            (ft_parser_ahead(p, n + 1) == '-' || ft_parser_ahead(p, n + 1) == '+');
        if (isdigit(ft_parser_ahead(p, exponent)))
            n = behind_digits(p, exponent);
    }
    return ft_is_letter(ft_parser_ahead(p, n)) ? 0 : n;
}

/* Takes the word that stands here, as it is written. */
static bool
take_written(struct ft_parser *p, struct ft_text *written)
{
    struct ft_text rest = {p->text.bytes + p->at, p->text.len - p->at};
    *written = FT_TEXT("");
    if (!ft_is_letter(ft_parser_ahead(p, 0)))
        return ft_parser_syntax_error(p);
    ft_word_next(&rest, written);
    p->at += written->len;
    return true;
}

bool
ft_parser_word(struct ft_parser *p, struct ft_text *word)
{
    return take_written(p, word) && ft_unescape(word, p->work);
}

bool
ft_parser_name(struct ft_parser *p, struct ft_name *name)
{
    if (!ft_parser_expect(p, "@"))
        return false;
    name->at = p->at - 1;
    return ft_parser_word(p, &name->text);
}

bool
ft_parser_at_atom(struct ft_parser *p)
{
    size_t star = ft_parser_peek(p) == '*';
    int c = ft_parser_ahead(p, star);
    return ft_is_letter(c) || c == '$' || is_quote(p, c) || ft_parser_number_len(p);
}

static bool
take_quoted(struct ft_parser *p, struct ft_text *text)
{
    size_t closing = closing_quote(p, 0);
    if (!closing)
        return ft_parser_syntax_error(p);
    *text = (struct ft_text){p->text.bytes + p->at + 1, closing - 1};
    p->at += closing + 1;
    return true;
}

static bool
take_pattern(struct ft_parser *p, struct ft_atom *atom)
{
    p->at++;
    atom->form = FT_WILDCARD;
    if (!take_quoted(p, &atom->text))
        return false;
    if (!ft_text_begins(atom->text, FT_TEXT("$")))
        return true;
    atom->is_parameter = true;
    struct ft_text name = {atom->text.bytes + 1, atom->text.len - 1};
    return ft_params_find(&p->query->options.params, name, &atom->text, p->work);
}

bool
ft_parser_parameter(struct ft_parser *p, struct ft_text *name, struct ft_text *value)
{
    const size_t at = p->at++;
    if (!ft_parser_word(p, name))
        return false;
    if (p->dialect == 1)
        return ft_fail(p->work, "Syntax error at offset %zu near %.*s: parameters need DIALECT 2",
            at, FT_SHOW(*name));
    return ft_params_find(&p->query->options.params, *name, value, p->work);
}

static bool
take_atom_text(struct ft_parser *p, struct ft_atom *atom)
{
    size_t number_len = ft_parser_number_len(p);
    struct ft_text name;
    if (number_len) {
        atom->text = (struct ft_text){p->text.bytes + p->at, number_len};
        p->at += number_len;
        return true;
    }
    if ((atom->quoted = is_quote(p, ft_parser_ahead(p, 0))))
        return take_quoted(p, &atom->text);
    if (!(atom->is_parameter = ft_parser_ahead(p, 0) == '$'))
        return take_written(p, &atom->text);
    return ft_parser_parameter(p, &name, &atom->text);
}

bool
ft_parser_atom(struct ft_parser *p, struct ft_atom *atom)
{
    *atom = (struct ft_atom){.text = FT_TEXT("")};
    if (ft_parser_peek(p) == 'w' && ft_parser_ahead(p, 1) == '\'' && closing_quote(p, 1))
        return take_pattern(p, atom);
    bool star_before = ft_parser_take(p, "*");
    if (!take_atom_text(p, atom))
        return false;
    bool star_behind = ft_parser_ahead(p, 0) == '*';
    p->at += star_behind;
    atom->form = ft_form_of_stars(star_before, star_behind);
    return true;
}

/* ---- fields and nodes ---- */

bool
ft_parser_field(
    struct ft_parser *p, struct ft_name name, enum ft_type type, const struct ft_field **field)
{
    static const char *const expected[] = {"Expected a TEXT field", "Expected a TAG field",
        "Expected a NUMERIC field", "Expected a GEO field", "Expected a VECTOR field",
        "Expected a GEOSHAPE field"};
    const struct ft_field *found = ft_schema_field(p->query->schema, name.text);
    *field = found && found->type == type && !found->noindex ? found : NULL;
    if (*field)
        ft_query_uses(p->query, found);
    if (p->dialect == 1 || (found && found->type == type))
        return ft_step(p->work, p->query->schema->field_count);
    return ft_fail(p->work, "%s at offset %zu near %.*s", found ? expected[type] : "Unknown field",
        name.at, FT_SHOW(name.text));
}

bool
ft_parser_fail_empty(struct ft_parser *p)
{
    return ft_fail(p->work,
        "Use `INDEXEMPTY` in field creation in order to index and query for empty strings");
}

struct ft_node *
ft_parser_node(struct ft_parser *p, enum ft_node_kind kind)
{
    struct ft_query *q = p->query;
    if (q->node_count == FT_CLAUSES_MAX) {
        ft_fail(p->work, "The query has more than %u clauses", FT_CLAUSES_MAX);
        return NULL;
    }
    struct ft_node *node = ft_alloc(p->work, 1, sizeof *node);
    q->nodes = ft_grow(p->work, q->nodes, q->node_count, sizeof node);
    if (!node || !q->nodes || !ft_step(p->work, 32))
        return NULL;
    node->kind = kind;
    node->number = q->node_count;
    node->weight = 1;
    return q->nodes[q->node_count++] = node;
}

bool
ft_parser_add(struct ft_parser *p, struct ft_operands *operands, struct ft_node *node)
{
    if (!node)
        return true;
    if (!(operands->nodes = ft_grow(p->work, operands->nodes, operands->count, sizeof node)))
        return false;
    operands->nodes[operands->count++] = node;
    return true;
}

bool
ft_parser_join(
    struct ft_parser *p, enum ft_node_kind kind, struct ft_operands operands, struct ft_node **node)
{
    const struct ft_options *options = &p->query->options;
    *node = operands.count ? operands.nodes[0] : NULL;
    if (!operands.count || (operands.count == 1 && (kind == FT_NODE_AND || kind == FT_NODE_OR)))
        return true;
    if (!(*node = ft_parser_node(p, kind)))
        return false;
    (*node)->children = operands.nodes;
    (*node)->child_count = operands.count;
    (*node)->slop = options->slop < 0 ? FT_ANY_SLOP : (int32_t)options->slop;
    (*node)->in_order = options->in_order;
    return true;
}

bool
ft_parser_wrap(struct ft_parser *p, enum ft_node_kind kind, struct ft_node **node)
{
    struct ft_operands operands = {0};
    return ft_parser_add(p, &operands, *node) && ft_parser_join(p, kind, operands, node);
}
