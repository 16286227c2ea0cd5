/* moves.h - moves connections from one worker to another while their clients stay connected.
 *
 * So a changed number of workers (master/supervise/resize.h) also applies to existing clients: a
 * worker beyond the number gives all its clients away. Active clients follow the load (spread.h).
 * With `worker-balance even`, a worker that has far more clients than another gives some away until
 * they are even. The receiver continues from the connection's record, as it would after a death
 * (takeover.h).
 *
 * A connection moves when it is at rest: all its requests have run, and all replies are sent. It
 * stays if it is blocked, or has state that ends with its process, and its worker keeps running for
 * it. That applies to clients that subscribe, cache, watch keys, are in MULTI, transfer a cluster's
 * slots, or use TLS before 1.3. For a long command (offload.h) a connection also moves with
 * requests that have not run, in MULTI, and with watched keys: it takes them along (transit.h).
 *
 * Process: worker. Locks: none. Crash: the record names the sender and the receiver, and the
 * successor of either takes the connection.
 */
#ifndef KVSTASH_WORKER_MOVES_H
#define KVSTASH_WORKER_MOVES_H

#include "worker/worker.h"

/* Gives away connections at rest, if this worker has too many. Regular work. */
void moves_rebalance(struct worker *w);
/* The connection has input, so it counts as active. True: it has moved to balance the load, and is
 * freed. */
bool moves_before_read(struct conn *c);
/* Input was just read, and none of it has run. True: it begins with the client's first
 * subscription, and the connection has moved to the other subscribers of that channel, and is
 * freed. */
bool moves_before_subscribe(struct conn *c);
/* Its TLS handshake has just ended, and no request has run. True: it has moved to the worker that
 * a new client without TLS would get, and is freed. */
bool moves_after_handshake(struct conn *c);
/* Is this worker beyond the number, and has had no client for a while? Regular work. */
bool moves_worker_is_drained(struct worker *w);
/* Could another worker continue the connection, once its replies are sent? */
bool moves_may(const struct conn *c);
/* The same, and they are sent. */
bool moves_can_offload(const struct conn *c);
/* The same for a move that only balances load. A client stays if it watches keys, or has more input
 * or queued commands than a shared buffer holds. */
bool moves_can(const struct conn *c);
/* Moves such a connection to another slot, with all its input. False: it stays, for lack of
 * memory. */
bool moves_give(struct conn *c, unsigned slot);
/* Serves a connection that has arrived; its record already names this worker. */
void moves_take(struct worker *w, int fd);

#endif
