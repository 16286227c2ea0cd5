/* exec_tx.c - see exec_tx.h. */
#include "runtime/exec/exec_tx.h"

#include "lib/base/clock.h"
#include "runtime/exec/exec_keys.h"
#include "runtime/long/long_queue.h"
#include "runtime/long/long_read.h"
#include "runtime/server/control.h"
#include "shm/tx/shm_mode.h"

/* If a worker stalled between its check of the role and this transaction, the server may have
 * become a replica. No other server would get what it wrote then. A later change of roles undoes
 * the transaction itself (shm_tx_commit). */
static bool
has_other_role(const struct engine *e)
{
    return shm_mode_role_of(e->tx.mode) != (e->exec.follows ? SHM_ROLE_REPLICA : SHM_ROLE_PRIMARY);
}

bool
exec_tx_begin(struct engine *e)
{
    struct shm_tx *tx = &e->tx;
    if (!shm_tx_begin(tx))
        return false;
    if (__builtin_expect(tx->bare || e->exec.applies || !has_other_role(e), 1))
        return true;
    shm_tx_abort(tx);
    tx->want = SHM_WANT_MODE;
    return false;
}

void
exec_tx_enter(struct engine *e, const uint16_t *ids, unsigned n)
{
    e->tx.patience_us = e->exec.patience_us;
    if (e->tx.active)
        shm_tx_enter(&e->tx, ids, n);
    else
        shm_tx_enter_read(&e->tx, ids, n);
    e->tx.patience_us = SHM_LOCK_PATIENT;
    if (e->tx.want == SHM_WANT_LOCK) {
        e->exec.patience_us = 0; /* the worker waits only once in each turn */
        long_queue_note_shards(e, ids, n);
    }
}

/* Waits for the shards without a time limit. It gives up at a closed gate, because the process that
 * closed it waits for this command. */
static void
enter_without_timeout(struct engine *e, const uint16_t *ids, unsigned n)
{
    const uint32_t patience_us = e->exec.patience_us;
    const enum shm_tx_gate gate = e->tx.gate;
    e->exec.patience_us = SHM_LOCK_PATIENT;
    e->tx.gate = gate == SHM_TX_WAITS ? SHM_TX_TURNS_BACK : gate;
    exec_tx_enter(e, ids, n);
    e->tx.gate = gate;
    e->exec.patience_us = patience_us;
}

bool
exec_tx_change(struct cmd *c, const uint64_t set[EXEC_SHARD_WORDS])
{
    struct engine *e = c->engine;
    uint16_t ids[SHM_SHARDS_MAX];
    uint64_t all[EXEC_SHARD_WORDS];
    memcpy(all, set, sizeof all);
    for (unsigned i = 0; i < e->tx.nlocked && e->tx.locked[i] < e->region->nshards; i++)
        all[e->tx.locked[i] / 64] |= 1ull << (e->tx.locked[i] % 64);
    if (e->tx.reading)
        shm_tx_leave_read(&e->tx);
    if (!exec_tx_begin(e))
        return false;
    enter_without_timeout(e, ids, exec_list_shards(all, e->exec.more_shards, ids));
    if (!c->inside)                             /* a block has one clock */
        c->time_ms = cmd_read_clock(c->engine); /* before the check for expired keys */
    if (e->tx.want == SHM_WANT_NOTHING && long_read_is_outdated(e))
        e->tx.want = SHM_WANT_LOCK;
    if (e->tx.want == SHM_WANT_NOTHING)
        long_queue_hold(e);
    return e->tx.want == SHM_WANT_NOTHING;
}

void
exec_tx_need_shard(struct engine *e, unsigned shard)
{
    e->exec.more_shards[shard / 64] |= 1ull << (shard % 64);
    e->exec.needs_more = true;
    e->tx.want = SHM_WANT_SHARDS;
}

bool
exec_tx_clock_is_current(const struct cmd *c)
{
    int64_t behind_ms = c->time_ms == 0 ? 0 : clock_wall_ms() - c->time_ms;
    /* A command that saw a key expire had published its clock before it left the shard. */
    return behind_ms == 0 ||
        (behind_ms == 1 && atomic_load(&c->engine->control->command_clock_ms) <= c->time_ms);
}

bool
exec_tx_reach_shard(struct cmd *c, unsigned shard)
{
    if (shm_tx_holds(c->tx, shard))
        return true;
    if (c->tx->want == SHM_WANT_NOTHING && shm_tx_try_enter(c->tx, shard) &&
        exec_tx_clock_is_current(c))
        return true;
    exec_tx_need_shard(c->engine, shard);
    return false;
}

_Static_assert(
    sizeof(struct shm_effect_arg) == sizeof(struct resp_arg), "an argument list is an effect's");

void
exec_tx_effect(struct cmd *c)
{
    if (c->dirty > 0 && !c->effect_given && shm_tx_logging(c->tx))
        shm_tx_effect(c->tx, c->db, c->argc, (const struct shm_effect_arg *)(const void *)c->argv);
}
