/* gather.h - moves entries together, so that spans with few of them fall empty.
 *
 * Spans are lent to a shard for blocks of one size. A server that was full of values of a thousand
 * bytes, and lost nine of ten, would hold as much memory as before: each of its spans still has one.
 * So entries move from sparse spans into fuller ones, in a walk over all keys in the index's order.
 *
 * Strings and small collections move, and members of large hashes and sets. Blocks of other large
 * values keep their place: parts of them refer to each other. When to walk is compact.h's to say.
 *
 * Process: housekeeper. Locks: one shard at a time, for a few entries. Crash: each step is a
 * transaction. What a snapshot is yet to save is not moved, nor what a long command reads
 * (long/long_read.h): they know entries by their place.
 */
#ifndef KVSTASH_HOUSEKEEPER_GATHER_H
#define KVSTASH_HOUSEKEEPER_GATHER_H

#include "runtime/server/engine.h"

#define GATHER_LARGE 8u

/* A walk; begins with zeros. */
struct gather {
    unsigned db; /* where it is */
    uint64_t cursor;
    struct {
        uint64_t position, cursor; /* of its key; among its members */
        shm_off root;
    } large[GATHER_LARGE]; /* values in front of the cursor whose members are to be walked */
    unsigned nlarge;
    bool incomplete;       /* it has passed over what a snapshot needs */
    uint64_t moved, bytes; /* entries so far, and what they take */
};

enum gather_result {
    GATHER_MORE,
    GATHER_DONE,  /* the walk is over */
    GATHER_LATER, /* no memory or patience for it now; nothing was done */
};

enum gather_result gather_step(struct gather *g, struct engine *e);

#endif
