/* tls_vault.c - a sequence lock over secrets (see tls_vault.h). */
#include "lib/base/tls/tls_vault.h"

#include <openssl/crypto.h>
#include <openssl/rand.h>
#include <sched.h>
#include <string.h>
#include <sys/mman.h>

#include "lib/base/syscall_probe.h"
#include "lib/base/xassert.h"

struct tls_vault *
tls_vault_create(void)
{
    void *p = mmap(
        NULL, sizeof(struct tls_vault), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (p == MAP_FAILED)
        return NULL;
    madvise(p, sizeof(struct tls_vault), MADV_DONTDUMP);
    return p;
}

void
tls_vault_protect(struct tls_vault *v)
{
    mprotect(v, sizeof *v, PROT_READ);
}

static void
begin_write(struct tls_vault *v)
{
    atomic_fetch_add_explicit(&v->sequence, 1, memory_order_relaxed);
    /* odd before the writes; pairs with the second load in tls_vault_copy */
    atomic_thread_fence(memory_order_release);
}

static void
end_write(struct tls_vault *v)
{
    /* pairs with the first load in tls_vault_copy */
    atomic_fetch_add_explicit(&v->sequence, 1, memory_order_release);
}

void
tls_vault_put(struct tls_vault *v, const struct tls_material *m)
{
    const struct tls_expiry expiry = tls_expiry_of(m);
    begin_write(v);
    v->expiry = expiry;
    v->materials++;
    memcpy(&v->material, m, tls_material_bytes(m));
    end_write(v);
}

bool
tls_vault_rotate_keys(struct tls_vault *v)
{
    struct tls_ticket_key next;
    if (RAND_priv_bytes((unsigned char *)&next, sizeof next) != 1)
        return false;
    begin_write(v);
    memmove(&v->ticket[1], &v->ticket[0], sizeof v->ticket - sizeof v->ticket[0]);
    v->ticket[0] = next;
    v->tickets += v->tickets < TLS_TICKET_KEYS;
    end_write(v);
    OPENSSL_cleanse(&next, sizeof next);
    return true;
}

void
tls_vault_add_key(struct tls_vault *v, const struct tls_ticket_key *k)
{
    begin_write(v);
    v->ticket[TLS_TICKET_KEYS - 1] = *k;
    v->tickets = TLS_TICKET_KEYS;
    end_write(v);
}

uint64_t
tls_vault_copy(const struct tls_vault *v, struct tls_vault *to)
{
    uint64_t sequence = atomic_load_explicit(&v->sequence, memory_order_acquire);
    if (sequence % 2)
        return 0;
    to->tickets = v->tickets;
    memcpy(to->ticket, v->ticket, sizeof to->ticket);
    to->materials = v->materials;
    size_t n = offsetof(struct tls_material, text);
    memcpy(&to->material, &v->material, n);
    size_t bytes = to->material.parts == TLS_PARTS ? tls_material_bytes(&to->material) : n;
    if (bytes <= sizeof to->material) /* else it was read while it changed */
        memcpy(to->material.text, v->material.text, bytes - n);
    atomic_thread_fence(memory_order_acquire);
    return atomic_load_explicit(&v->sequence, memory_order_relaxed) == sequence ? sequence : 0;
}

void
tls_vault_yield(void)
{
    if (syscall_probe_allows(SYSCALL_PROBE_SCHED_YIELD))
        sched_yield();
}

struct tls_expiry
tls_vault_expiry(const struct tls_vault *v)
{
    if (!v)
        return (struct tls_expiry){0};
    for (;; tls_vault_yield()) {
        /* the same two loads as in tls_vault_copy */
        const uint64_t sequence = atomic_load_explicit(&v->sequence, memory_order_acquire);
        const struct tls_expiry expiry = v->expiry;
        atomic_thread_fence(memory_order_acquire);
        if (sequence % 2 == 0 && !tls_vault_is_newer(v, sequence))
            return expiry;
    }
}
