/* tls.h - encrypts and decrypts the traffic of TLS clients, which otherwise take the same path as
 * all others.
 *
 * OpenSSL never sees a client's socket. The worker reads it in a batch with others, and decrypts
 * the bytes into the connection's input (tls_open). It encrypts replies into a buffer that it sends
 * like any other (tls_seal). So handshakes never block, and a plain connection pays only for
 * testing one pointer.
 *
 * OpenSSL runs the handshake, and handles records up to TLS 1.2. The worker handles those of TLS
 * 1.3 itself (tls13.h), so that a successor can continue them.
 *
 * Each signature of a handshake delays the worker's other clients by up to milliseconds. So a turn
 * of the loop runs only a few handshake steps; the loop reports the waiting sockets again.
 *
 * Process: worker. Locks: none. Crash: a successor closes connections that are in their handshake,
 * or use older versions. Tickets let their sessions resume with any worker.
 */
#ifndef KVSTASH_WORKER_TLS_H
#define KVSTASH_WORKER_TLS_H

#include "lib/base/tls/tls_socket.h"
#include "worker/conn.h"

/* Makes the context, and gives commands the vault. False: there is a TLS port, and no memory for
 * its context. */
bool tls_start(struct worker *w);
/* A new turn of the loop: some handshakes may be made in it. */
void tls_turn(struct worker *w);

/* The connection speaks TLS. resumes: a dead worker served it. False: no memory. */
bool tls_begin(struct conn *c, bool resumes);
/* Gives the session away, with the connection's socket (relays.h): to OpenSSL's *ssl, or to *own.
 * False: it cannot be used any more. */
bool tls_leave(struct conn *c, SSL **ssl, struct tls_socket **own);
/* Is all of the client's input decrypted, and has it sent no close_notify? */
bool tls_rests(const struct conn *c);
/* Frees the private state: another worker continues from the connection table. Also for a
 * connection without TLS. */
void tls_move(struct conn *c);
/* Sends close_notify if the socket accepts it, and frees the state. Also for a connection without
 * TLS. */
void tls_end(struct conn *c);

/* Must its handshake wait for the next turn? */
bool tls_waits_turn(const struct conn *c);
/* Returns the buffer for the next read of the socket, and its size in *room; NULL: no memory. */
char *tls_input(struct conn *c, size_t *room);
/* n is the result of that read (struct transfer). Continues the handshake. Returns a result of the
 * same kind; above 0, the bytes may contain requests. */
ssize_t tls_read(struct conn *c, ssize_t n);
/* Is the handshake done? */
bool tls_is_up(const struct conn *c);
/* Has it begun, and is not done? */
bool tls_is_in_handshake(const struct conn *c);
/* Bytes that were read and not decrypted. */
size_t tls_unopened(const struct conn *c);
/* Decrypts them into the connection's input, which has room for as many and TLS_RECORD_ROOM more.
 * Returns how many bytes it added after the input's end; -EAGAIN: none yet; 0: the client's end;
 * -EPROTO: it breaks the protocol. */
ssize_t tls_open(struct conn *c);
/* Returns the bytes to send next; if none are left, it encrypts more replies. On failure it sets
 * SESSION_CLOSE_NOW. */
struct buf *tls_seal(struct conn *c);

/* Has it been in its handshake for too long, or ended its side with nothing left to be answered? */
bool tls_is_over(struct conn *c, ev_tstamp now);
/* Encrypted bytes that are not sent yet. */
size_t tls_unsent(const struct conn *c);
/* Bytes of private memory. */
size_t tls_bytes(const struct conn *c);

#endif
