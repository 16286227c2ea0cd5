/* pubsub_delivery.h - delivers published messages to this worker's subscribers.
 *
 * A publisher sends one message to each worker that has listeners (pubsub/publish.h).
 *
 * Process: worker. Locks: none. Crash: as the connections.
 */
#ifndef KVSTASH_CLIENTS_PUBSUB_DELIVERY_H
#define KVSTASH_CLIENTS_PUBSUB_DELIVERY_H

#include "runtime/server/engine.h"

/* Handles MAIL_PUBLISHED. */
void pubsub_delivery_handle(struct engine *e, const char *bytes, size_t len);

#endif
