/* certs.h - creates the TLS certificates with which the etcd members authenticate each other.
 *
 * The sentinel that creates the etcd cluster also creates a certificate authority. Every other
 * sentinel fetches the authority's key from another one, over the sentinel port and with the
 * sentinels' password, and signs its own certificate with it.
 *
 * Process: sentinel. Fails: returned; errors of OpenSSL are logged.
 */
#ifndef KVSTASH_SENTINEL_ETCD_CERTS_H
#define KVSTASH_SENTINEL_ETCD_CERTS_H

#include <openssl/ssl.h>
#include <stdbool.h>

/* Writes CERT and KEY as PEM files, which only this user can read. */
bool certs_make_authority(const char *cert_path, const char *key_path);
/* Creates a server and client certificate for this address or host name, and for the loopback
 * addresses. */
bool certs_sign(const char *authority_path, const char *authority_key_path, const char *host,
    const char *cert_path, const char *key_path);
/* A TLS context for either side of a connection. It accepts any peer whose certificate the
 * authority has signed, whatever its address. NULL: the files cannot be used. The caller frees
 * it. */
SSL_CTX *certs_context(const char *authority_path, const char *cert_path, const char *key_path);

#endif
