/* wire.h - a connection that nobody waits for: bytes in, bytes out, in the clear or over TLS.
 *
 * What came lies in `in`, and the owner consumes it. What is to be sent is written behind `out`; then
 * wire_flush sends what the socket takes, and the rest follows by itself. The owner may close the
 * wire in each of its two functions.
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
    bool held;     /* nothing is read (wire_hold) */
    bool accepted; /* the other side has accepted the TCP connection of wire_connect */
    char why[WIRE_WHY];
    void (*read)(struct wire *w); /* something came */
    void (*sent)(struct wire *w); /* some of `out` has gone by itself; NULL: it does not matter */
    void (*opened)(
        struct wire *w); /* TLS has begun; what came with that is in `in`. NULL: likewise */
    void (*lost)(struct wire *w); /* it has ended: `why` */
};

/* Connects. source: the address to do it from; "": any. tls: NULL: in the clear. The wire is to be
 * closed, also if it fails, which `lost` tells later. */
void wire_connect(struct wire *w, struct ev_loop *loop, const struct endpoint *to,
    const char *source, SSL_CTX *tls);
/* A client's socket. */
void wire_accept(struct wire *w, struct ev_loop *loop, int fd, SSL_CTX *tls);
void wire_flush(struct wire *w);
/* TLS begins on a connection in the clear whose bytes have all been sent and consumed. connects: as
 * its client. */
void wire_secure(struct wire *w, SSL_CTX *tls, bool connects);
/* Reads no more until it is said otherwise: its owner has no room for more. */
void wire_pause_reads(struct wire *w, bool held);
/* The connection of `from` becomes that of `to`, which has its functions already, in another loop.
 * `from` is only to be closed then. */
void wire_move(struct wire *to, struct wire *from, struct ev_loop *loop);
void wire_close(struct wire *w);

/* ---- sockets without a wire ---- */

/* The caller's socket, which does not block and may still be connecting. -1: errno.
 * is_forwarded: it is for a client of leader-port (lib/base/forwarded.h). */
int wire_socket_connect(const struct endpoint *to, const char *source, bool is_forwarded);
/* Sets the TCP options that all connections have. */
void wire_socket_prepare(int fd);

#endif
