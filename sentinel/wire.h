/* wire.h - a non-blocking, buffered TCP connection, with or without TLS.
 *
 * The owner consumes received bytes from `in`. It appends bytes to `out` and calls wire_flush,
 * which sends as much as the socket accepts; the event loop sends the rest. The owner may close the
 * wire in its callbacks.
 *
 * Process: sentinel. Fails: `lost`, called once.
 */
#ifndef KVSTASH_SENTINEL_WIRE_H
#define KVSTASH_SENTINEL_WIRE_H

#include <ev.h>
#include <openssl/ssl.h>
#include <stdbool.h>

#include "lib/base/buf.h"
#include "sentinel/endpoint.h"

#define WIRE_WHY 256

enum wire_state { WIRE_CONNECTING, WIRE_HANDSHAKE, WIRE_OPEN, WIRE_BROKEN };

struct wire {
    struct ev_loop *loop;
    ev_io io;
    SSL *tls; /* owned; NULL: in the clear */
    struct buf in, out;
    enum wire_state state;
    bool held;     /* reading is paused (wire_pause_reads) */
    bool accepted; /* the other side has accepted the TCP connection of wire_connect */
    char why[WIRE_WHY];
    void (*read)(struct wire *w); /* bytes have arrived */
    void (*sent)(struct wire *w); /* the loop has sent part of `out`; may be NULL */
    void (*opened)(
        struct wire *w); /* the TLS handshake is done, and `in` may have bytes; may be NULL */
    void (*lost)(struct wire *w); /* the connection has ended; see `why` */
};

/* Starts to connect. source: the local address; "": any. tls NULL: no TLS. `lost` reports a failure
 * later; the caller must close the wire even then. */
void wire_connect(struct wire *w, struct ev_loop *loop, const struct endpoint *to,
    const char *source, SSL_CTX *tls);
/* Takes over an accepted socket. */
void wire_accept(struct wire *w, struct ev_loop *loop, int fd, SSL_CTX *tls);
void wire_flush(struct wire *w);
/* Starts TLS on a plain connection whose buffers are both empty. connects: as the TLS client. */
void wire_secure(struct wire *w, SSL_CTX *tls, bool connects);
/* Pauses or resumes reading, for an owner that has no room for more. */
void wire_pause_reads(struct wire *w, bool held);
/* Moves the connection to `to`, whose callbacks are already set, in another loop. Afterwards the
 * caller may only close `from`. */
void wire_move(struct wire *to, struct wire *from, struct ev_loop *loop);
void wire_close(struct wire *w);

/* ---- sockets without a wire ---- */

/* The caller's socket, which does not block and may still be connecting. -1: errno.
 * is_forwarded: it is for a client of leader-port (lib/base/forwarded.h). */
int wire_socket_connect(const struct endpoint *to, const char *source, bool is_forwarded);
/* Sets the TCP options that all connections have. */
void wire_socket_prepare(int fd);

#endif
