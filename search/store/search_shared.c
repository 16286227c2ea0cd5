/* search_shared.c - see search_shared.h. */
#include "search/store/search_shared.h"

#include "lib/base/clock.h"
#include "runtime/config/config.h"
#include "runtime/exec/exec_tx.h"
#include "shm/tx/shm_lock.h"
#include "shm/shm_proc.h"
#include "shm/alloc/shm_span.h"

#define CLAIM_MS 200u /* far more than a batch takes, and short enough to outwait a dead claimer */
/* The work before a transaction is lost if a lock stays busy, so it waits longer than a command. */
#define TRANSACTION_PATIENCE_US 5000u

void
search_set_starved(const struct engine *e, bool starved)
{
    const uint64_t word = starved ? shm_span_available(e->region) + 1 : 0;
    atomic_store_explicit(&search_shared(e)->starved, word, memory_order_relaxed);
}

bool
search_is_starved(const struct engine *e)
{
    const uint64_t word = atomic_load_explicit(&search_shared(e)->starved, memory_order_relaxed);
    return word != 0 && !shm_span_has_more_than(e->region, word - 1);
}

bool
search_claim(_Atomic uint32_t *claim)
{
    const uint32_t now_ms = (uint32_t)(clock_ns() / 1000000);
    uint32_t until_ms = atomic_load_explicit(claim, memory_order_relaxed);
    if (until_ms != 0 && until_ms - now_ms <= CLAIM_MS)
        return false;
    return atomic_compare_exchange_strong(claim, &until_ms, now_ms + CLAIM_MS);
}

void
search_unclaim(_Atomic uint32_t *claim)
{
    atomic_store_explicit(claim, 0, memory_order_relaxed);
}

unsigned
search_indexer_slot(const struct engine *e, uint64_t ordinal)
{
    const uint64_t indexers = (uint64_t)config_number(e, PARAM_SEARCH_INDEXERS);
    return e->control->first_slot[SHM_PROC_INDEXER] + (unsigned)(ordinal % indexers);
}

void
search_wake_indexer(const struct engine *e, uint64_t ordinal)
{
    const struct engine_hooks *hooks = &e->hooks;
    const unsigned slot = search_indexer_slot(e, ordinal);
    if (atomic_load(&e->region->slots[slot].state) == SHM_PROC_VACANT) {
        if (hooks->wake_master)
            hooks->wake_master(hooks->arg);
    } else if (hooks->wake) {
        hooks->wake(hooks->arg, slot, SHM_PROC_WANTED_LOOK);
    }
}

/* ---- locks ---- */

static unsigned
list_missing(const struct engine *e, const struct search_shards *set, uint16_t ids[SHM_SHARDS_MAX])
{
    unsigned n = 0;
    for (unsigned word = 0; word < SHM_SHARDS_MAX / 64; word++)
        for (uint64_t bits = set->bits[word] & ~e->tx.locked_bits[word]; bits; bits &= bits - 1)
            ids[n++] = (uint16_t)(word * 64 + (unsigned)__builtin_ctzll(bits));
    return n;
}

bool
search_lock(struct engine *e, const struct search_shards *set)
{
    uint16_t ids[SHM_SHARDS_MAX];
    exec_tx_enter(e, ids, list_missing(e, set, ids));
    if (e->tx.want == SHM_WANT_NOTHING)
        return true;
    search_unlock(e);
    return false;
}

void
search_unlock(struct engine *e)
{
    shm_tx_leave_read(&e->tx);
}

bool
search_begin(struct engine *e, const struct search_shards *set, bool frees)
{
    struct shm_tx *tx = &e->tx;
    uint16_t ids[SHM_SHARDS_MAX];
    if (!shm_tx_begin(tx))
        return false;
    tx->urgent = frees;
    tx->patience_us = TRANSACTION_PATIENCE_US;
    shm_tx_enter(tx, ids, list_missing(e, set, ids));
    tx->patience_us = SHM_LOCK_PATIENT;
    return tx->want == SHM_WANT_NOTHING || search_end(e, false);
}

bool
search_end(struct engine *e, bool ok)
{
    if (ok && e->tx.want == SHM_WANT_NOTHING)
        return shm_tx_commit(&e->tx);
    shm_tx_abort(&e->tx);
    return false;
}
