/* tls_expiry.c - see tls_expiry.h. */
#include "lib/base/tls/tls_expiry.h"

#include <openssl/bn.h>
#include <stdio.h>
#include <sys/param.h>

#define DAY_S ((time_t)86400)

static const struct {
    const char *name;
    enum tls_part part;
} roles[TLS_ROLES] = {
    [TLS_ROLE_SERVER] = {"server", TLS_CERT},
    [TLS_ROLE_CLIENT] = {"client", TLS_CLIENT_CERT},
    [TLS_ROLE_CA] = {"ca", TLS_TRUSTED},
};

const char *
tls_role_name(enum tls_role role)
{
    return roles[role].name;
}

static void
note_certificate(struct tls_expiry *e, enum tls_role role, const X509 *x)
{
    BIGNUM *serial = ASN1_INTEGER_to_BN(X509_get0_serialNumber(x), NULL);
    char *digits = serial ? BN_bn2hex(serial) : NULL;
    int days = 0, seconds = 0;
    ASN1_TIME_diff(&days, &seconds, X509_get0_notBefore(x), X509_get0_notAfter(x));
    e->lifetime_s[role] = days * DAY_S + seconds;
    e->at[role] = tls_certificate_end(x);
    snprintf(e->serial[role], sizeof e->serial[role], "%s", digits ? digits : "");
    OPENSSL_free(digits);
    BN_free(serial);
}

struct tls_expiry
tls_expiry_of(const struct tls_material *m)
{
    struct tls_expiry e = {0};
    for (enum tls_role role = 0; role < TLS_ROLES; role++) {
        char why[TLS_PEM_WHY_MAX];
        size_t len;
        const char *text = tls_material_text(m, roles[role].part, &len);
        STACK_OF(X509) *all = tls_pem_read(text, len, why);
        for (int i = 0; i < sk_X509_num(all); i++) {
            const X509 *x = sk_X509_value(all, i);
            if (i == 0 || (role == TLS_ROLE_CA && tls_certificate_end(x) < e.at[role]))
                note_certificate(&e, role, x);
        }
        sk_X509_pop_free(all, X509_free);
    }
    return e;
}

time_t
tls_expiry_own(const struct tls_expiry *e)
{
    const time_t server = e->at[TLS_ROLE_SERVER], client = e->at[TLS_ROLE_CLIENT];
    return !server || (client && client < server) ? client : server;
}

bool
tls_expiry_is_near(const struct tls_expiry *e, time_t now)
{
    for (enum tls_role role = TLS_ROLE_SERVER; role <= TLS_ROLE_CLIENT; role++)
        if (e->at[role] && e->at[role] - now < MIN(7 * DAY_S, e->lifetime_s[role] / 4))
            return true;
    return false;
}
