/* long_work.c - cmd_step and cmd_compute_unlocked (contracts in runtime/call/cmd.h).
 *
 * These calls know how a command is being run, so that the command need not.
 *
 * Process: all that run commands. Locks: cmd_compute_unlocked drops a reading command's locks and
 * takes them again. Crash: nothing is changed.
 */
#include "runtime/call/cmd.h"
#include "runtime/exec/cmd_enter.h"
#include "runtime/exec/exec_tx.h"
#include "runtime/long/exec_offload.h"

#define UNLOCKED_TRIES 2 /* then the locks stay, so that writers cannot starve the command */

_Static_assert(
    EXEC_USUAL_ELEMENTS % CMD_STEP_BATCH == 0, "a command becomes long at a batch's end");

/* False: the command is long, and runs again (tx->want). */
static bool
may_continue_here(struct cmd *c)
{
    const struct exec_state *x = &c->engine->exec;
    /* It builds its value apart from its transaction (stored.h), and has its marks already. */
    if (x->stores)
        return true;
    /* No marks would protect the values that a command without keys reads, so it keeps its locks. */
    if (x->reads_long && c->nkeys == 0)
        return true;
    return !exec_offload_large(c, c->steps);
}

bool
cmd_step_batch(struct cmd *c, uint64_t steps)
{
    if (steps < EXEC_LONG_ELEMENTS && c->steps + steps < EXEC_LONG_ELEMENTS)
        c->steps += (uint32_t)steps;
    else
        c->steps = EXEC_LONG_ELEMENTS;
    cmd_progress(c);
    return c->tx->want == SHM_WANT_NOTHING && may_continue_here(c);
}

/* Are the locks this command's alone, and has it nothing to commit? */
static bool
may_unlock(const struct cmd *c)
{
    return c->tx->reading && !c->tx->active && !c->inside && !c->engine->exec.stores;
}

/* False: the command runs again (tx->want). */
static bool
lock_again(struct cmd *c, const uint16_t *shards, unsigned n)
{
    exec_tx_enter(c->engine, shards, n);
    if (c->tx->want == SHM_WANT_NOTHING)
        return true;
    cmd_leave_read(c);
    c->tx->want = SHM_WANT_LOCK; /* also if a shard was switched off: the next run replies so */
    return false;
}

bool
cmd_compute_unlocked(struct cmd *c, bool (*compute)(struct cmd *c, void *arg),
    enum cmd_look (*look_again)(struct cmd *c, void *arg), void *arg)
{
    if (!may_unlock(c))
        return compute(c, arg);
    uint16_t shards[SHM_SHARDS_MAX];
    const unsigned n = c->tx->nlocked;
    memcpy(shards, c->tx->locked, n * sizeof shards[0]);
    for (int tries = 0; tries < UNLOCKED_TRIES; tries++) {
        cmd_leave_read(c);
        if (!compute(c, arg) || !lock_again(c, shards, n))
            return false;
        enum cmd_look look = look_again(c, arg);
        if (look != CMD_LOOK_OUTDATED)
            return look == CMD_LOOK_VALID;
    }
    /* cmd_leave_read has removed a long command's marks; it needs them to share its locks. */
    return may_continue_here(c) && compute(c, arg);
}
