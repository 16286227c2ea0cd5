/* search_shared.h - the words that search has in the control page, and how it takes locks.
 *
 * Process: all. Crash: nothing here is undone. A successor clears its slot's pin, a claim ends by
 * itself, and a start clears everything.
 */
#ifndef KVSTASH_SEARCH_STORE_SEARCH_SHARED_H
#define KVSTASH_SEARCH_STORE_SEARCH_SHARED_H

#include "runtime/server/control.h"
#include "runtime/server/engine.h"
#include "search/store/search_report.h"
#include "shm/index/shm_search.h"

#define SEARCH_SUSPECT_ROWS 64u
#define SEARCH_SUSPECTS_A_ROW 8u

/* Only the slot's owner writes it. */
struct search_slot_sh {
    _Atomic uint64_t pin;     /* it may read segments that are retired after this epoch; 0: none */
    _Atomic uint64_t suspect; /* the document that it indexes (search_suspects.h); 0: none */
    uint64_t padding[6];      /* each query writes its pin, so slots share no cache line */
};

/* Class C. */
struct search_shared_sh {
    struct search_slot_sh slot[SHM_SLOTS_MAX];
    _Atomic uint64_t suspects[SEARCH_SUSPECT_ROWS][SEARCH_SUSPECTS_A_ROW];
    /* Advisory: until this time (search_claim) another process indexes the changes of the shard, or
     * merges small segments. They only keep two processes from doing the same work. */
    _Atomic uint32_t shard_claim[SHM_SHARDS_MAX], merge_claim;
    _Atomic uint64_t starved;     /* free spans at the last failure to publish, plus 1; or 0 */
    _Atomic uint64_t timeouts;    /* queries that got the error, since the start */
    _Atomic int64_t flushed_ms;   /* in a cluster: the last flush since an FT.CREATE; 0: none */
    _Atomic uint64_t build_steps; /* rises while the indexers go on, until is_ready is set */
    _Atomic bool is_ready;        /* /ready does not wait for indexes (search_ready.h) */
    struct search_report report;  /* indexers write it, under the home shard */
};

/* What a session keeps for search: its query waits for the walk over existing keys. */
struct search_wait {
    int64_t since_ns, tried_ns; /* since_ns 0: it does not wait */
    double share;               /* of the keys that the walk had passed at the last try */
    int64_t moved_ns;           /* when that share last changed, or the walk last had memory */
    bool reports_flush;         /* search_cluster_flushed waits for the agent */
};

static inline struct search_shared_sh *
search_shared(const struct engine *e)
{
    return part_shared(e->control, PART_search);
}

/* NULL: there is none. The caller holds the home shard. */
static inline struct shm_search_sh *
search_root(const struct engine *e)
{
    return shm_search_at(e->region, e->region->shards[SHM_SEARCH_HOME].search);
}

/* False: another process has the claim. */
bool search_claim(_Atomic uint32_t *claim);
void search_unclaim(_Atomic uint32_t *claim);

/* Notes whether an attempt to publish has failed, as in a full region. */
void search_set_starved(const struct engine *e, bool starved);
/* Did the last attempt fail so, and has no memory come free since? Then writers do not wait for the
 * next one. Needs no lock. */
bool search_is_starved(const struct engine *e);

/* The slot of the one indexer that works on the index with this ordinal. The number of indexers
 * changes only at a start, so two of them never work on the same index. */
unsigned search_indexer_slot(const struct engine *e, uint64_t ordinal);
/* Has that indexer look for work, and the master start it if it is not there. */
void search_wake_indexer(const struct engine *e, uint64_t ordinal);

/* ---- locks ---- */

struct search_shards {
    uint64_t bits[SHM_SHARDS_MAX / 64];
};
#define SEARCH_HOME_ONLY (&(const struct search_shards){{1ull << SHM_SEARCH_HOME}})

static inline void
search_shards_add(struct search_shards *set, unsigned shard)
{
    set->bits[shard / 64] |= 1ull << (shard % 64);
}

static inline bool
search_shards_have(const struct search_shards *set, unsigned shard)
{
    return set->bits[shard / 64] >> (shard % 64) & 1;
}

/* Takes those of the shards that the process does not hold yet, for reading and with a command's
 * patience. They rank above all that it holds. False: tx.want, and it holds none any more. */
bool search_lock(struct engine *e, const struct search_shards *set);
void search_unlock(struct engine *e);

/* Begins a transaction that changes no key and logs nothing, so a replica may run it too. With
 * `frees` it may use the reserve of memory: it sets tx.urgent.
 * False: tx.want, and nothing was begun. */
bool search_begin(struct engine *e, const struct search_shards *set, bool frees);
/* Commits it if `ok`, else undoes it. False: it was undone, and tx.want may say why. */
bool search_end(struct engine *e, bool ok);

#endif
