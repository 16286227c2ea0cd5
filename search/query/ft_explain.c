/* ft_explain.c - prints the tree of a query (ft_request_explain of ft_request.h).
 *
 * The text is for people, and is not RediSearch's: one node in each line, children indented.
 */
#include "search/query/ft_query.h"

static void
print_text(struct buf *out, struct ft_text text)
{
    for (size_t i = 0; i < text.len; i++) {
        if ((unsigned char)text.bytes[i] < ' ')
            buf_printf(out, "\\x%02x", text.bytes[i]);
        else
            buf_append(out, &text.bytes[i], 1);
    }
}

static void
print_pattern(struct buf *out, const struct ft_node *node)
{
    static const char *const forms[] = {"", "PREFIX ", "SUFFIX ", "INFIX ", "WILDCARD ", "FUZZY "};
    buf_append_str(out, forms[node->form]);
    print_text(out, node->text);
    if (node->form == FT_FUZZY)
        buf_printf(out, " EDITS %u", node->edits);
    if (node->verbatim)
        buf_append_str(out, " VERBATIM");
}

static void
print_fields(struct buf *out, const struct ft_schema *s, const struct ft_node *node)
{
    bool is_narrowed = node->kind == FT_NODE_WORD && node->fields != FT_ALL_FIELDS;
    for (const struct ft_field *f = s->fields; f < s->fields + s->field_count; f++) {
        if (f == node->field ||
            (is_narrowed && f->type == FT_TYPE_TEXT && node->fields >> f->text_number & 1)) {
            buf_append_str(out, " @");
            print_text(out, f->name);
        }
    }
}

static void
print_details(struct buf *out, const struct ft_node *node)
{
    if (node->kind == FT_NODE_WORD || node->kind == FT_NODE_TAG) {
        buf_append_str(out, " ");
        print_pattern(out, node);
    } else if (node->kind == FT_NODE_RANGE) {
        buf_printf(out, " [%.17g %.17g]", node->low, node->high);
    } else if (node->kind == FT_NODE_GEO) {
        buf_printf(out, " [%.9g %.9g %.9g m]", node->area.middle.longitude,
            node->area.middle.latitude, node->area.radius * node->area.metres);
    } else if (node->kind == FT_NODE_VECTOR) {
        buf_printf(out, " RADIUS %.9g", node->radius);
    } else if (node->kind == FT_NODE_AND) {
        if (node->slop != FT_ANY_SLOP)
            buf_printf(out, " SLOP %d", node->slop);
        buf_append_str(out, node->in_order ? " INORDER" : "");
    }
    if (node->weight != 1)
        buf_printf(out, " WEIGHT %g", node->weight);
}

static bool
print_node(struct buf *out, const struct ft_query *q, const struct ft_node *node, int depth,
    struct ft_work *w)
{
    static const char *const kinds[] = {"NOTHING", "ALL", "WORD", "TAG", "MISSING", "NUMERIC",
        "GEO", "VECTOR", "INKEYS", "INTERSECT", "UNION", "NOT", "OPTIONAL"};
    if (out->len > w->memory_max)
        return ft_fail(w, "The explanation has more than %zu MiB", w->memory_max >> 20);
    buf_printf(out, "%*s%s", 2 * depth, "", kinds[node->kind]);
    print_fields(out, q->schema, node);
    print_details(out, node);
    buf_append_str(out, "\n");
    for (uint32_t i = 0; i < node->child_count; i++)
        if (!print_node(out, q, node->children[i], depth + 1, w))
            return false;
    return ft_step(w, 64 + q->schema->field_count);
}

bool
ft_request_explain(const struct ft_request *r, struct ft_text *text, struct ft_work *w)
{
    const struct ft_query *q = r->query;
    struct buf out = {0};
    if (q->nearest) {
        buf_printf(&out, "KNN %ju", (uintmax_t)q->k);
        print_fields(&out, q->schema, q->nearest);
        buf_append_str(&out, " AS ");
        print_text(&out, q->nearest->yield_name);
        buf_append_str(&out, "\n");
    }
    bool done = print_node(&out, q, q->root, q->nearest != NULL, w);
    *text = (struct ft_text){out.data, out.len};
    done = done && (!buf_failed(&out) || ft_fail_memory(w)) && ft_keep(w, text);
    buf_destroy(&out);
    return done;
}
