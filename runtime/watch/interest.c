/* interest.c - bits of workers, and messages to those that have theirs set (see interest.h). */
#include "runtime/watch/interest.h"

#include "runtime/server/control.h"
#include "runtime/server/engine.h"
#include "runtime/server/mail.h"
#include "runtime/watch/cached.h"
#include "shm/index/shm_table.h"

const struct part part_interest = {.name = "interest",
    .shared = sizeof(struct interest_sh),
    .later = {offsetof(struct interest_sh, hash), sizeof(((struct interest_sh *)0)->hash)}};

#define BITS 64u

static struct interest_sh *
interest(const struct engine *e)
{
    return interest_shared(e->control);
}

unsigned
interest_hash(const struct engine *e, const char *key, size_t klen)
{
    return (unsigned)(shm_table_field_position(e->region, key, klen) % INTEREST_HASHES);
}

void
interest_set(struct engine *e, _Atomic uint64_t *bits, bool on)
{
    uint64_t own = 1ull << (e->slot % BITS);
    if (on)
        atomic_fetch_or(bits, own); /* before the key's read; pairs with interest_tell's fence */
    else if (e->control->workers <= BITS)
        atomic_fetch_and(bits, ~own);
}

bool
interest_is_told(const struct engine *e)
{
    return atomic_load(&interest(e)->tracking) >> (e->slot % BITS) & 1;
}

bool
interest_inherit(struct engine *e)
{
    struct interest_sh *i = interest(e);
    bool tracked = interest_is_told(e);
    for (unsigned h = 0; h < INTEREST_HASHES && tracked; h++)
        if (atomic_load_explicit(&i->hash[h], memory_order_relaxed) != 0)
            interest_set(e, &i->hash[h], false);
    if (tracked)
        interest_set(e, &i->broadcast, false);
    return tracked;
}

static void
send(struct engine *e, uint64_t bits, const struct mail_changed *head, const char *key, size_t klen)
{
    struct shm_mail_address to[SHM_SLOTS_MAX];
    struct buf *b = &e->event_channel;
    unsigned n = 0;
    for (unsigned slot = 0; slot < e->control->workers; slot++)
        if (bits >> (slot % BITS) & 1)
            to[n++] = shm_mail_address(e->region, slot);
    buf_clear(b, SHM_MAIL_INLINE);
    buf_append(b, head, sizeof *head);
    buf_append(b, key, klen);
    if (buf_failed(b)) {
        e->tx.want = SHM_WANT_HEAP;
        return;
    }
    size_t len = buf_pending(b);
    shm_mail_send(&e->tx, to, n, MAIL_CHANGED,
        len <= SHM_MAIL_INLINE ? SHM_MAIL_LOOK : SHM_MAIL_PARK, buf_head(b), len);
}

void
interest_tell(struct engine *e, unsigned db, const char *key, size_t klen, uint64_t client)
{
    struct mail_changed head = {.client = client, .db_plus_1 = db + 1, .one = 1};
    const struct interest_sh *i = interest(e);
    atomic_thread_fence(memory_order_seq_cst); /* the change, then the look */
    uint64_t bits = atomic_load(&i->hash[interest_hash(e, key, klen)]) | atomic_load(&i->broadcast);
    if (!bits)
        return;
    if (client != 0 && e->cached)
        head.one += ++e->cached->changes;
    send(e, bits, &head, key, klen);
}

void
interest_tell_all(struct engine *e, uint64_t client)
{
    const struct mail_changed head = {.client = client};
    atomic_thread_fence(memory_order_seq_cst);
    uint64_t bits = atomic_load(&interest(e)->tracking);
    if (bits)
        send(e, bits, &head, "", 0);
}
