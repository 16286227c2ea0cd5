/* tls_check.c - see tls_check.h.
 *
 * A certificate is signed by its issuer's key, and no two certificates have the same signature. So
 * we can detect a damaged one if its issuer is in the same file, if it signs itself, or if its
 * intact form is in use. A comparison with the chain in use detects a file that was cut between two
 * certificates.
 */
#include "lib/base/tls/tls_check.h"

#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>

typedef STACK_OF(X509) certificates;

static bool
set_fault(struct tls_fault *f, enum tls_part part, const char *why)
{
    f->part = part;
    snprintf(f->why, sizeof f->why, "%s", why);
    return false;
}

/* NULL: the part has a fault, or no material is in use. */
static certificates *
read_part(const struct tls_material *m, enum tls_part part, struct tls_fault *f)
{
    size_t len;
    if (!m || m->parts != TLS_PARTS)
        return NULL;
    const char *text = tls_material_text(m, part, &len);
    f->part = part;
    return tls_pem_read(text, len, f->why);
}

static bool
has_issued(X509 *issuer, X509 *x)
{
    return X509_check_issued(issuer, x) == X509_V_OK &&
        X509_verify(x, X509_get0_pubkey(issuer)) == 1;
}

static bool
has_issuer(const certificates *all, X509 *x)
{
    for (int i = 0; i < sk_X509_num(all); i++)
        if (has_issued(sk_X509_value(all, i), x))
            return true;
    return false;
}

/* ---- signatures ------------------------------------------------------------------------------ */

/* An algorithm that OpenSSL no longer supports proves nothing. */
static bool
has_wrong_signature(X509 *issuer, X509 *x)
{
    int digest, key;
    return X509_check_issued(issuer, x) == X509_V_OK &&
        X509_get_signature_info(x, &digest, &key, NULL, NULL) == 1 &&
        X509_verify(x, X509_get0_pubkey(issuer)) != 1;
}

/* Is it self-signed, with a wrong signature? The name alone does not decide: a CA may have the same
 * one, as when both are called localhost. */
static bool
has_wrong_self_signature(X509 *x)
{
    return X509_get0_subject_key_id(x) && X509_get0_authority_key_id(x) &&
        has_wrong_signature(x, x);
}

/* Each certificate that names one of the list as its issuer must be signed by one of that name.
 * Without by_others only self-signed ones are checked: a list of CAs may have several of one name,
 * of which none has signed the other. */
static bool
are_signed(const certificates *all, bool by_others)
{
    for (int i = 0; i < sk_X509_num(all); i++) {
        X509 *x = sk_X509_value(all, i);
        bool wrong = has_wrong_self_signature(x);
        for (int j = 0; by_others && j < sk_X509_num(all); j++)
            wrong |= j != i && has_wrong_signature(sk_X509_value(all, j), x);
        if (wrong && !has_issuer(all, x))
            return false;
    }
    return true;
}

/* If two certificates share only the signature, or only the signed text, one of them is damaged. */
static bool
contradict_each_other(X509 *a, X509 *b)
{
    const ASN1_BIT_STRING *of_a, *of_b;
    unsigned char *text_a = NULL, *text_b = NULL;
    X509_get0_signature(&of_a, NULL, a);
    X509_get0_signature(&of_b, NULL, b);
    bool same = ASN1_STRING_cmp(of_a, of_b) == 0;
    if (!same && ASN1_INTEGER_cmp(X509_get0_serialNumber(a), X509_get0_serialNumber(b)) != 0)
        return false;
    int n = i2d_re_X509_tbs(a, &text_a), m = i2d_re_X509_tbs(b, &text_b);
    bool same_text = n > 0 && n == m && memcmp(text_a, text_b, (size_t)n) == 0;
    OPENSSL_free(text_a);
    OPENSSL_free(text_b);
    return same != same_text;
}

/* If the issuer is in the list, its signature has decided already. */
static bool
are_damaged(const certificates *all, const certificates *before)
{
    for (int i = 0; i < sk_X509_num(all); i++) {
        X509 *x = sk_X509_value(all, i);
        for (int j = 0; j < sk_X509_num(before); j++)
            if (contradict_each_other(x, sk_X509_value(before, j)) && !has_issuer(all, x))
                return true;
    }
    return false;
}

/* ---- missing certificates -------------------------------------------------------------------- */

/* Does the chain lack the issuer of the server's own certificate, which the old chain had? Clients
 * have the roots. An operator may leave out a higher certificate on purpose, once clients know a
 * newer root. */
static bool
lacks_issuer(const certificates *sent, const certificates *trusted, const certificates *before)
{
    X509 *own = sk_X509_value(sent, 0);
    for (int i = 1; i < sk_X509_num(before); i++) {
        X509 *issuer = sk_X509_value(before, i);
        if (X509_self_signed(issuer, 0) != 1 && has_issued(issuer, own))
            return !has_issuer(sent, own) && !has_issuer(trusted, own);
    }
    return false;
}

/* ---- keys, parameters ------------------------------------------------------------------------ */

/* Do the private and the public key match? -2: OpenSSL cannot check this kind of key. */
static bool
is_key_consistent(SSL_CTX *ctx)
{
    EVP_PKEY_CTX *c = EVP_PKEY_CTX_new_from_pkey(NULL, SSL_CTX_get0_privatekey(ctx), NULL);
    int is = c ? EVP_PKEY_pairwise_check(c) : -2;
    EVP_PKEY_CTX_free(c);
    return is == 1 || is == -2;
}

/* For a prime p, 2^p mod p is 2. That finds a damaged number as well as BN_check_prime, whose 128
 * rounds against forged ones would stop the master or the sentinel for seconds at 4096 bits. */
static bool
passes_fermat_test(const BIGNUM *p)
{
    BN_CTX *ctx = BN_CTX_new();
    BIGNUM *power = BN_new();
    const bool passes = ctx && power && BN_mod_exp_mont_word(power, 2, p, p, ctx, NULL) &&
        BN_is_word(power, 2);
    BN_free(power);
    BN_CTX_free(ctx);
    return passes;
}

static bool
has_prime_modulus(const struct tls_material *m)
{
    size_t len;
    const char *text = tls_material_text(m, TLS_DH_PARAMS, &len);
    if (len == 0)
        return true;
    BIO *b = BIO_new_mem_buf(text, (int)len);
    EVP_PKEY *params = PEM_read_bio_Parameters(b, NULL);
    BIGNUM *p = NULL;
    bool is = params && EVP_PKEY_get_bn_param(params, OSSL_PKEY_PARAM_FFC_P, &p) == 1 &&
        passes_fermat_test(p);
    BN_free(p);
    EVP_PKEY_free(params);
    BIO_free(b);
    return is;
}

/* ---- all checks ------------------------------------------------------------------------------ */

static bool
check_certificates(const certificates *sent, const certificates *trusted,
    const certificates *sent_before, const certificates *trusted_before, struct tls_fault *f)
{
    static const char damaged[] =
        "is damaged: a certificate in it differs by only a few bytes from one in use";
    if (!are_signed(sent, true))
        return set_fault(f, TLS_CERT,
            "is damaged: a certificate in it is not signed by the one that it names as its issuer");
    if (!are_signed(trusted, false))
        return set_fault(f, TLS_TRUSTED, "is damaged: a CA certificate has an invalid signature");
    if (are_damaged(sent, sent_before))
        return set_fault(f, TLS_CERT, damaged);
    if (are_damaged(trusted, trusted_before))
        return set_fault(f, TLS_TRUSTED, damaged);
    return !lacks_issuer(sent, trusted, sent_before) ||
        set_fault(f, TLS_CERT,
            "lacks an issuer certificate that is currently sent to clients: is the file "
            "truncated?");
}

bool
tls_check(SSL_CTX *ctx, const struct tls_material *next, const struct tls_material *in_force,
    struct tls_fault *f)
{
    struct tls_fault ignored;
    certificates *sent = read_part(next, TLS_CERT, f), *trusted = read_part(next, TLS_TRUSTED, f);
    certificates *sent_before = read_part(in_force, TLS_CERT, &ignored),
                 *trusted_before = read_part(in_force, TLS_TRUSTED, &ignored);
    bool good = sent && trusted &&
        check_certificates(sent, trusted, sent_before, trusted_before, f);
    sk_X509_pop_free(sent, X509_free);
    sk_X509_pop_free(trusted, X509_free);
    sk_X509_pop_free(sent_before, X509_free);
    sk_X509_pop_free(trusted_before, X509_free);
    if (good && !is_key_consistent(ctx))
        good = set_fault(f, TLS_KEY, "is damaged: its private and public keys do not match");
    if (good && !has_prime_modulus(next))
        good = set_fault(f, TLS_DH_PARAMS, "is damaged: its modulus is not prime");
    ERR_clear_error();
    return good;
}

/* ---- renewals -------------------------------------------------------------------------------- */

static bool
has_intermediate(const certificates *chain)
{
    for (int i = 1; i < sk_X509_num(chain); i++) {
        X509 *issuer = sk_X509_value(chain, i);
        if (X509_self_signed(issuer, 0) != 1 && has_issued(issuer, sk_X509_value(chain, 0)))
            return true;
    }
    return false;
}

/* Why peers would refuse the new chain; NULL if there is no known reason. */
static const char *
renewal_fault(const certificates *sent, const certificates *trusted, const certificates *before)
{
    if (sk_X509_num(sent) <= 0)
        return NULL;
    X509 *own = sk_X509_value(sent, 0);
    /* A CA may sign each renewal with another intermediate. */
    if (has_intermediate(before) && !has_issuer(sent, own) && !has_issuer(trusted, own))
        return "lacks its issuer's certificate: append that, or send SIGHUP if clients have it";
    if (sk_X509_num(before) > 0 && X509_cmp(own, sk_X509_value(before, 0)) == 0)
        return NULL;
    const time_t now = time(NULL);
    if (ASN1_TIME_cmp_time_t(X509_get0_notBefore(own), now) > 0)
        return "has a certificate that is not valid yet";
    return tls_certificate_end(own) > now ? NULL : "has a certificate that has expired: renew it";
}

static bool
check_renewed_chain(const struct tls_material *next, const struct tls_material *in_force,
    enum tls_part part, struct tls_fault *f)
{
    certificates *sent = read_part(next, part, f), *before = read_part(in_force, part, f);
    certificates *trusted = read_part(next, TLS_TRUSTED, f);
    const char *why = renewal_fault(sent, trusted, before);
    sk_X509_pop_free(sent, X509_free);
    sk_X509_pop_free(before, X509_free);
    sk_X509_pop_free(trusted, X509_free);
    ERR_clear_error();
    return !why || set_fault(f, part, why);
}

bool
tls_check_renewal(
    const struct tls_material *next, const struct tls_material *in_force, struct tls_fault *f)
{
    for (enum tls_part part = 0; part < TLS_PARTS; part++) {
        size_t len, len_before;
        tls_material_text(next, part, &len);
        tls_material_text(in_force, part, &len_before);
        if (len == 0 && len_before > 0)
            return set_fault(f, part, "is empty");
    }
    return check_renewed_chain(next, in_force, TLS_CERT, f) &&
        check_renewed_chain(next, in_force, TLS_CLIENT_CERT, f);
}
