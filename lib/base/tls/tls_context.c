/* tls_context.c - builds OpenSSL's context part by part (see tls_context.h).
 *
 * Each part has a function that puts it into the context or reports what is wrong with it. A client
 * may resume a session only while the server asks the same of clients: the session context is a
 * digest of the trusted CAs, so a ticket from before a change does not work.
 */
#include "lib/base/tls/tls_context.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "lib/base/xassert.h"

/* ---- texts ----------------------------------------------------------------------------------- */

static uint32_t
part_offset(const struct tls_material *m, unsigned part)
{
    return part > 0 ? m->end[part - 1] : 0;
}

bool
tls_material_add(struct tls_material *m, const char *text, size_t len)
{
    uint32_t at = part_offset(m, m->parts);
    xassert(m->parts < TLS_PARTS);
    if (len >= sizeof m->text - at)
        return false;
    memcpy(m->text + at, text, len);
    m->text[at + len] = '\0';
    m->end[m->parts++] = at + (uint32_t)len + 1;
    return true;
}

const char *
tls_material_text(const struct tls_material *m, enum tls_part part, size_t *len)
{
    xassert(part < m->parts);
    *len = m->end[part] - part_offset(m, part) - 1;
    return m->text + part_offset(m, part);
}

size_t
tls_material_bytes(const struct tls_material *m)
{
    return offsetof(struct tls_material, text) + part_offset(m, m->parts);
}

/* ---- faults ---------------------------------------------------------------------------------- */

static bool
set_fault(struct tls_fault *f, enum tls_part part, const char *why)
{
    f->part = part;
    snprintf(f->why, sizeof f->why, "%s", why);
    return false;
}

/* The same with OpenSSL's reason. */
static bool
set_ssl_fault(struct tls_fault *f, enum tls_part part, const char *what)
{
    const char *reason = ERR_reason_error_string(ERR_peek_last_error());
    f->part = part;
    snprintf(f->why, sizeof f->why, "%s (%s)", what, reason ? reason : "unknown error");
    return false;
}

static BIO *
open_text(const struct tls_material *m, enum tls_part part)
{
    size_t len;
    const char *text = tls_material_text(m, part, &len);
    BIO *b = BIO_new_mem_buf(text, (int)len);
    xassert(b);
    return b;
}

static bool
is_empty(const struct tls_material *m, enum tls_part part)
{
    size_t len;
    tls_material_text(m, part, &len);
    return len == 0;
}

/* ---- the server's certificate and key -------------------------------------------------------- */

/* NULL: with the fault. */
static STACK_OF(X509) *
    read_certificates(const struct tls_material *m, enum tls_part part, struct tls_fault *f)
{
    size_t len;
    const char *text = tls_material_text(m, part, &len);
    f->part = part;
    return tls_pem_read(text, len, f->why);
}

static bool
use_certificate(SSL_CTX *ctx, const struct tls_material *m, enum tls_part part, struct tls_fault *f)
{
    STACK_OF(X509) *all = read_certificates(m, part, f);
    if (!all)
        return false;
    bool ok = sk_X509_num(all) > 0 || set_fault(f, part, "has no certificate in PEM format");
    if (ok && SSL_CTX_use_certificate(ctx, sk_X509_value(all, 0)) != 1)
        ok = set_ssl_fault(f, part, "has a certificate that cannot be used");
    for (int i = 1; ok && i < sk_X509_num(all); i++)
        if (SSL_CTX_add1_chain_cert(ctx, sk_X509_value(all, i)) != 1)
            ok = set_ssl_fault(f, part, "has chain certificates that cannot be used");
    sk_X509_pop_free(all, X509_free);
    return ok;
}

struct password {
    const char *text;
    size_t len;
    bool asked;
};

static int
give_password(char *to, int room, int writes, void *arg)
{
    struct password *p = arg;
    (void)writes;
    p->asked = true;
    if (p->len == 0 || p->len > (size_t)room)
        return -1;
    memcpy(to, p->text, p->len);
    return (int)p->len;
}

/* Its password is the next part. */
static bool
use_key(SSL_CTX *ctx, const struct tls_material *m, enum tls_part part, struct tls_fault *f)
{
    struct password p = {0};
    BIO *b = open_text(m, part);
    p.text = tls_material_text(m, part + 1, &p.len);
    EVP_PKEY *key = PEM_read_bio_PrivateKey(b, NULL, give_password, &p);
    bool ok = key != NULL;
    BIO_free(b);
    if (!ok && p.asked && p.len == 0)
        set_fault(f, part, "is encrypted, and no password is set for it");
    else if (!ok && p.asked)
        set_fault(f, part, "cannot be decrypted with the given password");
    else if (!ok)
        set_fault(f, part, "has no private key in PEM format");
    /* the certificate is set already, so OpenSSL refuses a key that does not match */
    if (ok && (SSL_CTX_use_PrivateKey(ctx, key) != 1 || SSL_CTX_check_private_key(ctx) != 1))
        ok = set_fault(f, part, "does not match the certificate");
    EVP_PKEY_free(key);
    return ok;
}

/* ---- authentication of clients --------------------------------------------------------------- */

static bool
use_trusted(SSL_CTX *ctx, const struct tls_material *m, struct tls_fault *f)
{
    static const int modes[] = {[TLS_CLIENTS_UNKNOWN] = SSL_VERIFY_NONE,
        [TLS_CLIENTS_PROVE] = SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT,
        [TLS_CLIENTS_MAY_PROVE] = SSL_VERIFY_PEER};
    X509_STORE *store = SSL_CTX_get_cert_store(ctx);
    STACK_OF(X509) *all = read_certificates(m, TLS_TRUSTED, f);
    if (!all)
        return false;
    bool ok = sk_X509_num(all) > 0 || is_empty(m, TLS_TRUSTED) ||
        set_fault(f, TLS_TRUSTED, "has no certificate in PEM format");
    for (int i = 0; ok && i < sk_X509_num(all); i++)
        if (X509_STORE_add_cert(store, sk_X509_value(all, i)) != 1)
            ok = set_ssl_fault(f, TLS_TRUSTED, "has a certificate that cannot be used");
    sk_X509_pop_free(all, X509_free);
    SSL_CTX_set_verify(ctx, modes[m->clients], NULL);
    return ok;
}

/* Adds the missing certificates between the server's and its CA, if that is among the trusted ones.
 * OpenSSL would do it by itself, but in every handshake. */
static void
complete_chain(SSL_CTX *ctx)
{
    STACK_OF(X509) *given = NULL;
    SSL_CTX_get0_chain_certs(ctx, &given);
    if (sk_X509_num(given) <= 0)
        SSL_CTX_build_cert_chain(ctx,
            SSL_BUILD_CHAIN_FLAG_NO_ROOT | SSL_BUILD_CHAIN_FLAG_IGNORE_ERROR |
                SSL_BUILD_CHAIN_FLAG_CLEAR_ERROR);
    SSL_CTX_set_mode(ctx, SSL_MODE_NO_AUTO_CHAIN);
}

/* A session may be resumed only while the server trusts the same clients as when it began: a ticket
 * from before a change of tls-auth-clients or of the authorities does not work. */
static bool
configure_sessions(SSL_CTX *ctx, const struct tls_material *m)
{
    unsigned char digest[EVP_MAX_MD_SIZE];
    unsigned digest_len = 0;
    size_t len;
    const char *trusted = tls_material_text(m, TLS_TRUSTED, &len);
    EVP_MD_CTX *md = EVP_MD_CTX_new();
    bool ok = md && EVP_DigestInit_ex(md, EVP_sha256(), NULL) == 1 &&
        EVP_DigestUpdate(md, &m->clients, sizeof m->clients) == 1 &&
        EVP_DigestUpdate(md, trusted, len) == 1 &&
        EVP_DigestFinal_ex(md, digest, &digest_len) == 1 &&
        SSL_CTX_set_session_id_context(ctx, digest, digest_len) == 1;
    EVP_MD_CTX_free(md);
    SSL_CTX_set_timeout(ctx, m->session_s);
    if (!m->resume) {
        SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
        SSL_CTX_set_options(ctx, SSL_OP_NO_TICKET);
        return ok && SSL_CTX_set_num_tickets(ctx, 0) == 1;
    }
    SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_SERVER);
    SSL_CTX_sess_set_cache_size(ctx, m->sessions);
    return ok && SSL_CTX_set_num_tickets(ctx, 1) == 1; /* a client that resumes gets another */
}

/* ---- protocols and ciphers ------------------------------------------------------------------- */

static bool
use_protocols(SSL_CTX *ctx, const struct tls_material *m, struct tls_fault *f)
{
    static const struct {
        const char *name;
        uint64_t without;
    } known[] = {{"TLSv1", SSL_OP_NO_TLSv1}, {"TLSv1.1", SSL_OP_NO_TLSv1_1},
        {"TLSv1.2", SSL_OP_NO_TLSv1_2}, {"TLSv1.3", SSL_OP_NO_TLSv1_3}};
    const size_t all = sizeof known / sizeof known[0];
    size_t len;
    const char *p = tls_material_text(m, TLS_PROTOCOLS, &len);
    uint64_t without = SSL_OP_NO_TLSv1 | SSL_OP_NO_TLSv1_1 | SSL_OP_NO_TLSv1_2 | SSL_OP_NO_TLSv1_3;
    if (p[strspn(p, " ")] == '\0')
        p = "TLSv1.2 TLSv1.3";
    for (p += strspn(p, " "); *p; p += strspn(p, " ")) {
        size_t n = strcspn(p, " "), i = 0;
        while (i < all && (strlen(known[i].name) != n || strncasecmp(p, known[i].name, n) != 0))
            i++;
        if (i == all)
            return set_fault(f, TLS_PROTOCOLS,
                "names an unknown protocol; allowed: TLSv1, TLSv1.1, TLSv1.2 and TLSv1.3");
        without &= ~known[i].without;
        p += n;
    }
    SSL_CTX_set_options(ctx, without);
    return true;
}

static bool
use_ciphers(SSL_CTX *ctx, const struct tls_material *m, struct tls_fault *f)
{
    size_t len;
    const char *ciphers = tls_material_text(m, TLS_CIPHERS, &len),
               *suites = tls_material_text(m, TLS_SUITES, &len);
    if (ciphers[0] && SSL_CTX_set_cipher_list(ctx, ciphers) != 1)
        return set_fault(f, TLS_CIPHERS, "has no cipher that OpenSSL knows");
    if (suites[0] && SSL_CTX_set_ciphersuites(ctx, suites) != 1)
        return set_fault(f, TLS_SUITES, "has a cipher suite that OpenSSL does not know");
    if (m->own_order)
        SSL_CTX_set_options(ctx, SSL_OP_CIPHER_SERVER_PREFERENCE);
    return true;
}

static bool
use_dh_params(SSL_CTX *ctx, const struct tls_material *m, struct tls_fault *f)
{
    if (is_empty(m, TLS_DH_PARAMS))
        return SSL_CTX_set_dh_auto(ctx, 1) == 1;
    BIO *b = open_text(m, TLS_DH_PARAMS);
    EVP_PKEY *params = PEM_read_bio_Parameters(b, NULL);
    BIO_free(b);
    if (!params)
        return set_fault(f, TLS_DH_PARAMS, "has no Diffie-Hellman parameters in PEM format");
    if (SSL_CTX_set0_tmp_dh_pkey(ctx, params) == 1)
        return true;
    EVP_PKEY_free(params);
    return set_ssl_fault(f, TLS_DH_PARAMS, "has parameters that cannot be used");
}

/* Creates a context with the options of both sides. NULL: no memory. */
static SSL_CTX *
new_context(const SSL_METHOD *side, struct tls_fault *fault)
{
    SSL_CTX *ctx = SSL_CTX_new(side);
    *fault = (struct tls_fault){.part = TLS_CERT, .why = "cannot be used: out of memory"};
    ERR_clear_error();
    if (!ctx)
        return NULL;
    SSL_CTX_set_options(ctx, SSL_OP_NO_COMPRESSION | SSL_OP_NO_RENEGOTIATION);
    SSL_CTX_set_mode(ctx, SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_set_read_ahead(ctx, 1);
    return ctx;
}

/* Completes and returns a good context, or frees a bad one. */
static SSL_CTX *
finish_context(SSL_CTX *ctx, bool good)
{
    if (good)
        complete_chain(ctx);
    ERR_clear_error();
    if (good)
        return ctx;
    SSL_CTX_free(ctx);
    return NULL;
}

SSL_CTX *
tls_context_make(const struct tls_material *m, struct tls_fault *fault)
{
    SSL_CTX *ctx = new_context(TLS_server_method(), fault);
    return finish_context(ctx,
        ctx && use_protocols(ctx, m, fault) && use_ciphers(ctx, m, fault) &&
            use_certificate(ctx, m, TLS_CERT, fault) && use_key(ctx, m, TLS_KEY, fault) &&
            use_trusted(ctx, m, fault) && use_dh_params(ctx, m, fault) &&
            configure_sessions(ctx, m));
}

SSL_CTX *
tls_context_make_client(const struct tls_material *m, struct tls_fault *fault)
{
    bool own = !is_empty(m, TLS_CLIENT_CERT) && !is_empty(m, TLS_CLIENT_KEY);
    SSL_CTX *ctx = new_context(TLS_client_method(), fault);
    bool good = ctx && use_protocols(ctx, m, fault) && use_ciphers(ctx, m, fault) &&
        use_certificate(ctx, m, own ? TLS_CLIENT_CERT : TLS_CERT, fault) &&
        use_key(ctx, m, own ? TLS_CLIENT_KEY : TLS_KEY, fault) && use_trusted(ctx, m, fault);
    if (good)
        SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER, NULL);
    return finish_context(ctx, good);
}

time_t
tls_certificate_end(const X509 *x)
{
    struct tm tm;
    return ASN1_TIME_to_tm(X509_get0_notAfter(x), &tm) == 1 ? timegm(&tm) : 0;
}
