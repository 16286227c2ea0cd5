/* quiesce.h - stops a worker for an upgrade, in a state from which its successor keeps every
 * client.
 *
 * The master asks for one step after the other (master/barrier.h), and the worker answers at the
 * end of a turn, when no transfer is under way. First it lets TLS handshakes and commands of
 * several steps finish. Last it delivers its mail, and copies large requests, transactions and
 * replies into the connection table's file. Before that last step the master may let it serve
 * again.
 *
 * Process: worker. Locks: none while it is stopped. Crash: as at any other time (takeover.h).
 */
#ifndef KVSTASH_WORKER_QUIESCE_H
#define KVSTASH_WORKER_QUIESCE_H

#include "worker/worker.h"

/* At the end of each turn, inside the region's epoch. Does not return while the worker is
 * stopped. */
void quiesce_turn(struct worker *w);

#endif
