/* tls_session.h - creates TLS sessions to other servers, and describes why a session has failed.
 *
 * This server shows the certificate of tls-client-cert-file, or else of tls-cert-file. It accepts a
 * server whose certificate an authority of tls-ca-cert-file or tls-ca-cert-dir has signed; the name
 * in that certificate does not matter, as in Redis. The master supplies the texts (tls_vault.h), so
 * a sealed process opens no file. New texts count from the next session on.
 *
 * The caller gives the session a socket, and reads and writes.
 *
 * Process: replicator, workers; each has one context for all its sessions. Locks: none.
 * Fails: returned, with a reason.
 */
#ifndef KVSTASH_BASE_TLS_SESSION_H
#define KVSTASH_BASE_TLS_SESSION_H

#include <openssl/ssl.h>

#define TLS_SESSION_WHY 256

struct tls_vault;

/* A client's session before its handshake; the caller frees it. vault: NULL if the server has none.
 * host: the name or address that the caller connects to. NULL with why: the master has read no
 * certificates, or there is no memory. */
SSL *tls_session_begin(const struct tls_vault *vault, const char *host, char why[TLS_SESSION_WHY]);
/* Call it at once when OpenSSL has returned SSL_ERROR_SSL, on either side of a session. In the
 * sentence "it" is the other server. */
void tls_session_fault(const SSL *ssl, char why[TLS_SESSION_WHY]);

#endif
