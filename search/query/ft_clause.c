/* ft_clause.c - parses tags, ranges, places, shapes, vectors and attributes (see ft_parser.h). */
#include <ctype.h>
#include <math.h>
#include <stdio.h>

#include "search/base/ft_value.h"
#include "search/query/ft_long_tag.h"
#include "search/query/ft_parser.h"
#include "search/query/ft_probe.h"

#define JOINED_TAG_MAX (FT_DOCUMENT_TEXT_MAX + 1) /* bytes; no document has such a tag */

/* Without a field the node matches nothing. */
static bool
field_node(struct ft_parser *p, enum ft_node_kind kind, const struct ft_field *field,
    struct ft_node **node)
{
    if (!(*node = ft_parser_node(p, field ? kind : FT_NODE_NOTHING)))
        return false;
    (*node)->field = field;
    return true;
}

static void
skip_blanks(struct ft_parser *p)
{
    while (isspace(ft_parser_ahead(p, 0)))
        p->at++;
}

/* ---- tags ---- */

/* A tag without quotes reaches to the next bar or brace. Punctuation that means something in a
 * query needs a backslash there. */
static bool
take_bare_tag(struct ft_parser *p, struct ft_atom *atom)
{
    bool star_before = ft_parser_ahead(p, 0) == '*';
    size_t first = p->at += star_before, end = first;
    for (int c; (c = ft_parser_ahead(p, 0)) != FT_END && c != '|' && c != '}' && c != '*';) {
        if (c == '$' && end > first && end < p->at) /* a blank, and then a parameter */
            break;
        bool signs_number = c == '-' && isdigit(ft_parser_ahead(p, 1));
        if (c && strchr("\"$%()-:;@[]{~", c) && !signs_number)
            return ft_parser_syntax_error(p);
        p->at += c == '\\' && ft_parser_ahead(p, 1) != FT_END ? 2 : 1;
        end = isspace(c) ? end : p->at;
    }
    bool star_behind = ft_parser_ahead(p, 0) == '*';
    if (end == first || (star_behind && end != p->at))
        return ft_parser_syntax_error(p);
    p->at += star_behind;
    *atom = (struct ft_atom){.text = {p->text.bytes + first, end - first},
        .form = ft_form_of_stars(star_before, star_behind)};
    return true;
}

static bool
take_tag_part(struct ft_parser *p, struct ft_atom *atom)
{
    skip_blanks(p);
    size_t star = ft_parser_ahead(p, 0) == '*';
    int c = ft_parser_ahead(p, star);
    bool is_atom = c == '$' || (p->dialect > 1 && (c == '"' || c == '\'')) ||
        (c == 'w' && ft_parser_ahead(p, 1) == '\'');
    if (!(is_atom ? ft_parser_atom(p, atom) : take_bare_tag(p, atom)))
        return false;
    return atom->is_parameter || atom->form == FT_WILDCARD || ft_unescape(&atom->text, p->work);
}

static bool
at_further_part(struct ft_parser *p, const struct ft_atom *last)
{
    skip_blanks(p);
    const int c = ft_parser_ahead(p, 0);
    return last->form == FT_EXACT && !last->quoted && (c == '$' || ft_is_letter(c));
}

/* Parameters and words in a row are one tag, with a blank between them. */
static bool
take_tag(struct ft_parser *p, struct ft_atom *atom)
{
    if (!take_tag_part(p, atom))
        return false;
    if (!at_further_part(p, atom))
        return true;
    struct ft_atom part = *atom;
    struct buf joined = {0};
    bool done = true;
    for (; done;
         done = take_tag_part(p, &part) && (part.form == FT_EXACT || ft_parser_syntax_error(p))) {
        if (joined.len < JOINED_TAG_MAX) {
            buf_append(&joined, part.text.bytes,
                part.text.len < JOINED_TAG_MAX ? part.text.len : JOINED_TAG_MAX);
            buf_append_str(&joined, " ");
        }
        if (!at_further_part(p, &part))
            break;
    }
    atom->text = (struct ft_text){joined.data, joined.len - 1};
    done = done && (!buf_failed(&joined) || ft_fail_memory(p->work)) &&
        ft_keep(p->work, &atom->text) && ft_step(p->work, joined.len);
    buf_destroy(&joined);
    return done;
}

static bool
make_tag(
    struct ft_parser *p, const struct ft_field *field, struct ft_atom atom, struct ft_node **node)
{
    if (!field_node(p, FT_NODE_TAG, field, node) || !field)
        return *node != NULL;
    if (!atom.text.len && atom.form == FT_EXACT && !field->index_empty)
        return ft_parser_fail_empty(p);
    char term[FT_TERM_MAX];
    size_t head = ft_term_begin(term, FT_TERM_TAG, field);
    (*node)->text = (struct ft_text){term + head, ft_term_of_tag(term, field, atom.text) - head};
    (*node)->form = atom.form;
    if (atom.form == FT_EXACT && ft_long_tag_may_be_cut((*node)->text))
        (*node)->uncut = atom.text;
    return ft_keep(p->work, &(*node)->text);
}

bool
ft_clause_tags(struct ft_parser *p, struct ft_name name, struct ft_node **node)
{
    const struct ft_field *field;
    struct ft_operands tags = {0};
    if (!ft_parser_field(p, name, FT_TYPE_TAG, &field) || !ft_parser_expect(p, "{"))
        return false;
    do {
        struct ft_atom atom = {0};
        if (!take_tag(p, &atom) || !make_tag(p, field, atom, node) ||
            !ft_parser_add(p, &tags, *node))
            return false;
    } while (ft_parser_take(p, "|"));
    return ft_parser_expect(p, "}") && ft_parser_join(p, FT_NODE_OR, tags, node);
}

/* ---- values in brackets ---- */

struct value {
    struct ft_text text;      /* of a parameter its value */
    struct ft_text parameter; /* its name; optional */
    bool open, negated;       /* "(" stands in front; "-" stands in front of the parameter */
    size_t at;
};

static bool
at_value(struct ft_parser *p)
{
    while (isspace(ft_parser_ahead(p, 0)) || ft_parser_ahead(p, 0) == ',')
        p->at++;
    return ft_parser_ahead(p, 0) != FT_END && ft_parser_ahead(p, 0) != ']';
}

static bool
take_value(struct ft_parser *p, struct value *v)
{
    at_value(p);
    *v = (struct value){.text = FT_TEXT(""), .open = ft_parser_ahead(p, 0) == '(', .at = p->at};
    p->at += v->open;
    skip_blanks(p);
    int c = ft_parser_ahead(p, 0);
    if ((c == '-' || c == '+') && ft_parser_ahead(p, 1) == '$') {
        v->negated = c == '-';
        p->at++;
    }
    if (ft_parser_ahead(p, 0) == '$')
        return ft_parser_parameter(p, &v->parameter, &v->text);
    size_t first = p->at;
    while (ft_is_letter(c = ft_parser_ahead(p, 0)) || c == '.' || c == '-' || c == '+')
        p->at += c == '\\' && ft_parser_ahead(p, 1) != FT_END ? 2 : 1;
    v->text = (struct ft_text){p->text.bytes + first, p->at - first};
    return v->text.len ? ft_unescape(&v->text, p->work) : ft_parser_syntax_error(p);
}

/* A text from a parameter or an option may have the "(" of an open end in it. */
static bool
value_to_number(struct ft_parser *p, struct value *v, double *number)
{
    struct ft_text digits = v->text;
    if (ft_text_begins(digits, FT_TEXT("("))) {
        v->open = true;
        digits = (struct ft_text){digits.bytes + 1, digits.len - 1};
    }
    if (ft_number_read(digits, number)) {
        *number = v->negated ? -*number : *number;
        return true;
    }
    if (v->parameter.bytes)
        return ft_fail(p->work, "Invalid numeric value (%.*s) for parameter `%.*s`",
            FT_SHOW(v->text), FT_SHOW(v->parameter));
    return ft_fail(p->work, "Syntax error at offset %zu near %.*s", v->at, FT_SHOW(v->text));
}

static bool
make_range(struct ft_parser *p, struct ft_name name, struct value low, struct value high,
    struct ft_node **node)
{
    const struct ft_field *field;
    double from, to;
    if (!value_to_number(p, &low, &from) || !value_to_number(p, &high, &to) ||
        !ft_parser_field(p, name, FT_TYPE_NUMERIC, &field))
        return false;
    bool beyond_all = (low.open && from == INFINITY) || (high.open && to == -INFINITY);
    if (!field_node(p, FT_NODE_RANGE, beyond_all ? NULL : field, node))
        return false;
    (*node)->low = low.open ? nextafter(from, INFINITY) : from;
    (*node)->high = high.open ? nextafter(to, -INFINITY) : to;
    (*node)->low_is_open = low.open;
    (*node)->high_is_open = high.open;
    return true;
}

/* From longitude, latitude, radius and unit. */
static bool
make_circle(struct ft_parser *p, struct ft_name name, struct value v[4], struct ft_node **node)
{
    static const struct {
        const char *name;
        double metres;
    } units[] = {{"m", 1}, {"km", 1000}, {"mi", 1609.34}, {"ft", 0.3048}};
    struct geo_area area = {0};
    const struct ft_field *field;
    if (!value_to_number(p, &v[0], &area.middle.longitude) ||
        !value_to_number(p, &v[1], &area.middle.latitude) ||
        !value_to_number(p, &v[2], &area.radius))
        return false;
    for (size_t i = 0; i < sizeof units / sizeof *units; i++)
        if (ft_text_is(v[3].text, units[i].name))
            area.metres = units[i].metres;
    if (!area.metres)
        return ft_fail(p->work, "Invalid GeoFilter unit");
    if (!geo_is_place(area.middle))
        return ft_fail(p->work, "Invalid GeoFilter lat/lon");
    if (area.radius <= 0)
        return ft_fail(p->work, "Invalid GeoFilter radius");
    if (!ft_parser_field(p, name, FT_TYPE_GEO, &field) || !field_node(p, FT_NODE_GEO, field, node))
        return false;
    (*node)->area = area;
    return true;
}

static bool
make_shape(struct ft_parser *p, struct ft_name name, enum ft_relation relation,
    const struct value *wkt, struct ft_node **node)
{
    const struct ft_field *field;
    if (!wkt->parameter.bytes || wkt->open || wkt->negated)
        return ft_fail(p->work, "Syntax error at offset %zu: pass the shape in PARAMS", wkt->at);
    if (!ft_parser_field(p, name, FT_TYPE_SHAPE, &field) ||
        !field_node(p, FT_NODE_SHAPE, field, node))
        return false;
    (*node)->relation = relation;
    (*node)->wkt = wkt->text;
    return !field || ((*node)->geometry = ft_geometry_create(wkt->text, field->spherical, p->work));
}

static bool
make_vector(
    struct ft_parser *p, struct ft_name name, const struct value *blob, struct ft_node **node)
{
    const struct ft_field *field;
    if (!blob->parameter.bytes)
        return ft_parser_fail_at(p, "Syntax error", blob->at);
    return ft_parser_field(p, name, FT_TYPE_VECTOR, &field) &&
        field_node(p, FT_NODE_VECTOR, field, node) &&
        ((*node)->probe = ft_probe_create(field, blob->text, p->work));
}

static bool
make_vector_range(
    struct ft_parser *p, struct ft_name name, struct value v[3], struct ft_node **node)
{
    if (!make_vector(p, name, &v[2], node) || !value_to_number(p, &v[1], &(*node)->radius))
        return false;
    return (*node)->radius >= 0 ||
        ft_fail(p->work,
            "Error parsing vector similarity query: negative radius (%g) given in a range query",
            (*node)->radius);
}

bool
ft_clause_brackets(struct ft_parser *p, struct ft_name name, struct ft_node **node)
{
    static const char *const relations[] = {[FT_CONTAINS] = "CONTAINS",
        [FT_WITHIN] = "WITHIN",
        [FT_DISJOINT] = "DISJOINT",
        [FT_INTERSECTS] = "INTERSECTS"};
    struct value v[4];
    size_t count = 0;
    if (!ft_parser_expect(p, "["))
        return false;
    while (count < 4 && at_value(p))
        if (!take_value(p, &v[count++]))
            return false;
    size_t end = p->at;
    if (!ft_parser_expect(p, "]"))
        return false;
    for (enum ft_relation r = FT_CONTAINS; count == 2 && r <= FT_INTERSECTS; r++)
        if (!v[0].parameter.bytes && ft_text_is(v[0].text, relations[r]))
            return make_shape(p, name, r, &v[1], node);
    if (count == 2)
        return make_range(p, name, v[0], v[1], node);
    if (count == 4)
        return make_circle(p, name, v, node);
    if (p->dialect > 1 && count == 1 && !v[0].open)
        return make_range(p, name, v[0], v[0], node);
    if (p->dialect > 1 && count == 3 && ft_text_is(v[0].text, "VECTOR_RANGE"))
        return make_vector_range(p, name, v, node);
    return ft_parser_fail_at(p, "Syntax error", end);
}

bool
ft_clause_comparison(struct ft_parser *p, struct ft_name name, struct ft_node **node)
{
    int sign = ft_parser_ahead(p, 0);
    bool or_equal = ft_parser_ahead(p, 1) == '=';
    struct value v, least = {.text = FT_TEXT("-inf")}, most = {.text = FT_TEXT("inf")};
    if (!or_equal && sign != '<' && sign != '>')
        return ft_parser_syntax_error(p);
    p->at += 1 + or_equal;
    if (!take_value(p, &v))
        return false;
    if (v.open)
        return ft_parser_fail_at(p, "Syntax error", v.at);
    v.open = !or_equal;
    if (!make_range(p, name, sign == '<' ? least : v, sign == '>' ? most : v, node))
        return false;
    return sign != '!' || ft_parser_wrap(p, FT_NODE_NOT, node);
}

bool
ft_clause_filter(struct ft_parser *p, struct ft_args words, struct ft_node **node)
{
    struct ft_name name = {.text = ft_args_next(&words)};
    struct value v[4] = {0};
    for (size_t i = 0; ft_args_left(&words); i++)
        v[i].text = ft_args_next(&words);
    return words.count == 3 ? make_range(p, name, v[0], v[1], node) : make_circle(p, name, v, node);
}

/* ---- attributes ---- */

static bool
invalid_value(struct ft_parser *p, struct ft_text name, struct ft_text value)
{
    return ft_fail(p->work, "Invalid value (%.*s) for `%.*s`", FT_SHOW(value), FT_SHOW(name));
}

/* Of those that tune a search, only the effort and the wish for a scan have an effect. */
static bool
set_vector_attribute(
    struct ft_parser *p, struct ft_node *node, struct ft_text name, struct ft_text value)
{
    static const char *const numbers[] = {
        "EPSILON", "BATCH_SIZE", "SHARD_K_RATIO", "SEARCH_BUFFER_CAPACITY"};
    double number;
    if (ft_text_is(name, "YIELD_DISTANCE_AS")) {
        if (node->yield_name.bytes)
            return ft_fail(p->work,
                "Distance field was specified twice for vector query: %.*s and %.*s",
                FT_SHOW(node->yield_name), FT_SHOW(value));
        node->yield_name = value;
        return true;
    }
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        if (ft_text_is(name, numbers[i]))
            return (ft_number_read(value, &number) && number > 0) || invalid_value(p, name, value);
    if (ft_text_is(name, "EF_MIN"))
        return (ft_number_read(value, &node->effort_min) && node->effort_min > 0) ||
            invalid_value(p, name, value);
    if (ft_text_is(name, "EF_RUNTIME") || ft_text_is(name, "SEARCH_WINDOW_SIZE")) {
        if (!ft_number_read(value, &number) || !(number > 0))
            return invalid_value(p, name, value);
        node->effort = fmax(node->effort, number);
        return true;
    }
    if (ft_text_is(name, "HYBRID_POLICY") && ft_text_is(value, "ADHOC_BF"))
        node->effort = INFINITY;
    if (ft_text_is(name, "HYBRID_POLICY"))
        return ft_text_is(value, "BATCHES") || ft_text_is(value, "ADHOC_BF") ||
            invalid_value(p, name, value);
    return ft_text_is(name, "USE_SEARCH_HISTORY") ||
        ft_fail(p->work, "Error parsing vector similarity parameters: Invalid option `%.*s`",
            FT_SHOW(name));
}

static bool
has_phonetic_field(const struct ft_schema *s, ft_mask fields)
{
    for (const struct ft_field *f = s->fields; f < s->fields + s->field_count; f++)
        if (f->phonetic && fields >> f->text_number & 1)
            return true;
    return false;
}

/* For all words of a clause. They are sought by sound by default, so `true` only checks them. */
static bool
set_phonetic(struct ft_parser *p, struct ft_node *node, bool wanted)
{
    if (node->kind == FT_NODE_WORD) {
        if (wanted && !has_phonetic_field(p->query->schema, node->fields))
            return ft_fail(p->work, "field does not support phonetics: define it with PHONETIC");
        node->phonetic &= wanted;
    }
    for (uint32_t i = 0; i < node->child_count; i++)
        if (!set_phonetic(p, node->children[i], wanted))
            return false;
    return ft_step(p->work, p->query->schema->field_count);
}

static bool
set_attribute(struct ft_parser *p, struct ft_node *node, struct ft_text name, struct ft_text value)
{
    bool yes = ft_text_is(value, "true") || ft_text_is(value, "1");
    bool no = ft_text_is(value, "false") || ft_text_is(value, "0");
    int64_t slop;
    if (ft_text_is(name, "weight"))
        return (ft_number_read(value, &node->weight) && node->weight >= 0 &&
                   isfinite(node->weight)) ||
            invalid_value(p, name, value);
    if (ft_text_is(name, "slop")) {
        if (!ft_integer_read(value, &slop) || slop < -1 || slop > FT_ANY_SLOP)
            return invalid_value(p, name, value);
        if (node->kind == FT_NODE_AND && slop >= 0)
            node->slop = (int32_t)slop;
        return true;
    }
    if (ft_text_is(name, "inorder")) {
        if (node->kind == FT_NODE_AND)
            node->in_order = yes;
        return yes || no || invalid_value(p, name, value);
    }
    if (ft_text_is(name, "phonetic"))
        return yes || no ? set_phonetic(p, node, yes) : invalid_value(p, name, value);
    return node->kind == FT_NODE_VECTOR ? set_vector_attribute(p, node, name, value)
                                        : ft_fail(p->work, "Invalid attribute %.*s", FT_SHOW(name));
}

bool
ft_clause_attributes(struct ft_parser *p, struct ft_node *node)
{
    struct ft_node stop_word = {0};
    if (!ft_parser_expect(p, "{"))
        return false;
    while (ft_parser_take(p, "$")) {
        struct ft_text name;
        struct value value;
        if (!ft_parser_word(p, &name) || !ft_parser_expect(p, ":") || !take_value(p, &value) ||
            !set_attribute(p, node ? node : &stop_word, name, value.text))
            return false;
        if (!ft_parser_take(p, ";"))
            break;
    }
    return ft_parser_expect(p, "}");
}

/* ---- KNN ---- */

static bool
take_k(struct ft_parser *p)
{
    struct value keyword, k;
    double number;
    if (!take_value(p, &keyword))
        return false;
    if (!ft_text_is(keyword.text, "KNN"))
        return ft_parser_fail_at(p, "Syntax error", keyword.at);
    if (!take_value(p, &k) || !value_to_number(p, &k, &number))
        return false;
    if (number < 0 || number != trunc(number))
        return ft_parser_fail_at(p, "Syntax error", k.at);
    if (number > FT_ROWS_MAX)
        return ft_fail(p->work, "The k of KNN exceeds maximum of %u", FT_ROWS_MAX);
    p->query->k = (uint64_t)number;
    return true;
}

bool
ft_clause_nearest(struct ft_parser *p)
{
    struct ft_node **node = &p->query->nearest;
    struct ft_name name;
    struct value blob, option, value;
    if (!ft_parser_expect(p, "[") || !take_k(p) || !ft_parser_name(p, &name) ||
        !take_value(p, &blob) || !make_vector(p, name, &blob, node))
        return false;
    (*node)->radius = INFINITY;
    while (at_value(p)) {
        if (!take_value(p, &option) || !take_value(p, &value))
            return false;
        if (ft_text_is(option.text, "AS"))
            option.text = FT_TEXT("YIELD_DISTANCE_AS");
        if (!set_vector_attribute(p, *node, option.text, value.text))
            return false;
    }
    return ft_parser_expect(p, "]");
}

bool
ft_clause_name_distance(struct ft_parser *p)
{
    struct ft_node *node = p->query->nearest;
    size_t room = node->field->name.len + sizeof "___score";
    char *name = ft_alloc_raw(p->work, room, 1);
    if (name)
        node->yield_name = (struct ft_text){
            name, (size_t)snprintf(name, room, "__%s_score", node->field->name.bytes)};
    return name != NULL;
}
