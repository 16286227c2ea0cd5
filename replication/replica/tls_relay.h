/* tls_relay.h - a link between two servers over TLS. The process with the TLS session stays between:
 * it gives the link's owner one end of a pair of sockets, which speaks in the clear, and carries the
 * bytes both ways.
 *
 * So the owner knows nothing of TLS, and may be another process: a session cannot be handed over. At
 * most a piece is kept in each direction; nothing more is read from a side before the other one has
 * taken that. What a side has sent before it closed still arrives at the other.
 *
 * Process: worker (its followers), replicator (its leader). Locks: none. Crash: both connections end
 * with the process; the follower comes again, and goes on where it was.
 */
#ifndef KVSTASH_REPLICA_TLS_RELAY_H
#define KVSTASH_REPLICA_TLS_RELAY_H

#include <ev.h>
#include <openssl/ssl.h>

#include "lib/base/tls/tls_socket.h"

struct tls_relay;

/* The owner has closed its end, and the peer has what it can still get. The relay may be closed in
 * it. */
typedef void tls_relay_over(void *arg, struct tls_relay *t);

/* Takes over the session and its socket, which does not block. The session is OpenSSL's, or, if ssl is
 * NULL, it is `own`, whose socket is this one. *clear becomes the owner's end, the caller's to close.
 * `over` may be NULL. NULL: no memory or no descriptors; nothing was taken over. */
struct tls_relay *tls_relay_open(struct ev_loop *loop, SSL *ssl, struct tls_socket *own, int socket,
    int *clear, tls_relay_over *over, void *arg);
/* What is wrong with the peer's TLS, or with ours in its eyes; "": nothing. The owner finds its end
 * closed. */
const char *tls_relay_fault(const struct tls_relay *t);
/* Without a call of `over`. What has not been sent yet is lost. NULL does nothing. */
void tls_relay_close(struct tls_relay *t);

#endif
