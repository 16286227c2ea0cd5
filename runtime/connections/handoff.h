/* handoff.h - passes a connection to the worker that will serve it, over a socket pair of that
 * worker's slot.
 *
 * The pair belongs to the master, like the listeners' queues, so a worker's death loses nothing in
 * it. If processes share their descriptors (descriptors.h), a message is the connection's number,
 * and its record says whether it is still in transit (conn_table.h). Otherwise the message carries
 * the descriptor.
 *
 * Process: workers, master. Locks: none.
 */
#ifndef KVSTASH_SERVER_HANDOFF_H
#define KVSTASH_SERVER_HANDOFF_H

#include <stdbool.h>

#include "runtime/server/heritage.h"

/* Passes a new connection to a slot; tls: its client will speak TLS. False: there is no room, and
 * the caller still owns it. */
bool handoff_give(const struct heritage *h, unsigned slot, int fd, bool tls);
/* The same for a served connection at rest; its record has all else. It needs shared
 * descriptors. */
bool handoff_move(const struct heritage *h, unsigned slot, int fd);
/* Takes a connection that was passed or moved to the slot; the record of a moved one says that it
 * is served. The caller owns it. -1: errno, which is EAGAIN if there is none. */
int handoff_take(const struct heritage *h, unsigned slot, bool *tls);
/* How many wait there, at most. */
unsigned handoff_waiting(const struct heritage *h, unsigned slot);

#endif
