/* tls_pem.h - certificates of a text in PEM format (RFC 7468): all of them, or none.
 *
 * A text that was cut off or damaged is refused at whatever place: OpenSSL's own loop would take
 * what stands before it, and a server would go on without the rest. The one cut that no text shows
 * is that between two whole certificates.
 *
 * Process: any. Locks: none. Fails: returned, with a reason.
 */
#ifndef KVSTASH_BASE_TLS_PEM_H
#define KVSTASH_BASE_TLS_PEM_H

#include <openssl/x509.h>
#include <stddef.h>

#define TLS_PEM_WHY_MAX 256

/* The certificates in their order; the caller's to free (sk_X509_pop_free). What stands between
 * them, and blocks of another kind, as a key, are passed over. No certificate gives an empty list.
 * NULL: `why` goes on behind the text's name. */
STACK_OF(X509) * tls_pem_read(const char *text, size_t len, char why[TLS_PEM_WHY_MAX]);

#endif
