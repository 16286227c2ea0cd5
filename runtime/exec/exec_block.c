/* exec_block.c - see exec_block.h. */
#include "runtime/exec/exec_block.h"

#include "lib/base/apart.h"
#include "runtime/exec/exec_keys.h"
#include "runtime/exec/exec_tx.h"
#include "runtime/long/exec_offload.h"
#include "runtime/long/long_read.h"
#include "runtime/long/stored.h"
#include "runtime/memory/cold.h"
#include "runtime/value/type_cold.h"
#include "runtime/watch/cached.h"
#include "shm/alloc/shm_reclaim.h"

void
exec_block_init(struct exec_block *b, struct cmd *outer)
{
    *b = (struct exec_block){.outer = outer};
    outer->effect_given = true; /* the inner commands give their own effects */
    outer->runs_others = true;
    outer->engine->exec.blocks += !outer->inside;
}

bool
exec_block_expect_next(struct exec_block *b, struct cmd *c)
{
    c->engine = b->outer->engine;
    if (!exec_find_keys(c, 0))
        return false;
    exec_add_shards(c, b->shards);
    if (c->nkeys == 0 && (c->row->flags & (CMD_WRITE | CMD_READONLY))) /* it may use any shard */
        for (unsigned i = 0; i < c->engine->region->nshards; i++)
            b->shards[i / 64] |= 1ull << (i % 64);
    return true;
}

bool
exec_block_expect(
    struct exec_block *b, const struct command_row *row, int argc, const struct resp_arg *argv)
{
    return exec_block_expect_next(b, &(struct cmd){.row = row, .argc = argc, .argv = argv});
}

/* False: the block needs a transaction, or cannot continue (tx->want). */
static bool
enter_with_marks(struct cmd *outer, const uint16_t *ids, unsigned n)
{
    struct shm_tx *tx = outer->tx;
    exec_tx_enter(outer->engine, ids, n);
    if (tx->want == SHM_WANT_NOTHING && long_read_begin_block(outer))
        return true;
    if (tx->want == SHM_WANT_NOTHING)
        shm_tx_leave_read(tx);
    return false;
}

bool
exec_block_enter(struct exec_block *b)
{
    struct engine *e = b->outer->engine;
    uint16_t ids[SHM_SHARDS_MAX];
    unsigned n = exec_list_shards(b->shards, e->exec.more_shards, ids);
    if (n == 0)
        return true;
    if (e->exec.reads_long && long_read_suits_block(b->outer) && enter_with_marks(b->outer, ids, n))
        return true;
    if (e->tx.want != SHM_WANT_NOTHING || !(e->tx.active || exec_tx_begin(e)))
        return false;
    exec_tx_enter(e, ids, n);
    return e->tx.want == SHM_WANT_NOTHING;
}

/* Runs c if it is a long command that builds a value from other keys. The block begins its
 * transaction when that value is complete (stored.h). False: c is no such command, and has not
 * run. */
static bool
run_apart(struct cmd *c)
{
    uint64_t elements = c->row->stores && c->row->touches ? c->row->touches(c) : 0;
    if (elements < EXEC_LONG_ELEMENTS || !stored_can_defer_tx(c, elements))
        return false;
    if (stored_enter(c))
        c->row->run(c);
    stored_built(c->engine);
    stored_leave(c);
    return true;
}

static bool
only_reads(const struct cmd *c)
{
    const uint64_t flags = c->row->flags,
                   changes = CMD_WRITE | CMD_IN_TX | CMD_MAY_REPLICATE | CMD_READS_FIRST;
    return c->reads_only || ((flags & (CMD_READONLY | CMD_REPLIES_ONLY)) && !(flags & changes));
}

static inline void
run_locked(struct exec_block *b, struct cmd *c)
{
    if (b->refuses && (b->refused = b->refuses(b, c)))
        return;
    if (!exec_offload(c))
        c->row->run(c);
}

/* Runs c in a block that began with marks, and releases its locks between steps until its first
 * change. */
static APART void
run_marked(struct exec_block *b, struct cmd *c)
{
    const struct shm_tx *tx = c->tx;
    shm_region_rest(tx->region);
    /* another client may have changed such a key since the block read its clock */
    if (!long_read_covers(c)) {
        long_read_retry_locked(c);
        return;
    }
    if (!tx->reading || only_reads(c)) {
        run_locked(b, c);
        return;
    }
    if (!run_apart(c) && exec_tx_change(c, b->shards))
        run_locked(b, c);
    /* A marked key has expired, or a copy has no room: with marks that may happen at every try. */
    if (tx->want != SHM_WANT_NOTHING && tx->want != SHM_WANT_SHARDS)
        long_read_retry_locked(c);
}

/* The command may use the memory of what earlier ones have made and deleted again. The commit and
 * the housekeeper free what the last one deletes. */
static inline void
run_recycling(struct exec_block *b, struct cmd *c)
{
    struct shm_tx *tx = c->tx;
    const bool recycled = tx->recycles;
    tx->recycles = !tx->bare;
    if (!tx->recycles || !tx->active || tx->nclaims == 0 || shm_reclaim_recycle(tx)) {
        if (__builtin_expect(c->engine->exec.long_reads, 0))
            run_marked(b, c);
        else
            run_locked(b, c);
    }
    tx->recycles = recycled;
}

bool
exec_block_run(struct exec_block *b, struct cmd *c)
{
    struct shm_tx *tx = b->outer->tx;
    b->refused = NULL;
    c->session = b->outer->session;
    c->engine = b->outer->engine;
    c->tx = tx;
    c->db = c->session->db;
    c->time_ms = cmd_now(b->outer);
    c->inside = true;
    if (c->session->flags & SESSION_TRACKING) {
        cached_note_declared(c, b->outer);
        c->nkeys = 0; /* the outer command's keys have overwritten c's */
    }
    if (c->nkeys == 0 && !exec_find_keys(c, 0)) {
        tx->want = SHM_WANT_HEAP;
        return false;
    }
    if (c->session->flags & SESSION_TRACKING)
        cached_note(c);
    tx->urgent = !(c->row->flags & CMD_DENYOOM);
    run_recycling(b, c);
    if (__builtin_expect(type_cold.news, 0)) {
        cold_after_read(c);
        if (type_cold_has_failed()) /* the outer command is undone, and gets the error */
            tx->want = SHM_WANT_HEAP;
    }
    if (tx->want != SHM_WANT_NOTHING)
        return false;
    exec_tx_effect(c);
    b->outer->dirty += c->dirty;
    b->outer->freed_lazily += c->freed_lazily;
    return true;
}
