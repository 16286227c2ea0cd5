/* tls_login.c - finds the names in a client's certificate (see tls_login.h). */
#include "worker/tls_login.h"

#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "command/cmd_auth.h"

enum { LOGIN_OFF, LOGIN_BY_CN, LOGIN_BY_URI }; /* the words of tls-auth-clients-user */

static bool
login_as(struct engine *e, struct session *s, const ASN1_STRING *name)
{
    unsigned char *text = NULL;
    const int len = ASN1_STRING_to_UTF8(&text, name);
    const bool done = len > 0 && cmd_auth_login_certified(e, s, (const char *)text, (size_t)len);
    OPENSSL_free(text);
    return done;
}

/* Only the first common name counts. */
static void
login_by_common_name(struct engine *e, struct session *s, const X509 *certificate)
{
    const X509_NAME *subject = X509_get_subject_name(certificate);
    const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
    if (at >= 0)
        login_as(e, s, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
}

/* As in Valkey, the first URI counts that names an enabled user. */
static void
login_by_uri(struct engine *e, struct session *s, const X509 *certificate)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        if (name->type == GEN_URI && login_as(e, s, name->d.uniformResourceIdentifier))
            break;
    }
    GENERAL_NAMES_free(names);
}

void
tls_login(struct engine *e, struct session *s, const SSL *ssl)
{
    const int64_t by = config_number(e, PARAM_TLS_AUTH_CLIENTS_USER);
    const X509 *certificate = SSL_get0_peer_certificate(ssl);
    if (by == LOGIN_OFF || !certificate || SSL_get_verify_result(ssl) != X509_V_OK)
        return;
    if (by == LOGIN_BY_CN)
        login_by_common_name(e, s, certificate);
    else
        login_by_uri(e, s, certificate);
}
