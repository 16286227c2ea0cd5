/* link_tls.c - OpenSSL on a socket (see link_tls.h). */
#include "cli/link_tls.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <string.h>

/* The last reason that OpenSSL has, with what it belongs to. */
static void
tell(char *why, size_t size, const char *what, const char *file)
{
    const char *reason = ERR_reason_error_string(ERR_peek_last_error());
    snprintf(why, size, "%s %s: %s", what, file, reason != NULL ? reason : "it cannot be used");
}

static bool
take_files(SSL_CTX *ctx, const struct link_tls_options *o, char *why, size_t size)
{
    const char *key = o->key != NULL ? o->key : o->cert;
    if (o->trusted != NULL && SSL_CTX_load_verify_file(ctx, o->trusted) != 1) {
        tell(why, size, "--cacert", o->trusted);
        return false;
    }
    if (o->trusted_dir != NULL && SSL_CTX_load_verify_dir(ctx, o->trusted_dir) != 1) {
        tell(why, size, "--cacertdir", o->trusted_dir);
        return false;
    }
    SSL_CTX_set_default_passwd_cb_userdata(ctx, (void *)o->key_pass);
    if (o->trusted == NULL && o->trusted_dir == NULL)
        SSL_CTX_set_default_verify_paths(ctx);
    if (o->cert != NULL && SSL_CTX_use_certificate_chain_file(ctx, o->cert) != 1) {
        tell(why, size, "--cert", o->cert);
        return false;
    }
    if (o->cert != NULL && SSL_CTX_use_PrivateKey_file(ctx, key, SSL_FILETYPE_PEM) != 1) {
        tell(why, size, "--key", key);
        return false;
    }
    return true;
}

static SSL_CTX *
make_context(const struct link_tls_options *o, char *why, size_t size)
{
    SSL_CTX *ctx = SSL_CTX_new(TLS_client_method());
    if (ctx == NULL) {
        snprintf(why, size, "out of memory");
        return NULL;
    }
    SSL_CTX_set_mode(ctx, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    SSL_CTX_set_read_ahead(ctx, 1);
    SSL_CTX_set_verify(ctx, o->insecure ? SSL_VERIFY_NONE : SSL_VERIFY_PEER, NULL);
    bool ok = take_files(ctx, o, why, size);
    if (ok && o->ciphers != NULL && SSL_CTX_set_cipher_list(ctx, o->ciphers) != 1) {
        tell(why, size, "--tls-ciphers", o->ciphers);
        ok = false;
    }
    if (ok && o->suites != NULL && SSL_CTX_set_ciphersuites(ctx, o->suites) != 1) {
        tell(why, size, "--tls-ciphersuites", o->suites);
        ok = false;
    }
    if (ok)
        return ctx;
    SSL_CTX_free(ctx);
    return NULL;
}

SSL *
link_tls_open(int fd, const struct link_tls_options *o, char *why, size_t size)
{
    static SSL_CTX *ctx; /* of all connections */
    if (ctx == NULL)
        ctx = make_context(o, why, size);
    if (ctx == NULL)
        return NULL;
    SSL *ssl = SSL_new(ctx);
    ERR_clear_error();
    if (ssl != NULL && SSL_set_fd(ssl, fd) == 1 &&
        (o->name == NULL || SSL_set_tlsext_host_name(ssl, o->name) == 1) && SSL_connect(ssl) == 1)
        return ssl;
    const char *reason = ERR_reason_error_string(ERR_peek_last_error());
    snprintf(
        why, size, "TLS failed: %s", reason != NULL ? reason : "the server closed the connection");
    SSL_free(ssl);
    return NULL;
}

void
link_tls_close(SSL *ssl)
{
    if (ssl == NULL)
        return;
    ERR_clear_error();
    SSL_shutdown(ssl);
    SSL_free(ssl);
}

/* What a call for a plain socket would return. */
static ssize_t
result(SSL *ssl, int n)
{
    if (n > 0)
        return n;
    switch (SSL_get_error(ssl, n)) {
    case SSL_ERROR_ZERO_RETURN:
        return 0;
    case SSL_ERROR_WANT_READ:
    case SSL_ERROR_WANT_WRITE:
        errno = EAGAIN;
        return -1;
    case SSL_ERROR_SYSCALL:
        if (errno == 0)
            return 0;
        return -1;
    }
    errno = ERR_GET_REASON(ERR_peek_last_error()) == SSL_R_UNEXPECTED_EOF_WHILE_READING ? ECONNRESET
                                                                                        : EPROTO;
    return -1;
}

ssize_t
link_tls_send(SSL *ssl, const char *bytes, size_t n)
{
    ERR_clear_error();
    errno = 0;
    ssize_t sent = result(ssl, SSL_write(ssl, bytes, n > INT32_MAX ? INT32_MAX : (int)n));
    if (sent != 0)
        return sent;
    errno = EPIPE; /* the server has ended the session; after 0 a caller would try again */
    return -1;
}

ssize_t
link_tls_recv(SSL *ssl, char *to, size_t room)
{
    ERR_clear_error();
    errno = 0;
    return result(ssl, SSL_read(ssl, to, room > INT32_MAX ? INT32_MAX : (int)room));
}

const char *
link_tls_reason(void)
{
    const char *reason = errno == EPROTO ? ERR_reason_error_string(ERR_peek_last_error()) : NULL;
    return reason != NULL ? reason : strerror(errno);
}
