/* tls_login.h - tls-auth-clients-user: logs a client in as the user that its certificate names.
 *
 * A client whose certificate names no enabled user stays as it is, and may send AUTH.
 *
 * Process: worker. Locks: those of cmd_auth.h. Crash: the login survives as one by AUTH does.
 */
#ifndef KVSTASH_WORKER_TLS_LOGIN_H
#define KVSTASH_WORKER_TLS_LOGIN_H

#include <openssl/types.h>

struct engine;
struct session;

/* Call it after the handshake, before the first request. A resumed session has the certificate of
 * its first handshake. */
void tls_login(struct engine *e, struct session *s, const SSL *ssl);

#endif
