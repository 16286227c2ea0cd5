/* certificate.h - gives the exporter a TLS context with the server's current certificate.
 *
 * The texts come out of the vault that the master fills (base/tls/tls_vault.h), so no file is opened.
 *
 * Process: exporter. Locks: none.
 */
#ifndef KVSTASH_EXPORTER_CERTIFICATE_H
#define KVSTASH_EXPORTER_CERTIFICATE_H

#include <openssl/ssl.h>

/* https_context, whose argument is the vault. */
SSL_CTX *certificate_context(void *vault);

#endif
