/* ft_request.c - reads the words of FT.SEARCH (see ft_request.h). */
#include "search/query/ft_request.h"

#include "search/query/ft_highlight.h"
#include "search/query/ft_property.h"

#define DEFAULT_ROWS 10u
#define RETURNS_MAX 4096u

/* What can be resolved only once the query is known. */
struct pending {
    struct ft_options options;
    struct ft_args returns;
    struct ft_text sort;
};

static bool
read_sort(struct ft_request *r, struct pending *p, struct ft_args *a)
{
    if (r->sorted)
        return ft_fail(a->work, "Multiple SORTBY steps are not allowed");
    if (!ft_args_left(a))
        return ft_fail(a->work, "Bad SORTBY arguments");
    p->sort = ft_args_next(a);
    r->sorted = true;
    r->descending = !ft_args_take(a, "ASC") && ft_args_take(a, "DESC");
    return true;
}

static bool
read_search_option(struct ft_request *r, struct pending *p, struct ft_args *a)
{
    const struct ft_flag flags[] = {{"NOCONTENT", &r->no_content}, {"WITHSCORES", &r->with_scores},
        {"WITHSORTKEYS", &r->with_sort_keys}, {0}};
    if (ft_args_take(a, "LIMIT"))
        return ft_options_read_limit(a, p->options.settings.search_rows_max, &r->offset, &r->limit);
    if (ft_args_take_flag(a, flags))
        return true;
    if (ft_args_take(a, "SORTBY"))
        return read_sort(r, p, a);
    if (ft_args_take(a, "RETURN")) {
        r->has_returns = true;
        return ft_args_list(a, "RETURN", &p->returns);
    }
    if (ft_args_take(a, "HIGHLIGHT"))
        return ft_highlight_read_tags(&r->highlight, a);
    if (ft_args_take(a, "SUMMARIZE"))
        return ft_highlight_read_summary(&r->highlight, a);
    return ft_options_read(&p->options, a);
}

static bool
resolve_sort(struct ft_request *r, struct ft_text name, struct ft_work *w)
{
    if (!ft_property_find(&r->sort, r->query, name, w))
        return false;
    if (r->sort.field)
        ft_query_uses(r->query, r->sort.field);
    return r->sort.field || r->sort.yield != FT_NO_YIELD ||
        ft_fail(w, "Property `%.*s` not loaded nor in schema", FT_SHOW(r->sort.name));
}

static bool
is_returned(const struct ft_request *r, struct ft_text name)
{
    for (uint32_t i = 0; i < r->return_count; i++)
        if (ft_text_equal(r->returns[i].name, name))
            return true;
    return false;
}

static bool
resolve_returns(struct ft_request *r, struct ft_args list, struct ft_work *w)
{
    r->no_content |= !list.count;
    while (ft_args_left(&list) && ft_step(w, r->return_count)) {
        struct ft_property p;
        if (!ft_property_find(&p, r->query, ft_args_next(&list), w))
            return false;
        if (ft_args_take(&list, "AS")) {
            if (!ft_args_left(&list))
                return ft_fail(w, "RETURN path AS name - must be accompanied with NAME");
            p.name = ft_args_next(&list);
        }
        if (is_returned(r, p.name))
            continue;
        if (r->return_count == RETURNS_MAX)
            return ft_fail(w, "RETURN is limited to %u fields", RETURNS_MAX);
        if (!(r->returns = ft_grow(w, r->returns, r->return_count, sizeof p)))
            return false;
        r->returns[r->return_count++] = p;
    }
    return !w->stop;
}

/* Without RETURN a row has the distances, the value of SORTBY, and the whole key. */
static bool
return_defaults(struct ft_request *r, struct ft_work *w)
{
    const struct ft_query *q = r->query;
    if (!(r->returns = ft_alloc(w, q->yield_count + 2, sizeof *r->returns)))
        return false;
    for (uint32_t i = 0; i < q->yield_count; i++)
        r->returns[r->return_count++] = (struct ft_property){
            .name = q->yields[i]->yield_name, .yield = i};
    if (r->sorted && r->sort.yield == FT_NO_YIELD)
        r->returns[r->return_count++] = r->sort;
    return !r->schema->on_json ||
        ft_property_find(&r->returns[r->return_count++], q, FT_TEXT("$"), w);
}

/* RediSearch has distances first, and then the value of SORTBY; some clients read by position. */
static int
compare_returns(const void *p, const void *q, void *request)
{
    const struct ft_request *r = request;
    const struct ft_property *a = p, *b = q;
    if (a->yield != b->yield)
        return a->yield < b->yield ? -1 : 1;
    return r->sorted ? ft_text_equal(b->name, r->sort.name) - ft_text_equal(a->name, r->sort.name)
                     : 0;
}

bool
ft_request_read(struct ft_request *r, const struct ft_schema *schema, const struct resp_arg *words,
    size_t n, struct ft_settings settings, struct ft_work *w)
{
    struct ft_args a = {words, n, 0, w};
    struct pending p = {.options = ft_options_default(schema, settings)};
    struct ft_text text;
    *r = (struct ft_request){.schema = schema,
        .limit = settings.search_rows_max < DEFAULT_ROWS ? settings.search_rows_max : DEFAULT_ROWS};
    if (!ft_args_text(&a, "the query", &text))
        return false;
    while (ft_args_left(&a))
        if (!ft_step(w, 16) || !read_search_option(r, &p, &a))
            return false;
    r->dialect = p.options.dialect;
    r->timeout_ms = p.options.timeout_ms;
    if (!(r->query = ft_query_read(schema, text, &p.options, w)) ||
        (r->sorted && !resolve_sort(r, p.sort, w)) ||
        (r->highlight && !ft_highlight_check(r->highlight, schema, w)))
        return false;
    if (!r->has_returns)
        return r->no_content || return_defaults(r, w);
    return resolve_returns(r, p.returns, w) &&
        ft_sort(w, r->returns, r->return_count, sizeof *r->returns, compare_returns, r);
}

bool
ft_request_uses_fields_from(const struct ft_request *r, uint32_t number)
{
    return r->query->fields_end > number;
}
