/* tls_socket.h - recv and send for a non-blocking TLS connection that uses tls_records.h.
 *
 * Process: any. Locks: none. Fails: returned, with errno.
 */
#ifndef KVSTASH_BASE_TLS_SOCKET_H
#define KVSTASH_BASE_TLS_SOCKET_H

#include <sys/types.h>

#include "lib/base/tls/tls_records.h"

struct tls_socket;

/* Takes *r over. came: bytes that were read from the socket already. The socket stays the caller's.
 * NULL: no memory, and *r is as it was. */
struct tls_socket *tls_socket_make(int fd, struct tls_records *r, const char *came, size_t n);
/* recv(2) of at most one record's text, for which there is room (TLS_RECORD_ROOM). EPROTO: the peer
 * breaks the protocol, or says that this side does. */
ssize_t tls_socket_recv(struct tls_socket *s, char *to);
/* send(2). After EAGAIN, the next text must begin with the same bytes. */
ssize_t tls_socket_send(struct tls_socket *s, const char *text, size_t n);
/* Sends close_notify, or an alert about the peer's mistake, as far as the socket takes it. */
void tls_socket_send_alert(struct tls_socket *s);
/* Sends nothing. NULL does nothing. */
void tls_socket_free(struct tls_socket *s);

#endif
