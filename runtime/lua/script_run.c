/* script_run.c - takes a script's shards, runs it, and undoes it if needed (see script_run.h). */
#include "runtime/lua/script_run.h"

#include <stddef.h>
#include <string.h>

#include "runtime/call/command_databases.h"
#include "runtime/exec/cmd_enter.h"
#include "runtime/exec/exec_keys.h"
#include "runtime/exec/exec_limits.h"
#include "runtime/exec/exec_savepoint.h"
#include "runtime/exec/exec_slots.h"
#include "runtime/exec/exec_tx.h"
#include "runtime/exec/lookup_counts.h"
#include "runtime/long/exec_offload.h"
#include "runtime/long/long_read.h"
#include "runtime/long/rerun.h"
#include "runtime/lua/function_engine.h"
#include "runtime/lua/function_store.h"
#include "runtime/lua/script_random.h"
#include "runtime/server/refusals.h"

#define UNNAMED_SHARDS_MAX 4

/* ---- checking a script while it runs ---- */

void
script_stop(struct script_engine *s)
{
    struct script_vm *vm = s->run->what->vm;
    s->run->stopped = true;
    vm->ops->stop(vm);
}

/* Reports that the script runs, and stops it if it was killed or must move. */
static void
check_script(struct script_engine *s)
{
    struct script_run *run = s->run;
    struct cmd *outer = run->block.outer;
    cmd_progress(outer);
    uint32_t state = (run->wrote ? SCRIPT_WROTE : 0) | (run->what->eval ? 0 : SCRIPT_IS_FUNCTION) |
        (outer->tx->final ? SCRIPT_SENT : 0);
    if (!script_busy_check(outer, state, run->looked++ == 0, run->what->name) &&
        !outer->tx->final) {
        run->killed = true;
        script_stop(s);
    }
    if (!run->stopped && exec_offload_slow(outer, &run->timer))
        script_stop(s);
}

static void
check_script_if_due(struct script_vm *vm)
{
    const struct exec_timer *timer = &vm->owner->run->timer;
    if (exec_timer_is_due(timer, ticks_now(timer->ns_per_tick)))
        check_script(vm->owner);
}

void
script_run_look(struct engine *e)
{
    if (e->scripts && e->scripts->run)
        check_script(e->scripts);
    else if (e->functions && e->functions->script.run)
        check_script(&e->functions->script);
}

/* ---- running --------------------------------------------------------------------------------- */

/* The error of a script that was killed. */
static void
reply_killed(struct cmd *c, const struct script_invocation *what)
{
    cmd_error(c, "ERR Error running script %s, Script killed by user with %s KILL...", what->name,
        what->eval ? "SCRIPT" : "FUNCTION");
}

/* Replies, unless the script was stopped because of tx->want. */
static void
run_in_vm(const struct script_run *r)
{
    struct script_vm *vm = r->what->vm;
    struct cmd *c = r->block.outer;
    size_t mark = c->out->buf->len;
    script_look outer = vm->look;
    vm->look = check_script_if_due;
    bool replied = vm->ops->call(vm);
    vm->look = outer;
    vm->stopped = false;
    if (r->killed) {
        buf_truncate(c->out->buf, mark); /* of a long reply */
        reply_killed(c, r->what);
    } else if (!replied && !r->stopped) { /* Lua had no memory for the reply either */
        buf_truncate(c->out->buf, mark);
        cmd_error(c, "ERR Error running script %s, not enough memory", r->what->name);
    }
    if (r->looked)
        script_busy_end(c->engine, c->tx->want != SHM_WANT_NOTHING);
}

/* Do the script's flags let it run now? False: an error was replied. */
static bool
may_begin(struct cmd *c, const struct script_invocation *what, bool over_limit)
{
    bool writes = !(what->flags & SCRIPT_NO_WRITES), compat = what->flags & SCRIPT_COMPAT;
    char refusal[512];
    if ((compat || !(what->flags & SCRIPT_ALLOW_STALE)) &&
        exec_refuses_stale(c->engine, refusal, sizeof refusal)) {
        cmd_error(c, "%s", refusal + 1);
        return false;
    }
    if (compat)
        return true;
    if ((what->flags & SCRIPT_NO_CLUSTER) && c->engine->cluster)
        cmd_error(c, "ERR Can not run script on cluster, 'no-cluster' flag is set.");
    else if (writes && exec_refuses_script_writes(c, refusal, sizeof refusal))
        cmd_error(c, "%s", refusal + 1);
    else if (writes && what->read_only)
        cmd_error(c, "ERR Can not execute a script with write flag using *_ro command.");
    else if (writes && over_limit && !(what->flags & SCRIPT_ALLOW_OOM)) {
        refusals_count(c->engine->region, REFUSAL_MAXMEMORY);
        cmd_error(c,
            "OOM allow-oom flag is not set on the script, can not run it when used memory > "
            "'maxmemory'");
    } else if (writes && !(what->flags & SCRIPT_ALLOW_OOM) &&
        exec_refuses_database(
            c->engine, &(struct command_request){.db = c->session->db}, refusal, sizeof refusal))
        cmd_error(c, "%s", refusal + 1);
    else
        return true;
    return false;
}

bool
script_read_keys(struct cmd *c, struct script_invocation *what, const char *no_number)
{
    int64_t n;
    if (!cmd_arg_int_range(c, 2, INT64_MIN, INT64_MAX, &n, no_number))
        return false;
    if (n > c->argc - 3)
        cmd_error(c, "ERR Number of keys can't be greater than number of args");
    else if (n < 0)
        cmd_error(c, "ERR Number of keys can't be negative");
    else
        what->nkeys = (int)n;
    return n >= 0 && n <= c->argc - 3;
}

/* Makes the script run again with these shards. One that names few of its keys would restart for
 * each shard, so beyond UNNAMED_SHARDS_MAX it gets all. */
static void
need_shards(struct engine *e, const uint16_t *ids, unsigned n)
{
    unsigned more = 0;
    for (unsigned i = 0; i < n; i++)
        exec_tx_need_shard(e, ids[i]);
    for (unsigned i = 0; i < EXEC_SHARD_WORDS; i++)
        more += (unsigned)__builtin_popcountll(e->exec.more_shards[i]);
    for (unsigned i = 0; i < e->region->nshards && more > UNNAMED_SHARDS_MAX; i++)
        exec_tx_need_shard(e, i);
}

bool
script_take_shards(struct cmd *c, const uint64_t set[EXEC_SHARD_WORDS])
{
    struct shm_tx *tx = c->tx;
    uint16_t ids[SHM_SHARDS_MAX];
    const uint64_t none[EXEC_SHARD_WORDS] = {0};
    uint64_t missing[EXEC_SHARD_WORDS], any = 0;
    for (unsigned i = 0; i < EXEC_SHARD_WORDS; i++)
        any |= missing[i] = set[i] & ~tx->locked_bits[i]; /* shards have the first ids */
    if (any == 0)
        return true;
    unsigned n = exec_list_shards(missing, none, ids);
    if (tx->nlocked == 0 || ids[0] > tx->locked[tx->nlocked - 1]) {
        if (tx->active || tx->reading || exec_tx_begin(c->engine))
            exec_tx_enter(c->engine, ids, n);
        /* A busy shard is learned too, so that the next run waits for it before it begins. */
        bool is_busy = tx->want == SHM_WANT_LOCK && c->engine->exec.in_script;
        if (is_busy || (tx->want == SHM_WANT_NOTHING && !exec_tx_clock_is_current(c)))
            need_shards(c->engine, ids, n);
    } else {
        unsigned reached = 0;
        while (reached < n && exec_tx_reach_shard(c, ids[reached]))
            reached++;
        if (reached < n)
            need_shards(c->engine, ids, n);
    }
    return tx->want == SHM_WANT_NOTHING;
}

static void
roll_back(struct script_engine *s, const struct script_run *r, const struct exec_savepoint *begin)
{
    struct cmd *c = r->block.outer;
    bool exec_counts = c->inside && (c->session->flags & SESSION_ROLLS_BACK);
    exec_savepoint_rollback(begin, c);
    if (r->rolls_back && !exec_counts)
        script_calls_rolled_back(&s->calls);
}

/* In a cluster: the keys of a call may be another node's, or not the script's. */
static const char *
refuses_foreign_keys(struct exec_block *b, struct cmd *c)
{
    struct script_run *r = (struct script_run *)((char *)b - offsetof(struct script_run, block));
    const struct exec_state *x = &c->engine->exec;
    bool any_slot = r->what->flags & (SCRIPT_COMPAT | SCRIPT_CROSS_SLOT);
    const char *foreign = __builtin_expect(!x->own_slots, 1)
        ? NULL
        : x->cluster->refuses_call(c, any_slot ? NULL : &r->slot);
    r->wrote |= !foreign && (c->row->flags & CMD_WRITE);
    return foreign;
}

/* Has a library changed since the function was looked up? Then the call runs again (tx->want).
 *
 * A change of libraries needs all shards. So if the process holds one, the answer stays true until
 * the commit. The next try takes a shard before it begins, which keeps further changes waiting. */
static bool
is_outdated(struct cmd *c, const struct script_invocation *what)
{
    const struct shm_tx *tx = c->tx;
    if (what->eval || tx->final || what->libraries == function_store_version(c->engine))
        return false;
    bool has_shard = tx->nlocked > 0 && tx->locked[0] < tx->region->nshards;
    exec_tx_need_shard(c->engine, has_shard ? tx->locked[0] : 0);
    return true;
}

static bool
run_block(struct cmd *c, struct script_engine *s, const struct script_invocation *what)
{
    struct script_run r = {.what = what, .resp = 2, .over_limit = c->engine->exec.no_room};
    struct exec_savepoint begin;
    const struct lookup_counts looks = lookup_counts_save(c->engine);
    const size_t mark = c->out->buf->len;
    size_t said = s->log.len, outer_calls = s->calls.own, called = s->calls.notes.len;
    if (what->vm->random == 0) /* workers draw different numbers */
        script_random_seed(what->vm, (uint32_t)rand_next(&c->engine->exec.random));
    uint64_t random = what->vm->random;
    r.slot = c->nkeys > 0 ? (int)shm_table_keyslot(c->keys[0].position) : -1;
    r.may_write = !what->read_only &&
        ((what->flags & SCRIPT_COMPAT) || !(what->flags & SCRIPT_NO_WRITES));
    r.rolls_back = (what->flags & SCRIPT_ROLLS_BACK) || (c->session->flags & SESSION_ROLLS_BACK);
    exec_block_init(&r.block, c);
    r.block.refuses = refuses_foreign_keys;
    script_engine_mark(c->engine, s);
    exec_add_shards(c, r.block.shards);             /* of the declared keys */
    for (unsigned i = 0; i < EXEC_SHARD_WORDS; i++) /* and what the last run was found to need */
        r.block.shards[i] |= c->engine->exec.more_shards[i];
    if (!may_begin(c, what, r.over_limit))
        return false;
    bool may_mark = !r.may_write && long_read_suits_block(c);
    if (may_mark ? !exec_block_enter(&r.block) : !script_take_shards(c, r.block.shards))
        return false;
    if (is_outdated(c, what) || exec_offload_begin(c))
        return false;
    rerun_begin_script();
    exec_savepoint_set(&begin, c);
    struct script_run *outer =
        s->run; /* DEBUG can let scripts call EVAL: that one writes into its reply */
    struct buf inner_reply;
    buf_init(&inner_reply);
    r.reply = outer ? &inner_reply : &s->reply;
    s->calls.own = called;
    bool inner = c->engine->exec.in_script;
    s->run = &r;
    c->engine->exec.in_script = true;
    if (!inner)
        c->engine->exec.script_time_us = 0;
    struct exec_keys outer_keys = exec_keys_enter(&c->engine->exec);
    r.timer = exec_timer_start(c->engine->control->ns_per_tick);
    run_in_vm(&r);
    exec_keys_leave(&c->engine->exec, outer_keys);
    c->engine->exec.in_script = inner;
    s->run = outer;
    buf_destroy(&inner_reply);
    s->calls.own = outer_calls;
    c->session->db = begin.db; /* SELECT is for the script alone */
    if (!r.stopped && !(c->tx->active && is_outdated(c, what))) {
        if (r.rolls_back && c->tx->want == SHM_WANT_NOTHING &&
            exec_savepoint_is_error(c->out, mark))
            roll_back(s, &r, &begin);
        exec_offload_end(c, &r.timer);
        exec_savepoint_release(&begin, c);
        return true;
    }
    buf_truncate(&s->log, said);
    buf_truncate(&s->calls.notes, called);
    what->vm->random = random;
    if (r.killed)
        roll_back(s, &r, &begin);
    else
        lookup_counts_restore(c->engine, &looks);
    return false;
}

bool
script_run(struct cmd *c, struct script_engine *s, const struct script_invocation *what)
{
    bool ran = run_block(c, s, what);
    cmd_leave_read(c);
    return ran;
}
