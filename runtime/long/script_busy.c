/* script_busy.c - see script_busy.h; the check `busy`. */
#include "runtime/long/script_busy.h"

#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "runtime/exec/exec_keys.h"
#include "runtime/long/long_read.h"
#include "runtime/long/rerun.h"
#include "runtime/server/check.h"
#include "runtime/server/control.h"
#include "runtime/server/offload.h"
#include "runtime/server/part.h"
#include "shm/tx/shm_gate.h"

#define SCOPE_SERVER 1     /* the second word of busy-scope */
#define KILL_WAIT_MS 2000  /* longer than a script waits for an offload worker to start */
#define KILL_AFTER_MS 5000 /* instead of a busy-reply-threshold of 0 */
#define SPARED_RUNS 3      /* a healthy script may move once and miss shards twice (README.md) */

/* A session's SCRIPT KILL that waits. Times are monotonic; 0: none waits. */
struct kill_wait {
    int64_t since_ms;
    int64_t seen_ms; /* when it last saw a script that may become busy, or else since_ms */
};

static void
forget_kill_wait(struct engine *e, struct session *s)
{
    struct kill_wait *wait = part_session_peek(s, PART_script_busy);
    (void)e;
    if (wait)
        wait->since_ms = 0;
}

static void
forget_dead_script(struct engine *e)
{
    script_busy_end(e, false);
}

/* A killed offload worker gets no successor, nor does a worker beyond the new number. */
static void
forget_all_scripts(struct control_sh *c)
{
    struct script_busy_sh *all = part_shared(c, PART_script_busy);
    for (unsigned slot = 0; slot < SHM_SLOTS_MAX; slot++)
        atomic_store(&all[slot].state, SCRIPT_IDLE);
}

/* A worker may die during a script, so its successor resets the state. */
const struct part part_script_busy = {.name = "script_busy",
    .shared = SHM_SLOTS_MAX * sizeof(struct script_busy_sh),
    .session = sizeof(struct kill_wait),
    .request_end = forget_kill_wait,
    .start = forget_all_scripts,
    .inherit = forget_dead_script};

static struct script_busy_sh *
busy_of(const struct engine *e, unsigned slot)
{
    return (struct script_busy_sh *)part_shared(e->control, PART_script_busy) + slot;
}

/* ---- the script's side ------------------------------------------------------------------------------ */

/* Has the script run for longer than the threshold? A threshold of 0 means never. */
static bool
is_past_threshold(const struct engine *e, const struct script_busy_sh *b)
{
    int64_t threshold = config_number(e, PARAM_BUSY_REPLY_THRESHOLD);
    return threshold > 0 && clock_ms() - atomic_load(&b->since_ms) >= threshold;
}

/* Answers this worker's other clients. False: the worker must stop. */
static bool
answer_others(struct engine *e, const char *name)
{
    struct exec_state *x = &e->exec;
    const struct script_busy_sh *b = busy_of(e, e->slot);
    if (!e->hooks.answer_others)
        return true;
    /* log now, though locks are held, because the script may never end; logging does not block */
    if (!x->slow_script) {
        log_warning("a script has been running for %lld ms; stop it with %s KILL. Script name: %s",
            (long long)(clock_ms() - atomic_load(&b->since_ms)),
            atomic_load(&b->state) & SCRIPT_IS_FUNCTION ? "FUNCTION" : "SCRIPT", name);
        x->slow_script = true;
    }
    x->busy = true;
    x->passed = NULL;
    bool goes_on = e->hooks.answer_others(e->hooks.arg);
    x->busy = false;
    return goes_on;
}

static void
publish_word(struct script_busy_sh *b, const char *text, size_t n)
{
    uint32_t len, room = SCRIPT_CALL_MAX - b->len;
    if (room < sizeof len)
        return;
    len = n < room - sizeof len ? (uint32_t)n : room - (uint32_t)sizeof len;
    memcpy(b->call + b->len, &len, sizeof len);
    memcpy(b->call + b->len + sizeof len, text, len);
    b->len += (uint32_t)sizeof len + len;
}

/* Publishes the script's name and arguments. */
static void
publish_call(struct script_busy_sh *b, const struct cmd *call, const char *name)
{
    uint32_t told = atomic_load(&b->told) | 1; /* a dead worker may have left it odd */
    atomic_store(&b->told, told);
    atomic_thread_fence(memory_order_release); /* odd before the words; pairs with copy_call's */
    b->len = 0;
    publish_word(b, name, strlen(name));
    for (int i = 0; i < call->argc; i++)
        publish_word(b, cmd_arg(call, i), cmd_arg_len(call, i));
    atomic_store(&b->told, told + 1);
}

/* A script can be killed after this time. */
static int64_t
kill_after_ms(const struct engine *e)
{
    const int64_t threshold_ms = config_number(e, PARAM_BUSY_REPLY_THRESHOLD);
    return threshold_ms > 0 ? threshold_ms : KILL_AFTER_MS;
}

/* Redis would not call a script busy because it runs a few times here. But one that starts again
 * for ever must become so. */
static void
start_clocks(const struct engine *e, struct script_busy_sh *b)
{
    const int64_t now_ms = clock_ms(), undone_ms = rerun_take_ms(e), most_ms = kill_after_ms(e);
    const int64_t spared_ms = undone_ms / SPARED_RUNS < most_ms ? undone_ms : SPARED_RUNS * most_ms;
    atomic_store(&b->began_ms, now_ms - undone_ms);
    atomic_store(&b->since_ms, now_ms - undone_ms + spared_ms);
}

bool
script_busy_check(const struct cmd *call, uint32_t state, bool first, const char *name)
{
    struct engine *e = call->engine;
    struct script_busy_sh *b = busy_of(e, e->slot);
    if (first) {
        start_clocks(e, b);
        publish_call(b, call, name);
        if (rerun_is_killed(e))
            atomic_store(&b->kill, atomic_load(&b->told));
    }
    atomic_store(&b->state, SCRIPT_RUNS | state);
    bool goes_on = !is_past_threshold(e, b) || answer_others(e, name);
    return goes_on && atomic_load(&b->kill) != atomic_load(&b->told);
}

void
script_busy_end(struct engine *e, bool runs_again)
{
    struct script_busy_sh *b = busy_of(e, e->slot);
    e->exec.slow_script = false;
    atomic_store(&b->state, SCRIPT_IDLE); /* before the last read of `kill` */
    if (runs_again)
        rerun_keep_ms(e, (uint32_t)(clock_ms() - atomic_load(&b->began_ms)));
    if (atomic_load(&b->kill) == atomic_load(&b->told))
        rerun_keep_kill(e);
}

/* ---- other processes ------------------------------------------------------------------------- */

/* Does a script run there for longer than the threshold? */
static bool
is_busy(const struct engine *e, unsigned slot)
{
    const struct script_busy_sh *b = busy_of(e, slot);
    return atomic_load_explicit(&b->state, memory_order_relaxed) != SCRIPT_IDLE &&
        is_past_threshold(e, b);
}

/* Advances *slot to the next slot with a busy script. False: there is none. */
static bool
next_busy(const struct engine *e, unsigned *slot)
{
    while (*slot < e->region->nslots && !is_busy(e, *slot))
        ++*slot;
    return *slot < e->region->nslots;
}

static const char *
busy_text(const struct engine *e, unsigned slot)
{
    return atomic_load(&busy_of(e, slot)->state) & SCRIPT_IS_FUNCTION
        ? "BUSY Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN NOSAVE."
        : "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.";
}

/* False: it changed meanwhile. */
static bool
copy_call(const struct script_busy_sh *b, struct script_busy_sh *copy)
{
    uint32_t told = atomic_load(&b->told);
    copy->len = b->len;
    memcpy(copy->call, b->call, sizeof copy->call);
    atomic_thread_fence(memory_order_acquire);
    return told % 2 == 0 && atomic_load(&b->told) == told && copy->len <= SCRIPT_CALL_MAX;
}

bool
script_busy_find_function(const struct engine *e, struct script_busy_function *found)
{
    const int64_t now_ms = clock_ms();
    struct script_busy_sh call;
    bool any = false;
    for (unsigned slot = 0; slot < e->region->nslots; slot++) {
        const struct script_busy_sh *b = busy_of(e, slot);
        if (!(atomic_load(&b->state) & SCRIPT_IS_FUNCTION))
            continue;
        const int64_t since_ms = atomic_load(&b->since_ms),
                      ms = now_ms > since_ms ? now_ms - since_ms : 0;
        if ((any && ms <= found->ms) || !copy_call(b, &call))
            continue;
        found->ms = ms;
        found->call.len = call.len;
        memcpy(found->call.call, call.call, call.len);
        any = true;
    }
    return any;
}

const char *
script_busy_anywhere(const struct engine *e)
{
    unsigned slot = 0;
    return next_busy(e, &slot) ? busy_text(e, slot) : NULL;
}

const char *
script_busy_refusal(const struct engine *e)
{
    if (e->exec.busy)
        return busy_text(e, e->slot);
    return config_number(e, PARAM_BUSY_SCOPE) == SCOPE_SERVER ? script_busy_anywhere(e) : NULL;
}

bool
check_busy(const struct check_request *q)
{
    const char *busy = script_busy_refusal(q->engine);
    if (busy)
        resp_out_error(q->out, busy);
    return busy;
}

/* Does the process of this slot hold any of the shards? */
static bool
holds_any(const struct engine *e, unsigned slot, const uint64_t set[EXEC_SHARD_WORDS])
{
    const struct shm_journal_sh *j = shm_region_journal(e->region, slot);
    for (unsigned i = 0; i < EXEC_SHARD_WORDS; i++)
        if (atomic_load_explicit(&j->held[i], memory_order_relaxed) & set[i])
            return true;
    return false;
}

const char *
script_busy_answer(const struct cmd *c)
{
    const struct engine *e = c->engine;
    uint64_t set[EXEC_SHARD_WORDS];
    memcpy(set, e->exec.more_shards, sizeof set); /* such as that of a change stream */
    exec_add_shards(c, set);
    /* a closed gate (shm_gate.h) waits for the script, and all commands wait for the gate */
    bool any = c->nkeys == 0 || !shm_gate_is_open(e->region);
    for (unsigned slot = 0; next_busy(e, &slot); slot++)
        if (any || holds_any(e, slot, set) || long_read_holds(c, slot))
            return busy_text(e, slot);
    return NULL;
}

/* Returns why this command cannot kill the script, or NULL if it can. */
static const char *
why_unkillable(const struct engine *e, unsigned slot, bool eval)
{
    uint32_t state = atomic_load(&busy_of(e, slot)->state);
    bool stays = (state & SCRIPT_WROTE) && !config_yes(e, PARAM_SCRIPT_KILL_ROLLBACK);
    if (stays || (state & SCRIPT_SENT))
        return "UNKILLABLE Sorry the script already executed write commands against the dataset. "
               "You can either wait the script termination or kill the server in a hard way using "
               "the SHUTDOWN NOSAVE command.";
    return eval == ((state & SCRIPT_IS_FUNCTION) != 0) ? busy_text(e, slot) : NULL;
}

/* Does a script run there that began by this time? */
static bool
has_begun_by(const struct script_busy_sh *b, int64_t latest_ms)
{
    return atomic_load(&b->state) != SCRIPT_IDLE && atomic_load(&b->began_ms) <= latest_ms;
}

/* SCRIPT KILL has found nothing to stop. True: it tries again, because a script may yet become busy.
 * Redis would read the request only then, or after the script. Scripts that begin much later do not
 * count, or steady work would keep the reply back for ever. */
static bool
kill_waits(struct cmd *c)
{
    const struct engine *e = c->engine;
    struct kill_wait *wait = c->inside ? NULL : part_session(c->session, PART_script_busy);
    const int64_t now_ms = clock_ms();
    if (!wait)
        return false;
    if (wait->since_ms == 0)
        wait->since_ms = wait->seen_ms = now_ms;
    c->session->returns = true;
    for (unsigned slot = 0; slot < e->control->workers; slot++)
        if (has_begun_by(busy_of(e, slot), wait->since_ms + KILL_WAIT_MS)) {
            wait->seen_ms = now_ms;
            return true;
        }
    /* A script may be moving to an offload worker, or between two runs. It leaves its slot first,
     * so check this last. */
    return now_ms < wait->seen_ms + KILL_WAIT_MS && offload_has_work(e);
}

/* False: another script runs there by now. */
static bool
request_kill(struct script_busy_sh *b, uint32_t script)
{
    if (atomic_load(&b->told) != script)
        return false;
    atomic_store(&b->kill, script);
    return true;
}

void
script_kill(struct cmd *c, bool eval)
{
    const struct engine *e = c->engine;
    const int64_t latest_ms = clock_ms() - kill_after_ms(e);
    const char *error = NULL;
    bool killed = false;
    for (unsigned slot = 0; slot < e->region->nslots; slot++) {
        struct script_busy_sh *b = busy_of(e, slot);
        uint32_t script = atomic_load(&b->told); /* first: the next script has another number */
        if (atomic_load(&b->state) == SCRIPT_IDLE || atomic_load(&b->since_ms) > latest_ms)
            continue;
        const char *why = why_unkillable(e, slot, eval);
        if (why)
            error = why;
        else
            killed |= request_kill(b, script);
    }
    if (killed)
        resp_out_ok(c->out);
    else if (error)
        cmd_error(c, "%s", error);
    else if (kill_waits(c))
        c->again = true;
    else
        cmd_error(c, "NOTBUSY No scripts in execution right now.");
}
