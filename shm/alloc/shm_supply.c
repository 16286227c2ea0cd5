/* shm_supply.c - see shm_supply.h.
 *
 * The ticks of the process's progress word measure how much a transaction has done. All code that
 * may take long under a lock raises that word at each small step.
 *
 * Process: all that change the region. Locks: those of the transaction stay held. Crash: a claim is
 * swept. Fails: tx->want; a transaction that has waited in vain for STALLED_NS rolls back like any
 * other.
 */
#include "shm/alloc/shm_supply.h"

#include <time.h>

#include "lib/base/clock.h"
#include "shm/alloc/shm_alloc.h"
#include "shm/alloc/shm_headroom.h"
#include "shm/alloc/shm_span.h"

#define POOL_STEP_NS 200000
#define STALLED_NS 1000000000
#define MUCH 2048u /* ticks: less than a millisecond of work */

static struct {
    bool (*enlarge)(void *arg);
    void *arg;
} on_full;

void
shm_supply_on_full(bool (*enlarge)(void *arg), void *arg)
{
    on_full.enlarge = enlarge;
    on_full.arg = arg;
}

/* UINT64_MAX: *want says why. The housekeeper may commit the last extent just after the claim has
 * failed, so the region counts as full only if it was so before too. */
static uint64_t
try_claim_span(struct shm_tx *tx, unsigned class, uint64_t *word, enum shm_want *want)
{
    *want = SHM_WANT_LIMIT;
    if (!shm_headroom_may_claim(tx, class))
        return UINT64_MAX;
    *want = shm_alloc_want(tx->region);
    const uint64_t span = shm_span_claim(tx->region, tx->slot, class, &tx->rover, word);
    if (span == UINT64_MAX && *want == SHM_WANT_LIMIT)
        *want = shm_alloc_want(tx->region);
    if (span == UINT64_MAX && *want == SHM_WANT_LIMIT && on_full.enlarge &&
        on_full.enlarge(on_full.arg))
        *want = SHM_WANT_POOL;
    return span;
}

static bool
has_done_much(const struct shm_tx *tx)
{
    const struct shm_region *r = tx->region;
    return r->progress &&
        atomic_load_explicit(r->progress, memory_order_relaxed) - tx->progress_at_begin >= MUCH;
}

/* A bare transaction cannot be undone and run again, and nobody needs what it holds: it waits for as long as there may be more. */
static bool
keeps_waiting(const struct shm_tx *tx, int64_t since_ns)
{
    return tx->bare || tx->final || clock_ns() - since_ns < STALLED_NS;
}

/* False: the caller has given the transaction up. */
static bool
pause_for_span(const struct shm_tx *tx)
{
    if (tx->rest)
        return tx->rest(tx->rest_arg);
    nanosleep(&(struct timespec){.tv_nsec = POOL_STEP_NS}, NULL);
    shm_region_progress(tx->region);
    return true;
}

uint64_t
shm_supply_span(struct shm_tx *tx, unsigned class, uint64_t *word)
{
    if (tx->rest && !tx->rest(tx->rest_arg)) {
        tx->want = SHM_WANT_LOCK;
        return UINT64_MAX;
    }
    enum shm_want want;
    uint64_t span = try_claim_span(tx, class, word, &want);
    if (__builtin_expect(span != UINT64_MAX, 1))
        return span;
    if (tx->bare || tx->final || (tx->stays && has_done_much(tx)))
        for (int64_t since_ns = clock_ns(); span == UINT64_MAX && want == SHM_WANT_POOL &&
             keeps_waiting(tx, since_ns) && pause_for_span(tx);)
            span = try_claim_span(tx, class, word, &want);
    if (span == UINT64_MAX)
        tx->want = want;
    return span;
}
