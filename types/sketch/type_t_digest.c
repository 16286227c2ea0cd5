/* type_t_digest.c - t-digests as values (see type_t_digest.h).
 *
 * Process: workers, loaders. Locks: the shard's. Crash: class T. Fails: tx->want.
 */
#include "types/sketch/type_t_digest.h"

#include <math.h>

#include "runtime/value/type_flat.h"
#include "runtime/value/type_module.h"

#define READ_VERSION 0u
#define WEIGHT_MAX 0x1p63 /* INT64_MAX, as a file's double rounds it */
#define HEAD sizeof(struct t_digest_head)
#define NODE sizeof(struct t_digest_node)

bool
type_t_digest_fits(uint64_t compression)
{
    return compression <= (SHM_BLOB_MAX - HEAD) / NODE / 6 - 2;
}

struct t_digest_head
type_t_digest_head(const struct type_at *v)
{
    struct t_digest_head head;
    struct type_flat_cells cells;
    type_flat_open(&cells, v);
    memcpy(&head, type_flat_cell(&cells, 0), HEAD);
    return head;
}

bool
type_t_digest_read(const struct type_at *v, struct t_digest *d)
{
    struct string_view value;
    *d = (struct t_digest){.head = type_t_digest_head(v), .region = v->region};
    size_t n = d->head.merged + (size_t)d->head.fresh;
    type_string_view(&value, v->region, v->entry);
    if (!t_digest_reserve(d, n + 1))
        return false;
    if (n > 0)
        type_string_copy(&value, HEAD, (char *)d->nodes, n * NODE);
    return true;
}

/* Makes the value long enough for n centroids, and for some more that may come. */
static bool
make_room(struct type_at *v, const struct t_digest_head *head, size_t n)
{
    struct string_view value = {.len = 0};
    if (v->entry)
        type_string_view(&value, v->region, v->entry);
    if (value.len >= HEAD + n * NODE)
        return true;
    size_t more = n + n / 2;
    return type_flat_resize(v, HEAD + (more < head->room ? more : head->room) * NODE);
}

bool
type_t_digest_write(struct type_at *v, const struct t_digest *d)
{
    size_t n = d->head.merged + (size_t)d->head.fresh;
    return make_room(v, &d->head, n) && type_flat_write(v, 0, &d->head, HEAD) &&
        (n == 0 || type_flat_write(v, HEAD, d->nodes, n * NODE));
}

/* Behind those that are there. False: tx->want. */
static bool
append(struct type_at *v, struct t_digest_head *head, const double *values, size_t n)
{
    struct type_flat_cells cells;
    size_t at = head->merged + (size_t)head->fresh;
    if (!make_room(v, head, at + n))
        return false;
    type_flat_open(&cells, v);
    for (size_t i = 0; i < n; i++) {
        shm_region_progress(v->region);
        struct t_digest_node node = {values[i], 1};
        head->min = fmin(head->min, values[i]);
        head->max = fmax(head->max, values[i]);
        if (!type_flat_set(&cells, HEAD + (at + i) * NODE, &node, NODE))
            return false;
    }
    head->fresh += (uint32_t)n;
    head->fresh_weight += (int64_t)n;
    return type_flat_set(&cells, 0, head, HEAD);
}

enum t_digest_added
type_t_digest_add(struct type_at *v, const double *values, size_t n, bool takes_all)
{
    struct t_digest_head head = type_t_digest_head(v);
    struct t_digest d;
    if (t_digest_size(&head) <= INT64_MAX - (int64_t)n && head.merged + head.fresh + n < head.room)
        return append(v, &head, values, n) ? T_DIGEST_ADDED : T_DIGEST_NO_MEMORY;
    enum t_digest_added added = T_DIGEST_NO_MEMORY;
    if (type_t_digest_read(v, &d)) {
        d.takes_all = takes_all;
        added = T_DIGEST_ADDED;
        for (size_t i = 0; i < n && added == T_DIGEST_ADDED; i++)
            added = t_digest_add(&d, values[i], 1);
    }
    if (added == T_DIGEST_NO_MEMORY)
        v->tx->want = SHM_WANT_HEAP;
    else if (added == T_DIGEST_ADDED && !type_t_digest_write(v, &d))
        added = T_DIGEST_NO_MEMORY;
    t_digest_free(&d);
    return added;
}

/* ---- files ----------------------------------------------------------------------------------- */

/* Files have weights as doubles, so they round those above 2^53. */
static int64_t
weight_of(double in_file)
{
    return in_file < WEIGHT_MAX ? (int64_t)in_file : INT64_MAX;
}

/* Whole numbers are unsigned there, whatever RedisBloom calls them. */
static bool
give_digest(const struct t_digest *d, struct type_sink *to)
{
    const struct t_digest_head *h = &d->head;
    bool ok = type_module_give_double(to, h->compression) && type_module_give_double(to, h->min) &&
        type_module_give_double(to, h->max) && type_module_give_number(to, h->room) &&
        type_module_give_number(to, h->merged) && type_module_give_number(to, 0) &&
        type_module_give_number(to, (uint64_t)h->merges) &&
        type_module_give_double(to, (double)h->merged_weight) && type_module_give_double(to, 0);
    for (uint32_t i = 0; i < h->merged && ok; i++)
        ok = type_module_give_double(to, d->nodes[i].mean);
    for (uint32_t i = 0; i < h->merged && ok; i++)
        ok = type_module_give_double(to, (double)d->nodes[i].weight);
    return ok;
}

/* For digests of what clients see: the rest depends on when fresh centroids were merged, which a
 * file does. */
static bool
give_content(const struct t_digest_head *h, struct type_sink *to)
{
    return type_module_give_double(to, h->compression) && type_module_give_double(to, h->min) &&
        type_module_give_double(to, h->max) &&
        type_module_give_signed(to, weight_of((double)t_digest_size(h)));
}

static bool
parts(const char *bytes, size_t n, struct type_sink *to)
{
    struct t_digest d = {0};
    memcpy(&d.head, bytes, HEAD);
    size_t nodes = d.head.merged + (size_t)d.head.fresh;
    xassert(HEAD + nodes * NODE <= n);
    if (to->content)
        return give_content(&d.head, to);
    if (!t_digest_reserve(&d, nodes + 1))
        return false;
    memcpy(d.nodes, bytes + HEAD, nodes * NODE);
    t_digest_merge(&d);
    bool ok = give_digest(&d, to);
    t_digest_free(&d);
    return ok;
}

/* What comes, in this order; then the means, then the weights. */
enum {
    AT_COMPRESSION,
    AT_MIN,
    AT_MAX,
    AT_ROOM,
    AT_MERGED,
    AT_FRESH,
    AT_MERGES,
    AT_MERGED_WEIGHT,
    AT_FRESH_WEIGHT,
    AT_NODES
};

static bool
is_number_of(const struct rdb_piece *p, uint64_t part)
{
    bool is_whole = part >= AT_ROOM && part <= AT_MERGES;
    return p->part == (is_whole ? RDB_MODULE_UINT : RDB_MODULE_DOUBLE);
}

/* Is it a whole number from 0 to max? */
static bool
is_count(double n, double max)
{
    return n >= 0 && n <= max;
}

/* One observation alone is in no centroid of RedisBloom 8.0's files: it is the least and the
 * greatest. */
static bool
take_head(struct t_digest_head *h, const double part[AT_NODES])
{
    if (!(part[AT_COMPRESSION] >= 1 && part[AT_COMPRESSION] <= UINT32_MAX) ||
        !type_t_digest_fits((uint64_t)part[AT_COMPRESSION]) ||
        !is_count(part[AT_MERGED], part[AT_ROOM]) || !is_count(part[AT_FRESH], 1) ||
        !is_count(part[AT_MERGES], WEIGHT_MAX) || !is_count(part[AT_MERGED_WEIGHT], WEIGHT_MAX) ||
        !isfinite(part[AT_MIN]) || !isfinite(part[AT_MAX]) ||
        part[AT_ROOM] != (double)t_digest_room((uint64_t)part[AT_COMPRESSION]))
        return false;
    *h = (struct t_digest_head){.compression = part[AT_COMPRESSION],
        .min = part[AT_MIN],
        .max = part[AT_MAX],
        .merged = (uint32_t)part[AT_MERGED],
        .fresh = (uint32_t)part[AT_FRESH],
        .merges = weight_of(part[AT_MERGES]),
        .merged_weight = weight_of(part[AT_MERGED_WEIGHT]),
        .room = (uint32_t)part[AT_ROOM]};
    return h->fresh == 0 || (h->merged == 0 && h->min == h->max);
}

/* All centroids came. t->gathered: the first numbers, then the means, then the weights. */
static bool
store(struct type_take *t)
{
    const double *part = (const double *)(const void *)t->gathered.data;
    struct t_digest d = {0};
    double sum = 0;
    bool sorted = true;
    bool ok = take_head(&d.head, part);
    if (ok && !t_digest_reserve(&d, d.head.merged + 1ul)) {
        t->at.tx->want = SHM_WANT_HEAP;
        return false;
    }
    if (ok && d.head.fresh) {
        d.nodes[0] = (struct t_digest_node){d.head.min, 1};
        d.head.fresh_weight = 1;
    }
    for (uint32_t i = 0; ok && i < d.head.merged; i++) {
        double mean = part[AT_NODES + i], weight = part[AT_NODES + d.head.merged + i];
        ok = weight >= 1 && weight <= WEIGHT_MAX;
        sorted = sorted && isfinite(mean) && (i == 0 || mean >= d.nodes[i - 1].mean);
        d.nodes[i] = (struct t_digest_node){mean, ok ? weight_of(weight) : 0};
        sum += weight;
    }
    if (ok && !sorted)
        t_digest_sort(&d);
    ok = ok && fabs(sum - part[AT_MERGED_WEIGHT]) <= sum * 1e-9 && type_t_digest_write(&t->at, &d);
    t_digest_free(&d);
    return ok;
}

static bool
take(struct type_take *t, const struct rdb_piece *p)
{
    uint64_t part = t->state[0]++;
    if (t->version != READ_VERSION)
        return false;
    if (part == AT_NODES) { /* so many more will come */
        struct t_digest_head h;
        if (!take_head(&h, (const double *)(const void *)t->gathered.data))
            return false;
        t->state[1] = AT_NODES + 2ull * h.merged;
    }
    if (part >= AT_NODES && part == t->state[1])
        return p->part == RDB_MODULE_EOF && store(t);
    if (!is_number_of(p, part))
        return false;
    double number = p->part == RDB_MODULE_UINT ? (double)p->count : p->score;
    buf_append(&t->gathered, &number, sizeof number);
    if (buf_failed(&t->gathered))
        t->at.tx->want = SHM_WANT_HEAP;
    return !buf_failed(&t->gathered);
}

/* ---- the row --------------------------------------------------------------------------------- */

const struct type_ops type_t_digest_ops = {
    .name = "TDIS-TYPE",
    .module = {"TDIS-TYPE", READ_VERSION},
    .encoding = TYPE_FLAT_ENCODINGS,
    .length = type_flat_length,
    .give = type_flat_give,
    .take = take,
    .parts = parts,
};
