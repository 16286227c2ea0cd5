/* departure.h - tracks the keys that MIGRATE is sending to another server at this moment.
 *
 * The key stays here until the other server has its copy, and its clients may keep changing it. In
 * a cluster they are redirected to the other node as soon as the key is gone here. So if a key is
 * missing here, either the other node has it, or a client has deleted it while its copy was in
 * transit. In the second case the key is still this server's, until MIGRATE has had that copy
 * deleted, too.
 *
 * Only one client at a time may send a key. A second copy could arrive after clients have changed
 * the key at the other node, and would overwrite their changes.
 *
 *     departure_begin      the key exists, and is about to be sent
 *     departure_goes       the transaction that deletes it here is about to commit
 *     departure_end        it has gone, or stays
 *
 * The table identifies a key by its position. Two keys with the same position, or with the same
 * name in two databases, are sent one after the other.
 *
 * Process: workers. Locks: all but departure_doubt and departure_end need the key's shard;
 * departure_begin and departure_goes in a transaction.
 * Crash: the dead worker's keys stay in the table, marked as abandoned. Its successor runs the
 * client's MIGRATE again, which takes them over and knows that the other server may have their
 * copies. If that does not happen for a while, because the client has gone too, the worker forgets
 * them. Then the copies stay, and clients find the old value of a key that they delete here
 * (docs/details/cluster.md), except with write-quorum in-sync (cluster/in_doubt.h). Nobody takes a
 * key over until the other server has read all that the dead process had sent (server/remote.h).
 */
#ifndef KVSTASH_EXEC_DEPARTURE_H
#define KVSTASH_EXEC_DEPARTURE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "runtime/server/engine.h"

#define DEPARTURE_MAX 256u /* keys that a process sends at a time */
#define DEPARTURE_LEFT 50  /* calls of departure_tick until abandoned keys are forgotten */
/* from a client's redirection to this node until its request arrives */
#define DEPARTURE_BACK_MS 1000
#define DEPARTURE_PLACES 4096u /* hash buckets for keys that went back */

/* Each worker's table, its piece of the part `migrate`. */
struct departure_sh {
    _Atomic uint32_t used;   /* only the first `used` words may be taken */
    _Atomic uint32_t left;   /* calls until abandoned keys are forgotten; 0: there are none */
    _Atomic uint32_t unread; /* the other server may still read what a dead owner has sent */
    _Atomic uint64_t key[DEPARTURE_MAX];
};

/* The server's piece of the same part. Nobody clears it, because old times have no effect. */
struct departure_back_sh {
    /* when a key of each bucket last went back to its slot's owner; monotonic */
    _Atomic int64_t ms[DEPARTURE_PLACES];
};

/* The part's callbacks for the start of the server, and for a worker that succeeds another. */
void departure_start(struct control_sh *c);
void departure_inherit(struct engine *e);
/* Its callbacks for a worker's regular work and exit. */
void departure_tick(struct engine *e);
void departure_close(struct engine *e);

/* Is the key abandoned: has its sender died, and has nobody taken it over? The other server may
 * have its copy. The caller is about to take it over, so this postpones forgetting it. */
bool departure_is_left(const struct engine *e, uint64_t position);
/* False: another client is sending it, or it is too early to take it over, or this process is
 * sending too many. */
bool departure_begin(const struct engine *e, uint64_t position);
/* Abandons the key: the client starts again, perhaps in another process, and the other server may
 * still have a copy. */
void departure_leave(const struct engine *e, uint64_t position);
void departure_goes(const struct engine *e, uint64_t position);
/* The key is about to stay, and the other server may keep a copy. */
void departure_doubt(const struct engine *e, uint64_t position);
void departure_end(const struct engine *e, uint64_t position);

/* Notes that the key goes back to its slot's owner; call it in the transaction that deletes it.
 * Clients that the owner has just redirected here, because it had no such key, would else create it
 * again. */
void departure_returns(const struct engine *e, uint64_t position);
/* Has it gone back so recently that there may be such clients? False positives are possible. */
bool departure_has_returned(const struct engine *e, uint64_t position);

/* Is a client sending the key? */
bool departure_has(const struct engine *e, uint64_t position);
/* Is this server sending any key? */
bool departure_any(const struct control_sh *c);
/* How many keys does a key slot have here? A slot without keys may get another owner. So a key that
 * a client has deleted counts until its copy is deleted, too. */
uint32_t departure_slot_keys(const struct engine *e, unsigned slot);
/* Is this server responsible for the key? `there`: a lookup has found it. */
bool departure_is_here(const struct engine *e, uint64_t position, bool there);

/* Counts the slot's keys that are being sent and have not gone, including deleted ones. */
uint32_t departure_count(const struct engine *e, unsigned slot);

/* When any key last went back to its slot's owner, by clock_ms; 0: never. */
int64_t departure_last_return_ms(const struct engine *e);

#endif
