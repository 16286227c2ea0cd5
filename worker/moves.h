/* moves.h - connections go from one worker to another while their clients stay connected.
 *
 * So a changed number of workers (master/supervise/resize.h) counts for clients that are there already: a
 * worker beyond the number gives away all that it has. Active clients follow the load (spread.h); with
 * `worker-balance even`, a worker that has far more than another gives until they are even. The other
 * worker goes on as it would after a death (takeover.h), by the connection's record.
 *
 * A connection moves when it is at rest: all that came has run, and all replies have left. One with
 * a state that ends with its process, or that waits for data, stays, and its worker stays for it:
 * clients that listen to channels, cache, watch keys, are in MULTI, have a cluster's slots handed
 * over, or talk over TLS before 1.3. For a long command (offload.h) a connection also moves with
 * requests that have not run, in MULTI, and with watched keys: it takes them along (transit.h).
 *
 * Process: worker. Locks: none. Crash: the record tells on whose way it is, and the successor of
 * either worker takes it.
 */
#ifndef KVSTASH_WORKER_MOVES_H
#define KVSTASH_WORKER_MOVES_H

#include "worker/worker.h"

/* Regular work. */
void moves_look(struct worker *w);
/* The connection has input, so it counts as active. True: it has moved for the load's sake, and is
 * freed. */
bool moves_before_read(struct conn *c);
/* Input was just read, and none of it has run. True: it begins with the client's first subscription,
 * and the connection has moved to the other subscribers of that channel, and is freed. */
bool moves_before_subscribe(struct conn *c);
/* Its TLS handshake has just ended, and no request has run. True: it has moved to the worker that
 * a new client without TLS would get, and is freed. */
bool moves_after_handshake(struct conn *c);
/* Is this worker beyond the number, and has had no client for a while? Regular work. */
bool moves_are_over(struct worker *w);
/* Could another worker go on with the connection, once its replies have left? */
bool moves_may(const struct conn *c);
/* The same, and they have left. */
bool moves_can_offload(const struct conn *c);
/* The same for a move that only balances load. A client stays if it watches keys, or has more input
 * or queued commands than a piece holds. */
bool moves_can(const struct conn *c);
/* Such a one goes to another slot with all that it has sent. False: it stays, for want of memory. */
bool moves_give(struct conn *c, unsigned slot);
/* Serves one that has come, and is this worker's by its record. */
void moves_take(struct worker *w, int fd);

#endif
