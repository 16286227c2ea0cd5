/* tls_relay.h - relays a replication link between its TLS session and a plaintext socket pair.
 *
 * The process with the TLS session gives one end of the pair to the link's owner, and copies bytes
 * in both directions. So the owner knows nothing of TLS, and may be another process, although a
 * session cannot be handed over. The relay keeps at most one buffer in each direction, and reads no
 * more from a side until the other has taken it. Bytes that a side has sent before it closed still
 * arrive.
 *
 * Process: worker (links to replicas), replicator (link to the primary). Locks: none. Crash: both
 * connections close with the process; the replica reconnects, and continues at its offset.
 */
#ifndef KVSTASH_REPLICA_TLS_RELAY_H
#define KVSTASH_REPLICA_TLS_RELAY_H

#include <ev.h>
#include <openssl/ssl.h>

#include "lib/base/tls/tls_socket.h"

struct tls_relay;

/* The relay calls this when the owner has closed its end, and nothing more can be sent to the peer.
 * The callback may close the relay. */
typedef void tls_relay_over(void *arg, struct tls_relay *t);

/* Takes over the session and its non-blocking socket. The session is `ssl`, or, if that is NULL,
 * `own`, which uses the same socket. *clear becomes the owner's end, which the caller must close.
 * `over` may be NULL. Returns NULL without memory or descriptors; then nothing was taken over. */
struct tls_relay *tls_relay_open(struct ev_loop *loop, SSL *ssl, struct tls_socket *own, int socket,
    int *clear, tls_relay_over *over, void *arg);
/* Copies what it can now, for an owner in the same process that cannot return to the event loop.
 * NULL does nothing. */
void tls_relay_carry(struct tls_relay *t);
/* The TLS error that either side has found; "": none. After an error the owner reads end of
 * file. */
const char *tls_relay_fault(const struct tls_relay *t);
/* Closes the relay without calling `over`. Unsent bytes are lost. NULL does nothing. */
void tls_relay_close(struct tls_relay *t);

#endif
