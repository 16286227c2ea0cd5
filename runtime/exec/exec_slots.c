/* exec_slots.c - see exec_slots.h. */
#include "runtime/exec/exec_slots.h"

#include "runtime/call/cmd.h"
#include "runtime/exec/exec_dispatch.h"
#include "runtime/server/moving.h"

#define FOUND_OTHERWISE (CMD_MOVABLE_KEYS | CMD_NOT_KEYS)

/* Returns the prefetch note of the current request, or NULL. */
static const struct exec_ahead *
current_note(const struct exec_state *x, const struct resp_arg *argv)
{
    const struct exec_ahead *a = x->ahead_next > 0 ? &x->ahead[x->ahead_next - 1] : NULL;
    return a && a->argv == argv && a->key.position ? a : NULL;
}

bool
exec_slots_must_ask(const struct check_request *q)
{
    const struct exec_state *x = &q->engine->exec;
    const struct command_row *row = q->row;
    const struct exec_ahead *a;
    /* EXEC of such writes, too. The transaction of a move spans slots, and they stay here. */
    if (q->session->flags & SESSION_FILLS)
        return q->session->id != x->fills &&
            !(row->in_multi == IN_MULTI_EXEC && moving_admits(q->engine->control, q->session->id));
    if (row->first == 0 && !(row->flags & FOUND_OTHERWISE))
        return row->in_multi == IN_MULTI_EXEC;
    bool one_key = row->first == 1 && row->last == 1 && !(row->flags & FOUND_OTHERWISE);
    return !one_key || !(a = current_note(x, q->argv)) || !exec_slots_has(x, a->key.position);
}

/* Runs instead of the command's own function. */
static void
recheck_and_run(struct cmd *c)
{
    const struct command_row *asks = c->row;
    c->row = c->engine->exec.asked_row;
    /* EXEC checks when it has its locks */
    if (c->nkeys == 0 || c->engine->exec.cluster->has_keys(c))
        c->row->run(c);
    c->row = asks; /* the function may be run again */
}

enum exec_result
exec_slots_run(struct cmd *c)
{
    struct command_row asks = *c->row;
    asks.run = recheck_and_run;
    asks.flags &= ~CMD_COPY_OK; /* a copy of one key tells nothing of the others */
    c->engine->exec.asked_row = c->row;
    c->row = &asks;
    enum exec_result result = exec_dispatch(c);
    c->row = c->engine->exec.asked_row;
    return result;
}
