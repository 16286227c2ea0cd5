/* tls_context.h - makes OpenSSL's server and client contexts from certificates and keys in memory.
 *
 * A process that may read files collects the texts once (certificate, key, trusted CAs, ciphers).
 * Every process that uses TLS makes its own context from those texts, without a file. struct
 * tls_material is flat, so it can be copied as it is. It holds secrets.
 *
 * Process: master (to find faults), workers, replicator. Locks: none. Fails: returned, with the
 * part that is at fault and a reason.
 */
#ifndef KVSTASH_BASE_TLS_CONTEXT_H
#define KVSTASH_BASE_TLS_CONTEXT_H

#include <openssl/ssl.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <time.h>

#include "lib/base/tls/tls_pem.h"

/* The most bytes of all parts together; a system's list of CAs has 0.2 MiB. */
#define TLS_TEXT_MAX (2u << 20)

/* The texts, in the order in which they are added. */
enum tls_part {
    TLS_CERT,      /* PEM: the server's certificate, then those between it and its authority */
    TLS_KEY,       /* PEM */
    TLS_PASSWORD,  /* of the key; empty: none */
    TLS_TRUSTED,   /* PEM: authorities that sign others' certificates */
    TLS_DH_PARAMS, /* PEM; empty: OpenSSL's own */
    TLS_PROTOCOLS, /* names as in "TLSv1.2 TLSv1.3"; empty: these two */
    TLS_CIPHERS,   /* up to TLS 1.2, in OpenSSL's words; empty: its default */
    TLS_SUITES,    /* of TLS 1.3 */
    /* Like the first three, for connections to other servers. If the certificate or the key is
     * empty, the server's own are used. */
    TLS_CLIENT_CERT,
    TLS_CLIENT_KEY,
    TLS_CLIENT_PASSWORD,
    TLS_PARTS
};

/* Whether clients must or may show a certificate. */
enum tls_clients { TLS_CLIENTS_UNKNOWN, TLS_CLIENTS_PROVE, TLS_CLIENTS_MAY_PROVE };

struct tls_material {
    enum tls_clients clients;
    bool own_order; /* the server's order of ciphers counts, not the client's */
    bool resume;
    long sessions,
        session_s;  /* kept for clients that take no ticket; how long a session may be resumed */
    uint32_t parts; /* added so far */
    uint32_t end[TLS_PARTS]; /* of each text, after its final 0 */
    char text[TLS_TEXT_MAX];
};

struct tls_fault {
    enum tls_part part;
    char why[TLS_PEM_WHY_MAX]; /* follows the part's name: "does not fit the key" */
};

/* Adds the next part. False: all together are too long. */
bool tls_material_add(struct tls_material *m, const char *text, size_t len);
/* Returns a part, which ends with a NUL, and its length without that. */
const char *tls_material_text(const struct tls_material *m, enum tls_part part, size_t *len);
/* Bytes from the struct's beginning that are in use. */
size_t tls_material_bytes(const struct tls_material *m);

/* Makes a server's context, which the caller frees. NULL with the fault. It reads no file, and
 * ignores the time. */
SSL_CTX *tls_context_make(const struct tls_material *m, struct tls_fault *fault);
/* The same for connections to other servers, whose certificates must be signed by a trusted
 * authority. */
SSL_CTX *tls_context_make_client(const struct tls_material *m, struct tls_fault *fault);

#define TLS_WARN_S (30 * 86400) /* the server warns so long before a certificate expires */
/* When the certificate expires; 0: it has no valid date. */
time_t tls_certificate_end(const X509 *x);

#endif
