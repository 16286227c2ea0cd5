/* ft_search_parts.c - see ft_search_parts.h. */
#include "search/query/ft_search_parts.h"

#include <math.h>

#include "search/query/ft_counts.h"
#include "search/query/ft_pack.h"

void
ft_search_parts_widen(struct ft_request *r)
{
    if (r->limit > 0)
        r->limit = r->query->nearest ? r->query->k : r->offset + r->limit;
    r->offset = 0;
}

bool
ft_search_parts_pack(const struct ft_request *r, const struct ft_view *view,
    const struct ft_result *result, struct buf *out, struct ft_work *w)
{
    pack_number(out, result->total);
    pack_double(out, view->shard->highest_score);
    ft_pack_costs(out, r->query);
    for (size_t i = 0; i < result->count; i++) {
        const struct ft_hit *hit = &result->hits[i];
        ft_pack_match(out, &hit->rank.match);
        if (!ft_pack_value(out, &hit->rank.sort_value, w))
            return false;
        ft_pack_text(out, hit->sort_key);
        pack_number(out, hit->pair_count);
        for (size_t k = 0; k < hit->pair_count; k++) {
            ft_pack_text(out, hit->pairs[k].name);
            ft_pack_text(out, hit->pairs[k].value);
        }
    }
    return true;
}

static bool
unpack_hit(struct unpack *in, struct ft_result *result, struct ft_work *w)
{
    if (!(result->hits = ft_grow(w, result->hits, result->count, sizeof *result->hits)))
        return false;
    struct ft_hit *hit = &result->hits[result->count++];
    hit->rank.match = ft_unpack_match(in);
    hit->key = hit->rank.match.key;
    if (!ft_unpack_value(in, &hit->rank.sort_value, w))
        return false;
    hit->sort_key = ft_unpack_optional(in);
    hit->pair_count = unpack_count(in);
    hit->pairs = ft_alloc_raw(w, hit->pair_count + 1, sizeof *hit->pairs);
    for (size_t i = 0; hit->pairs && i < hit->pair_count; i++) {
        hit->pairs[i].name = ft_unpack_text(in);
        hit->pairs[i].value = ft_unpack_optional(in);
        ft_step(w, 4 + hit->pairs[i].value.len / 64);
    }
    return !w->stop;
}

static int
compare_hits(const void *a, const void *b, void *request)
{
    return ft_rank_compare(
        request, &((const struct ft_hit *)a)->rank, &((const struct ft_hit *)b)->rank);
}

static bool
sort_hits(struct ft_request order, struct ft_result *result, struct ft_work *w)
{
    return ft_sort(w, result->hits, result->count, sizeof *result->hits, compare_hits, &order);
}

/* Also finds the highest score among them. */
static bool
keep_nearest(struct ft_query *q, struct ft_result *result, double *highest, struct ft_work *w)
{
    if (!sort_hits((struct ft_request){.query = q}, result, w))
        return false;
    result->total = result->total < q->k ? result->total : q->k;
    result->count = result->count < q->k ? result->count : q->k;
    *highest = 0;
    for (size_t i = 0; i < result->count; i++)
        *highest = fmax(*highest, result->hits[i].rank.match.score);
    return true;
}

bool
ft_search_parts_merge(const struct ft_request *r, struct unpack *parts, size_t n,
    struct ft_result *result, struct ft_work *w)
{
    double highest = 0;
    *result = (struct ft_result){0};
    for (struct unpack *in = parts; in < parts + n; in++) {
        result->total += unpack_number(in);
        highest = fmax(highest, unpack_double(in));
        ft_unpack_costs(in, r->query);
        while (in->left > 0)
            if (!unpack_hit(in, result, w))
                return false;
        if (!ft_unpack_end(in, w))
            return false;
    }
    if ((r->query->nearest && !keep_nearest(r->query, result, &highest, w)) ||
        !sort_hits(*r, result, w))
        return false;
    const size_t left = result->count > r->offset ? result->count - r->offset : 0;
    result->count = left < r->limit ? left : r->limit;
    for (size_t i = 0; i < result->count; i++) {
        result->hits[i] = result->hits[r->offset + i];
        result->hits[i].score = ft_match_normalized(r->query, &result->hits[i].rank.match, highest);
    }
    return true;
}

static int
compare_texts(const void *a, const void *b, void *arg)
{
    (void)arg;
    return ft_text_compare(*(const struct ft_text *)a, *(const struct ft_text *)b);
}

bool
ft_search_parts_unite(
    struct unpack *parts, size_t n, struct ft_text **texts, size_t *count, struct ft_work *w)
{
    struct ft_text *all = NULL;
    size_t total = 0;
    for (struct unpack *in = parts; in < parts + n; in++) {
        while (in->left > 0) {
            if (!ft_step(w, 4) || !(all = ft_grow(w, all, total, sizeof *all)))
                return false;
            all[total++] = ft_unpack_text(in);
        }
        if (!ft_unpack_end(in, w))
            return false;
    }
    if (!ft_sort(w, all, total, sizeof *all, compare_texts, NULL))
        return false;
    *texts = all;
    *count = 0;
    for (size_t i = 0; i < total; i++)
        if (i == 0 || !ft_text_equal(all[*count - 1], all[i]))
            all[(*count)++] = all[i];
    return true;
}
