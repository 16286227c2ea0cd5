/* tls_context.h - what a server needs to speak TLS, with its clients and as a client of others:
 * texts in memory, and the contexts of OpenSSL that are made of them.
 *
 * Who may read files collects the texts once (certificate, key, whom to trust, which ciphers);
 * every process that speaks TLS makes its own context of the same texts, without a file. struct
 * tls_material is flat, so it can be copied as it is. It holds secrets.
 *
 * Process: master (to find faults), workers, replicator. Locks: none. Fails: returned, with the part
 * that is at fault and a reason.
 */
#ifndef KVSTASH_BASE_TLS_CONTEXT_H
#define KVSTASH_BASE_TLS_CONTEXT_H

#include <openssl/ssl.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <time.h>

#include "lib/base/tls/tls_pem.h"

#define TLS_TEXT_MAX                                                                               \
    (2u << 20) /* of all parts together; a system's list of authorities has 0.2 MiB */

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
    /* like the first three, to show to other servers; an empty certificate or key: those are shown */
    TLS_CLIENT_CERT,
    TLS_CLIENT_KEY,
    TLS_CLIENT_PASSWORD,
    TLS_PARTS
};

enum tls_clients {
    TLS_CLIENTS_UNKNOWN,
    TLS_CLIENTS_PROVE,
    TLS_CLIENTS_MAY_PROVE
}; /* by a certificate */

struct tls_material {
    enum tls_clients clients;
    bool own_order; /* the server's order of ciphers counts, not the client's */
    bool resume;
    long sessions,
        session_s;  /* kept for clients that take no ticket; how long a session may be resumed */
    uint32_t parts; /* added so far */
    uint32_t end[TLS_PARTS]; /* of each text, behind its final 0 */
    char text[TLS_TEXT_MAX];
};

struct tls_fault {
    enum tls_part part;
    char why[TLS_PEM_WHY_MAX]; /* goes on behind the part's name: "does not fit the key" */
};

/* Adds the next part. False: all together are too long. */
bool tls_material_add(struct tls_material *m, const char *text, size_t len);
/* A part, ended by a 0, and its length without that. */
const char *tls_material_text(const struct tls_material *m, enum tls_part part, size_t *len);
/* Bytes from the struct's beginning that are in use. */
size_t tls_material_bytes(const struct tls_material *m);

/* The context; the caller's to free. NULL with the fault. Looks at no file, and not at the time. */
SSL_CTX *tls_context_make(const struct tls_material *m, struct tls_fault *fault);
/* The same for connections to other servers, whose certificates must be signed by a trusted
 * authority. */
SSL_CTX *tls_context_make_client(const struct tls_material *m, struct tls_fault *fault);

#define TLS_WARN_S (30 * 86400) /* before a certificate ends somebody is to hear of it */
/* When the certificate ends; 0: it does not tell. */
time_t tls_certificate_end(const X509 *x);

#endif
