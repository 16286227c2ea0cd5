/* exec_block.c - several commands in one transaction (see exec_block.h). */
#include "runtime/exec/exec_block.h"

#include "runtime/exec/cached.h"
#include "runtime/exec/evict_full.h"
#include "runtime/exec/exec_keys.h"
#include "runtime/exec/exec_offload.h"
#include "runtime/exec/exec_refuse.h"
#include "runtime/exec/exec_tx.h"
#include "runtime/exec/exec_way.h"
#include "runtime/exec/long_read.h"
#include "runtime/exec/stored.h"
#include "runtime/server/refusals.h"

void
exec_block_init(struct exec_block *b, struct cmd *outer)
{
    *b = (struct exec_block){.outer = outer};
    outer->effect_given = true; /* the others give theirs */
    outer->runs_others = true;
    outer->engine->exec.blocks += !outer->inside;
}

bool
exec_block_expect(
    struct exec_block *b, const struct command_row *row, int argc, const struct resp_arg *argv)
{
    struct cmd c = {.row = row, .argc = argc, .argv = argv, .engine = b->outer->engine};
    if (!exec_find_keys(&c, 0))
        return false;
    exec_add_shards(&c, b->shards);
    if (c.nkeys == 0 && (row->flags & (CMD_WRITE | CMD_READONLY))) /* it may look everywhere */
        for (unsigned i = 0; i < c.engine->region->nshards; i++)
            b->shards[i / 64] |= 1ull << (i % 64);
    return true;
}

bool
exec_block_begin(struct cmd *outer)
{
    const struct shm_tx *tx = outer->tx;
    if (tx->active || tx->reading)
        return true;
    return !long_read_block_gives_way(outer) &&
        (long_read_begin_block(outer) || exec_tx_begin(outer->engine));
}

bool
exec_block_enter(struct exec_block *b)
{
    struct engine *e = b->outer->engine;
    uint16_t ids[SHM_SHARDS_MAX];
    unsigned n = exec_list_shards(b->shards, e->exec.more_shards, ids);
    if (n == 0)
        return true;
    if (!exec_block_begin(b->outer))
        return false;
    exec_tx_enter(e, ids, n);
    return e->tx.want == SHM_WANT_NOTHING;
}

/* Nothing has changed so far, and others have the locks in between. That goes on if c only reads, too.
 * False: tx->want. */
static bool
reads_on(struct exec_block *b, struct cmd *c, bool only_reads)
{
    const struct shm_tx *tx = b->outer->tx;
    shm_region_rest(tx->region);
    if (!tx->reading || (only_reads && long_read_add(c)))
        return true;
    if (tx->want != SHM_WANT_NOTHING || !exec_tx_change_block(b->outer, b->shards))
        return false;
    c->time_ms = b->outer->time_ms;
    return true;
}

/* The same if c is a long command that makes a value of others: the block gets its transaction when that
 * is whole (stored.h). False: not so, or not now (tx->want). */
static bool
begins_apart(struct exec_block *b, struct cmd *c)
{
    const struct shm_tx *tx = b->outer->tx;
    if (!tx->reading || !c->row->stores || !c->row->touches)
        return false;
    uint64_t elements = c->row->touches(c);
    if (elements < EXEC_LONG_ELEMENTS || !stored_may_wait(c, elements) || !stored_enter(c))
        return false;
    long_read_may_change(c);
    return true;
}

/* The command has run so, or was refused. If something was in the way, all is done anew, under the locks. */
static void
end_apart(struct cmd *c)
{
    stored_built(c->engine);
    stored_leave(c->engine);
    if (c->tx->want != SHM_WANT_NOTHING)
        c->tx->want = SHM_WANT_LOCK;
}

static bool
only_reads(const struct cmd *c)
{
    const uint64_t flags = c->row->flags,
                   changes = CMD_WRITE | CMD_IN_TX | CMD_MAY_REPLICATE | CMD_READS_FIRST;
    return c->reads_only || ((flags & (CMD_READONLY | CMD_SAYS_ONLY)) && !(flags & changes));
}

bool
exec_block_declare(struct exec_block *b)
{
    return reads_on(b, b->outer, true);
}

/* Has the command failed for a reason that is its own? All others concern the whole: it is to wait, or to
 * be run again. */
static bool
fails_alone(const struct cmd *outer)
{
    const struct shm_tx *tx = outer->tx;
    if (tx->final)
        return true;
    if (outer->engine->exec.applies) /* what a leader has done is done whole, or not yet */
        return false;
    if (tx->want == SHM_WANT_LIMIT)
        return tx->too_long || !evict_full_may_help(outer);
    return tx->want == SHM_WANT_HEAP;
}

/* What it has changed is kept, and its effect noted. */
static void
keep(struct exec_block *b, struct cmd *c)
{
    exec_tx_effect(c);
    b->outer->dirty += c->dirty;
    b->outer->freed_lazily += c->freed_lazily;
}

bool
exec_block_run(struct exec_block *b, struct cmd *c)
{
    struct shm_savepoint before;
    struct shm_tx *tx = b->outer->tx;
    size_t mark = c->out->buf->len;
    b->refused = NULL;
    c->session = b->outer->session;
    c->engine = b->outer->engine;
    c->tx = tx;
    c->db = c->session->db;
    c->time_ms = cmd_now(b->outer);
    c->inside = true;
    if (c->session->flags & SESSION_TRACKING)
        cached_note_declared(c, b->outer);
    if (!exec_find_keys(c, 0)) {
        refusals_count(c->engine->region, REFUSAL_PROCESS);
        resp_out_error(c->out, EXEC_OOM_TEXT);
        return true;
    }
    if (c->session->flags & SESSION_TRACKING)
        cached_note(c);
    bool apart = begins_apart(b, c);
    if (!apart && !reads_on(b, c, only_reads(c)))
        return false;
    if (b->refuses && (b->refused = b->refuses(b, c))) {
        if (apart)
            end_apart(c);
        return true;
    }
    bool can_undo = tx->active;
    if (can_undo)
        shm_tx_savepoint(tx, &before);
    tx->urgent = !(c->row->flags & CMD_DENYOOM);
    if (!exec_offload(c))
        c->row->run(c);
    b->outer->time_ms = c->time_ms; /* it may have begun the transaction (exec_tx_change) */
    if (apart)
        end_apart(c);
    if (tx->want == SHM_WANT_NOTHING) {
        keep(b, c);
        return true;
    }
    if (!can_undo || !fails_alone(b->outer))
        return false;
    buf_truncate(c->out->buf, mark);
    if (tx->too_long)
        resp_out_error(c->out, EXEC_TOO_LONG_TEXT);
    else
        exec_way_refuse(c->engine, c->out);
    shm_tx_rollback_to(tx, &before);
    return true;
}
