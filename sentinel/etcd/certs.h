/* certs.h - the certificates by which the engine's members know each other.
 *
 * Who founds an engine makes an authority. Every sentinel gets its key from another one, over the
 * sentinels' port and behind their password, and signs a certificate of its own with it.
 *
 * Process: sentinel. Fails: returned; errors of OpenSSL are logged.
 */
#ifndef KVSTASH_SENTINEL_ETCD_CERTS_H
#define KVSTASH_SENTINEL_ETCD_CERTS_H

#include <openssl/ssl.h>
#include <stdbool.h>

/* Writes CERT and KEY as PEM files, which only this user can read. */
bool certs_make_authority(const char *cert_path, const char *key_path);
/* A certificate for a server and client at this address or name, and at the loopback. */
bool certs_sign(const char *authority_path, const char *authority_key_path, const char *host,
    const char *cert_path, const char *key_path);
/* For both sides of a connection between two that have such certificates, whatever their addresses
 * are. NULL: the files cannot be used. The caller frees it. */
SSL_CTX *certs_context(const char *authority_path, const char *cert_path, const char *key_path);

#endif
