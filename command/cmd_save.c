/* cmd_save.c - commands about saves and the end: SAVE, BGSAVE, LASTSAVE, SHUTDOWN.
 *
 * Workers open no files: the persister saves, the master ends the server. Both are asked by orders (server/order.h).
 *
 * Process: workers. Locks: none.
 */
#include "command/cmd_save.h"

#include "types/common/cmd_rows.h"
#include "replication/replica/emptied.h"
#include "replication/replica/votes.h"
#include "runtime/clients/clients.h"
#include "runtime/exec/cmd_enter.h"
#include "runtime/long/script_busy.h"
#include "runtime/observe/admin_log.h"
#include "runtime/server/bgsave.h"
#include "runtime/server/control.h"
#include "runtime/server/order.h"
#include "runtime/server/restoring.h"

static struct persist_save_sh *
saves_of(const struct cmd *c)
{
    return &c->engine->control->persist.save;
}

static struct order_sh *
order(const struct cmd *c, enum order_id id)
{
    return order_of(c->engine->control, id);
}

/* ---- waiting for a save ------------------------------------------------------------------------------------------------- */

bool
cmd_save_wait(struct cmd *c, bool *failed)
{
    unsigned answer;
    if (!c->session->awaits)
        c->session->awaits = order_ask(c->engine, ORDER_SAVE, 0);
    if (!order_wait(c, &answer))
        return false;
    *failed = answer != 0;
    return true;
}

bool
cmd_save_emptied(struct cmd *c)
{
    bool failed;
    if (!c->session->awaits) {
        order_ask(c->engine, ORDER_BGSAVE_END, 0);
        if (config_number(c->engine, PARAM_SAVE) == 0 /* the text is empty */ || restoring_bars_saves(c->engine->control))
            return true;
    }
    if (!c->engine->exec.applies)
        return cmd_save_wait(c, &failed);
    order_ask(c->engine, ORDER_SAVE, 0); /* the primary's clients wait for this replica's stream */
    return true;
}

/* ---- SAVE, BGSAVE, LASTSAVE ------------------------------------------------------------------------------------------------ */

/* A backup job would copy the file, and replace a good backup with incomplete data. True: that was replied. */
static bool
refuses_incomplete_data(struct cmd *c)
{
    if (restoring_bars_saves(c->engine->control))
        cmd_error(c, RESTORING_TEXT);
    else if (emptied_awaits_copy(c->engine->region) && !votes_has_any_data(c->engine))
        cmd_error(c, EMPTIED_TEXT);
    else
        return false;
    return true;
}

void
cmd_save(struct cmd *c)
{
    bool failed;
    if (!c->session->awaits && refuses_incomplete_data(c))
        return;
    if (!c->session->awaits && order_is_open(order(c, ORDER_BGSAVE))) {
        cmd_error(c, "ERR Background save already in progress");
        return;
    }
    if (!cmd_save_wait(c, &failed)) {
        c->again = cmd_others_answer(c); /* a script may hold what is to be saved */
        return;
    }
    if (failed)
        cmd_error(c, "ERR");
    else if (!refuses_incomplete_data(c)) /* a restore may have overtaken it */
        resp_out_ok(c->out);
}

/* Does an append-only file's rewriting run, or is it about to? */
static bool
rewrite_runs(const struct cmd *c)
{
    return atomic_load(&c->engine->control->persist.rewrite_runs) == PERSIST_REWRITE_RUNS || order_is_open(order(c, ORDER_REWRITE));
}

/* The replies are Valkey's. */
static void
cancel_bgsave(struct cmd *c)
{
    if (order_is_open(order(c, ORDER_BGSAVE))) {
        order_ask(c->engine, ORDER_BGSAVE_CANCEL, 0);
        resp_out_simple(c->out, "Background saving cancelled");
    } else if (atomic_exchange(&saves_of(c)->scheduled, 0)) {
        resp_out_simple(c->out, "Scheduled background saving cancelled");
    } else {
        cmd_error(c, "ERR Background saving is currently not in progress or scheduled");
    }
}

/* A busy script may never end. As in Redis the save is then refused, unless the client allows a later one. */
static void
give_up_point(struct cmd *c, uint64_t number, bool schedule, const char *busy)
{
    c->session->awaits = 0;
    c->again = false;
    if (schedule) {
        order_amend(order(c, ORDER_BGSAVE), number, BGSAVE_OF_CLIENT, 0);
        resp_out_simple(c->out, "Background saving scheduled");
        return;
    }
    order_ask(c->engine, ORDER_BGSAVE_CANCEL, 0);
    cmd_error(c, "%s", busy);
}

/* It waits for another snapshot as SAVE does: a backup job may not read an error. A save that has failed at once has started too: INFO
 * gives its result. */
static void
await_point(struct cmd *c, bool schedule)
{
    const struct order_last last = order_last(order(c, ORDER_BGSAVE)); /* this client's, if that is still open below */
    unsigned answer;
    if ((last.what & BGSAVE_HAS_POINT) || order_wait(c, &answer)) {
        c->session->awaits = 0;
        resp_out_simple(c->out, "Background saving started");
        return;
    }
    const char *busy = script_busy_anywhere(c->engine);
    if (busy)
        give_up_point(c, last.number, schedule, busy);
}

/* A base of the default log gives way to a save, which then has its point in time before the reply. */
static bool
base_yields(const struct cmd *c)
{
    return atomic_load(&c->engine->control->persist.rewrite_runs) == PERSIST_REWRITE_YIELDS;
}

static bool
snapshot_walks(const struct cmd *c)
{
    return atomic_load(&c->engine->control->persist.snapshot.keys_total) != 0;
}

void
cmd_bgsave(struct cmd *c)
{
    bool schedule = c->argc == 2 && cmd_arg_is(c, 1, "schedule");
    if (c->session->awaits) {
        await_point(c, schedule);
    } else if (c->argc == 2 && cmd_arg_is(c, 1, "cancel")) {
        cancel_bgsave(c);
    } else if (c->argc > 1 && !schedule) {
        cmd_error_syntax(c);
    } else if (refuses_incomplete_data(c)) {
        return;
    } else if (order_is_open(order(c, ORDER_BGSAVE))) {
        cmd_error(c, "ERR Background save already in progress");
    } else if (rewrite_runs(c)) {
        if (schedule)
            atomic_store(&saves_of(c)->scheduled, 1);
        if (schedule)
            resp_out_simple(c->out, "Background saving scheduled");
        else
            cmd_error(c, "ERR Another child process is active (AOF?): can't BGSAVE right now. Use BGSAVE SCHEDULE in order to schedule a "
                "BGSAVE whenever possible.");
    } else if (schedule && snapshot_walks(c) && !base_yields(c) && order_ask(c->engine, ORDER_BGSAVE, 0)) {
        resp_out_simple(c->out, "Background saving scheduled");
    } else if (!(c->session->awaits = order_ask(c->engine, ORDER_BGSAVE, BGSAVE_OF_CLIENT))) {
        cmd_error(c, "ERR Background save already in progress");
    } else {
        await_point(c, schedule);
    }
}

void
cmd_lastsave(struct cmd *c)
{
    resp_out_int(c->out, atomic_load(&saves_of(c)->last_s));
}

/* ---- SHUTDOWN -------------------------------------------------------------------------------------------------------------- */

/* Valkey's options, which the master is not told. FAILOVER asks for what a cluster's primary does
 * anyway: it hands its slots to a replica, if it has one (master/supervise/planned_outage.h). */
#define END_SAFE (1u << 30)
#define END_FAILOVER (1u << 31)

/* SHUTDOWN's words. False: an error was replied. */
static bool
shutdown_words(struct cmd *c, unsigned *flags)
{
    static const struct {
        const char *word;
        unsigned flag;
    } words[] = {{"save", CONTROL_END_SAVE}, {"nosave", CONTROL_END_NOSAVE}, {"now", CONTROL_END_NOW}, {"force", CONTROL_END_FORCE},
        {"abort", CONTROL_END_ABORT}, {"safe", END_SAFE}, {"failover", END_FAILOVER}};
    *flags = 0;
    bool ok = true;
    for (int i = 1; i < c->argc; i++) {
        size_t w = 0, n = sizeof words / sizeof words[0];
        while (w < n && !cmd_arg_is(c, i, words[w].word))
            w++;
        ok = ok && w < n;
        *flags |= w < n ? words[w].flag : 0;
    }
    ok = ok && (*flags & (CONTROL_END_SAVE | CONTROL_END_NOSAVE)) != (CONTROL_END_SAVE | CONTROL_END_NOSAVE);
    ok = ok && (!(*flags & CONTROL_END_ABORT) || *flags == CONTROL_END_ABORT);
    if (!ok)
        cmd_error_syntax(c);
    return ok;
}

/* SAFE: a primary that serves slots of a cluster stays, unless FORCE is given too. */
static bool
is_unsafe(const struct cmd *c, unsigned flags)
{
    const struct exec_state *x = &c->engine->exec;
    uint64_t slots = 0;
    if ((flags & (END_SAFE | CONTROL_END_FORCE)) != END_SAFE || !x->own_slots || x->follows)
        return false;
    for (unsigned i = 0; i < SHM_KEYSLOTS / 64; i++)
        slots |= x->own_slots[i];
    return slots != 0;
}

/* Asks for the end, or joins the one in progress, which then need not save any more, or is given up, if this says so. */
static void
ask_end(struct cmd *c, unsigned flags)
{
    struct order_sh *end = order(c, ORDER_SHUTDOWN);
    unsigned changes = flags & (CONTROL_END_NOSAVE | CONTROL_END_ABORT);
    admin_log_before(c, LOG_LEVEL_NOTICE, flags & CONTROL_END_ABORT ? "Shutdown manually aborted" : "User requested shutdown...");
    uint64_t number = flags & CONTROL_END_ABORT ? order_last(end).number : order_give(c->engine->control, ORDER_SHUTDOWN, flags);
    if (changes)
        order_amend(end, number, changes & CONTROL_END_NOSAVE ? CONTROL_END_SAVE : 0, changes);
    c->session->awaits = order_awaits(ORDER_SHUTDOWN, number);
    c->session->awaits_reply = (int64_t)(flags & CONTROL_END_ABORT);
    clients_update(c->engine, c->session); /* a master that hands over first closes others (role.c) */
    order_wake(c->engine, ORDER_SHUTDOWN);
}

/* Waits for the end, in which its connection ends too, or for the news that there is none. */
void
cmd_shutdown(struct cmd *c)
{
    unsigned flags, answer;
    if (!c->session->awaits) {
        if (!shutdown_words(c, &flags))
            return;
        if ((flags & CONTROL_END_ABORT) && !order_is_open(order(c, ORDER_SHUTDOWN))) {
            cmd_error(c, "ERR No shutdown in progress.");
            return;
        }
        const char *busy = flags & (CONTROL_END_NOSAVE | CONTROL_END_ABORT) ? NULL : script_busy_anywhere(c->engine);
        if (busy) { /* the save would wait for it, maybe for ever */
            cmd_error(c, "%s", busy);
            return;
        }
        if (is_unsafe(c, flags)) {
            cmd_error(c, "ERR Errors trying to SHUTDOWN. This primary serves slots: use CLUSTER FAILOVER on a replica first, or FORCE.");
            return;
        }
        ask_end(c, flags & ~(END_SAFE | END_FAILOVER));
    }
    if (!order_wait(c, &answer))
        return;
    if (c->session->awaits_reply)
        resp_out_ok(c->out);
    else
        cmd_error(c, "ERR Errors trying to SHUTDOWN. Check logs.");
}
