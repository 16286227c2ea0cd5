/* interest.h - tells a writer which workers have clients that may have cached a key (CLIENT
 * TRACKING).
 *
 * Each worker has a Bloom filter of the names that its clients track (cached.h). The filters are
 * the columns of one bit matrix, so a writer asks all of them with a few loads. A worker adds a key
 * before it reads it. A writer checks the filters after its change, and sends a message to the
 * workers that may have the key, in the same transaction. A false positive costs a message; no
 * change is missed:
 *
 *     worker    sets its bit      then, in total order, reads the shard's sequence (shm_read.c) or
 *               lock, and the key
 *     writer    changes the key   then, after a full fence, reads the bits
 *
 * A worker counts its keys for each row in private memory, and clears its bit with the last one.
 *
 * While no client tracks, a change costs one load of a private word (events.h). A client that
 * begins to track waits until every process has read the shared word again.
 *
 * Process: workers; the housekeeper writes. Locks: none. Crash: a successor clears its
 * predecessor's bits.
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
    struct interest_workers_sh tracking;  /* workers that have clients which track */
    struct interest_workers_sh broadcast; /* those of them with clients in BCAST mode */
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
/* Sets or clears this worker's bit. Read keys only after that. */
void interest_set(struct engine *e, struct interest_workers_sh *workers, bool on);
/* Does this slot's bit say that it has clients which track? */
bool interest_is_tracking(const struct engine *e);
/* Clears this slot's broadcast bit. False: it had no clients that tracked. */
bool interest_inherit(struct engine *e);

/* ---- writers, in the transaction ------------------------------------------------------------- */

/* Sends the invalidation for a key that `client` has changed (0: no client). */
void interest_invalidate(
    struct engine *e, unsigned db, const char *key, size_t klen, uint64_t client);
/* The same for a flush of one or all databases. */
void interest_invalidate_all(struct engine *e, uint64_t client);

#endif
