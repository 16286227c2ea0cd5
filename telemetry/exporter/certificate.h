/* certificate.h - what the exporter shows clients over TLS: the server's certificate, as it is now.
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
