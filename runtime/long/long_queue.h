/* long_queue.h - a queue of tickets that orders slow requests and the requests that wait for them,
 * so that none starves.
 *
 * A long command marks its keys, and a writer that meets a mark is undone and runs again later
 * (long_read.h). Marks keep the data correct. This module decides who comes next:
 *
 *   1. A request takes a ticket when it is about to mark keys, when it has met a mark, or when it
 *      finds a lock busy while a long command runs. The ticket has a number, names all the
 *      request's keys, and says which of them it writes.
 *   2. A long command does not begin while it conflicts with an older ticket: both name a key, and
 *      at least one of them writes it.
 *
 * The same tickets order slow work that keeps the locks of its shards:
 *
 *   3. A request that is parked for a busy lock takes a ticket too, which names its shards.
 *   4. Slow work does not begin to hold a shard that an older ticket names, unless that ticket
 *      still waits for slow work that came before it.
 *   5. A snapshot takes a ticket too, when slow work holds a shard that it needs.
 *
 * So the oldest ticket waits only for the long commands that already run, and nobody starves. Short
 * commands never wait for a ticket. (The numbers are not log sequence numbers, which older code
 * calls tickets too.)
 *
 * A primary's stream comes before a replica's clients: the replicator's ticket is older than all
 * others, and the replicator keeps it until it has run all that has arrived.
 *
 * A request keeps its ticket only while it runs, or waits for a lock, a mark or its turn. If it
 * waits for anything else (memory, CLIENT PAUSE, an offload worker), it gives up its number, so
 * that long commands do not wait for that too. A client that disconnects drops its ticket.
 *
 * A ticket holds its keys in Bloom filters, so it has one size for any number of keys. It ignores
 * databases. A false conflict only makes a long command wait for an older request. A process
 * publishes its oldest tickets in the control page, and the next one as soon as it drops one of
 * them.
 *
 * Process: workers and the replicator. Locks: none. A request names its keys under their shards'
 * locks before it marks them, so two conflicting long commands see each other. Crash: other
 * processes ignore a dead one's tickets, and its successor removes them. The master kills a process
 * that has tickets and makes no progress (master/supervise/watchdog.h).
 */
#ifndef KVSTASH_EXEC_LONG_QUEUE_H
#define KVSTASH_EXEC_LONG_QUEUE_H

#include "runtime/call/cmd.h"
#include "runtime/long/rerun.h"

/* Stands for the keys that KEYS or SORT BY find by a pattern, instead of a key's position. */
#define LONG_QUEUE_PATTERNS UINT64_MAX

/* ---- for long commands ---- */

/* Gives request c a ticket, unless it has one, and names all its keys there. EXEC has the keys of
 * its commands. may_write false: it only reads them, whatever its row says. False: no private
 * memory. */
bool long_queue_join(struct cmd *c, bool may_write);
/* Adds to c's ticket that it reads LONG_QUEUE_PATTERNS. */
void long_queue_add_patterns(struct cmd *c);
/* True if c's ticket conflicts with no older one. */
bool long_queue_has_turn(const struct cmd *c);

/* ---- for writers ---- */

/* The running request has met a mark on the key at this position, or needs all marks gone. That
 * goes into its ticket at long_queue_wait. */
void long_queue_note_mark(uint64_t position);
void long_queue_note_all_marks(void);

/* ---- turns for locks ----
 *
 * "The request" is the client's request that runs now. In a process without one these do nothing. */

/* Returns its session, also while it serves a blocked client. NULL: there is no such request. */
struct session *long_queue_session(const struct engine *e);
/* The request could not get all of these locks, whose ids ascend. */
void long_queue_note_shards(struct engine *e, const uint16_t *ids, unsigned n);
/* The request is slow, and keeps the shards that it holds. Call it again when it holds more. */
void long_queue_hold(struct engine *e);
/* The same, if it has called that before, or it is its turn. False: an older request comes first
 * (tx->want). */
bool long_queue_take_turn(struct engine *e);
/* The session's request was undone, and holds no shard any more. */
void long_queue_release(const struct engine *e, const struct session *s);
/* The request has marks, and releases its shards between steps from now on. */
void long_queue_share(struct engine *e);
/* Sets whether the session's next script or transaction is likely to be slow. */
void long_queue_expect_slow(struct session *s, bool is_slow);
/* Is that expected, or has an earlier try of its request proved slow? */
bool long_queue_is_slow(const struct session *s);
/* False: a try of the session's parked request would only find that others come first. */
bool long_queue_is_due(const struct engine *e, const struct session *s);

/* ---- for the persister ---- */

#define LONG_QUEUE_ALL_SHARDS UINT16_MAX

enum long_queue_turn {
    LONG_QUEUE_NO_TICKET, /* no slow work is in the way */
    LONG_QUEUE_WAITS,     /* slow work holds the shard */
    LONG_QUEUE_HAS_TURN,  /* new slow work leaves the shard alone, for 250 ms at most */
};
/* Asks for the shard that the snapshot needs next, or for all. The snapshot calls this before each
 * try; without further calls its ticket expires. The caller sets *waits_since_ns to 0 at first, and
 * keeps it between calls. */
enum long_queue_turn long_queue_snapshot_turn(
    const struct engine *e, unsigned shard, int64_t *waits_since_ns);
/* The snapshot needs no more shards. */
void long_queue_snapshot_leave(const struct engine *e);

/* ---- for exec ---- */

/* Returns the state that the session's request keeps between its runs; zero at first, and valid
 * until the request ends. NULL: no private memory. */
struct rerun_past *long_queue_past(struct session *s);

/* This try of request c has ended with SHM_WANT_LOCK. It takes a ticket if it has met a mark or a
 * busy shard, or if any process has marks now (has_marks), and keeps it for the next try. */
void long_queue_wait(struct cmd *c, bool has_marks);
/* Call it after each try of a session that has a ticket. The ticket leaves the queue, unless the
 * request runs again and has called long_queue_wait. */
void long_queue_end_try(struct engine *e, struct session *s, bool comes_again);
/* The session's request will not run again: drops its ticket, if it has one. */
void long_queue_leave(struct engine *e, struct session *s);
/* Has the process of this slot published tickets? */
bool long_queue_has_tickets(const struct control_sh *c, unsigned slot);

#endif
