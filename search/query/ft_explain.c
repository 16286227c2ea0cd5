/* ft_explain.c - prints the tree of a query (ft_request_explain of ft_request.h).
 *
 * One node is in each line, and children are indented between braces. A word is shown with the
 * stems and synonyms that it also stands for; a pattern is not expanded.
 *
 * Source of the notation: RediSearch's replies, which test suites of client libraries compare.
 */
#include <math.h>

#include "search/query/ft_lookup.h"

struct printer {
    const struct ft_query *query;
    const struct ft_node *word; /* the one whose terms are being printed */
    int depth;
    struct buf out;
    struct ft_work *work;
};

static bool print_node(struct printer *p, const struct ft_node *node);

/* Appends the three in a row. Control characters of the text would break lines. */
static void
print_between(struct printer *p, const char *before, struct ft_text text, const char *behind)
{
    buf_append_str(&p->out, before);
    for (size_t i = 0; i < text.len; i++) {
        if ((unsigned char)text.bytes[i] < ' ')
            buf_printf(&p->out, "\\x%02x", text.bytes[i]);
        else
            buf_append(&p->out, &text.bytes[i], 1);
    }
    buf_append_str(&p->out, behind);
}

static bool
begin_line(struct printer *p)
{
    if (p->out.len > p->work->memory_max)
        return ft_fail(p->work, "The explanation has more than %zu MiB", p->work->memory_max >> 20);
    buf_printf(&p->out, "%*s", 2 * p->depth, "");
    return ft_step(p->work, 64 + p->query->schema->field_count);
}

static void
open_braces(struct printer *p, const char *head)
{
    buf_printf(&p->out, "%s{\n", head);
    p->depth++;
}

static bool
close_braces(struct printer *p)
{
    p->depth--;
    if (!begin_line(p))
        return false;
    buf_append_str(&p->out, "}");
    return true;
}

/* ---- words and tags ---- */

static void
print_pattern(struct printer *p, const struct ft_node *node)
{
    static const char *const around[][2] = {[FT_EXACT] = {"", ""},
        [FT_PREFIX] = {"PREFIX{", "*}"},
        [FT_SUFFIX] = {"SUFFIX{*", "}"},
        [FT_INFIX] = {"INFIX{*", "*}"},
        [FT_WILDCARD] = {"WILDCARD{", "}"},
        [FT_FUZZY] = {"FUZZY{", "}"}};
    print_between(p, around[node->form][0], node->text, around[node->form][1]);
}

/* "@a|b:", unless the word is sought in all fields. */
static void
print_fields(struct printer *p)
{
    const struct ft_schema *s = p->query->schema;
    const char *before = "@";
    if (p->word->fields == FT_ALL_FIELDS)
        return;
    for (const struct ft_field *f = s->fields; f < s->fields + s->field_count; f++) {
        if (f->type == FT_TYPE_TEXT && p->word->fields >> f->text_number & 1) {
            print_between(p, before, f->name, "");
            before = "|";
        }
    }
    buf_append_str(&p->out, p->word->fields ? ":" : "@NULL:");
}

static bool
print_term(struct printer *p, const char *before, struct ft_text text, const char *behind)
{
    if (!begin_line(p))
        return false;
    print_fields(p);
    print_between(p, before, text, behind);
    return true;
}

static bool
print_synonym(void *printer, const struct ft_synonym *synonym)
{
    return print_term(printer, "", synonym->word, "(expanded)\n");
}

static bool
stop_at_first(void *arg, const struct ft_synonym *synonym)
{
    (void)arg;
    (void)synonym;
    return false;
}

static bool
print_stems(struct printer *p)
{
    struct ft_text stem;
    return ft_stem(p->query->options.language, p->word->text, &stem, p->work) &&
        print_term(p, "+", stem, "(expanded)\n") &&
        (ft_text_equal(stem, p->word->text) || print_term(p, "", stem, "(expanded)\n"));
}

static bool
print_word(struct printer *p, const struct ft_node *node)
{
    const struct ft_schema *s = p->query->schema;
    const bool expands = node->form == FT_EXACT && !node->verbatim;
    const bool has_stems = expands && (node->fields & ft_lookup_stemmed_fields(p->query));
    char code[FT_PHONETIC_MAX];
    const struct ft_text sound = ft_lookup_sound(p->query, node, code);
    p->word = node;
    print_fields(p);
    if (!has_stems && !sound.len &&
        (!expands || ft_synonyms_each(s, node->text, stop_at_first, NULL, p->work))) {
        print_pattern(p, node);
        return true;
    }
    open_braces(p, "UNION ");
    return print_term(p, "", node->text, "\n") &&
        ft_synonyms_each(s, node->text, print_synonym, p, p->work) &&
        (!sound.len || print_term(p, "<", sound, "(expanded)\n")) &&
        (!has_stems || print_stems(p)) && close_braces(p);
}

static bool
print_tags(struct printer *p, const struct ft_node *const *tags, uint32_t count)
{
    print_between(p, "TAG:@", tags[0]->field->name, "");
    open_braces(p, " ");
    for (uint32_t i = 0; i < count && begin_line(p); i++) {
        print_pattern(p, tags[i]);
        buf_append_str(&p->out, "\n");
    }
    return close_braces(p);
}

static bool
is_union_of_tags(const struct ft_node *node)
{
    for (uint32_t i = 0; i < node->child_count; i++) {
        const struct ft_node *child = node->children[i];
        if (child->kind != FT_NODE_TAG || child->field != node->children[0]->field ||
            child->weight != 1)
            return false;
    }
    return true;
}

/* ---- the other nodes ---- */

/* The node has the number beside an open end. Adding 0 turns -0 into 0. */
static void
print_range(struct printer *p, const struct ft_node *node)
{
    const double low = node->low_is_open ? nextafter(node->low, -INFINITY) + 0.0 : node->low;
    const double high = node->high_is_open ? nextafter(node->high, INFINITY) + 0.0 : node->high;
    buf_printf(&p->out, "NUMERIC {%f %s", low, node->low_is_open ? "<" : "<=");
    print_between(p, " @", node->field->name, node->high_is_open ? " <" : " <=");
    buf_printf(&p->out, " %f}", high);
}

static void
print_circle(struct printer *p, const struct ft_node *node)
{
    print_between(p, "GEO ", node->field->name, ":");
    buf_printf(&p->out, "{%f,%f --> %f m}", node->area.middle.longitude, node->area.middle.latitude,
        node->area.radius * node->area.metres);
}

static void
print_shape(struct printer *p, const struct ft_node *node)
{
    buf_printf(&p->out, "GEOSHAPE{%d", (int)node->relation + 1);
    print_between(p, " ", node->wkt, "}");
}

static void
print_vector(struct printer *p, const struct ft_node *node)
{
    if (node == p->query->nearest)
        buf_printf(&p->out, "{K=%ju nearest vectors", (uintmax_t)p->query->k);
    else
        buf_printf(&p->out, "{Vectors within the distance %.9g", node->radius);
    print_between(p, " in @", node->field->name, "");
    if (node->yield_name.bytes)
        print_between(p, ", yields distance as `", node->yield_name, "`");
    buf_append_str(&p->out, "}");
}

static bool
print_children(struct printer *p, const char *head, struct ft_node *const *children, uint32_t count)
{
    open_braces(p, head);
    for (uint32_t i = 0; i < count; i++)
        if (!print_node(p, children[i]))
            return false;
    return close_braces(p);
}

static bool
is_phrase(const struct ft_node *node)
{
    return node->kind == FT_NODE_AND && node->slop == 0 && node->in_order;
}

static void
print_attributes(struct printer *p, const struct ft_node *node)
{
    const bool has_order = node->kind == FT_NODE_AND && !is_phrase(node) &&
        (node->slop != FT_ANY_SLOP || node->in_order);
    if (node->weight == 1 && !has_order)
        return;
    buf_append_str(&p->out, " => {");
    if (node->weight != 1)
        buf_printf(&p->out, " $weight: %g;", node->weight);
    if (has_order && node->slop != FT_ANY_SLOP)
        buf_printf(&p->out, " $slop: %d;", node->slop);
    if (has_order)
        buf_printf(&p->out, " $inorder: %s;", node->in_order ? "true" : "false");
    buf_append_str(&p->out, " }");
}

static bool
print_by_kind(struct printer *p, const struct ft_node *node)
{
    static const char *const heads[] = {[FT_NODE_NOTHING] = "<empty>",
        [FT_NODE_ALL] = "<WILDCARD>",
        [FT_NODE_VECTOR] = "VECTOR ",
        [FT_NODE_KEYS] = "<INKEYS>",
        [FT_NODE_AND] = "INTERSECT ",
        [FT_NODE_OR] = "UNION ",
        [FT_NODE_NOT] = "NOT",
        [FT_NODE_OPTIONAL] = "OPTIONAL"};
    if (node->kind == FT_NODE_WORD)
        return print_word(p, node);
    if (node->kind == FT_NODE_TAG)
        return print_tags(p, &node, 1);
    if (node->kind == FT_NODE_OR && is_union_of_tags(node))
        return print_tags(p, (const struct ft_node *const *)node->children, node->child_count);
    if (node->child_count > 0)
        return print_children(
            p, is_phrase(node) ? "EXACT " : heads[node->kind], node->children, node->child_count);
    if (node->kind == FT_NODE_MISSING)
        print_between(p, "ISMISSING{", node->field->name, "}");
    else if (node->kind == FT_NODE_RANGE)
        print_range(p, node);
    else if (node->kind == FT_NODE_GEO)
        print_circle(p, node);
    else if (node->kind == FT_NODE_SHAPE)
        print_shape(p, node);
    else
        buf_append_str(&p->out, heads[node->kind]);
    if (node->kind == FT_NODE_VECTOR)
        print_vector(p, node);
    return true;
}

static bool
print_node(struct printer *p, const struct ft_node *node)
{
    if (!begin_line(p) || !print_by_kind(p, node))
        return false;
    print_attributes(p, node);
    buf_append_str(&p->out, "\n");
    return true;
}

static bool
print_query(struct printer *p)
{
    const struct ft_query *q = p->query;
    if (!q->nearest || q->root->kind == FT_NODE_ALL)
        return print_node(p, q->nearest ? q->nearest : q->root);
    if (!print_children(p, "VECTOR ", &q->root, 1))
        return false;
    buf_append_str(&p->out, " => ");
    print_vector(p, q->nearest);
    buf_append_str(&p->out, "\n");
    return true;
}

bool
ft_request_explain(const struct ft_request *r, struct ft_text *text, struct ft_work *w)
{
    struct printer p = {.query = r->query, .work = w};
    bool done = print_query(&p) && !w->stop;
    *text = (struct ft_text){p.out.data, p.out.len};
    done = done && (!buf_failed(&p.out) || ft_fail_memory(w)) && ft_keep(w, text);
    buf_destroy(&p.out);
    return done;
}
