/* tls_client.h - this server as a client over TLS, with tls-replication: of its leader, and of the
 * members of its group.
 *
 * base/tls/tls_session.h says which certificates it shows and accepts.
 *
 * Process: replicator. Locks: none. Fails: returned, with a reason.
 */
#ifndef KVSTASH_REPLICATOR_TLS_CLIENT_H
#define KVSTASH_REPLICATOR_TLS_CLIENT_H

#include "lib/base/tls/tls_session.h"
#include "replication/replica/tls_relay.h"
#include "replication/replicator/replicator.h"

#define TLS_CLIENT_WHY TLS_SESSION_WHY

/* A connection that is up speaks TLS from now on: its socket is the relay's, and *fd becomes the end
 * that speaks in the clear. host: as it was connected to. NULL with why: *fd is as it was. */
struct tls_relay *tls_client_begin(
    struct replicator *r, const char *host, int *fd, char why[TLS_CLIENT_WHY]);

#endif
