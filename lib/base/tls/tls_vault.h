/* tls_vault.h - passes the certificate, private key and ticket keys from the master to the workers.
 *
 * The master maps anonymous shared memory before it forks. That memory disappears with the last
 * process, is in no core dump, and is not part of the region, which outlives the server. The master
 * writes; workers make their mapping read-only and copy what is new. So a worker that may open no
 * file has the current certificate, even if it is forked later.
 *
 * With a ticket a client resumes its session with any worker. It is the session's state, encrypted
 * with a key that all workers have.
 *
 * Process: master, workers. Locks: none: a counter (`sequence`) tells a reader that the master has
 * written meanwhile. Crash: a reader that dies does no harm; if the master dies, all processes
 * exit.
 */
#ifndef KVSTASH_BASE_TLS_VAULT_H
#define KVSTASH_BASE_TLS_VAULT_H

#include <stdatomic.h>

#include "lib/base/tls/tls_context.h"
#include "lib/base/tls/tls_expiry.h"

#define TLS_TICKET_KEYS 2 /* the one in use, and the one before */

struct tls_ticket_key {
    unsigned char name[16], cipher[32], mac[32];
};

struct tls_vault {
    /* only the master writes it: odd while it writes; 0: nothing is there yet */
    _Atomic uint64_t sequence;
    uint64_t materials;                            /* raised by each new material */
    uint32_t tickets;                              /* how many keys `ticket` has */
    struct tls_ticket_key ticket[TLS_TICKET_KEYS]; /* newest first */
    struct tls_expiry expiry; /* of the material; tls_vault_copy leaves it out */
    struct tls_material material;
};

/* NULL: no memory. */
struct tls_vault *tls_vault_create(void);
/* In a child: this process cannot change it any more. */
void tls_vault_protect(struct tls_vault *v);

/* Only the master calls this. */
void tls_vault_put(struct tls_vault *v, const struct tls_material *m);
/* Makes a new ticket key; tickets of the key before stay valid. False: no randomness, and nothing
 * has changed. */
bool tls_vault_rotate_keys(struct tls_vault *v);
/* Also accepts the tickets of the program before an upgrade, whose newest key this was. */
void tls_vault_add_key(struct tls_vault *v, const struct tls_ticket_key *k);

/* Is there something new since the copy with that sequence? */
static inline bool
tls_vault_is_newer(const struct tls_vault *v, uint64_t seen)
{
    return atomic_load_explicit(&v->sequence, memory_order_acquire) != seen;
}
/* Copies the vault, and returns its sequence; 0: the master is writing it. */
uint64_t tls_vault_copy(const struct tls_vault *v, struct tls_vault *to);
/* Call it between two attempts to copy. It lets the master finish, unless a filter forbids the
 * system call. */
void tls_vault_yield(void);
/* The dates of the certificates in use; none if the vault is NULL or empty. */
struct tls_expiry tls_vault_expiry(const struct tls_vault *v);

#endif
