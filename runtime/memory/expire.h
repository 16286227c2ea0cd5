/* expire.h - the sweep, which deletes expired keys that no client asks for.
 *
 * Each shard knows when its next key expires (struct shm_due_sh), and so does each segment of its
 * index. Once that time has come, a pass visits the shard's segments, and reads the due buckets of
 * the due segments (shm_hints.h). The pass's cursor is shared, so any process can make the next
 * step: the housekeeper, a worker that sees it fall behind, or a write that lacks room. After a
 * pass that found little, the shard rests in proportion to its size.
 *
 * A replica deletes only keys that its own clients have given an expiry.
 *
 * Process: workers, housekeeper. Locks: one shard at a time; the caller holds none. Crash: each
 * step is a transaction. A pass comes every ten seconds in any case, and finds what a dead process
 * has skipped.
 */
#ifndef KVSTASH_EXEC_EXPIRE_H
#define KVSTASH_EXEC_EXPIRE_H

#include <stdbool.h>
#include <stdint.h>

#include "runtime/server/engine.h"
#include "runtime/value/type_hash_timed.h"

#define EXPIRE_ANY_DB UINT32_MAX

enum expire_urgency {
    EXPIRE_REGULAR,         /* shards rest for their full time */
    EXPIRE_BEFORE_EVICTION, /* for a fiftieth of it */
    EXPIRE_BEFORE_REFUSAL,  /* not at all */
};

/* One round over the shards. Private; starts as zeros. */
struct expire_sweep {
    bool is_housekeeper; /* it waits for locks, and it alone sweeps large hashes */
    enum expire_urgency urgency;
    int64_t before_ms; /* it visits the shards that were due before this time */
    unsigned shard, shards_done;
    bool skipped;         /* a due shard was busy */
    bool starved;         /* the region is too full to remove fields */
    bool awaited;         /* others slept on the last step's lock, and need a moment to take it */
    unsigned db;          /* in which the last step has freed memory */
    uint64_t freed_bytes; /* about how much */
    /* A large hash whose fields expire. It takes many steps, which alternate with those for other
     * keys. */
    struct {
        bool any;
        struct buf key; /* may be empty */
        unsigned db;
        struct type_hash_sweep at;
    } fields;
};

/* Begins a round at sweep->shard. False: the server may delete nothing now. */
bool expire_begin(
    struct engine *e, struct expire_sweep *sweep, enum expire_urgency urgency, int64_t before_ms);
/* One bounded step; the log gets DEL and HDEL. False: the round is over. */
bool expire_step(struct engine *e, struct expire_sweep *sweep);
/* The wall clock in milliseconds before which no shard is due, unless a client writes. */
int64_t expire_next_ms(const struct engine *e);

/* A worker calls this after each turn. If the sweep is late, it sweeps in proportion to the
 * worker's writes. */
void expire_help(struct engine *e);
/* Sweeps until `goal` bytes of a database or of EXPIRE_ANY_DB are freed, in a bounded number of
 * steps. Returns about how many it freed. */
uint64_t expire_for_room(struct engine *e, unsigned db, uint64_t goal);
/* Sweeps likewise for a write that has lacked room since since_ms (wall clock). False: keys that
 * had expired by then may be left, so the write should wait. True after a second at the latest. */
bool expire_before_refusal(struct engine *e, int64_t since_ms);

#endif
