/* exec_savepoint.c - see exec_savepoint.h. */
#include "runtime/exec/exec_savepoint.h"

#include "runtime/server/part.h"

void
exec_savepoint_set(struct exec_savepoint *sp, struct cmd *outer)
{
    const struct exec_state *x = &outer->engine->exec;
    sp->dirty = outer->dirty;
    sp->freed_lazily = outer->freed_lazily;
    sp->expired = x->expired;
    sp->expired_fields = x->expired_fields;
    sp->ready_count = x->ready_count;
    sp->ttl = ttl_rule_mark(outer->engine);
    sp->db = outer->session->db;
    sp->in_tx = outer->tx->active;
    if (sp->in_tx)
        shm_tx_savepoint(outer->tx, &sp->at);
}

/* The counter is lower if a slow script's worker has published it meanwhile. */
static void
restore_counter(uint64_t *counter, uint64_t before)
{
    if (*counter > before)
        *counter = before;
}

void
exec_savepoint_rollback(const struct exec_savepoint *sp, struct cmd *outer)
{
    struct exec_state *x = &outer->engine->exec;
    xassert(outer->runs_others && (outer->tx->active || !sp->in_tx));
    if (outer->tx->active)
        shm_tx_rollback_to(outer->tx, sp->in_tx ? &sp->at : NULL);
    outer->dirty = sp->dirty;
    outer->freed_lazily = sp->freed_lazily;
    restore_counter(&x->expired, sp->expired);
    restore_counter(&x->expired_fields, sp->expired_fields);
    x->ready_count = sp->ready_count;
    ttl_rule_rollback(outer->engine, sp->ttl);
    outer->session->db = sp->db;
    parts_rolled_back(outer->engine);
}
