/* t_digest.h - t-digests in private memory: what share of all observations lies below a value, and
 * the other way round, most exactly at the ends, in memory that does not grow.
 *
 * A digest is a sorted list of centroids (a mean, and how many observations it stands for), and
 * behind them those that came since. When there is no more room, all are sorted and neighbours
 * merged, as far as a limit allows that is narrow at the ends. `compression` says how many
 * centroids remain, about.
 *
 * The same observations give the same answers as in RedisBloom, to the last bit, unless centroids
 * have equal means and other weights: their order differs between its versions, too.
 *
 * Process: any. Locks: none. Fails: want of memory is returned.
 * Source: t-digest-c (MIT); T. Dunning, "The t-digest: Efficient estimates of distributions", 2021.
 */
#ifndef KVSTASH_BASE_T_DIGEST_H
#define KVSTASH_BASE_T_DIGEST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct t_digest_node {
    double mean;
    int64_t weight;
};

/* All but the centroids. */
struct t_digest_head {
    double compression;
    double min, max; /* while there are no observations: the largest number, and its negative */
    int64_t merged_weight, fresh_weight, merges;
    uint32_t merged, fresh; /* centroids */
    uint32_t room;          /* for so many at most */
    uint32_t unused;
};

struct shm_region;
struct t_digest {
    struct t_digest_head head;
    struct t_digest_node *nodes;
    size_t allocated; /* nodes; behind them lies room for half as many, which a sort uses */
    /* where a sort reports progress, for it may take seconds; NULL: nowhere */
    const struct shm_region *region;
    /* It never overflows, but loses precision instead. For observations that another copy of the
     * digest has accepted: a file merges centroids and rounds weights, so copies differ a little. */
    bool takes_all;
};

enum t_digest_added { T_DIGEST_ADDED, T_DIGEST_OVERFLOW, T_DIGEST_NO_MEMORY };

/* How many centroids there is room for. */
static inline uint64_t
t_digest_room(uint64_t compression)
{
    return 6 * compression + 10;
}

/* An empty one; t_digest_room of the compression is at most UINT32_MAX. */
void t_digest_init(struct t_digest *d, uint64_t compression);
void t_digest_free(struct t_digest *d);
/* Room for n nodes in memory. */
bool t_digest_reserve(struct t_digest *d, size_t n);

/* Counts a finite value so many times. */
enum t_digest_added t_digest_add(struct t_digest *d, double mean, int64_t weight);
/* The centroids of another one, which is merged. */
enum t_digest_added t_digest_add_all(struct t_digest *d, const struct t_digest *from);
/* Sorts all centroids. A mean that has overflowed, in RedisBloom or in a released version, first
 * becomes the least or the greatest observation. */
void t_digest_sort(struct t_digest *d);
/* Merges what is fresh. */
void t_digest_merge(struct t_digest *d);

static inline int64_t
t_digest_size(const struct t_digest_head *h)
{
    return h->merged_weight + h->fresh_weight;
}

/* ---- questions to a merged digest; NaN if it is empty ---------------------------------------- */

/* The share of observations up to a value, of which one that is there counts half. */
double t_digest_cdf(const struct t_digest *d, double value);
/* The value below which a share of them lies, 0 to 1. */
double t_digest_quantile(const struct t_digest *d, double share);
/* The same for ascending shares, in one pass. Below the first observation it is a little lower. */
void t_digest_quantiles(const struct t_digest *d, const double *shares, double *values, size_t n);
/* The mean of those between two shares. */
double t_digest_trimmed_mean(const struct t_digest *d, double low, double high);

#endif
