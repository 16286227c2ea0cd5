/* tls_pem.h - reads all certificates of a text in PEM format (RFC 7468), or none.
 *
 * It refuses a text that is truncated or damaged at any place. OpenSSL's own loop would accept the
 * certificates before that place, and a server would run without the rest. Only a cut between two
 * whole certificates cannot be detected.
 *
 * Process: any. Locks: none. Fails: returned, with a reason.
 */
#ifndef KVSTASH_BASE_TLS_PEM_H
#define KVSTASH_BASE_TLS_PEM_H

#include <openssl/x509.h>
#include <stddef.h>

#define TLS_PEM_WHY_MAX 256

/* Returns the certificates in their order; the caller frees them (sk_X509_pop_free). It skips text
 * between them, and blocks of another kind, such as a key. No certificate gives an empty list.
 * NULL: `why` has words that follow the text's name. */
STACK_OF(X509) * tls_pem_read(const char *text, size_t len, char why[TLS_PEM_WHY_MAX]);

#endif
