/* certs.c - see certs.h. */
#include "sentinel/etcd/certs.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/log/log.h"
#include "sentinel/endpoint.h"
#include "sentinel/unsaved.h"

#define YEARS 30
#define DAY_S 86400L
#define SERIAL_BITS 127

static bool
fail(const char *what)
{
    const char *reason = ERR_reason_error_string(ERR_peek_last_error());
    log_warning("cannot create a certificate for etcd: %s: %s", what, reason ? reason : "?");
    return false;
}

static FILE *
open_secret(const char *path)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    return fd < 0 ? NULL : fdopen(fd, "w");
}

/* Without the fsync, a power failure could leave an empty file. */
static bool
close_synced(FILE *f)
{
    bool ok = f && fflush(f) == 0 && fsync(fileno(f)) == 0;
    return (!f || fclose(f) == 0) && ok;
}

static bool
write_pair(const char *cert_path, X509 *cert, const char *key_path, EVP_PKEY *key)
{
    errno = 0;
    FILE *c = open_secret(cert_path), *k = open_secret(key_path);
    bool ok = c && k && PEM_write_X509(c, cert) == 1 &&
        PEM_write_PrivateKey(k, key, NULL, NULL, 0, NULL, NULL) == 1;
    ok = close_synced(c) && ok;
    ok = close_synced(k) && ok;
    if (ok)
        unsaved_end(cert_path);
    else
        unsaved_report(cert_path, errno);
    return ok;
}

static bool
add_extension(X509 *cert, X509 *issuer, int id, const char *value)
{
    X509V3_CTX ctx;
    X509V3_set_ctx(&ctx, issuer, cert, NULL, NULL, 0);
    X509_EXTENSION *e = X509V3_EXT_conf_nid(NULL, &ctx, id, value);
    bool ok = e && X509_add_ext(cert, e, -1) == 1;
    X509_EXTENSION_free(e);
    return ok;
}

/* Creates an unsigned certificate. It has no common name, which etcd would take for a user name.
 * NULL: no memory. */
static X509 *
new_certificate(EVP_PKEY *key, const char *name, const X509_NAME *issuer)
{
    X509 *x = X509_new();
    BIGNUM *serial = BN_new();
    bool ok = x && serial &&
        BN_rand(serial, SERIAL_BITS, BN_RAND_TOP_ANY, BN_RAND_BOTTOM_ANY) == 1 &&
        BN_to_ASN1_INTEGER(serial, X509_get_serialNumber(x)) && X509_set_version(x, 2) == 1 &&
        X509_gmtime_adj(X509_getm_notBefore(x), -DAY_S) &&
        X509_time_adj_ex(X509_getm_notAfter(x), YEARS * 365, 0, NULL) &&
        X509_set_pubkey(x, key) == 1 &&
        X509_NAME_add_entry_by_txt(X509_get_subject_name(x), "O", MBSTRING_UTF8,
            (const unsigned char *)name, -1, -1, 0) == 1 &&
        X509_set_issuer_name(x, issuer ? issuer : X509_get_subject_name(x)) == 1;
    BN_free(serial);
    if (ok)
        return x;
    X509_free(x);
    return NULL;
}

bool
certs_make_authority(const char *cert_path, const char *key_path)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509 *x = key ? new_certificate(key, "kvstash-sentinel engine", NULL) : NULL;
    bool ok = x && add_extension(x, x, NID_basic_constraints, "critical,CA:TRUE") &&
        add_extension(x, x, NID_key_usage, "critical,keyCertSign,digitalSignature") &&
        add_extension(x, x, NID_subject_key_identifier, "hash") &&
        X509_sign(x, key, EVP_sha256()) > 0;
    ok = ok ? write_pair(cert_path, x, key_path, key) : fail("the authority");
    X509_free(x);
    EVP_PKEY_free(key);
    return ok;
}

bool
certs_sign(const char *authority_path, const char *authority_key_path, const char *host,
    const char *cert_path, const char *key_path)
{
    char names[ENDPOINT_HOST + 64];
    struct in6_addr address;
    FILE *a = fopen(authority_path, "re"), *k = fopen(authority_key_path, "re");
    X509 *authority = a ? PEM_read_X509(a, NULL, NULL, NULL) : NULL;
    EVP_PKEY *signs = k ? PEM_read_PrivateKey(k, NULL, NULL, NULL) : NULL,
             *key = EVP_EC_gen("P-256");
    X509 *x = authority && signs && key
        ? new_certificate(key, "kvstash-sentinel", X509_get_subject_name(authority))
        : NULL;
    bool is_name = inet_pton(AF_INET, host, &address) != 1 &&
        inet_pton(AF_INET6, host, &address) != 1;
    snprintf(names, sizeof names, "IP:127.0.0.1,IP:::1,%s:%s", is_name ? "DNS" : "IP", host);
    bool ok = x && add_extension(x, authority, NID_basic_constraints, "critical,CA:FALSE") &&
        add_extension(x, authority, NID_key_usage, "critical,digitalSignature") &&
        add_extension(x, authority, NID_ext_key_usage, "serverAuth,clientAuth") &&
        add_extension(x, authority, NID_subject_alt_name, names) &&
        X509_sign(x, signs, EVP_sha256()) > 0;
    ok = ok ? write_pair(cert_path, x, key_path, key) : fail(authority_path);
    X509_free(x);
    X509_free(authority);
    EVP_PKEY_free(signs);
    EVP_PKEY_free(key);
    if (a)
        fclose(a);
    if (k)
        fclose(k);
    return ok;
}

SSL_CTX *
certs_context(const char *authority_path, const char *cert_path, const char *key_path)
{
    SSL_CTX *ctx = SSL_CTX_new(TLS_method());
    if (ctx && SSL_CTX_load_verify_locations(ctx, authority_path, NULL) == 1 &&
        SSL_CTX_use_certificate_file(ctx, cert_path, SSL_FILETYPE_PEM) == 1 &&
        SSL_CTX_use_PrivateKey_file(ctx, key_path, SSL_FILETYPE_PEM) == 1) {
        SSL_CTX_set_options(
            ctx, SSL_OP_NO_COMPRESSION | SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
        SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
        SSL_CTX_set_mode(ctx, SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_RELEASE_BUFFERS);
        SSL_CTX_set_read_ahead(ctx, 1);
        SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
        return ctx;
    }
    SSL_CTX_free(ctx);
    return NULL;
}
