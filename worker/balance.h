/* balance.h - new connections go to the worker with the fewest.
 *
 * The kernel spreads connections over the workers' listeners at random: of 16 clients one worker may get ten and another none, and those ten
 * share one core. So a worker that accepts a connection hands it to the one that has the fewest (connections/handed.h).
 * Workers beyond the number that `workers` says get none.
 *
 * A BPF program could choose in the kernel, but needs a privilege that few services have, and does not
 * reach unix sockets.
 *
 * Process: worker. Locks: none.
 */
#ifndef KVSTASH_WORKER_BALANCE_H
#define KVSTASH_WORKER_BALANCE_H

#include <stdbool.h>

#include "worker/worker.h"

/* Hands a connection that was just accepted, and on which nothing was said yet, to the worker that has clearly fewer than this one. False: there is none, or it has no room;
 * the connection is the caller's as before. Otherwise it is not any more. */
bool balance_hand_over(const struct worker *w, int fd, bool tls);

/* Are this worker's clients to go to others, because `workers` is a smaller number by now? */
bool balance_is_to_rest(const struct worker *w);
/* The slot of who is to get one that is served here: who has the fewest. This one's: they are even. */
unsigned balance_receiver(const struct worker *w);
/* Has this worker so many more than that one that it is worth while to move them? */
bool balance_is_far(const struct worker *w, unsigned receiver);

/* Has the slot's worker not come to its regular work for a while? It may be stopped, or dead without an heir. */
bool balance_is_late(const struct worker *w, unsigned slot);

#endif
