/* tls_session.c - see tls_session.h. */
#include "lib/base/tls/tls_session.h"

#include <arpa/inet.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/x509_vfy.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/tls/tls_vault.h"

/* The process's only one. A session keeps the context that it began with. */
static struct {
    SSL_CTX *context;
    uint64_t seen; /* the vault's sequence when the context was made */
} client;

/* NULL: with the fault. */
static SSL_CTX *
make_context(const struct tls_vault *vault, uint64_t *seen, struct tls_fault *fault)
{
    struct tls_vault *copy = malloc(sizeof *copy); /* too large for the stack */
    SSL_CTX *ctx = NULL;
    while (copy && (*seen = tls_vault_copy(vault, copy)) == 0)
        tls_vault_yield();
    if (copy && copy->materials > 0)
        ctx = tls_context_make_client(&copy->material, fault);
    if (copy)
        OPENSSL_cleanse(copy, sizeof *copy);
    free(copy);
    return ctx;
}

/* Makes the context again if the master has read new files. False: with why. */
static bool
renew_context(const struct tls_vault *vault, char why[TLS_SESSION_WHY])
{
    struct tls_fault fault = {.why = "are not loaded yet"};
    uint64_t seen;
    if (client.context && !tls_vault_is_newer(vault, client.seen))
        return true;
    SSL_CTX *next = vault ? make_context(vault, &seen, &fault) : NULL;
    if (!next) {
        snprintf(why, TLS_SESSION_WHY, "the TLS files %.200s", fault.why);
        return false;
    }
    SSL_CTX_free(client.context);
    client.context = next;
    client.seen = seen;
    return true;
}

/* A proxy may need the name to find the server. */
static void
set_server_name(SSL *ssl, const char *host)
{
    unsigned char address[sizeof(struct in6_addr)];
    if (inet_pton(AF_INET, host, address) != 1 && inet_pton(AF_INET6, host, address) != 1)
        SSL_set_tlsext_host_name(ssl, host);
}

SSL *
tls_session_begin(const struct tls_vault *vault, const char *host, char why[TLS_SESSION_WHY])
{
    if (!renew_context(vault, why))
        return NULL;
    SSL *ssl = SSL_new(client.context);
    if (!ssl) {
        snprintf(why, TLS_SESSION_WHY, "out of memory for TLS");
        return NULL;
    }
    set_server_name(ssl, host);
    SSL_set_connect_state(ssl);
    return ssl;
}

/* ---- faults ---------------------------------------------------------------------------------- */

static bool
is_about_certificate(int alert)
{
    return (alert >= SSL_AD_BAD_CERTIFICATE && alert <= SSL_AD_CERTIFICATE_UNKNOWN) ||
        alert == SSL_AD_UNKNOWN_CA || alert == TLS13_AD_CERTIFICATE_REQUIRED;
}

void
tls_session_fault(const SSL *ssl, char why[TLS_SESSION_WHY])
{
    unsigned long error = ERR_peek_last_error();
    int reason = ERR_GET_REASON(error);
    const char *text = ERR_reason_error_string(error), *what = "TLS failed";
    if (reason == SSL_R_CERTIFICATE_VERIFY_FAILED) {
        what = "its certificate is not trusted";
        text = X509_verify_cert_error_string(SSL_get_verify_result(ssl));
    } else if (is_about_certificate(reason - SSL_AD_REASON_OFFSET)) { /* an alert of the peer's */
        what = "it rejected this server's certificate";
    } else if (reason == SSL_R_WRONG_VERSION_NUMBER && !SSL_is_init_finished(ssl)) {
        what = "no TLS response (check that the port uses TLS)";
    }
    snprintf(why, TLS_SESSION_WHY, "%s: %s", what, text ? text : "unknown error");
}
