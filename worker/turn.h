/* turn.h - runs the requests of the connections that have input.
 *
 * Some readable sockets are read, then the requests of all of them are run in batches: a batch takes requests from
 * as many connections as it needs to be full, looks them up ahead (exec/exec.h), and runs them. So the memory that one
 * request needs comes into the cache while others are parsed, whether one client sends a hundred requests or a hundred
 * clients send one each. No more is read at once than the processor keeps at hand, and the same memory serves the next sockets
 * (rooms.h). The replies of all leave at the end of the loop's turn. A connection runs a bounded number of batches a turn; what is left
 * over is next turn's.
 *
 * A command that cannot run for want of committed memory, or because another process stays long in its shard, parks its
 * connection: nothing further of it is read or parsed till that ran, so its order holds, and the worker's other clients
 * are served meanwhile.
 *
 * Process: worker. Locks: none held between calls. Crash: the successor runs what has not run (takeover.h).
 */
#ifndef KVSTASH_WORKER_TURN_H
#define KVSTASH_WORKER_TURN_H

#include "worker/conn.h"

#define TURN_BATCH 64           /* requests looked up ahead together */
#define TURN_CONN_BATCHES_MAX 4 /* batches that one connection runs before others have their turn */
#define TURN_BATCHES_MAX 32     /* batches run before sockets are looked at again */

/* Makes the watchers. */
void turn_start(struct worker *w);
/* The connection has input: it is run at the end of this turn at the latest. */
void turn_ready(struct conn *c);
/* Its socket can be read: that is done at the end of this turn, in the order in which the requests came. So a client that says something
 * because it knows what another has said before is not served first. */
void turn_readable(struct conn *c);
/* The connection got something that it did not ask for, or is marked to be closed: it is sent, or done, at the end of this turn. */
void turn_pushed(struct conn *c);
/* What parked commands wait for may have come: they are tried now, not only in the next millisecond. */
void turn_retry(struct worker *w);
/* The command that the connection waited for has its answer: what was sent behind it is run. */
void turn_resume(struct conn *c);
/* Runs what all ready connections have sent. They may be closed in it. */
void turn_run(struct worker *w);
/* The same in the midst of a script (busy_script.h), whose client is left out. */
void turn_run_beside(struct worker *w);
/* The connection is on no list: its own request runs, and is done with later. */
void turn_rest(struct conn *c);
/* The connection has nothing to say any more, and is closed in the next turn. */
void turn_cut_off(struct conn *c);
/* Has its next request been waiting for long? */
bool turn_waits_long(const struct conn *c);
/* The connection closes: whatever is kept of it here is dropped. */
void turn_forget(struct conn *c);

#endif
