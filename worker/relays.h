/* relays.h - relays between the replicator and replicas that connect to the TLS port.
 *
 * The replicator serves them like all other replicas. A TLS session cannot be handed over, so the
 * worker stays in between (replica/tls_relay.h).
 *
 * Process: worker. Locks: none. Crash: as tls_relay.h says.
 */
#ifndef KVSTASH_WORKER_RELAYS_H
#define KVSTASH_WORKER_RELAYS_H

#include "worker/worker.h"

/* Before the worker serves. */
void relays_start(struct worker *w);

#endif
