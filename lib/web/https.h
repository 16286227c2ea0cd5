/* https.h - terminates TLS for the HTTP server, if prometheus-tls is on.
 *
 * OpenSSL talks to the client, with a context that is made like that for other clients
 * (base/tls/tls_context.h). So the tls- parameters apply here too: certificate and chain, kinds of
 * keys, versions, ciphers. The HTTP library gets the plain text through a socket pair, and knows
 * nothing of TLS. Only a client certificate is optional here: a password will do.
 *
 * Process: any; its only thread. Locks: none.
 */
#ifndef KVSTASH_WEB_HTTPS_H
#define KVSTASH_WEB_HTTPS_H

#include <microhttpd.h>
#include <openssl/ssl.h>
#include <stdbool.h>

/* Returns the context for the next connection, which has passed https_prepare. The callback still
 * owns it. NULL: there is none. */
typedef SSL_CTX *https_context(void *arg);

/* Adapts a context for HTTPS, and makes it unfit for other uses: a client without a trusted
 * certificate may connect, and needs a password. */
void https_prepare(SSL_CTX *context);

/* The listening socket stays the caller's. False: no context or no descriptors. */
bool https_open(int listener, https_context *context, void *arg);
void https_close(void);
/* A descriptor that is readable when there is something for https_run; -1: it was not opened. */
int https_events(void);
/* Accepts new connections for the HTTP server, and moves all bytes that are ready. */
void https_run(struct MHD_Daemon *http);
/* Has the client shown a client certificate that a trusted CA has signed? */
bool https_has_trusted_client(struct MHD_Connection *c);

#endif
