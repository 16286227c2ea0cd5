/* tls_vault.h - certificate, private key and ticket keys on their way from the master to the
 * workers.
 *
 * A piece of memory that the master makes before it forks and that has no name: it ends with the
 * last process, stands in no core dump, and is not the region, which outlives the server. The
 * master writes; workers make their view of it read-only and copy what is new. So a worker that may
 * open no file has the certificate that is in force, also one that is forked later.
 *
 * Tickets are how a client resumes its session with any worker: the state of a session, encrypted
 * by a key that all workers have.
 *
 * Process: master, workers. Locks: none: the sequence tells a reader that it has read while
 * something was written. Crash: who dies while reading leaves nothing; the master's death is
 * everybody's.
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
    _Atomic uint64_t sequence; /* S of the master: odd while it writes; 0: nothing is there yet */
    uint64_t materials;        /* raised by each new material */
    uint32_t tickets;          /* keys that there are */
    struct tls_ticket_key ticket[TLS_TICKET_KEYS]; /* newest first */
    struct tls_expiry expiry; /* of the material; tls_vault_copy leaves it out */
    struct tls_material material;
};

/* NULL: no memory. */
struct tls_vault *tls_vault_create(void);
/* In a child: this process cannot change it any more. */
void tls_vault_protect(struct tls_vault *v);

/* The master's. */
void tls_vault_put(struct tls_vault *v, const struct tls_material *m);
/* A new key for tickets; those of the key before are still taken. False: no randomness, and
 * nothing has changed. */
bool tls_vault_turn_keys(struct tls_vault *v);
/* Tickets of another program are taken, too, which had this one as its newest key. */
void tls_vault_add_key(struct tls_vault *v, const struct tls_ticket_key *k);

/* Is there something new since the copy with that sequence? */
static inline bool
tls_vault_is_newer(const struct tls_vault *v, uint64_t seen)
{
    return atomic_load_explicit(&v->sequence, memory_order_acquire) != seen;
}
/* Copies it whole, and returns its sequence; 0: it is just being written. */
uint64_t tls_vault_copy(const struct tls_vault *v, struct tls_vault *to);
/* Between two tries of that: lets the master finish, unless a filter forbids the system call. */
void tls_vault_yield(void);
/* The dates of the certificates in use; none if the vault is NULL or empty. */
struct tls_expiry tls_vault_expiry(const struct tls_vault *v);

#endif
