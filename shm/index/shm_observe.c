/* shm_observe.c - clients that observe keys (see shm_observe.h).
 *
 * A shard with observers has one block of chains, chosen by position; a record is linked both ways.
 * Removing the last record frees the block.
 *
 * Process: workers, housekeeper. Locks: needs the shard's. Crash: class T.
 */
#include "shm/index/shm_observe.h"

#include "lib/base/xassert.h"
#include "shm/alloc/shm_account.h"
#include "shm/index/shm_blob.h"

#define OBSERVERS_MAGIC 0x4F425352u
#define CHAINS 127u
#define SWEEP_MOST 64u /* removed in one transaction */

struct chain_sh {
    uint64_t first, last;
};

struct observers_sh {
    uint64_t magic;
    struct chain_sh chain[CHAINS];
};
_Static_assert(sizeof(struct observers_sh) <= 2048, "the sixteenth part of a span");
_Static_assert(sizeof(struct shm_observer_sh) == 64, "one cache line");

static struct observers_sh *
observers_of(const struct shm_region *r, unsigned shard)
{
    return shm_at(r, r->shards[shard].observers);
}

static struct shm_observer_sh *
observer_at(const struct shm_region *r, shm_off off)
{
    return off ? shm_at(r, off) : NULL;
}

static unsigned
chain_of(uint64_t position)
{
    return (unsigned)((position << 16 >> 32) % CHAINS); /* its first bits are the shard's */
}

/* ---- lookups --------------------------------------------------------------------------------- */

struct shm_observer_sh *
shm_observe_next(const struct shm_region *r, unsigned shard, unsigned db, uint64_t position,
    const struct shm_observer_sh *o)
{
    if (!shm_observe_any(r, shard))
        return NULL;
    uint64_t off = o ? o->next : observers_of(r, shard)->chain[chain_of(position)].first;
    struct shm_observer_sh *next = observer_at(r, off);
    while (next && (next->position != position || next->db != db))
        next = observer_at(r, next->next);
    return next;
}

struct shm_observer_sh *
shm_observe_next_of_all(const struct shm_region *r, unsigned shard, const struct shm_observer_sh *o)
{
    if (!shm_observe_any(r, shard))
        return NULL;
    if (o && o->next)
        return observer_at(r, o->next);
    const struct observers_sh *all = observers_of(r, shard);
    for (unsigned i = o ? chain_of(o->position) + 1 : 0; i < CHAINS; i++)
        if (all->chain[i].first)
            return observer_at(r, all->chain[i].first);
    return NULL;
}

/* ---- changing ------------------------------------------------------------------------------- */

/* Counts the key if this is the first observer that waits for it (by: 1), or the last one (-1). */
static bool
count_awaited(struct shm_tx *tx, unsigned shard, const struct shm_observer_sh *o, int by)
{
    struct shm_shard_sh *s = &tx->region->shards[shard];
    const struct shm_observer_sh *other = NULL;
    bool alone = true, needs = o->state & SHM_OBSERVER_NEEDS_KEY, needs_alone = needs;
    if (o->kind != SHM_OBSERVER_WAITS)
        return true;
    while ((alone || needs_alone) &&
        (other = shm_observe_next(tx->region, shard, o->db, o->position, other))) {
        if (other == o || other->kind != SHM_OBSERVER_WAITS)
            continue;
        alone = false;
        needs_alone &= !(other->state & SHM_OBSERVER_NEEDS_KEY);
    }
    /* 0 stays 0: an earlier version did not count its observers. */
    return (!alone || (by < 0 && s->awaited == 0) ||
               shm_tx_set32(tx, &s->awaited, s->awaited + (uint32_t)by)) &&
        (!needs_alone || (by < 0 && s->awaited_needed == 0) ||
            shm_tx_set32(tx, &s->awaited_needed, s->awaited_needed + (uint32_t)by));
}

static bool
make_chains(struct shm_tx *tx, unsigned shard)
{
    struct shm_shard_sh *s = &tx->region->shards[shard];
    shm_off off = shm_tx_alloc(tx, shard, sizeof(struct observers_sh));
    if (!off)
        return false;
    struct observers_sh *all = shm_at(tx->region, off);
    memset(all, 0, sizeof *all);
    all->magic = OBSERVERS_MAGIC;
    return shm_tx_set64(tx, &s->observers, off) && shm_tx_set32(tx, &s->awaited, 0) &&
        shm_tx_set32(tx, &s->awaited_needed, 0);
}

static struct shm_observer_sh *
add_observer(struct shm_tx *tx, unsigned shard, const struct shm_observer_sh *like,
    const char *what, size_t len)
{
    struct shm_region *r = tx->region;
    uint32_t *count = &r->locks[shard].observers;
    if (!r->shards[shard].observers && !make_chains(tx, shard))
        return NULL;
    struct chain_sh *chain = &observers_of(r, shard)->chain[chain_of(like->position)];
    shm_off off = shm_tx_alloc(tx, shard, sizeof *like);
    if (!off)
        return NULL;
    struct shm_observer_sh *o = shm_at(r, off);
    *o = *like;
    o->next = o->kind == SHM_OBSERVER_WATCHES ? chain->first : 0;
    o->prev = o->kind == SHM_OBSERVER_WATCHES ? 0 : chain->last;
    struct shm_observer_sh *next = observer_at(r, o->next), *prev = observer_at(r, o->prev);
    o->what = (struct shm_blob_sh){0};
    if (len > 0 && !shm_blob_create(tx, shard, &o->what, what, len))
        return NULL;
    bool linked = shm_tx_set64(tx, prev ? &prev->next : &chain->first, off) &&
        shm_tx_set64(tx, next ? &next->prev : &chain->last, off) &&
        shm_tx_set32(tx, count, *count + 1);
    return linked && count_awaited(tx, shard, o, 1) ? o : NULL;
}

/* No database pays for observers. */
struct shm_observer_sh *
shm_observe_add(struct shm_tx *tx, unsigned shard, const struct shm_observer_sh *like,
    const char *what, size_t len)
{
    unsigned payer = shm_account_pay(tx, SHM_PAYER_NONE);
    struct shm_observer_sh *o = add_observer(tx, shard, like, what, len);
    shm_account_pay(tx, payer);
    return o;
}

static bool
is_in_queue_of(
    const struct shm_region *r, const struct shm_observer_sh *p, const struct shm_observer_sh *o)
{
    return p->position == o->position && p->db == o->db && p->kind == o->kind &&
        shm_observe_lives(r, p);
}

/* The first record in the queue of `o` with a higher rank; `o`, the chain's last, if there is none. */
static struct shm_observer_sh *
first_higher(const struct shm_region *r, struct shm_observer_sh *o, shm_observe_rank_fn *rank,
    struct shm_observer_sh *near)
{
    int64_t own = rank(r, o);
    struct shm_observer_sh *higher = near ? near : o;
    while (higher != o && !(is_in_queue_of(r, higher, o) && rank(r, higher) > own)) {
        higher = observer_at(r, higher->next);
        xassert(higher);
    }
    for (struct shm_observer_sh *p = higher; (p = observer_at(r, p->prev));) {
        if (!is_in_queue_of(r, p, o))
            continue;
        if (rank(r, p) <= own)
            break;
        higher = p;
    }
    return higher;
}

struct shm_observer_sh *
shm_observe_sort_last(struct shm_tx *tx, unsigned shard, uint64_t position,
    shm_observe_rank_fn *rank, struct shm_observer_sh *near)
{
    const struct shm_region *r = tx->region;
    struct chain_sh *chain = &observers_of(r, shard)->chain[chain_of(position)];
    shm_off off = chain->last;
    struct shm_observer_sh *o = shm_at(r, off), *next = first_higher(r, o, rank, near);
    if (next == o)
        return o;
    struct shm_observer_sh *last = shm_at(r, o->prev), *prev = observer_at(r, next->prev);
    bool moved = shm_tx_set64(tx, &chain->last, o->prev) && shm_tx_set64(tx, &last->next, 0) &&
        shm_tx_set64(tx, &o->prev, next->prev) && shm_tx_set64(tx, &o->next, shm_off_of(r, next)) &&
        shm_tx_set64(tx, prev ? &prev->next : &chain->first, off) &&
        shm_tx_set64(tx, &next->prev, off);
    return moved ? o : NULL;
}

static bool
remove_observer(struct shm_tx *tx, unsigned shard, struct shm_observer_sh *o)
{
    struct shm_region *r = tx->region;
    uint32_t *count = &r->locks[shard].observers;
    struct chain_sh *chain = &observers_of(r, shard)->chain[chain_of(o->position)];
    struct shm_observer_sh *next = observer_at(r, o->next), *prev = observer_at(r, o->prev);
    if (!count_awaited(tx, shard, o, -1) ||
        !shm_tx_set64(tx, prev ? &prev->next : &chain->first, o->next) ||
        !shm_tx_set64(tx, next ? &next->prev : &chain->last, o->prev) ||
        (o->what.root && !shm_blob_free(tx, shard, &o->what)) ||
        !shm_tx_set32(tx, count, *count - 1))
        return false;
    shm_tx_free(tx, shm_off_of(r, o));
    if (*count > 0)
        return true;
    shm_tx_free(tx, r->shards[shard].observers);
    return shm_tx_set64(tx, &r->shards[shard].observers, 0);
}

bool
shm_observe_remove(struct shm_tx *tx, unsigned shard, struct shm_observer_sh *o)
{
    unsigned payer = shm_account_pay(tx, SHM_PAYER_NONE);
    bool ok = remove_observer(tx, shard, o);
    shm_account_pay(tx, payer);
    return ok;
}

static bool
is_spared(const struct shm_observer_sh *o, const uint32_t *spared)
{
    return spared && o->kind == SHM_OBSERVER_WATCHES && (o->state & SHM_OBSERVER_LASTS) &&
        o->generation >= spared[o->slot];
}

bool
shm_observe_sweep(struct shm_tx *tx, unsigned shard, const uint32_t *spared)
{
    unsigned removed = 0;
    struct shm_observer_sh *o = shm_observe_next_of_all(tx->region, shard, NULL), *next;
    for (; o && removed < SWEEP_MOST; o = next) {
        next = shm_observe_next_of_all(tx->region, shard, o);
        if (shm_observe_lives(tx->region, o) || is_spared(o, spared))
            continue;
        if (!shm_observe_remove(tx, shard, o))
            return false;
        removed++;
    }
    return o != NULL;
}

/* ---- the region check ------------------------------------------------------------------------- */

/* Returns the number of records in the chain. */
static uint32_t
check_chain(const struct shm_region *r, unsigned shard, const struct chain_sh *chain,
    unsigned number, const struct shm_observe_check *k)
{
    uint32_t n = 0;
    uint64_t before = 0;
    for (uint64_t off = chain->first; off; n++) {
        const struct shm_observer_sh *o = k->reach(k->arg, off, sizeof *o, "observer");
        if (!o)
            return n;
        if (o->prev != before || chain_of(o->position) != number ||
            shm_region_shard(r, o->position) != shard) {
            shm_check_fault(k->result, "shard %u: the observer at %lx is out of place", shard,
                (unsigned long)off);
            return n;
        }
        if (o->what.root && !k->ref(k->arg, SHM_REF_BLOB, 0, &o->what))
            return n;
        before = off;
        off = o->next;
    }
    if (chain->last != before)
        shm_check_fault(k->result, "shard %u: a chain of observers ends at the wrong entry", shard);
    return n;
}

void
shm_observe_check(const struct shm_region *r, unsigned shard, const struct shm_observe_check *k)
{
    uint64_t off = r->shards[shard].observers;
    const struct observers_sh *all = off ? k->reach(k->arg, off, sizeof *all, "chains of observers")
                                         : NULL;
    uint32_t n = 0;
    for (unsigned i = 0; all && i < CHAINS; i++)
        n += check_chain(r, shard, &all->chain[i], i, k);
    if ((off != 0) != (n != 0) || n != r->locks[shard].observers)
        shm_check_fault(k->result, "shard %u: its lock counts %u observers, it has %u", shard,
            r->locks[shard].observers, n);
}
