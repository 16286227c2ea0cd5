/* expire_keys.h - notes the expired keys of some segments, and deletes them. Private to expire.c.
 *
 * Process: workers, housekeeper. Locks: as each function says. Crash: a batch is one transaction.
 */
#ifndef KVSTASH_MEMORY_EXPIRE_KEYS_H
#define KVSTASH_MEMORY_EXPIRE_KEYS_H

#include "runtime/memory/expire.h"

#define EXPIRE_BATCH_KEYS 32u
#define EXPIRE_BATCH_FIELDS 512u /* end a batch; a hash with more is large, and has its own steps */
#define EXPIRE_PATIENCE_US 50u   /* of a worker, for a shard's lock */

/* Expired keys, and hashes with expired fields, of one database of a shard. */
struct expire_batch {
    const struct engine *engine;
    struct shm_region *r;
    int64_t now;        /* wall clock, ms */
    int64_t min_expiry; /* of the last segment */
    unsigned db, n, looked;
    uint64_t bytes;      /* about what the expired keys and fields take */
    uint64_t fields;     /* of its hashes that are not large */
    bool own;            /* only keys with SHM_ENTRY_OWN */
    bool keys_only;      /* skip keys of which only fields have expired */
    bool full;           /* the last segment has more */
    bool has_large_hash; /* with expired fields */
    size_t len[EXPIRE_BATCH_KEYS];
    struct buf names; /* one after the other; the caller destroys it */
};

static inline uint32_t
expire_patience_us(const struct expire_sweep *sweep)
{
    return sweep->is_housekeeper ? SHM_LOCK_PATIENT : EXPIRE_PATIENCE_US;
}

/* A shm_segment_fn that adds to a batch. Needs the shard's lock. */
void expire_keys_note(void *batch, struct shm_segment_sh *s);
/* Takes the lock of sweep->shard, and deletes what is still expired. False: it deleted nothing. */
bool expire_keys_delete(struct engine *e, struct expire_sweep *sweep, const struct expire_batch *f);
/* The next step of sweep->fields. In a full region it leaves the hash to a later pass. */
void expire_keys_large_step(struct engine *e, struct expire_sweep *sweep);

#endif
