/* compact_walk.h - compacts one shard: moves blocks out of its sparsest spans, so that these become
 * free.
 *
 * A span is freed only as a whole. A server that was full of values of a thousand bytes, and lost
 * nine in ten, would need as many spans as before, because each still has a block in use.
 * shm_move.h decides which blocks move; this walk finds them, in the order of the index.
 *
 * These stay where they are: vector sets, names of consumers and their groups, search indexes,
 * a snapshot's old versions and the large values that it shares, and what a long command reads
 * (long/long_read.h).
 *
 * Process: housekeeper, loaders. Locks: the shard's, for a bounded step. Crash: each step is a
 * transaction.
 */
#ifndef KVSTASH_MEMORY_COMPACT_WALK_H
#define KVSTASH_MEMORY_COMPACT_WALK_H

#include "runtime/server/engine.h"
#include "shm/alloc/shm_move.h"

struct compact_walk {
    struct engine *engine;
    struct shm_move move; /* the plan, and what has moved */
    bool incomplete;      /* the walk has skipped what a snapshot or a long command needs */
    struct compact_walk_cursor {
        unsigned db;
        uint64_t key;   /* the position of the next key; of a large value at that position: */
        unsigned part;  /* 0: its members; then its sequences */
        uint64_t place; /* a position or an index in that part */
    } at;
};

enum compact_walk_result {
    COMPACT_WALK_MORE,
    COMPACT_WALK_DONE,  /* the walk is over */
    COMPACT_WALK_LATER, /* the lock is busy, or memory is short; nothing was done */
};

/* Plans a walk; g->move.sources shows what it may gain. `merges`: see shm_move_open. */
void compact_walk_open(struct compact_walk *g, struct engine *e, unsigned shard, bool merges);
/* Call it outside of a transaction. */
enum compact_walk_result compact_walk_step(struct compact_walk *g);
/* It may be called at any time, also on a struct of zeros. */
void compact_walk_close(struct compact_walk *g);

#endif
