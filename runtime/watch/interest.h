/* interest.h - which workers have clients that may hold a key in a cache of their own.
 *
 * A set of bits, one for each worker, for each of 65,536 hashes of names. A worker sets its bit before
 * the key is read for a client that tracks (cached.h); who changes the key looks behind the change,
 * and writes to the workers whose bits are set, in the transaction that changes it. Another key of the
 * same hash costs a message for nothing; a change that is missed cannot be:
 *
 *     worker    sets its bit   in one order    reads the key, from its shard's sequence (shm_read.c) or lock on
 *     writer    changes it     full fence      looks at the bits
 *
 * A worker takes its bit back when no key of the hash is left with it. Bits stand for slots modulo 64:
 * where two workers share one, it stays.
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

#define INTEREST_HASHES 65536u

/* In the control page. C: each bit is its worker's. */
struct interest_sh {
    _Atomic uint64_t tracking;  /* workers that have clients which track, */
    _Atomic uint64_t broadcast; /* and of these, some that hear of all keys with a prefix */
    _Atomic uint64_t hash[INTEREST_HASHES];
};
static inline struct interest_sh *
interest_shared(const struct control_sh *c)
{
    return part_shared(c, PART_interest);
}

struct engine;

/* ---- the reading worker ---- */

unsigned interest_hash(const struct engine *e, const char *key, size_t klen);
/* Sets or takes back this worker's bit; a key is read behind that. */
void interest_set(struct engine *e, _Atomic uint64_t *bits, bool on);
/* Does this slot's bit say that it has clients which track? */
bool interest_is_told(const struct engine *e);
/* Takes back all bits of this slot but the one that says it had clients which tracked. False: it had none. */
bool interest_inherit(struct engine *e);

/* ---- who changes keys, in the transaction ---- */

/* This key was changed, by a client (0: by none). */
void interest_tell(struct engine *e, unsigned db, const char *key, size_t klen, uint64_t client);
/* All keys of a database or of all were. */
void interest_tell_all(struct engine *e, uint64_t client);

#endif
