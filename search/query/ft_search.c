/* ft_search.c - the rows of FT.SEARCH: their order, and their content (see ft_search.h). */
#include "search/query/ft_search.h"

#include <math.h>

#include "lib/base/real.h"
#include "search/base/ft_top.h"
#include "search/query/ft_highlight.h"
#include "search/query/ft_property.h"

struct collector {
    const struct ft_request *request;
    const struct ft_view *view;
    struct ft_reader sort_reader;
    struct ft_rank row; /* the one that is being read */
    struct ft_top top;
    struct ft_cutoff cutoff;
    uint64_t total; /* of those that were visited */
    struct ft_work *work;
};

/* ---- order ---- */

int
ft_rank_compare(const struct ft_request *r, const struct ft_rank *a, const struct ft_rank *b)
{
    if (r->sorted) {
        if ((a->sort_value.kind <= FT_NULL) != (b->sort_value.kind <= FT_NULL))
            return a->sort_value.kind <= FT_NULL ? 1 : -1;
        int order = ft_value_compare(&a->sort_value, &b->sort_value);
        order = order ? order : ft_match_compare_age(&a->match, &b->match);
        return r->descending ? -order : order;
    }
    if (r->query->nearest && a->match.distance != b->match.distance)
        return a->match.distance < b->match.distance ? -1 : 1;
    if (!r->query->nearest && a->match.score != b->match.score)
        return a->match.score > b->match.score ? -1 : 1;
    return ft_match_compare_age(&a->match, &b->match);
}

static int
compare_rows(const void *a, const void *b, void *collector)
{
    return ft_rank_compare(((const struct collector *)collector)->request, a, b);
}

static bool
load_sort_value(void *collector, const struct ft_source *source)
{
    struct collector *c = collector;
    struct ft_value *value = &c->row.sort_value;
    const bool done = ft_property_load(
        &c->request->sort, source, c->request->dialect >= 3, value, c->work);
    value->shown = NULL; /* the sort key is the first value */
    return done;
}

/* Only scores and numbers of a column have a cutoff. */
static void
move_cutoff(struct collector *c)
{
    const struct ft_rank *last = ft_top_last(&c->top);
    c->cutoff.is_set = last &&
        (!c->request->sorted || (c->cutoff.field && last->sort_value.kind == FT_NUMBER));
    if (!c->cutoff.is_set)
        return;
    c->cutoff.value = c->request->sorted ? last->sort_value.number : last->match.score;
    c->cutoff.stamp = last->match.stamp;
}

static bool
collect_match(void *collector, const struct ft_match *match)
{
    struct collector *c = collector;
    const struct ft_request *r = c->request;
    c->total++;
    if (!r->limit)
        return true;
    c->row.match = *match;
    c->row.sort_value.kind = FT_ABSENT;
    if (r->sorted &&
        !(ft_property_is_indexed(&r->sort)
                ? ft_reader_read(&c->sort_reader, match, &c->row.sort_value, c->work)
                : ft_match_read_key(c->view, match, load_sort_value, c, c->work)))
        return false;
    const struct ft_rank *last = ft_top_last(&c->top);
    if (last && compare_rows(&c->row, last, c) >= 0)
        return true;
    if (!ft_top_add(&c->top, &c->row, c->work))
        return false;
    move_cutoff(c);
    return true;
}

/* ---- hits ---- */

static bool
write_sort_key(const struct ft_value *value, struct ft_text *key, struct ft_work *w)
{
    char digits[REAL_CHARS];
    const bool is_number = value->kind == FT_NUMBER && !value->shown;
    struct ft_text text = value->shown ? *value->shown : value->text;
    if (is_number)
        text = (struct ft_text){digits, real_write(value->number, digits)};
    char *bytes = ft_alloc_raw(w, 1 + text.len, 1);
    if (!bytes)
        return false;
    bytes[0] = is_number ? '#' : '$';
    memcpy(bytes + 1, text.bytes, text.len);
    *key = (struct ft_text){bytes, 1 + text.len};
    return true;
}

static const double *
read_distances(const struct collector *c, const struct ft_match *match)
{
    const struct ft_query *q = c->request->query;
    double *distances = ft_alloc_raw(c->work, q->yield_count, sizeof *distances);
    for (uint32_t i = 0; distances && i < q->yield_count; i++) {
        struct ft_property property = {.yield = i};
        struct ft_reader reader = {.property = &property, .query = q, .view = c->view};
        struct ft_value value;
        if (!ft_reader_read(&reader, match, &value, c->work))
            return NULL;
        distances[i] = value.kind == FT_NUMBER ? value.number : NAN;
    }
    return distances;
}

static bool
make_hit(const struct collector *c, const struct ft_rank *row, struct ft_hit *hit)
{
    const struct ft_match *m = &row->match;
    struct ft_work *w = c->work;
    *hit = (struct ft_hit){.rank = *row, .score = m->score};
    if (!ft_segment_key(&c->view->segments[m->segment], m->document, &hit->key, w) ||
        !ft_keep(w, &hit->key) || !ft_step(w, 8))
        return false;
    if (c->request->query->yield_count && !(hit->distances = read_distances(c, m)))
        return false;
    return !c->request->with_sort_keys || row->sort_value.kind <= FT_NULL ||
        write_sort_key(&row->sort_value, &hit->sort_key, w);
}

bool
ft_search_needs_scores(const struct ft_request *r)
{
    return r->limit && (r->with_scores || (!r->sorted && !r->query->nearest));
}

bool
ft_search_run(const struct ft_request *r, const struct ft_view *view, struct ft_result *result,
    struct ft_work *w)
{
    struct collector c = {.request = r,
        .view = view,
        .sort_reader = {.property = &r->sort, .query = r->query, .view = view},
        .top = {.limit = r->offset + r->limit,
            .size = sizeof c.row,
            .compare = compare_rows,
            .arg = &c},
        .work = w};
    bool with_scores = ft_search_needs_scores(r);
    if (!r->limit) {
        c.cutoff = (struct ft_cutoff){.is_set = true, .value = INFINITY};
    } else if (r->sorted && r->sort.yield == FT_NO_YIELD && ft_property_is_indexed(&r->sort) &&
        r->sort.field->type == FT_TYPE_NUMERIC) {
        c.cutoff = (struct ft_cutoff){.field = r->sort.field, .descending = r->descending};
    }
    if (!ft_matches_best(r->query, view, with_scores, &c.cutoff, collect_match, &c, w) ||
        !ft_top_sort(&c.top, w))
        return false;
    *result = (struct ft_result){.total = c.total + c.cutoff.passed_over,
        .count = c.top.count > r->offset ? c.top.count - r->offset : 0};
    if (!(result->hits = ft_alloc_raw(w, result->count, sizeof *result->hits)))
        return false;
    for (size_t i = 0; i < result->count; i++)
        if (!make_hit(&c, (const struct ft_rank *)c.top.items + r->offset + i, &result->hits[i]))
            return false;
    return true;
}

/* ---- content ---- */

struct content {
    const struct ft_request *request;
    struct ft_pair *pairs;
    size_t count;
    size_t properties; /* so many pairs come first, and hide fields of the same name */
    struct ft_work *work;
};

static bool
add_pair(struct content *c, struct ft_pair pair, struct ft_text identifier)
{
    const struct ft_request *r = c->request;
    if (r->highlight && pair.value.bytes &&
        !ft_highlight_apply(r->highlight, r->query, identifier, &pair.value, c->work))
        return false;
    if (!(c->pairs = ft_grow(c->work, c->pairs, c->count, sizeof pair)))
        return false;
    c->pairs[c->count++] = pair;
    return true;
}

static bool
add_property(struct content *c, const struct ft_property *p, const struct ft_hit *hit,
    const struct ft_source *source)
{
    struct ft_pair pair = {.name = p->name};
    struct ft_value value = {0};
    if (ft_property_is_key(p))
        value = ft_string(hit->key);
    else if (p->yield == FT_NO_YIELD)
        ft_source_load(source, &p->locator, c->request->dialect >= 3, &value, c->work);
    else if (!isnan(hit->distances[p->yield]))
        value = ft_number(hit->distances[p->yield]);
    if (c->work->stop || value.kind == FT_ABSENT)
        return !c->work->stop;
    if (value.shown)
        pair.value = *value.shown;
    else if (value.kind != FT_NULL && !ft_value_to_text(&value, &pair.value, c->work))
        return false;
    return add_pair(c, pair, p->locator.identifier);
}

static bool
add_hash_field(void *content, struct ft_text name, struct ft_text value)
{
    struct content *c = content;
    for (size_t i = 0; i < c->properties; i++)
        if (ft_text_equal(c->pairs[i].name, name))
            return true;
    return ft_keep(c->work, &name) && ft_keep(c->work, &value) &&
        add_pair(c, (struct ft_pair){name, value}, name) && ft_step(c->work, 4 + value.len / 64);
}

bool
ft_search_content(const struct ft_request *r, const struct ft_hit *hit,
    const struct ft_source *source, struct ft_pair **pairs, size_t *count, struct ft_work *w)
{
    struct content c = {.request = r, .work = w};
    for (uint32_t i = 0; i < r->return_count; i++)
        if (!add_property(&c, &r->returns[i], hit, source))
            return false;
    c.properties = c.count;
    if (!r->has_returns && !source->json)
        source->each_field(source->arg, add_hash_field, &c);
    *pairs = c.pairs;
    *count = c.count;
    return !w->stop;
}
