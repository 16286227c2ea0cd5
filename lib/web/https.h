/* https.h - TLS between clients and the HTTP server, if prometheus-tls says so.
 *
 * OpenSSL speaks with the client, by a context that is made as that for other clients
 * (base/tls/tls_context.h), so what the tls- parameters say is true here too: certificate and chain, kinds
 * of keys, versions, ciphers. The HTTP library gets the text through a pair of sockets, and knows
 * nothing of TLS. Only a certificate of the client's is no must here: a password will do.
 *
 * Process: any; its only thread. Locks: none.
 */
#ifndef KVSTASH_WEB_HTTPS_H
#define KVSTASH_WEB_HTTPS_H

#include <microhttpd.h>
#include <openssl/ssl.h>
#include <stdbool.h>

/* The context for the next connection, which https_prepare has had; it stays the lender's. NULL: there
 * is none. */
typedef SSL_CTX *https_context(void *arg);

/* Makes a context fit for this, and for nothing else: strangers are let in, and need a password. */
void https_prepare(SSL_CTX *context);

/* The listening socket stays the caller's. False: no context or no descriptors. */
bool https_open(int listener, https_context *context, void *arg);
void https_close(void);
/* A descriptor that is readable when there is something for https_run; -1: it was not opened. */
int https_events(void);
/* Takes new connections for the HTTP server, and moves on what can be moved. */
void https_run(struct MHD_Daemon *http);
/* Has the client shown a certificate that one of the authorities signed for clients? */
bool https_knows(struct MHD_Connection *c);

#endif
