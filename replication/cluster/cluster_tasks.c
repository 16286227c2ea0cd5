/* cluster_tasks.c - see cluster_tasks.h. */
#include "replication/cluster/cluster_tasks.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/base64.h"
#include "lib/base/clock.h"
#include "replication/cluster/cluster.h"
#include "runtime/config/config.h"
#include "runtime/server/control.h"
#include "shm/alloc/shm_back.h"
#include "shm/shm_proc.h"

static struct cluster_tasks_sh *
tasks_of(const struct engine *e)
{
    return part_shared(e->control, PART_cluster_tasks);
}

/* After a start no client waits for a task. */
static void
start(struct control_sh *c)
{
    memset(part_shared(c, PART_cluster_tasks), 0, offsetof(struct cluster_tasks_sh, answer));
}

const struct part part_cluster_tasks = {.name = "cluster_tasks",
    .shared = sizeof(struct cluster_tasks_sh),
    .later = {offsetof(struct cluster_tasks_sh, answer), CLUSTER_TASKS *CLUSTER_TASK_ANSWER},
    .start = start};

static char *
answer_of(const struct engine *e, const struct cluster_task_sh *t)
{
    struct cluster_tasks_sh *all = tasks_of(e);
    return all->answer[t - all->task];
}

/* Under CONFIG. NULL: there is no such task, or nobody waits for it any longer. */
static struct cluster_task_sh *
find(const struct engine *e, uint64_t id)
{
    struct cluster_tasks_sh *all = tasks_of(e);
    for (unsigned i = 0; id != 0 && i < CLUSTER_TASKS; i++)
        if (all->task[i].id == id && clock_ms() < all->task[i].until_ms)
            return &all->task[i];
    return NULL;
}

/* ---- submitting a task ----------------------------------------------------------------------- */

/* Under CONFIG. The entry of a client that has disconnected becomes free when its task expires. */
static struct cluster_task_sh *
free_place(const struct engine *e)
{
    struct cluster_tasks_sh *all = tasks_of(e);
    for (unsigned i = 0; i < CLUSTER_TASKS; i++)
        if (all->task[i].id == 0 || clock_ms() >= all->task[i].until_ms)
            return &all->task[i];
    return NULL;
}

/* Only shortens the wait: the worker and the agent also poll. */
static void
wake(const struct engine *e, unsigned slot)
{
    if (e->hooks.wake)
        e->hooks.wake(e->hooks.arg, slot, SHM_PROC_WANTED_LOOK);
}

static bool
lets_leave(const char *words)
{
    return strncmp(words, "RESET", 5) == 0 || strncmp(words, "FORGET", 6) == 0;
}

/* Returns the task's id; 0: there is no room. */
static uint64_t
add(struct engine *e, const uint64_t *slots, const struct buf *long_word, const char *format,
    va_list words)
{
    config_enter(e);
    struct cluster_task_sh *t = free_place(e);
    const size_t len = long_word ? long_word->len : 0;
    if (t && len > 0 && !shm_back(e->region, answer_of(e, t), len))
        t = NULL;
    uint64_t id = t ? ++tasks_of(e)->last : 0;
    if (t) {
        t->id = 0;
        t->agent = 0;
        t->state = CLUSTER_TASK_OPEN;
        t->worker = e->slot;
        t->long_word = (uint32_t)len;
        if (len > 0)
            memcpy(answer_of(e, t), long_word->data, len);
        t->ranges = slots != NULL;
        if (slots)
            memcpy(t->slots, slots, sizeof t->slots);
        vsnprintf(t->words, sizeof t->words, format, words);
        t->until_ms = clock_ms() + (lets_leave(t->words) ? CLUSTER_LEAVE_MS : CLUSTER_TASK_MS);
        atomic_signal_fence(memory_order_release); /* a crash must leave no half-written task */
        t->id = id;
    }
    config_leave(e);
    if (t)
        wake(e, e->control->first_slot[SHM_PROC_AGENT]);
    return id;
}

void
cluster_tasks_ask(struct cmd *c, const uint64_t *slots, const char *format, ...)
{
    va_list ap;
    if (c->inside) {
        cmd_error(c, "ERR This command is run by the cluster agent and cannot be part of a script");
        return;
    }
    va_start(ap, format);
    uint64_t id = add(c->engine, slots, NULL, format, ap);
    va_end(ap);
    c->again = id != 0;
    if (id)
        c->session->awaits = id;
    else
        cmd_error(c, "ERR The cluster agent is busy with %u other tasks: try again", CLUSTER_TASKS);
}

uint64_t
cluster_tasks_submit(struct engine *e, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    uint64_t id = add(e, NULL, NULL, format, ap);
    va_end(ap);
    return id;
}

enum cluster_task_state
cluster_tasks_take(struct engine *e, uint64_t id)
{
    config_enter(e);
    struct cluster_task_sh *t = find(e, id);
    enum cluster_task_state state = t ? t->state : CLUSTER_TASK_FAILED;
    if (t && state != CLUSTER_TASK_OPEN)
        t->id = 0;
    config_leave(e);
    return state;
}

static void
reply(struct cmd *c, const struct cluster_task_sh *t, cluster_tasks_reply *as)
{
    const char *text = answer_of(c->engine, t);
    if (t->state == CLUSTER_TASK_FAILED)
        cmd_error(c, "%s", text);
    else if (as)
        as(c, text);
    else if (text[0])
        resp_out_simple(c->out, text);
    else
        resp_out_ok(c->out);
}

bool
cluster_tasks_wait(struct cmd *c)
{
    return cluster_tasks_wait_for(c, NULL);
}

bool
cluster_tasks_wait_for(struct cmd *c, cluster_tasks_reply *as)
{
    struct engine *e = c->engine;
    struct session *s = c->session;
    if (s->awaits == 0 || (s->awaits & CLUSTER_AWAITS_MAP))
        return false;
    config_enter(e);
    struct cluster_task_sh *t = find(e, s->awaits);
    c->again = t && t->state == CLUSTER_TASK_OPEN;
    if (t && !c->again) {
        reply(c, t, as);
        t->id = 0;
    }
    config_leave(e);
    if (!t)
        cmd_error(c, "ERR The cluster agent does not answer; see the server log");
    if (!c->again)
        s->awaits = 0;
    return true;
}

__attribute__((format(printf, 3, 4))) static uint64_t
add_long(struct engine *e, const struct buf *long_word, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    uint64_t id = add(e, NULL, long_word, format, ap);
    va_end(ap);
    return id;
}

void
cluster_tasks_change_catalog(struct cmd *c, uint64_t digest, const struct buf *command)
{
    struct buf word = {0};
    if (c->inside) {
        cmd_error(c, "ERR in a cluster a transaction or a script cannot change a search index");
        return;
    }
    if (command && command->len > (size_t)CLUSTER_TASK_ANSWER / 4 * 3) {
        cmd_error(c, "ERR in a cluster this command is limited to 48 KiB: divide it into several");
        return;
    }
    if (command)
        base64_encode(&word, command->data, command->len);
    if (buf_failed(&word) || (command && buf_failed(command))) {
        c->tx->want = SHM_WANT_HEAP;
    } else {
        /* If the queue is full, the command starts over; entries are free within
         * CLUSTER_TASK_MS. */
        c->session->awaits = add_long(c->engine, &word, "CATALOG %" PRIu64, digest);
        c->again = command || c->session->awaits;
    }
    buf_destroy(&word);
}

bool
cluster_tasks_change_users(struct cmd *c, uint64_t version, const struct buf *change)
{
    struct buf word = {0};
    if (change->len > (size_t)CLUSTER_TASK_ANSWER / 4 * 3) {
        cmd_error(c,
            "ERR In a cluster the users that one command changes are limited to 48 KiB: change "
            "fewer at a time");
        return false;
    }
    if (change->len > 0)
        base64_encode(&word, change->data, change->len);
    if (buf_failed(&word) || buf_failed(change)) {
        c->tx->want = SHM_WANT_HEAP;
    } else {
        c->session->awaits = add_long(c->engine, &word, "USERS %" PRIu64, version);
        c->again = c->session->awaits == 0; /* the queue is full */
    }
    buf_destroy(&word);
    return c->session->awaits != 0;
}

static void
reply_unless_outdated(struct cmd *c, const char *text)
{
    if (strcmp(text, "OUTDATED") != 0)
        resp_out_ok(c->out);
}

void
cluster_tasks_await_catalog(struct cmd *c)
{
    const size_t mark = c->out->buf->len;
    cluster_tasks_wait_for(c, reply_unless_outdated);
    c->again = c->out->buf->len == mark && !buf_failed(c->out->buf);
}

/* ---- the agent ------------------------------------------------------------------------------- */

/* Under CONFIG: returns the oldest unanswered task that this agent has not fetched. */
static struct cluster_task_sh *
next_task(struct cmd *c)
{
    struct cluster_tasks_sh *all = tasks_of(c->engine);
    struct cluster_task_sh *oldest = NULL;
    for (unsigned i = 0; i < CLUSTER_TASKS; i++) {
        struct cluster_task_sh *t = &all->task[i];
        if (t->id != 0 && t->state == CLUSTER_TASK_OPEN && t->agent != c->session->id &&
            clock_ms() < t->until_ms && (!oldest || t->id < oldest->id))
            oldest = t;
    }
    return oldest;
}

/* The next set of neighbouring bits from `from` on, in [*from, *to). */
static bool
next_range(const uint64_t *slots, unsigned *from, unsigned *to)
{
    while (*from < CLUSTER_SLOTS && !(slots[*from / 64] >> (*from % 64) & 1))
        ++*from;
    for (*to = *from; *to < CLUSTER_SLOTS && (slots[*to / 64] >> (*to % 64) & 1);)
        ++*to;
    return *from < *to;
}

static void
reply_task(struct cmd *c, const struct cluster_task_sh *t)
{
    struct resp_deferred place = resp_out_deferred_begin(c->out);
    size_t n = 1;
    resp_out_int(c->out, (int64_t)t->id);
    for (const char *p = t->words; *p; p += strspn(p, " "), n++) {
        size_t len = strcspn(p, " ");
        resp_out_bulk(c->out, p, len);
        p += len;
    }
    for (unsigned from = 0, to; t->ranges && next_range(t->slots, &from, &to); from = to, n++)
        resp_out_bulkf(c->out, "%u-%u", from, to - 1);
    if (t->long_word > 0)
        resp_out_bulk(c->out, answer_of(c->engine, t), t->long_word);
    resp_out_deferred_array(c->out, place, n + (t->long_word > 0));
}

static void
fetch(struct cmd *c, uint64_t id)
{
    config_enter(c->engine);
    struct cluster_task_sh *t = id ? find(c->engine, id) : next_task(c);
    if (t) {
        t->agent = c->session->id;
        reply_task(c, t);
    } else {
        resp_out_null_array(c->out);
    }
    config_leave(c->engine);
}

/* Stores the agent's answer. It ignores an answer to an expired task. */
static void
answer(struct cmd *c, uint64_t id, enum cluster_task_state state)
{
    size_t n = c->argc > 4 ? cmd_arg_len(c, 4) : 0;
    n = n < CLUSTER_TASK_ANSWER ? n : CLUSTER_TASK_ANSWER - 1;
    config_enter(c->engine);
    struct cluster_task_sh *t = find(c->engine, id);
    char *text = t ? answer_of(c->engine, t) : NULL;
    unsigned worker = t ? t->worker : c->engine->slot;
    bool has_memory = !t || shm_back(c->engine->region, text, n + 1);
    if (t && t->state == CLUSTER_TASK_OPEN && has_memory) {
        memcpy(text, n ? cmd_arg(c, 4) : "", n);
        text[n] = '\0';
        atomic_signal_fence(memory_order_release);
        t->state = state;
    }
    config_leave(c->engine);
    wake(c->engine, worker);
    if (has_memory)
        resp_out_ok(c->out);
    else
        cmd_error(c, "ERR Out of shared memory for the reply");
}

void
cmd_kvstash_task(struct cmd *c)
{
    int64_t id = 0;
    if (!cluster_is_on(c))
        return;
    if (c->argc > 2 &&
        !cmd_arg_int_range(c, 2, 1, INT64_MAX, &id, "ERR The task ID must be a positive integer"))
        return;
    if (c->argc <= 3)
        fetch(c, (uint64_t)id);
    else if (c->argc <= 5 && cmd_arg_is(c, 3, "done"))
        answer(c, (uint64_t)id, CLUSTER_TASK_DONE);
    else if (c->argc == 5 && cmd_arg_is(c, 3, "failed"))
        answer(c, (uint64_t)id, CLUSTER_TASK_FAILED);
    else
        cmd_error_syntax(c);
}
