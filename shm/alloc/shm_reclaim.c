/* shm_reclaim.c - taking detached trees and blobs apart, a bounded number of blocks a step (see shm_reclaim.h).
 *
 * The list is a stack threaded through the things themselves. A node puts its children on the stack and is freed; a
 * segment, a sequence's node or an index of leaves is emptied from its end, a few blocks a step, and freed when it is empty.
 *
 * Process: who unlinks (push, recycle), housekeeper (step). Locks: the shard's. Crash: class T.
 */
#include "shm/alloc/shm_reclaim.h"

#include <limits.h>

#include "shm/alloc/shm_account.h"
#include "shm/alloc/shm_alloc.h"
#include "shm/alloc/shm_own.h"
#include "shm/index/shm_blob.h"
#include "shm/index/shm_seq.h"
#include "shm/index/shm_table.h"

#define CHEAP_ENTRIES 32u /* of a tree that is freed at once, */
#define CHEAP_FREED 128u  /* by a transaction that has freed fewer blocks than this */

static shm_entry_free_fn *value_free;

void
shm_reclaim_set_entry_free(shm_entry_free_fn *fn)
{
    value_free = fn;
}

bool
shm_reclaim_push(struct shm_tx *tx, unsigned shard, shm_off thing)
{
    struct shm_shard_sh *s = &tx->region->shards[shard];
    struct shm_reclaimable_sh *t = shm_at(tx->region, thing);
    xassert(t->magic == SHM_SEGMENT_MAGIC || t->magic == SHM_NODE_MAGIC || t->magic == SHM_INDEX_MAGIC ||
        t->magic == SHM_SEQ_MAGIC);
    xassert_debug(tx->region->span_metas[shm_span_of(tx->region, thing)].owner == shard);
    uint64_t account = shm_account_number(tx->region, shard, tx->payer);
    shm_own_count_unlinked(tx, shard, thing);
    return shm_tx_set64(tx, &t->next_reclaim, account << SHM_RECLAIM_ACCOUNT_SHIFT | s->reclaim_head) &&
        shm_tx_set64(tx, &s->reclaim_head, thing);
}

bool
shm_reclaim_expect(struct shm_tx *tx, unsigned shard, uint64_t bytes)
{
    uint64_t *sum = &tx->region->shards[shard].unlinked_bytes;
    return shm_tx_set64(tx, sum, *sum + bytes) && shm_account_leave(tx, shard, bytes);
}

uint64_t
shm_reclaim_expected(const struct shm_region *r)
{
    uint64_t sum = 0;
    for (unsigned i = 0; i <= shm_region_common(r); i++)
        sum += *(const volatile uint64_t *)&r->shards[i].unlinked_bytes;
    return sum;
}

bool
shm_reclaim_has_unlinked(const struct shm_region *r)
{
    for (unsigned i = 0; i <= shm_region_common(r); i++) {
        const volatile struct shm_shard_sh *s = &r->shards[i];
        if (s->reclaim_head || s->unlinked_bytes) /* a running step has taken its item off the list */
            return true;
    }
    return false;
}

bool
shm_reclaim_is_under_way(const struct shm_region *r)
{
    if (shm_reclaim_has_unlinked(r))
        return true;
    uint64_t last = atomic_load(&r->header->quarantined);
    return last != 0 && last >= atomic_load(&r->header->audited);
}

bool
shm_entry_free(struct shm_tx *tx, unsigned shard, struct shm_entry_sh *e)
{
    return (!value_free || value_free(tx, shard, e)) && shm_entry_free_shell(tx, shard, e);
}

bool
shm_entry_free_shell(struct shm_tx *tx, unsigned shard, struct shm_entry_sh *e)
{
    if (e->flags & SHM_ENTRY_KEYBLOB) {
        struct shm_blob_sh key = shm_entry_key_blob(e);
        if (!shm_blob_free(tx, shard, &key))
            return false;
    }
    shm_tx_free(tx, shm_off_of(tx->region, e));
    return true;
}

bool
shm_reclaim_is_cheap(const struct shm_tx *tx, shm_off root)
{
    const struct shm_segment_sh *s = shm_at(tx->region, root);
    return s->magic == SHM_SEGMENT_MAGIC && s->count <= CHEAP_ENTRIES && tx->nfreed < CHEAP_FREED;
}

bool
shm_reclaim_now(struct shm_tx *tx, unsigned shard, shm_off root)
{
    struct shm_segment_sh *s = shm_at(tx->region, root);
    xassert(s->magic == SHM_SEGMENT_MAGIC);
    for (unsigned b = 0; b < s->buckets; b++) {
        for (unsigned i = 0; i < SHM_BUCKET_SLOTS; i++) {
            uint64_t slot = s->bucket[b].slot[i];
            if (slot && !shm_entry_free(tx, shard, shm_at(tx->region, slot << 16 >> 16)))
                return false;
        }
    }
    shm_tx_free(tx, root);
    return true;
}

/* Each takes the thing that was just popped; what is not done yet is pushed again. */

static bool
step_node(struct shm_tx *tx, unsigned shard, struct shm_node_sh *node, unsigned *blocks)
{
    uint64_t last = 0;
    for (unsigned i = 0; i < SHM_NODE_CHILDREN; i++) {
        uint64_t word = node->child[i];
        if (word == last)
            continue;
        last = word;
        if (!shm_reclaim_push(tx, shard, shm_table_off(word)))
            return false;
    }
    shm_tx_free_run(tx, shm_off_of(tx->region, node), sizeof *node);
    *blocks -= *blocks ? 1 : 0;
    return true;
}

static bool
step_segment(struct shm_tx *tx, unsigned shard, struct shm_segment_sh *s, unsigned *blocks)
{
    for (unsigned b = 0; b < s->buckets; b++) {
        for (unsigned i = 0; i < SHM_BUCKET_SLOTS; i++) {
            uint64_t slot = s->bucket[b].slot[i];
            if (!slot)
                continue;
            if (*blocks == 0)
                return shm_reclaim_push(tx, shard, shm_off_of(tx->region, s));
            --*blocks;
            if (!shm_entry_free(tx, shard, shm_at(tx->region, slot << 16 >> 16)) ||
                !shm_tx_set64(tx, (uint64_t *)(void *)&s->bucket[b].slot[i], 0))
                return false;
        }
    }
    shm_tx_free(tx, shm_off_of(tx->region, s));
    return true;
}

static bool
step_index(struct shm_tx *tx, unsigned shard, struct shm_index_sh *x, unsigned *blocks)
{
    for (unsigned i = 0, room = shm_index_room(tx->region, x); i < room; i++) {
        if (!x->child[i])
            continue;
        if (*blocks == 0)
            return shm_reclaim_push(tx, shard, shm_off_of(tx->region, x));
        --*blocks;
        if (x->level > 1) {
            if (!shm_reclaim_push(tx, shard, x->child[i]))
                return false;
        } else {
            shm_tx_free(tx, x->child[i]);
        }
        if (!shm_tx_set64(tx, &x->child[i], 0))
            return false;
    }
    shm_tx_free(tx, shm_off_of(tx->region, x));
    return true;
}

static bool
step_sequence(struct shm_tx *tx, unsigned shard, struct shm_seq_node_sh *node, unsigned *blocks)
{
    while (node->n > 0) {
        const size_t before = tx->nfreed;
        if (*blocks == 0)
            return shm_reclaim_push(tx, shard, shm_off_of(tx->region, node));
        shm_off last = shm_seq_children(node)[node->n - 1];
        if (!(node->level > 1 ? shm_reclaim_push(tx, shard, last) : shm_seq_leaf_free(tx, shard, shm_at(tx->region, last))) ||
            !shm_tx_set16(tx, &node->n, node->n - 1))
            return false;
        const size_t cost = tx->nfreed > before ? tx->nfreed - before : 1; /* with a leaf's blobs */
        *blocks -= cost < *blocks ? (unsigned)cost : *blocks;
    }
    shm_tx_free(tx, shm_off_of(tx->region, node));
    return true;
}

/* So much of what one of the shard's sums tells is freed; behind the last of the list nothing is left of it. */
static bool
count_off(struct shm_tx *tx, const struct shm_shard_sh *s, uint64_t *sum, uint64_t before, uint64_t freed)
{
    uint64_t now = s->reclaim_head && before > freed ? before - freed : 0;
    return now == *sum || shm_tx_set64(tx, sum, now);
}

/* In regions of 0.6.0 and earlier, kept_bytes may outlast the keeps.
 * What an ended snapshot had for itself is not the data's until it is freed; what was unlinked is not even then. Nobody knows of which
 * of the two a block was, so it is taken off one: both sums together fall by what was freed. What was freed may have unlinked more, which
 * the sum has already: `unlinked` is what it was before. */
static bool
count_freed(struct shm_tx *tx, struct shm_shard_sh *s, size_t freed_before, uint64_t unlinked)
{
    uint64_t freed = 0, kept = s->keeps ? 0 : s->kept_bytes;
    if (kept == 0 && unlinked == 0 && s->unlinked_bytes == 0)
        return true;
    for (size_t i = freed_before; i < tx->nfreed; i++)
        freed += shm_block_size(tx->region, tx->freed[i]);
    return (kept == 0 || count_off(tx, s, &s->kept_bytes, kept, freed)) &&
        count_off(tx, s, &s->unlinked_bytes, unlinked, freed > kept ? freed - kept : 0);
}

static bool
step_item(struct shm_tx *tx, unsigned shard, struct shm_reclaimable_sh *t, unsigned *blocks)
{
    return t->magic == SHM_NODE_MAGIC   ? step_node(tx, shard, (void *)t, blocks)
        : t->magic == SHM_SEGMENT_MAGIC ? step_segment(tx, shard, (void *)t, blocks)
        : t->magic == SHM_SEQ_MAGIC     ? step_sequence(tx, shard, (void *)t, blocks)
                                        : step_index(tx, shard, (void *)t, blocks);
}

bool
shm_reclaim_step(struct shm_tx *tx, unsigned shard, unsigned blocks)
{
    struct shm_shard_sh *s = &tx->region->shards[shard];
    size_t freed = tx->nfreed;
    uint64_t unlinked = s->unlinked_bytes;
    while (s->reclaim_head && blocks > 0 && tx->want == SHM_WANT_NOTHING) {
        struct shm_reclaimable_sh *t = shm_at(tx->region, s->reclaim_head);
        shm_account_pay(tx, shm_payer_of_remains(shm_reclaim_account(t)));
        if (!shm_tx_set64(tx, &s->reclaim_head, shm_reclaim_next(t)) || !step_item(tx, shard, t, &blocks))
            return true;
    }
    return !count_freed(tx, s, freed, unlinked) || s->reclaim_head != 0;
}

/* ---- what a transaction has made and unlinked itself ---- */

static bool
link_item(struct shm_tx *tx, shm_off item, shm_off next)
{
    struct shm_reclaimable_sh *t = shm_at(tx->region, item);
    return shm_tx_set64(tx, &t->next_reclaim, (uint64_t)shm_reclaim_account(t) << SHM_RECLAIM_ACCOUNT_SHIFT | next);
}

/* Takes the first own item off the list and frees it; its children join the list. The older items in front of it go to *aside. */
static bool
recycle_item(struct shm_tx *tx, unsigned shard, shm_off *aside)
{
    struct shm_shard_sh *s = &tx->region->shards[shard];
    while (s->reclaim_head) {
        const shm_off item = s->reclaim_head;
        struct shm_reclaimable_sh *t = shm_at(tx->region, item);
        unsigned blocks = UINT_MAX;
        if (!shm_tx_set64(tx, &s->reclaim_head, shm_reclaim_next(t)))
            return false;
        if (shm_own_is(tx, item)) {
            shm_account_pay(tx, shm_payer_of_remains(shm_reclaim_account(t)));
            /* behind a savepoint, a step would note each slot of a segment */
            return t->magic == SHM_SEGMENT_MAGIC ? shm_reclaim_now(tx, shard, item) : step_item(tx, shard, t, &blocks);
        }
        if (!link_item(tx, item, *aside))
            return false;
        *aside = item;
    }
    return true;
}

static bool
recycle_shard(struct shm_tx *tx, unsigned shard)
{
    struct shm_shard_sh *s = &tx->region->shards[shard];
    const size_t freed = tx->nfreed;
    const uint64_t unlinked = s->unlinked_bytes;
    shm_off aside = 0;
    while (shm_own_take_unlinked(tx, shard))
        if (!recycle_item(tx, shard, &aside))
            return false;
    for (shm_off next; aside; aside = next) {
        next = shm_reclaim_next(shm_at(tx->region, aside));
        if (!link_item(tx, aside, s->reclaim_head) || !shm_tx_set64(tx, &s->reclaim_head, aside))
            return false;
    }
    return tx->nfreed == freed || count_freed(tx, s, freed, unlinked);
}

bool
shm_reclaim_recycle(struct shm_tx *tx)
{
    const unsigned payer = tx->payer;
    bool ok = tx->want == SHM_WANT_NOTHING;
    xassert(tx->active && tx->recycles && !tx->bare);
    for (unsigned i = 0; ok && shm_own_has_unlinked(tx); i++) {
        xassert(i < tx->nlocked && tx->locked[i] <= shm_region_common(tx->region));
        ok = recycle_shard(tx, tx->locked[i]);
    }
    shm_account_pay(tx, payer);
    ok = ok && shm_alloc_reuse_fresh(tx, tx->nfreed_seen);
    tx->nfreed_seen = tx->nfreed;
    return ok;
}
