/* exec_offload.c - see exec_offload.h. */
#include "runtime/long/exec_offload.h"

#include "runtime/exec/multi.h"
#include "runtime/long/long_queue.h"
#include "runtime/long/long_read.h"
#include "runtime/long/rerun.h"
#include "runtime/long/stored.h"
#include "runtime/server/offload.h"

#define LONG_NS (EXEC_LONG_MS * 1000000LL)
#define STUCK_NS (10 * LONG_NS) /* work that ends by then does not queue behind stuck workers */
#define FEW_CALLS 4

/* True: the request runs again in another process. */
static bool
move_request(struct cmd *c)
{
    const struct engine_hooks *h = &c->engine->hooks;
    if (!h->offload || c->tx->final || !h->offload(h->arg, c->session))
        return false;
    c->tx->want = SHM_WANT_OFFLOAD;
    return true;
}

/* Other clients could make such a transaction fail if they came between two runs of it. */
static bool
has_passed_watch(const struct session *s)
{
    return s && s->watch && s->multi && s->multi->unchanged;
}

/* Decides once about a request that has proved slow: it moves, waits for its turn, or runs to its
 * end. True: it runs again. */
static bool
yield_slow_request(struct cmd *c)
{
    struct engine *e = c->engine;
    const struct session *s = long_queue_session(e);
    if (e->exec.long_reads || e->exec.stores) /* its marks have had their turn */
        return false;
    /* Others have got BUSY for a slow_script, and SCRIPT KILL must find it where it is. */
    const bool stays = c->tx->final || e->exec.slow_script || has_passed_watch(s);
    if (!stays && !e->exec.reads_long && move_request(c))
        return true;
    if (!stays && c->session == s && c->tx->nlocked > 0)
        return !long_queue_take_turn(e);
    long_queue_hold(e);
    return false;
}

bool
exec_offload_large(struct cmd *c, uint64_t elements)
{
    if (elements < EXEC_LONG_ELEMENTS)
        return false;
    if (c->engine->exec.reads_long && c->copy != CMD_COPY_NONE)
        return false; /* nobody waits for it: it has no locks */
    if (c->engine->exec.reads_long && !stored_can_defer_tx(c, elements))
        return !long_read_begin(c) || yield_slow_request(c);
    if (c->engine->exec.reads_long) {
        c->stores_apart = true;
        c->tx->want = SHM_WANT_OFFLOAD;
        return true;
    }
    return yield_slow_request(c);
}

bool
exec_offload_begin(struct cmd *c)
{
    struct engine *e = c->engine;
    if (c->inside)
        return false;
    const bool is_slow = e->exec.reads_long || long_queue_is_slow(c->session);
    if (is_slow && !e->exec.long_reads && !long_queue_take_turn(e))
        return true;
    rerun_begin(c);
    return false;
}

/* Work that consists of a few long calls may be nearly done after them, and others have waited
 * already. So it moves only when it has taken several times as long as its longest call. */
static bool
may_end_soon(const struct engine *e, const struct exec_timer *t)
{
    return t->used_ns <= FEW_CALLS * t->longest_ns ||
        (t->used_ns <= STUCK_NS && e->hooks.offload && !e->exec.reads_long && offload_are_stuck(e));
}

bool
exec_offload_slow(struct cmd *c, struct exec_timer *t)
{
    struct engine *e = c->engine;
    exec_timer_check(t);
    if (t->used_ns <= LONG_NS || c->tx->want != SHM_WANT_NOTHING || e->exec.long_reads)
        return false;
    if (t->is_decided || may_end_soon(e, t)) {
        long_queue_hold(e);
        return false;
    }
    t->is_decided = true;
    return yield_slow_request(c);
}

void
exec_offload_end(struct cmd *c, struct exec_timer *t)
{
    if (c->inside)
        return;
    if (exec_timer_is_due(t, ticks_now(t->ns_per_tick)))
        exec_timer_check(t);
    long_queue_expect_slow(c->session, t->used_ns > LONG_NS || t->longest_ns > LONG_NS);
}

bool
exec_offload_back(struct cmd *c)
{
    return c->engine->exec.reads_long && c->tx->want == SHM_WANT_NOTHING && move_request(c);
}
