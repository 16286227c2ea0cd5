/* departure.h - keys that MIGRATE is sending to another server at this moment.
 *
 * The key stays here until the other server has its copy, and its clients go on changing it. In a
 * cluster they are sent to the other node as soon as the key is not here any more. So what is not
 * here is one of two things: either the other node has the key, or a client has deleted it while
 * its copy was on the way. In the second case the key is still this server's, until MIGRATE has
 * had that copy deleted, too.
 *
 * One client alone sends a key: a second copy, sent by another one, could arrive when clients have
 * changed the key at the other node already, and would replace what they wrote.
 *
 *     departure_begin      the key is there, and is about to be sent
 *     departure_goes       the transaction that deletes it here is about to commit
 *     departure_end        it has gone, or stays
 *
 * A key is known by its position. Two keys that have the same one, or the same name in two
 * databases, are sent one after the other.
 *
 * Process: workers. Locks: all but departure_doubt and departure_end need the key's shard;
 * departure_begin and departure_goes in a transaction.
 * Crash: the keys stay on their way, and are marked as left behind. The
 * next owner of the process's place runs the client's MIGRATE again, which takes them over: it knows that
 * the other server may have their copies. If nobody does so for a while, because the client has gone too,
 * they are forgotten. Then the copies stay, and clients find the old value of a key that they delete here
 * (docs/details/cluster.md), except with write-quorum in-sync (cluster/in_doubt.h). Nobody takes a key
 * over until the other server has read all that the dead process had sent (server/remote.h).
 */
#ifndef KVSTASH_EXEC_DEPARTURE_H
#define KVSTASH_EXEC_DEPARTURE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "runtime/server/engine.h"

#define DEPARTURE_MAX 256u     /* keys that a process sends at a time */
#define DEPARTURE_LEFT 50      /* calls of departure_look until nobody takes a key over */
#define DEPARTURE_BACK_MS 1000 /* from a client's being sent here to its request */
#define DEPARTURE_PLACES 4096u /* of keys that went back: many share one */

/* Of each worker, as a piece of the part `migrate`. */
struct departure_sh {
    _Atomic uint32_t used; /* places that may be taken: the first ones */
    _Atomic uint32_t
        left; /* calls until keys that were left behind are forgotten; 0: there are none */
    _Atomic uint32_t unread; /* the other server may still read what a dead owner has sent */
    _Atomic uint64_t key[DEPARTURE_MAX];
};

/* The same part's piece of the server. Nobody empties it: what is old says nothing. */
struct departure_back_sh {
    /* when the last of a place's keys went back to their slot's owner, monotonic */
    _Atomic int64_t ms[DEPARTURE_PLACES];
};

/* What that part does when the server starts, and when a worker takes another one's place. */
void departure_start(struct control_sh *c);
void departure_inherit(struct engine *e);
/* A worker's regular work, and its end. */
void departure_look(struct engine *e);
void departure_close(struct engine *e);

/* Has its sender died, and nobody taken it over? The other server may have its copy. Whoever asks is about to take it
 * over, so it is not forgotten yet. */
bool departure_is_left(const struct engine *e, uint64_t position);
/* False: another client sends it, or it is too early to take it over, or this process sends too many. */
bool departure_begin(const struct engine *e, uint64_t position);
/* The client begins anew, perhaps in another process, and the other server may have a copy still. */
void departure_leave(const struct engine *e, uint64_t position);
void departure_goes(const struct engine *e, uint64_t position);
/* The key is about to stay, and the other server may keep a copy. */
void departure_doubt(const struct engine *e, uint64_t position);
void departure_end(const struct engine *e, uint64_t position);

/* It goes back to its slot's owner: call it in the transaction that deletes it. Clients whom the owner sent here a
 * moment ago, because it had no such key, would write it anew. */
void departure_returns(const struct engine *e, uint64_t position);
/* Has it gone back so lately that there may be such clients? Now and then another key has. */
bool departure_has_returned(const struct engine *e, uint64_t position);

/* Does somebody send it? */
bool departure_has(const struct engine *e, uint64_t position);
/* Does this server send any? */
bool departure_any(const struct control_sh *c);
/* How many keys does a key slot have here? Without any the slot may get another owner. So one that a client has
 * deleted counts until its copy is deleted, too. */
uint32_t departure_slot_keys(const struct engine *e, unsigned slot);
/* Is the key this server's? there: it was found. */
bool departure_is_here(const struct engine *e, uint64_t position, bool there);

/* How many keys of the slot are being sent and have not gone, also deleted ones. */
uint32_t departure_count(const struct engine *e, unsigned slot);

/* When any key last went back to its slot's owner, by clock_ms; 0: never. */
int64_t departure_last_return_ms(const struct engine *e);

#endif
