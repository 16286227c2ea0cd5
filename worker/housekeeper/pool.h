/* pool.h - keeps a reserve of committed memory ahead of the writers, and gives back what is far more than that.
 *
 * Committing an extent costs 0.3 to 6 ms, so it is done here and not by who needs it. While the data grow, the reserve is what a
 * quarter of the last second used, between POOL_MIN and POOL_MAX; while there is something on the reclaim lists, half of POOL_MIN is
 * enough, because freeing costs less than committing. When they have not grown for two seconds it falls to POOL_REST, or a
 * POOL_REST_PART of what is held; whoever begins to write wakes the housekeeper (shm_span_claim) long before that is used up. Whole
 * extents that have been beyond the reserve for a while go back to the file system, from the end (shm_return.h): at rest less than one
 * is beyond it. Where the last one is in use, free spans before it lose their memory (shm_hollow.h). While spans come and go (churn.h),
 * up to POOL_CHURN stay committed. A load of files does not count as growth: it has POOL_LOADING, or the reserve of data at rest.
 *
 * The reserve is no more than what is left below 1.04 times the limit of the data, but at least one extent while the data grow.
 *
 * When the file system has no more, the limit of the region is set to what is committed: writers then get -OOM instead
 * of waiting for memory that will not come; the limit is tried again each second.
 *
 * Process: housekeeper. Locks: none. Crash: see shm_region_commit and shm_return.h.
 */
#ifndef KVSTASH_HOUSEKEEPER_POOL_H
#define KVSTASH_HOUSEKEEPER_POOL_H

#include "lib/base/slice.h"
#include "shm/alloc/shm_hollow.h"
#include "shm/shm_region.h"
#include "shm/alloc/shm_return.h"
#include "worker/housekeeper/churn.h"

struct pool {
    struct shm_region *region;
    unsigned slot;
    uint64_t limit;            /* bytes (runtime/server/limit.h), 0: none; the caller's to set */
    int64_t ahead_bytes;       /* likewise: so many more may be committed before they are needed */
    uint64_t beyond;           /* likewise: extents that the region has above its limit */
    uint64_t reserve;          /* spans to keep free */
    uint64_t wanted_before;    /* commit_wanted at the last step: somebody who found nothing counts more than counts do */
    uint64_t used_before;      /* spans in use at the beginning of this second */
    int64_t grown_ns;          /* when the data were last seen to have grown */
    int64_t second_ns;         /* when it began */
    bool is_loading;           /* the last step has found that files were being loaded */
    uint64_t needed;           /* spans that a command claimed before there were no more, which will be tried again; 0: none */
    int64_t needed_ns;         /* when that was told */
    int64_t refused_ns;        /* when memory was refused last; 0: it was not */
    int64_t surplus_ns;        /* since when there is more than enough; 0: there is not */
    bool has_huge_front;       /* shm_back_huge was asked for */
    unsigned whole_rings;      /* so many log rings were backed whole (shm_ring_back.h) */
    uint64_t stuck;            /* extents that would go back now, were the last ones not in use */
    struct churn churn;
    struct shm_return giving;  /* extents on their way back */
    struct shm_hollow hollow;  /* free spans between others, likewise */
    struct slice_work work;    /* committing, between those who want the core */
};

void pool_init(struct pool *p, struct shm_region *r, unsigned slot);
/* Commits or gives back at most a few extents. `reclaiming`: memory will be freed without committing any. Returns true if
 * the reserve is not full yet (call again soon). */
bool pool_step(struct pool *p, int64_t now_ns, bool reclaiming);
/* Have the data grown in the last two seconds? */
bool pool_grows(const struct pool *p, int64_t now_ns);

#endif
