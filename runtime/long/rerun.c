/* rerun.c - see rerun.h. */
#include "runtime/long/rerun.h"

#include <string.h>

#include "lib/base/ticks.h"
#include "runtime/exec/exec_tx.h"
#include "runtime/long/exec_threshold.h"
#include "runtime/long/long_queue.h"

/* With only one, a script that ends with a single computed key would lock all shards. */
#define LONG_MISSES_MAX 2u

/* The last run that has begun in this process. */
static struct {
    uint64_t block; /* exec_state's `blocks` then; 0: it was undone */
    uint64_t began_ticks;
    uint32_t scripts; /* that it has begun */
} last_run;

static struct rerun_past *
running_past(const struct engine *e)
{
    struct session *s = long_queue_session(e);
    return s ? long_queue_past(s) : NULL;
}

/* The same, but it makes no ticket. */
static struct rerun_past *
kept_past(const struct engine *e)
{
    struct session *s = long_queue_session(e);
    return s && s->ticket ? long_queue_past(s) : NULL;
}

/* In an offload worker: takes the state that came with the request (rerun_move). */
static void
take_given(const struct cmd *c)
{
    const struct offload_script given = offload_take_script(c->engine, c->session->id);
    struct rerun_past *past = given.ran_ms || given.killed ? running_past(c->engine) : NULL;
    if (past)
        past->script = given;
}

void
rerun_begin(const struct cmd *c)
{
    if (c->engine->exec.reads_long)
        take_given(c);
    last_run.scripts = 0;
    last_run.block = c->engine->exec.blocks;
    last_run.began_ticks = ticks_now(c->engine->control->ns_per_tick);
}

/* 0: the current script or transaction has not begun, because it lacks its locks or its turn. */
static uint64_t
run_ns(const struct engine *e)
{
    const uint64_t ns_per_tick = e->control->ns_per_tick;
    if (last_run.block != e->exec.blocks)
        return 0;
    return ticks_to_ns(ns_per_tick, ticks_now(ns_per_tick) - last_run.began_ticks);
}

void
rerun_missed(struct engine *e)
{
    struct rerun_past *past = run_ns(e) > EXEC_LONG_MS * 1000000ull ? running_past(e) : NULL;
    if (past && ++past->long_misses >= LONG_MISSES_MAX)
        for (unsigned shard = 0; shard < e->region->nshards; shard++)
            exec_tx_need_shard(e, shard);
}

void
rerun_undone(struct cmd *c)
{
    struct engine *e = c->engine;
    if (c->session != long_queue_session(e))
        return;
    const uint64_t ns = c->runs_others && c->tx->want != SHM_WANT_NOTHING ? run_ns(e) : 0;
    if (ns > 0) {
        offload_count_undone(e, ns);
        last_run.block = 0;
    }
    /* exec_dispatch.c counts the restarts for shards, and a move has a counter of its own. */
    e->exec.restarts += ns > 0 && c->tx->want != SHM_WANT_SHARDS && c->tx->want != SHM_WANT_OFFLOAD;
    long_queue_release(e, c->session);
    struct rerun_past *past = c->session->ticket ? long_queue_past(c->session) : NULL;
    if (past)
        memcpy(past->shards, e->exec.more_shards, sizeof e->exec.more_shards);
}

void
rerun_recall(struct cmd *c)
{
    struct exec_state *x = &c->engine->exec;
    const struct rerun_past *past = long_queue_past(c->session);
    for (unsigned w = 0; w < EXEC_SHARD_WORDS; w++) {
        x->more_shards[w] |= past->shards[w];
        x->needs_more |= past->shards[w] != 0;
    }
}

void
rerun_begin_script(void)
{
    last_run.scripts++;
}

void
rerun_keep_ms(struct engine *e, uint32_t ran_ms)
{
    struct rerun_past *past = running_past(e);
    if (past)
        past->script.ran_ms = ran_ms;
}

uint32_t
rerun_take_ms(const struct engine *e)
{
    struct rerun_past *past = kept_past(e);
    if (!past)
        return 0;
    const uint32_t ran_ms = past->script.ran_ms;
    past->script.ran_ms = 0;
    return ran_ms;
}

void
rerun_keep_kill(struct engine *e)
{
    struct rerun_past *past = running_past(e);
    if (past)
        past->script.killed = last_run.scripts;
}

bool
rerun_is_killed(const struct engine *e)
{
    const struct rerun_past *past = kept_past(e);
    return past && past->script.killed != 0 && past->script.killed == last_run.scripts;
}

void
rerun_move(struct engine *e, struct session *s, unsigned slot)
{
    const struct offload_script none = {0};
    offload_give_script(e, slot, s->id, s->ticket ? long_queue_past(s)->script : none);
}
