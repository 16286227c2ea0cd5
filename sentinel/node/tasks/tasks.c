/* tasks.c - see tasks.h. */
#include "sentinel/node/slots/moves_saved.h"
#include "sentinel/node/tasks/tasks_own.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/etcd/etcd_members.h"
#include "sentinel/node/own_server.h"
#include "sentinel/names.h"
#include "sentinel/need.h"

#define WAKE "KVSTASH_WAKE" /* number of the eventfd; also in agent/subprocess.h */
#define IDLE_S 0.1
#define BUSY_S 0.004   /* the poll interval after a task: redis-cli sends the next at once */
#define BUSY_MS 1000   /* BUSY_S applies for so long after a task */
#define MOVING_S 0.001 /* the poll interval while redis-cli moves slots, with several tasks each */
#define MOVING_MS 50   /* such tasks come less than this apart */
#define PATIENCE_MS 9000 /* of a task; the server waits a little longer */
#define LEAVE_MS 30000 /* the same for RESET and FORGET: another node may have to take etcd over */
#define REFUSED_MS 2000

static void run_task(struct sentinel *s);
static void fetch_task(struct sentinel *s);
static void set_pace(struct sentinel *s);

/* ---- answers --------------------------------------------------------------------------------- */

static void
take_task(void *arg, const struct resp_value *v)
{
    struct sentinel *s = arg;
    struct task *t = s->node->task;
    t->asks = false;
    if (s->node->leaves_ms)
        return;
    if (v->type == RESP_ERROR) {
        if (!t->refused_ms && strncmp(v->text, "LOADING", 7) != 0)
            log_warning("cannot fetch pending CLUSTER commands from the local server: %s", v->text);
        t->refused_ms = clock_ms();
        return;
    }
    t->refused_ms = 0;
    if (v->type != RESP_ARRAY || v->count < 2) {
        if (t->woken)
            fetch_task(s);
        return;
    }
    if (v->child[0].type == RESP_INT)
        snprintf(t->id, sizeof t->id, "%" PRId64, v->child[0].integer);
    else
        snprintf(t->id, sizeof t->id, "%s", v->child[0].text ? v->child[0].text : "");
    names_clear(&t->words);
    for (size_t i = 1; i < v->count; i++)
        names_add(&t->words, v->child[i].text ? v->child[i].text : "");
    t->since_ms = clock_ms();
    t->now = (struct progress){0};
    t->text[0] = '\0';
    agent_request_reset(s);
    run_task(s);
    set_pace(s);
}

static void
fetch_task(struct sentinel *s)
{
    struct task *t = s->node->task;
    struct peer *own_server = own_server_peer(s);
    if (!own_server || t->step != STEP_NONE ||
        (t->refused_ms && clock_ms() - t->refused_ms < REFUSED_MS))
        return;
    if (t->asks && peer_pending(own_server) > 0)
        return; /* a request is outstanding, and no reconnect has dropped it */
    t->asks = true;
    t->woken = false;
    peer_ask(own_server, take_task, s, "KVSTASH", "TASK", NULL);
}

/* Sends the result to the server, and fetches the next task. */
static void
answer_task(struct sentinel *s, const char *how)
{
    struct task *t = s->node->task;
    struct peer *own_server = own_server_peer(s);
    tasks_catalog_end(s);
    tasks_users_end(s);
    t->step = STEP_ANSWERS;
    t->how = how;
    if (!own_server || s->node->leaves_ms)
        return; /* a later turn answers, or the restarted agent */
    peer_ask(
        own_server, NULL, NULL, "KVSTASH", "TASK", t->id, how, t->text[0] ? t->text : NULL, NULL);
    t->step = STEP_NONE;
    t->since_ms = clock_ms();
    fetch_task(s);
}

void
tasks_fail(struct sentinel *s, const char *format, ...)
{
    struct task *t = s->node->task;
    char text[TEXT_MAX];
    va_list ap;
    va_start(ap, format);
    vsnprintf(text, sizeof text, format, ap); /* the arguments may point into t->text */
    va_end(ap);
    memcpy(t->text, text, sizeof text);
    log_notice("CLUSTER %s: %s", t->words[0], t->text);
    etcd_members_stay(s);
    answer_task(s, "failed");
}

/* The answer waits until the new map was sent to the server. */
void
tasks_succeed(struct sentinel *s)
{
    struct task *t = s->node->task;
    t->step = STEP_AWAITS_MAP;
    t->version = own_server_update_map(s);
    tasks_turn(s);
}

void
tasks_succeed_now(struct sentinel *s)
{
    answer_task(s, "done");
}

void
tasks_edited(struct sentinel *s, void *arg, const char *wrong)
{
    (void)arg;
    if (wrong) {
        tasks_fail(s, "%s", wrong);
    } else {
        s->node->task->text[0] = '\0'; /* an attempt on an older map may have left an error */
        tasks_succeed(s);
    }
}

void
tasks_edit_map(struct sentinel *s, map_edit_fn *edit)
{
    s->node->task->step = STEP_RUNS;
    map_edit(s, edit, tasks_edited, s->node->task->words);
}

/* ---- turns ----------------------------------------------------------------------------------- */

static const struct verb {
    const char *name;
    void (*run_task)(struct sentinel *s);
} verbs[] = {
    {"ADDSLOTS", tasks_add_slots},
    {"AWAY", tasks_planned_stop},
    {"BUMPEPOCH", tasks_bump_epoch},
    {"CATALOG", tasks_catalog},
    {"DELSLOTS", tasks_drop_slots},
    {"FAILOVER", tasks_failover},
    {"FLUSHSLOTS", tasks_drop_slots},
    {"FORGET", tasks_forget},
    {"MEET", tasks_meet},
    {"MIGRATE", tasks_migrate},
    {"REPLICATE", tasks_replicate},
    {"RESET", tasks_reset},
    {"RESET-COPY", tasks_reset_copy},
    {"SAVECONFIG", tasks_save},
    {"SETEPOCH", tasks_set_epoch},
    {"SETSLOT", tasks_set_slot},
    {"USERS", tasks_users},
};

static void
caught_up(struct sentinel *s, void *arg, const char *wrong)
{
    (void)arg;
    (void)wrong; /* then the task starts with this node's map; each step checks again */
    run_task(s);
}

/* Reads the map before a task if another node has announced a newer one. That is common, because
 * redis-cli sends each step to all nodes in turn. An attempt with the old map would fail, and cost
 * etcd a write. */
static bool
is_behind(struct sentinel *s)
{
    struct task *t = s->node->task;
    const struct node *n = s->node;
    bool behind = !t->now.begun && n->state == NODE_MEMBER &&
        n->notified_revision > n->map.revision;
    t->now.begun = true;
    if (behind) {
        t->step = STEP_RUNS;
        map_edit_refresh(s, caught_up, NULL);
    }
    return behind;
}

static void
run_task(struct sentinel *s)
{
    struct task *t = s->node->task;
    if (s->node->leaves_ms || is_behind(s))
        return; /* a node that leaves restarts its agent, which gets the task again */
    for (size_t i = 0; i < sizeof verbs / sizeof verbs[0]; i++) {
        if (strcmp(verbs[i].name, t->words[0]) != 0)
            continue;
        verbs[i].run_task(s);
        return;
    }
    tasks_fail(s, "ERR The cluster's agent does not support CLUSTER %.64s", t->words[0]);
}

static void
give_up(struct sentinel *s)
{
    const struct task *t = s->node->task;
    const char *why = etcd_members_wait_reason(s);
    if (!why && !t->now.looked)
        why = t->now.why_kept;
    if (!why && t->now.looked && strcmp(t->words[0], "FORGET") == 0)
        why = "the node is forgotten, but etcd still needs it: keep it running, and repeat this "
              "command";
    if (!why && s->node->state != NODE_ALONE && !consensus_is_fresh(s))
        why = "etcd does not answer";
    if (!why && t->now.awaits_save)
        why = MOVES_SAVED_AWAITED;
    tasks_fail(s, "ERR The command has not completed yet: %s",
        why ? why : "see the server's log for what the node is waiting for");
}

static int64_t
patience(const struct task *t)
{
    bool leaves = strcmp(t->words[0], "RESET") == 0 || strcmp(t->words[0], "FORGET") == 0;
    return leaves ? LEAVE_MS : PATIENCE_MS;
}

void
tasks_turn(struct sentinel *s)
{
    struct task *t = s->node->task;
    if (s->node->leaves_ms)
        return;
    if (t->step == STEP_NONE) {
        fetch_task(s);
    } else if (t->step == STEP_AWAITS_MAP && own_server_map_is_sent(s, t->version)) {
        answer_task(s, "done");
    } else if (t->step == STEP_ANSWERS) {
        answer_task(s, t->how);
    } else if (t->step != STEP_RUNS && clock_ms() - t->since_ms > patience(t)) {
        give_up(s);
    } else if (t->step == STEP_POLLS) {
        run_task(s);
    }
}

/* Sets the time until the next call of tasks_turn. */
static void
set_pace(struct sentinel *s)
{
    struct task *t = s->node->task;
    bool rests = t->step == STEP_NONE && ev_is_active(&t->wake);
    int64_t since_ms = clock_ms() - t->since_ms;
    t->timer.repeat = rests                          ? IDLE_S
        : since_ms < MOVING_MS                       ? MOVING_S
        : t->step != STEP_NONE || since_ms < BUSY_MS ? BUSY_S
                                                     : IDLE_S;
    ev_timer_again(s->loop, &t->timer);
}

static void
on_timer(struct ev_loop *loop, ev_timer *timer, int events)
{
    struct sentinel *s = timer->data;
    (void)loop;
    (void)events;
    tasks_turn(s);
    set_pace(s);
}

static void
on_wake(struct ev_loop *loop, ev_io *io, int events)
{
    struct sentinel *s = io->data;
    uint64_t count;
    (void)events;
    if (read(io->fd, &count, sizeof count) != sizeof count && errno != EAGAIN) {
        ev_io_stop(loop, io);
        return;
    }
    s->node->task->woken = true;
    fetch_task(s);
}

static void
listen_to_server(struct sentinel *s)
{
    struct task *t = s->node->task;
    const char *number = getenv(WAKE);
    int fd = number ? atoi(number) : -1;
    ev_io_init(&t->wake, on_wake, fd, EV_READ);
    t->wake.data = s;
    if (fd < 0 || fcntl(fd, F_SETFD, FD_CLOEXEC) != 0 || fcntl(fd, F_SETFL, O_NONBLOCK) != 0)
        return;
    ev_io_start(s->loop, &t->wake);
}

void
tasks_close_fds(struct sentinel *s)
{
    const ev_io *wake = &s->node->task->wake;
    unsigned first = STDERR_FILENO + 1;
    if (ev_is_active(wake) && fcntl(wake->fd, F_SETFD, 0) == 0) {
        for (; (int)first < wake->fd; first++)
            close((int)first);
        first += (int)first == wake->fd;
    } else {
        unsetenv(WAKE); /* another file will get that descriptor */
    }
    close_range(first, ~0U, 0);
}

void
tasks_open(struct sentinel *s)
{
    struct task *t = s->node->task = need(sizeof *t);
    ev_timer_init(&t->timer, on_timer, 0, IDLE_S);
    t->timer.data = s;
    ev_timer_start(s->loop, &t->timer);
    listen_to_server(s);
}

void
tasks_close(struct sentinel *s)
{
    struct task *t = s->node->task;
    tasks_catalog_end(s);
    tasks_users_end(s);
    ev_timer_stop(s->loop, &t->timer);
    ev_io_stop(s->loop, &t->wake);
    names_clear(&t->words);
    free(t);
}
