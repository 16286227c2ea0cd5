/* interest.h - which workers have clients that may hold a key in a cache of their own.
 *
 * Each worker has a Bloom filter of the names that its clients track (cached.h). The filters are
 * the columns of one bit matrix, so a writer asks all of them with a few loads. A worker adds a key
 * before it reads it; a writer looks after its change, and writes to the workers that may have the
 * key, in the same transaction. A false positive costs a message; no change is missed:
 *
 *     worker    sets its bit   in one order    reads the key, from its shard's sequence (shm_read.c) or lock on
 *     writer    changes it     full fence      looks at the bits
 *
 * A worker counts its keys for each row in private memory, and clears its bit with the last one.
 *
 * While no client tracks, a change costs one look at a private word (events.h). Who begins to track
 * waits till every process has looked at the shared one since.
 *
 * Process: workers; the housekeeper writes. Locks: none. Crash: an heir takes its predecessor's bits
 * back.
 */
#ifndef KVSTASH_EXEC_INTEREST_H
#define KVSTASH_EXEC_INTEREST_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "runtime/server/part.h"

#define INTEREST_ROWS (1u << 20)

/* A bit for each worker. */
struct interest_workers_sh {
    _Atomic uint64_t word[2];
};

/* In the control page. C: each bit is its worker's. */
struct interest_sh {
    struct interest_workers_sh tracking; /* workers that have clients which track, */
    struct interest_workers_sh
        broadcast; /* and of these, some that hear of all keys with a prefix */
};
static inline struct interest_sh *
interest_shared(const struct control_sh *c)
{
    return part_shared(c, PART_interest);
}

/* Does any client track? */
static inline bool
interest_any(const struct control_sh *c)
{
    const _Atomic uint64_t *word = interest_shared(c)->tracking.word;
    return (atomic_load_explicit(&word[0], memory_order_relaxed) |
               atomic_load_explicit(&word[1], memory_order_relaxed)) != 0;
}

struct engine;

/* ---- the reading worker ---- */

/* Gives the matrix its memory and empties this worker's filter, once before the process tracks.
 * False: there is no memory. */
bool interest_open(const struct engine *e);
/* Adds a key to this worker's filter, or removes one that was added. counts: the worker's
 * INTEREST_ROWS bytes, zero at first. */
void interest_count(struct engine *e, uint8_t *counts, const char *key, size_t klen, bool adds);
/* Sets or takes back this worker's bit; a key is read behind that. */
void interest_set(struct engine *e, struct interest_workers_sh *workers, bool on);
/* Does this slot's bit say that it has clients which track? */
bool interest_is_told(const struct engine *e);
/* Takes back this slot's broadcast bit. False: it had no clients that tracked. */
bool interest_inherit(struct engine *e);

/* ---- who changes keys, in the transaction ---- */

/* This key was changed, by a client (0: by none). */
void interest_tell(struct engine *e, unsigned db, const char *key, size_t klen, uint64_t client);
/* All keys of a database or of all were. */
void interest_tell_all(struct engine *e, uint64_t client);

#endif
