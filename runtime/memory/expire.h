/* expire.h - the active sweep of expired keys.
 *
 * A server that follows another one deletes only what its own clients have given an expiry: of the rest its leader tells.
 *
 * Process: housekeeper. Locks: one shard at a time, in short transactions. Crash: each step is a transaction.
 */
#ifndef KVSTASH_EXEC_EXPIRE_H
#define KVSTASH_EXEC_EXPIRE_H

#include <stdbool.h>
#include <stdint.h>

#include "runtime/server/engine.h"
#include "runtime/value/type_hash_timed.h"

/* Where the sweep stands; zeroed at the start. */
struct expire_sweep {
    unsigned shard, db;
    uint64_t cursor;  /* position of the next segment */
    uint64_t passes;  /* times the sweep came round, and was in no large hash */
    uint64_t expired; /* keys deleted since the start */
    bool
        awaited; /* others slept in the last step, for a lock that it had: they need a moment to take it */
    /* A large hash whose fields expire: it takes many steps, and other keys have theirs between. */
    struct {
        bool any;
        struct buf key; /* may be empty */
        unsigned db;
        struct type_hash_sweep at;
    } fields;
};

/* One bounded step: looks at a number of segments, from where the last step stood, and deletes the expired keys of
 * those whose earliest expiry has come, with effect DEL, and hashes' expired fields, with effect HDEL. Returns how many
 * keys and fields were deleted. Call it often; when sweep->passes moved without a deletion, there is nothing to do for a
 * while (100 ms). */
uint64_t keyspace_expire_step(struct engine *e, struct expire_sweep *sweep);

#endif
