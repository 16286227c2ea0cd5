/* tls_expiry.h - finds out when the certificates in use expire, for the log, INFO and metrics.
 *
 * Process: any. Locks: none. Fails: never; a part without a readable certificate has no date.
 */
#ifndef KVSTASH_BASE_TLS_EXPIRY_H
#define KVSTASH_BASE_TLS_EXPIRY_H

#include "lib/base/tls/tls_context.h"

#define TLS_SERIAL_TEXT 48 /* RFC 5280, 4.1.2.2, allows 20 bytes; longer numbers are cut */

enum tls_role {
    TLS_ROLE_SERVER, /* the first certificate of tls-cert-file */
    TLS_ROLE_CLIENT, /* the first one of tls-client-cert-file */
    TLS_ROLE_CA,     /* the trusted one that expires first */
    TLS_ROLES
};

struct tls_expiry {
    time_t at[TLS_ROLES];                    /* Unix time; 0: there is no such certificate */
    time_t lifetime_s[TLS_ROLES];            /* from the start of its validity to the end */
    char serial[TLS_ROLES][TLS_SERIAL_TEXT]; /* in hexadecimal */
};

/* "server", "client" or "ca", as in the fields of Valkey's INFO tls. */
const char *tls_role_name(enum tls_role role);
/* Parses the certificates of a complete material. */
struct tls_expiry tls_expiry_of(const struct tls_material *m);
/* The earlier date of the server's and the client's certificate; 0 without both. */
time_t tls_expiry_own(const struct tls_expiry *e);
/* Has the server's or the client's certificate less than seven days left, and less than a quarter
 * of its lifetime? cert-manager and certbot renew when a third is left. The alerts have this rule. */
bool tls_expiry_is_near(const struct tls_expiry *e, time_t now);

#endif
