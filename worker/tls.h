/* tls.h - connections over TLS: the same path as for others, with the bytes turned on the way.
 *
 * OpenSSL never sees a client's socket. What was read from one, in a batch with others, is opened
 * into the connection's input (tls_open); what is to be sent is sealed into a buffer that leaves as
 * others' replies do (tls_seal). So handshakes never block, and a plain connection pays for all of
 * this with a look at one pointer.
 *
 * OpenSSL makes the handshake, and the records up to TLS 1.2. Those of TLS 1.3 are the worker's own
 * (tls13.h), and a successor goes on with them.
 *
 * Handshakes cost a worker's other clients what signing takes, up to milliseconds each. So only
 * some are made in a turn of the loop; the loop tells again of those that wait.
 *
 * Process: worker. Locks: none. Crash: a successor closes connections that are in their handshake, or
 * of older versions; their sessions resume with any worker, by tickets.
 */
#ifndef KVSTASH_WORKER_TLS_H
#define KVSTASH_WORKER_TLS_H

#include "lib/base/tls/tls_socket.h"
#include "worker/conn.h"

/* Makes the context, and gives commands the vault. False: there is a TLS port, and no memory for its
 * context. */
bool tls_start(struct worker *w);
/* A new turn of the loop: some handshakes may be made in it. */
void tls_turn(struct worker *w);

/* The connection speaks TLS. resumes: a dead worker served it. False: no memory. */
bool tls_begin(struct conn *c, bool resumes);
/* Gives the session away, with the connection's socket (relays.h): to OpenSSL's *ssl, or to *own. False:
 * it cannot be used any more. */
bool tls_leave(struct conn *c, SSL **ssl, struct tls_socket **own);
/* Has the client said nothing that is not opened, and no goodbye? */
bool tls_rests(const struct conn *c);
/* Another worker goes on with it, by the table of connections. Also for a connection without TLS. */
void tls_move(struct conn *c);
/* Says goodbye, as far as the socket takes it. Also for a connection without TLS. */
void tls_end(struct conn *c);

/* Is its handshake to wait for the next turn? */
bool tls_waits_turn(const struct conn *c);
/* Where its socket is to be read to, and for how many bytes there is room; NULL: no memory. */
char *tls_input(struct conn *c, size_t *room);
/* n bytes lie there, or n is what a read says otherwise (struct transfer). Goes on with the handshake.
 * Returns the like of n; above 0, there may be requests among the bytes. */
ssize_t tls_read(struct conn *c, ssize_t n);
/* Is the handshake done? */
bool tls_is_up(const struct conn *c);
/* Has it begun, and is not done? */
bool tls_is_in_handshake(const struct conn *c);
/* Bytes that were read and not opened. */
size_t tls_unopened(const struct conn *c);
/* Opens them into the connection's input, which has room for as many and TLS_RECORD_ROOM more. Returns
 * how many bytes lie behind its end; -EAGAIN: none yet; 0: the client's end; -EPROTO: it breaks the
 * protocol. */
ssize_t tls_open(struct conn *c);
/* What is to be sent next, with replies sealed if nothing else is left. Fails by SESSION_CLOSE_NOW. */
struct buf *tls_seal(struct conn *c);

/* Has it been in its handshake for too long, or ended its side with nothing left to be answered? */
bool tls_is_over(struct conn *c, ev_tstamp now);
/* Sealed bytes that are not sent yet. */
size_t tls_unsent(const struct conn *c);
/* Bytes of private memory. */
size_t tls_bytes(const struct conn *c);

#endif
