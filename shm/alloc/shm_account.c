/* shm_account.c - see shm_account.h.
 *
 * The allocator knows nothing of accounts. A transaction already sums what it allocates in each
 * shard (used_delta) and lists what it frees. When the payer changes, and at the commit, the payer
 * is charged with the part of both that nobody was charged with yet; tx->marks records that part.
 */
#include "shm/alloc/shm_account.h"

_Static_assert(SHM_DATABASES_MAX + 1 < SHM_PAYER_REMAINS, "a payer has 16 bits");

static struct shm_accounts_sh *
first_block(const struct shm_region *r, unsigned shard)
{
    return shm_at(r, r->shards[shard].db_bytes);
}

struct shm_account_sh *
shm_account_row(const struct shm_region *r, unsigned shard, unsigned row)
{
    struct shm_accounts_sh *block = first_block(r, shard);
    xassert(shm_account_any(r, shard) && row < r->databases);
    for (; row >= SHM_ACCOUNTS_PER_BLOCK; row -= SHM_ACCOUNTS_PER_BLOCK)
        block = shm_at(r, block->next);
    return &block->row[row];
}

unsigned
shm_account_number(const struct shm_region *r, unsigned shard, unsigned payer)
{
    if (payer == SHM_PAYER_NONE || !shm_account_any(r, shard))
        return 0;
    if (payer & SHM_PAYER_REMAINS)
        return payer & ~SHM_PAYER_REMAINS;
    return payer <= r->databases ? (unsigned)shm_account_row(r, shard, payer - 1)->number : 0;
}

/* ---- reading without the lock ---------------------------------------------------------------- */

/* NULL: the shard has no accounts. A block is not used again while the shard refers to it, so the
 * second load of that word proves that `next` was an offset. */
static const volatile struct shm_account_sh *
peek_row(const struct shm_region *r, unsigned shard, uint64_t row)
{
    const volatile uint64_t *word = &r->shards[shard].db_bytes;
    uint64_t first = *word, off = first;
    atomic_thread_fence(memory_order_acquire); /* pairs with the fence in shm_account_open */
    if (row >= r->databases)
        return NULL;
    for (; off && row >= SHM_ACCOUNTS_PER_BLOCK; row -= SHM_ACCOUNTS_PER_BLOCK) {
        off = ((const volatile struct shm_accounts_sh *)shm_at(r, off))->next;
        atomic_thread_fence(memory_order_acquire); /* `next`, then the second load */
        if (*word != first)
            return NULL;
    }
    return off ? &((const volatile struct shm_accounts_sh *)shm_at(r, off))->row[row] : NULL;
}

uint64_t
shm_account_live(const struct shm_region *r, unsigned db)
{
    uint64_t sum = 0;
    for (unsigned shard = 0; shard < r->nshards; shard++) {
        const volatile struct shm_account_sh *row = peek_row(r, shard, db);
        row = row ? peek_row(r, shard, row->number - 1) : NULL;
        int64_t live = row ? row->live : 0;
        sum += live > 0 ? (uint64_t)live : 0;
    }
    return sum;
}

/* ---- charging -------------------------------------------------------------------------------- */

static bool
set_live(struct shm_tx *tx, struct shm_account_sh *account, int64_t live)
{
    return account->live == live || shm_tx_write(tx, &account->live, &live, sizeof live);
}

static bool
set_estimated(struct shm_tx *tx, unsigned shard, bool is)
{
    struct shm_accounts_sh *first = first_block(tx->region, shard);
    return first->estimated == is || shm_tx_set64(tx, &first->estimated, is);
}

/* The transaction has changed the shard's bytes by `net` in all. This charges the payer with the
 * part that is not charged yet. */
static bool
charge_shard(struct shm_tx *tx, unsigned shard, int64_t net)
{
    int64_t delta = net - tx->marks[shard].charged;
    unsigned number = shm_account_number(tx->region, shard, tx->payer);
    tx->marks[shard].charged = net;
    if (delta == 0 || number == 0)
        return true;
    struct shm_account_sh *account = shm_account_row(tx->region, shard, number - 1);
    if (!shm_tx_set64(tx, &account->bytes, account->bytes + (uint64_t)delta))
        return false;
    if (tx->payer & SHM_PAYER_REMAINS)
        return set_estimated(tx, shard, true);
    tx->live_grown += delta > 0 ? (uint64_t)delta : 0;
    return set_live(tx, account, account->live + delta);
}

/* Adds the blocks that were freed since the last time to their shards' marks. */
static void
mark_freed(struct shm_tx *tx)
{
    const struct shm_region *r = tx->region;
    for (; tx->nfreed_marked < tx->nfreed; tx->nfreed_marked++) {
        shm_off block = tx->freed[tx->nfreed_marked];
        unsigned shard = r->span_metas[shm_span_of(r, block)].owner;
        if (shm_account_any(r, shard))
            tx->marks[shard].freed += (int64_t)shm_block_size(r, block);
    }
}

static bool
holds_accounts(const struct shm_tx *tx, unsigned i)
{
    return tx->locked[i] < tx->region->nshards && shm_account_any(tx->region, tx->locked[i]);
}

void
shm_account_charge(struct shm_tx *tx)
{
    if (!tx->active || (tx->nfreed == 0 && !tx->resized))
        return;
    for (unsigned i = 0; i < tx->nlocked; i++) {
        unsigned shard = tx->locked[i];
        if (!holds_accounts(tx, i))
            continue;
        mark_freed(tx);
        if (!charge_shard(tx, shard, tx->used_delta[shard] - tx->marks[shard].freed))
            return;
    }
}

bool
shm_account_is_settled(const struct shm_region *r, unsigned shard)
{
    const volatile struct shm_shard_sh *s = &r->shards[shard];
    return s->reclaim_head == 0 && s->keeps == 0;
}

/* Replaces the estimates by exact sums, once nothing waits to be freed or saved. */
static bool
correct_live(struct shm_tx *tx, unsigned shard)
{
    const struct shm_region *r = tx->region;
    if (!first_block(r, shard)->estimated || !shm_account_is_settled(r, shard))
        return true;
    struct shm_account_sh *account = NULL;
    for (unsigned row = 0; row < r->databases; row++) {
        account = row % SHM_ACCOUNTS_PER_BLOCK ? account + 1 : shm_account_row(r, shard, row);
        if (!set_live(tx, account, (int64_t)account->bytes))
            return false;
    }
    return set_estimated(tx, shard, false);
}

bool
shm_account_commit(struct shm_tx *tx, unsigned shard)
{
    bool ok = charge_shard(tx, shard, tx->used_delta[shard]) && correct_live(tx, shard);
    tx->marks[shard] = (struct shm_account_mark){0};
    tx->nfreed_marked = 0;
    return ok;
}

void
shm_account_forget(struct shm_tx *tx)
{
    for (unsigned i = 0; i < tx->nlocked && tx->locked[i] < tx->region->nshards; i++)
        tx->marks[tx->locked[i]] = (struct shm_account_mark){0};
    tx->nfreed_marked = 0;
}

void
shm_account_rewind(struct shm_tx *tx)
{
    shm_account_forget(tx);
    for (unsigned i = 0; i < tx->nlocked; i++) {
        unsigned shard = tx->locked[i];
        if (!holds_accounts(tx, i))
            continue;
        mark_freed(tx);
        tx->marks[shard].charged = tx->used_delta[shard] - tx->marks[shard].freed;
    }
}

/* ---- data that leave a database -------------------------------------------------------------- */

bool
shm_account_leave(struct shm_tx *tx, unsigned shard, uint64_t bytes)
{
    unsigned number = shm_account_number(tx->region, shard, tx->payer);
    if (number == 0 || (tx->payer & SHM_PAYER_REMAINS))
        return true; /* remains were subtracted before */
    struct shm_account_sh *account = shm_account_row(tx->region, shard, number - 1);
    tx->resized = true; /* so that the commit corrects the estimate if it can */
    return set_live(tx, account, account->live - (int64_t)bytes) && set_estimated(tx, shard, true);
}

bool
shm_account_flush(struct shm_tx *tx, unsigned shard, unsigned db)
{
    unsigned number = shm_account_number(tx->region, shard, shm_payer_of_db(db));
    if (number == 0)
        return true;
    shm_account_charge(tx);
    tx->resized = true; /* as in shm_account_leave */
    return set_live(tx, shm_account_row(tx->region, shard, number - 1), 0) &&
        set_estimated(tx, shard, true);
}

bool
shm_account_swap(struct shm_tx *tx, unsigned shard, unsigned a, unsigned b)
{
    if (!shm_account_any(tx->region, shard))
        return true;
    shm_account_pay(tx, SHM_PAYER_NONE); /* earlier commands of the transaction pay first */
    uint64_t *of_a = &shm_account_row(tx->region, shard, a)->number, was = *of_a;
    uint64_t *of_b = &shm_account_row(tx->region, shard, b)->number;
    return shm_tx_set64(tx, of_a, *of_b) && shm_tx_set64(tx, of_b, was);
}

/* ---- opening and closing --------------------------------------------------------------------- */

/* A block with the rows from `first` on. 0: tx->want. */
static shm_off
new_block(struct shm_tx *tx, unsigned shard, unsigned first, const uint64_t *bytes)
{
    unsigned left = tx->region->databases - first;
    unsigned rows = left < SHM_ACCOUNTS_PER_BLOCK ? left : SHM_ACCOUNTS_PER_BLOCK;
    shm_off off = shm_tx_alloc(
        tx, shard, sizeof(struct shm_accounts_sh) + rows * sizeof(struct shm_account_sh));
    if (!off)
        return 0;
    struct shm_accounts_sh *block = shm_at(tx->region, off); /* fresh: it needs no notes */
    block->next = block->estimated = 0;
    for (unsigned i = 0, db = first; i < rows; i++, db++)
        block->row[i] = (struct shm_account_sh){
            .bytes = bytes[db], .live = (int64_t)bytes[db], .number = db + 1};
    return off;
}

bool
shm_account_open(struct shm_tx *tx, unsigned shard, const uint64_t *bytes)
{
    struct shm_shard_sh *s = &tx->region->shards[shard];
    uint64_t first = 0, *link = &first;
    xassert(s->db_bytes == 0 && s->keeps == 0 && !shm_tx_has_changed(tx));
    shm_account_pay(tx, SHM_PAYER_NONE);
    for (unsigned db = 0; db < tx->region->databases; db += SHM_ACCOUNTS_PER_BLOCK) {
        *link = new_block(tx, shard, db, bytes);
        if (*link == 0)
            return false;
        link = &((struct shm_accounts_sh *)shm_at(tx->region, *link))->next;
    }
    atomic_thread_fence(memory_order_release); /* pairs with the first fence in peek_row */
    return shm_tx_set64(tx, &s->db_bytes, first);
}

bool
shm_account_close(struct shm_tx *tx, unsigned shard)
{
    struct shm_shard_sh *s = &tx->region->shards[shard];
    xassert(shm_account_is_settled(tx->region, shard) && !shm_tx_has_changed(tx));
    for (shm_off off = s->db_bytes; off;) {
        shm_tx_free(tx, off);
        off = ((const struct shm_accounts_sh *)shm_at(tx->region, off))->next;
    }
    return shm_tx_set64(tx, &s->db_bytes, 0);
}
