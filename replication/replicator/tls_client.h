/* tls_client.h - starts TLS on the replicator's outgoing connections (tls-replication), such as
 * those to the primary and to group members.
 *
 * base/tls/tls_session.h describes which certificates the server presents and accepts.
 *
 * Process: replicator. Locks: none. Fails: returned, with a reason.
 */
#ifndef KVSTASH_REPLICATOR_TLS_CLIENT_H
#define KVSTASH_REPLICATOR_TLS_CLIENT_H

#include "lib/base/tls/tls_session.h"
#include "replication/replica/tls_relay.h"
#include "replication/replicator/replicator.h"

#define TLS_CLIENT_WHY TLS_SESSION_WHY

/* Starts TLS on an established connection. The relay takes over the socket, and *fd becomes the
 * relay's plaintext end. host: the name used to connect. NULL: see `why`; *fd is unchanged. */
struct tls_relay *tls_client_begin(
    struct replicator *r, const char *host, int *fd, char why[TLS_CLIENT_WHY]);

#endif
