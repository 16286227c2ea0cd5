/* ft_property.c - the values of a match (see ft_property.h). */
#include "search/query/ft_property.h"

#include <math.h>

#include "search/query/ft_probe.h"

bool
ft_property_find(
    struct ft_property *p, const struct ft_query *q, struct ft_text name, struct ft_work *w)
{
    if (ft_text_begins(name, FT_TEXT("@")) && !ft_schema_field(q->schema, name))
        name = (struct ft_text){name.bytes + 1, name.len - 1};
    *p = (struct ft_property){.name = name,
        .field = ft_schema_field(q->schema, name),
        .locator = {.identifier = name},
        .yield = ft_query_yield(q, name)};
    if (p->field)
        p->locator = p->field->locator;
    else if (q->schema->on_json && ft_text_begins(name, FT_TEXT("$")) &&
        !ft_locator_compile(&p->locator, w))
        return false;
    return ft_step(w, 8 + q->schema->field_count + q->yield_count);
}

bool
ft_property_is_key(const struct ft_property *p)
{
    return !p->field && p->yield == FT_NO_YIELD &&
        ft_text_equal(p->locator.identifier, FT_TEXT("__key"));
}

bool
ft_property_is_indexed(const struct ft_property *p)
{
    return p->yield != FT_NO_YIELD ||
        (p->field && p->field->type <= FT_TYPE_NUMERIC && ft_column_item_bytes(p->field));
}

static struct ft_value
read_distance(struct ft_reader *r, const struct ft_node *node, const struct ft_match *match,
    struct ft_work *w)
{
    if (node == r->query->nearest)
        return ft_number(match->distance);
    ft_probe_enter(node->probe, r->view, r->segment);
    double distance = ft_probe_distance(node->probe, match->document, node->radius, w);
    return isnan(distance) ? (struct ft_value){0} : ft_number(distance);
}

/* RediSearch shows the boolean of a SORTABLE field as a word. */
static struct ft_value
boolean_value(const struct ft_field *field, bool truth)
{
    static const struct ft_text words[] = {{"false", 5}, {"true", 4}};
    struct ft_value value = ft_number(truth);
    value.shown = field->sortable ? &words[truth] : NULL;
    return value;
}

bool
ft_reader_read(
    struct ft_reader *r, const struct ft_match *match, struct ft_value *value, struct ft_work *w)
{
    const struct ft_segment *s = &r->view->segments[match->segment];
    uint32_t yield = r->property->yield;
    const struct ft_field *field = yield == FT_NO_YIELD ? r->property->field
                                                        : r->query->yields[yield]->field;
    if (r->segment != s) {
        r->segment = s;
        r->column = ft_segment_column(s, field);
    }
    struct ft_span span = ft_column_span(s, &r->column, match->document);
    if (span.first == span.end) {
        *value = (struct ft_value){0};
    } else if (yield != FT_NO_YIELD) {
        *value = read_distance(r, r->query->yields[yield], match, w);
    } else if (field->type == FT_TYPE_NUMERIC) {
        *value = ft_number(FT_ITEM(s, double, r->column.items, span.first));
    } else if (FT_ITEM(s, char, r->column.items, span.first) == FT_TEXT_BOOLEAN) {
        *value = boolean_value(field, FT_ITEM(s, char, r->column.items, span.first + 1) == 't');
    } else {
        *value = (struct ft_value){.kind = FT_STRING};
        return ft_column_text(s, &r->column, span, &value->text, w);
    }
    return ft_step(w, 1);
}

bool
ft_property_load(const struct ft_property *p, const struct ft_source *source, bool all_matches,
    struct ft_value *value, struct ft_work *w)
{
    double number;
    if (!ft_source_load(source, &p->locator, all_matches, value, w))
        return false;
    if (!all_matches) /* steps show all numbers alike */
        value->shown = NULL;
    if (!source->json && p->field && p->field->type == FT_TYPE_NUMERIC &&
        ft_value_to_number(value, &number))
        *value = ft_number(number);
    return true;
}

bool
ft_match_read_key(const struct ft_view *v, const struct ft_match *match, ft_read_fn *read,
    void *arg, struct ft_work *w)
{
    struct ft_text key;
    return ft_segment_key(&v->segments[match->segment], match->document, &key, w) &&
        (v->read_key(v->arg, key, read, arg) || ft_fail_owner(w)) && ft_step(w, 64);
}

/* An aggregation may check millions of rows, so the copies end with each check. */
static bool
end_check(struct ft_work *brief, bool is_current, struct ft_work *w)
{
    const bool ok = brief->stop ? ft_fail_as(w, brief) : ft_step(w, brief->steps);
    ft_work_end(brief);
    return ok && is_current;
}

bool
ft_match_is_current(const struct ft_view *v, const struct ft_match *match,
    const struct ft_source *source, struct ft_work *w)
{
    const struct ft_segment *s = &v->segments[match->segment];
    struct ft_batch batch = {.schema = v->schema};
    struct ft_text key;
    struct ft_work brief;
    if (!ft_segment_key(s, match->document, &key, w))
        return false;
    if (v->is_current && v->is_current(v->arg, key, match->segment, match->document))
        return true;
    ft_work_begin(&brief, w->report, w->arg);
    const struct ft_document *now = ft_batch_add(&batch, key, 0, 0, source, &brief);
    const bool is_current = now && now->verdict == FT_FITS &&
        now->facts.fingerprint == ft_segment_facts(s, match->document).fingerprint;
    return end_check(&brief, is_current, w);
}

bool
ft_property_is_current(const struct ft_property *p, const struct ft_source *source,
    bool all_matches, const struct ft_value *value, struct ft_work *w)
{
    struct ft_value now;
    struct ft_work brief;
    ft_work_begin(&brief, w->report, w->arg);
    const bool is_current = ft_property_load(p, source, all_matches, &now, &brief) &&
        ft_value_compare(&now, value) == 0;
    return end_check(&brief, is_current, w);
}
