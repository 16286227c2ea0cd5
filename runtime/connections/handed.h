/* handed.h - connections on their way from the process that accepted them to the worker that will
 * serve them, over a socket pair of that worker's slot.
 *
 * What lies in the pair is the master's, as the queues of the listeners are: a worker's death loses
 * none of it. Where processes share their descriptors (descriptors.h), a message is the connection's
 * number, and its record tells whether it is still on its way (conn_table.h); elsewhere the descriptor
 * goes with it.
 *
 * Process: workers, master. Locks: none.
 */
#ifndef KVSTASH_SERVER_HANDED_H
#define KVSTASH_SERVER_HANDED_H

#include <stdbool.h>

#include "runtime/server/heritage.h"

/* Gives a connection to a slot, and whether its client will speak TLS. False: there is no room; it is
 * the caller's as before. Otherwise it is not any more. */
bool handed_give(const struct heritage *h, unsigned slot, int fd, bool tls);
/* The same for one that is served, and at rest: its record tells the rest. Only where processes share
 * their descriptors. */
bool handed_move(const struct heritage *h, unsigned slot, int fd);
/* A connection that was given to a slot, or moved there: then its record says that it is served. The
 * caller's; -1 with errno: EAGAIN if there is none. */
int handed_take(const struct heritage *h, unsigned slot, bool *tls);
/* How many wait there, at most. */
unsigned handed_waiting(const struct heritage *h, unsigned slot);

#endif
