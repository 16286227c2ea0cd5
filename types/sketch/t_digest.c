/* t_digest.c - see t_digest.h. */
#include "types/sketch/t_digest.h"

#include <float.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/xassert.h"
#include "shm/shm_region.h"

#define NODES_FIRST 64u
#define NODES_PER_PROGRESS 4096u

/* ---- memory ---------------------------------------------------------------------------------- */

void
t_digest_init(struct t_digest *d, uint64_t compression)
{
    *d = (struct t_digest){.head = {.compression = (double)compression,
                               .min = DBL_MAX,
                               .max = -DBL_MAX,
                               .room = (uint32_t)t_digest_room(compression)}};
}

void
t_digest_free(struct t_digest *d)
{
    free(d->nodes);
    d->nodes = NULL;
    d->allocated = 0;
}

bool
t_digest_reserve(struct t_digest *d, size_t n)
{
    if (n <= d->allocated)
        return true;
    size_t more = d->allocated ? d->allocated * 2 : NODES_FIRST;
    more = more < n ? n : more;
    struct t_digest_node *nodes = reallocarray(d->nodes, more + more / 2, sizeof *nodes);
    if (!nodes)
        return false;
    d->nodes = nodes;
    d->allocated = more;
    return true;
}

/* ---- observations in ------------------------------------------------------------------------- */

static void join_pairs(struct t_digest *d);

enum t_digest_added
t_digest_add(struct t_digest *d, double mean, int64_t weight)
{
    struct t_digest_head *h = &d->head;
    const int64_t weight_left = INT64_MAX - t_digest_size(h);
    if (h->merged + h->fresh + 1 >= h->room)
        t_digest_merge(d);
    const bool is_full = h->merged + h->fresh >= h->room;
    if ((is_full || weight > weight_left) && !d->takes_all)
        return T_DIGEST_OVERFLOW;
    if (is_full)
        join_pairs(d);
    uint32_t at = h->merged + h->fresh;
    if (!t_digest_reserve(d, at + 1ul))
        return T_DIGEST_NO_MEMORY;
    h->min = fmin(h->min, mean);
    h->max = fmax(h->max, mean);
    if (weight_left > 0) {
        d->nodes[at] = (struct t_digest_node){mean, weight < weight_left ? weight : weight_left};
        h->fresh++;
        h->fresh_weight += d->nodes[at].weight;
    }
    return T_DIGEST_ADDED;
}

enum t_digest_added
t_digest_add_all(struct t_digest *d, const struct t_digest *from)
{
    enum t_digest_added added = T_DIGEST_ADDED;
    t_digest_merge(d);
    for (uint32_t i = 0; i < from->head.merged && added == T_DIGEST_ADDED; i++)
        added = t_digest_add(d, from->nodes[i].mean, from->nodes[i].weight);
    return added;
}

/* ---- merging --------------------------------------------------------------------------------- */

/* Without a branch, which the processor would guess wrong every second time. */
static inline bool
is_below(const struct t_digest_node *a, const struct t_digest_node *b)
{
    return (a->mean < b->mean) | ((a->mean == b->mean) & (a->weight < b->weight));
}

static void
report_progress(const struct t_digest *d)
{
    if (d->region)
        shm_region_progress(d->region);
}

/* The first `half` of n nodes are sorted, and so are the others. */
static void
merge_halves(const struct t_digest *d, struct t_digest_node *nodes, size_t half, size_t n)
{
    struct t_digest_node *spare = d->nodes + d->allocated;
    size_t left = 0, right = half, to = 0;
    memcpy(spare, nodes, half * sizeof *spare);
    while (left < half && right < n) {
        const struct t_digest_node *heads[] = {&spare[left], &nodes[right]};
        bool takes_right = is_below(heads[1], heads[0]);
        nodes[to++] = *heads[takes_right];
        right += takes_right;
        left += !takes_right;
        if (to % NODES_PER_PROGRESS == 0)
            report_progress(d);
    }
    memcpy(nodes + to, spare + left, (half - left) * sizeof *spare);
}

/* A stable merge sort. With qsort, sorting took most of the time of TDIGEST.ADD. The recursion is
 * log2(n) deep. */
static void
sort_nodes(const struct t_digest *d, struct t_digest_node *nodes, size_t n)
{
    size_t half = n / 2;
    if (half == 0)
        return;
    sort_nodes(d, nodes, half);
    sort_nodes(d, nodes + half, n - half);
    if (is_below(&nodes[half], &nodes[half - 1]))
        merge_halves(d, nodes, half, n);
    report_progress(d);
}

/* Adds a centroid to its lower neighbour. */
static void
absorb(struct t_digest_node *to, struct t_digest_node from)
{
    if (__builtin_add_overflow(to->weight, from.weight, &to->weight))
        to->weight = INT64_MAX; /* a file has rounded the weights up */
    double mean = to->mean + (from.mean - to->mean) * (double)from.weight / (double)to->weight;
    if (!isfinite(mean)) { /* the same without overflow; only here, as its last bit may differ */
        double share = (double)from.weight / (double)to->weight;
        mean = to->mean * (1 - share) + from.mean * share;
    }
    to->mean = fmax(to->mean, fmin(mean, from.mean)); /* rounding must not change the order */
}

void
t_digest_sort(struct t_digest *d)
{
    uint32_t n = d->head.merged + d->head.fresh;
    for (uint32_t i = 0; i < n; i++)
        if (!isfinite(d->nodes[i].mean))
            d->nodes[i].mean = d->nodes[i].mean < 0 ? d->head.min : d->head.max;
    xassert(n <= d->allocated);
    sort_nodes(d, d->nodes, n);
}

/* Joins neighbours. Returns how many remain. */
static uint32_t
join(struct t_digest_node *nodes, uint32_t n, double all, double compression)
{
    double norm = compression / (2 * M_PI * all * log(all)), before = 0;
    uint32_t last = 0;
    for (uint32_t i = 1; i < n; i++) {
        struct t_digest_node *to = &nodes[last], from = nodes[i];
        double both = (double)to->weight + (double)from.weight;
        double size = both * norm, low = before / all, high = (before + both) / all;
        if (size <= low * (1 - low) && size <= high * (1 - high)) {
            absorb(to, from);
        } else {
            before += (double)to->weight;
            nodes[++last] = from;
        }
    }
    return last + 1;
}

/* Halves the centroids of a merged digest, however large they become. */
static void
join_pairs(struct t_digest *d)
{
    const uint32_t n = d->head.merged;
    xassert(d->head.fresh == 0);
    for (uint32_t i = 0; i < n; i += 2) {
        d->nodes[i / 2] = d->nodes[i];
        if (i + 1 < n)
            absorb(&d->nodes[i / 2], d->nodes[i + 1]);
    }
    d->head.merged = (n + 1) / 2;
}

void
t_digest_merge(struct t_digest *d)
{
    struct t_digest_head *h = &d->head;
    if (h->fresh == 0)
        return;
    uint32_t n = h->merged + h->fresh;
    int64_t all = t_digest_size(h);
    t_digest_sort(d);
    h->merged = all > 1 ? join(d->nodes, n, (double)all, h->compression) : n;
    h->merged_weight = all;
    h->fresh = 0;
    h->fresh_weight = 0;
    h->merges++;
}

/* ---- the share up to a value ----------------------------------------------------------------- */

/* Between the least observation and the first centroid's mean, or the last one's and the greatest:
 * `far` from the end, of `width`, how many observations? One lies at the end itself. */
static double
tail_count(double far, double width, int64_t weight)
{
    return far == 0 ? 0.5 : 1 + far / width * ((double)weight / 2 - 1);
}

/* At a value between two centroids, with so many observations before them. A centroid of one
 * observation lies at its mean and nowhere else. */
static double
count_between(
    double before, const struct t_digest_node *a, const struct t_digest_node *b, double value)
{
    double half = ((double)a->weight + (double)b->weight) / 2;
    if (!(b->mean - a->mean > 0))
        return before + half;
    if (a->weight == 1 && b->weight == 1)
        return before + 1;
    double left = a->weight == 1 ? 0.5 : 0, right = a->weight != 1 && b->weight == 1 ? 0.5 : 0;
    return before + (double)a->weight / 2 + left +
        (half - left - right) * (value - a->mean) / (b->mean - a->mean);
}

/* Between the first and the last centroid's means. */
static double
share_inside(const struct t_digest *d, double value)
{
    const struct t_digest_node *node = d->nodes;
    double before = 0, all = (double)d->head.merged_weight;
    uint32_t i = 0, last = d->head.merged - 1;
    while (
        i < last && node[i].mean != value && !(node[i].mean <= value && value < node[i + 1].mean))
        before += (double)node[i++].weight;
    if (i == last)
        return 1 - 0.5 / all;
    if (node[i].mean != value)
        return count_between(before, &node[i], &node[i + 1], value) / all;
    double same = 0;
    for (; i <= last && node[i].mean == value; i++)
        same += (double)node[i].weight;
    return (before + same / 2) / all;
}

double
t_digest_cdf(const struct t_digest *d, double value)
{
    const struct t_digest_head *h = &d->head;
    if (h->merged == 0)
        return NAN;
    if (value < h->min)
        return 0;
    if (value > h->max)
        return 1;
    double width = h->max - h->min, all = (double)h->merged_weight;
    if (h->merged == 1)
        return value - h->min <= width ? 0.5 : (value - h->min) / width;
    const struct t_digest_node *first = d->nodes, *last = &d->nodes[h->merged - 1];
    if (value < first->mean)
        return tail_count(value - h->min, first->mean - h->min, first->weight) / all;
    if (value > last->mean)
        return 1 - tail_count(h->max - value, h->max - last->mean, last->weight) / all;
    return share_inside(d, value);
}

/* ---- the value below which a share lies ------------------------------------------------------ */

/* Never outside of the two. */
static double
weighted(double a, double weight_a, double b, double weight_b)
{
    double mean = (a * weight_a + b * weight_b) / (weight_a + weight_b);
    return a <= b ? fmax(a, fmin(mean, b)) : fmax(b, fmin(mean, a));
}

/* How far a pass over the centroids has come: to the middle of number i, with so many observations
 * before it. */
struct pass {
    uint32_t i;
    double before;
};

static double
value_between(
    const struct t_digest_node *a, const struct t_digest_node *b, double from_a, double to_b)
{
    double left = a->weight == 1 ? 0.5 : 0, right = b->weight == 1 ? 0.5 : 0;
    if (left > 0 && from_a < 0.5)
        return a->mean;
    if (right > 0 && to_b <= 0.5)
        return b->mean;
    return weighted(a->mean, to_b - right, b->mean, from_a - left);
}

/* The value at a place in the sorted observations, if there are at least two centroids. */
static double
value_at(const struct t_digest *d, double place, struct pass *p)
{
    const struct t_digest_head *h = &d->head;
    const struct t_digest_node *first = d->nodes, *last = &d->nodes[h->merged - 1];
    double all = (double)h->merged_weight;
    double half_first = (double)first->weight / 2, half_last = (double)last->weight / 2;
    if (first->weight > 1 && place < half_first)
        return h->min + (place - 1) / (half_first - 1) * (first->mean - h->min);
    if (place > all - 1)
        return h->max;
    if (last->weight > 1 && all - place <= half_last)
        return h->max - (all - place - 1) / (half_last - 1) * (h->max - last->mean);
    for (; p->i < h->merged - 1; p->i++) {
        const struct t_digest_node *node = &d->nodes[p->i];
        double step = ((double)node[0].weight + (double)node[1].weight) / 2;
        if (p->before + step > place)
            return value_between(&node[0], &node[1], place - p->before, p->before + step - place);
        p->before += step;
    }
    double behind = place - all - half_last;
    return weighted(last->mean, behind, h->max, half_last - behind);
}

double
t_digest_quantile(const struct t_digest *d, double share)
{
    if (share < 0 || share > 1 || d->head.merged == 0)
        return NAN;
    if (d->head.merged == 1)
        return d->nodes[0].mean;
    struct pass p = {0, (double)d->nodes[0].weight / 2};
    double place = share * (double)d->head.merged_weight;
    return place < 1 ? d->head.min : value_at(d, place, &p);
}

void
t_digest_quantiles(const struct t_digest *d, const double *shares, double *values, size_t n)
{
    uint32_t merged = d->head.merged;
    struct pass p = {0, merged ? (double)d->nodes[0].weight / 2 : 0};
    for (size_t i = 0; i < n; i++)
        values[i] = merged == 0 ? NAN
            : merged == 1       ? d->nodes[0].mean
                                : value_at(d, shares[i] * (double)d->head.merged_weight, &p);
}

double
t_digest_trimmed_mean(const struct t_digest *d, double low, double high)
{
    double from = floor((double)d->head.merged_weight * low), done = 0;
    double to = ceil((double)d->head.merged_weight * high), sum = 0, count = 0;
    if (d->head.merged == 0)
        return NAN;
    if (d->head.merged == 1)
        return d->nodes[0].mean;
    for (uint32_t i = 0; i < d->head.merged && done < to; i++) {
        double weight = (double)d->nodes[i].weight;
        double part = weight - fmin(fmax(0, from - done), weight);
        part = fmin(fmax(0, to - done), part);
        done += weight;
        sum += d->nodes[i].mean * part;
        count += part;
    }
    return sum / count;
}
