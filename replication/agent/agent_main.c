/* agent_main.c - the agent process runs the server's built-in sentinel, in a cluster or a `group`.
 *
 * A separate program, kvstash-sentinel --node or --member, talks to the other sentinels and to
 * etcd. It handles TLS, HTTP and JSON, and has no access to the region. The agent writes that
 * program's configuration, restarts it when a cluster node's ports change, and forwards its log.
 *
 * Process: agent, one, with cluster-enabled or group. Locks: CONFIG, to read string settings.
 * Crash: the sentinel dies with this process; the next agent starts another one, and the server
 * keeps its cluster map.
 */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "replication/agent/sentinel_conf.h"
#include "replication/agent/sentinel_users.h"
#include "replication/agent/subprocess.h"
#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/sibling_program.h"
#include "lib/resp/sentinel_login.h"
#include "replication/cluster/cluster_tasks.h"
#include "replication/replica/replica.h"
#include "replication/replica/votes.h"
#include "runtime/acl/acl_builtin.h"
#include "runtime/config/config.h"
#include "runtime/server/control.h"
#include "runtime/server/engine.h"
#include "runtime/server/order.h"
#include "runtime/server/process.h"
#include "shm/tx/shm_mode.h"

#define PROGRAM "kvstash-sentinel"
#define TURN_MS 250
#define AGAIN_MS 5000  /* from one attempt to write the file to the next */
#define SILENT_MS 3000 /* a working sentinel has answered AWAY by then */
#define RENEW_MS 500   /* time for the sentinel to record in etcd that no replica is connected */

struct agent {
    struct engine engine;
    struct subprocess program;
    char file[PATH_MAX];
    struct buf text, next;
    size_t fixed;         /* a change in this many leading bytes of `text` needs a restart */
    uint64_t config_seen; /* generation of the parameters, plus 1 */
    bool copies, removed, needs_login; /* their values in `text` */
    uint64_t files_seen;               /* the last order to reload the certificate files */
    int64_t failed_ms;                 /* when the file could not be written; 0: it could */
    uint64_t away, task; /* the last ORDER_AWAY, and the sentinel's task for it; 0: none */
    int64_t away_ms;     /* when that order came */
    int64_t answered_ms; /* when the sentinel last answered that task */
};

/* The sentinel's executable is in the same directory as the server's. */
static void
name_program(struct agent *a)
{
    sibling_program_path(
        a->engine.control->program, PROGRAM, a->program.path, sizeof a->program.path);
    a->program.argv[0] = PROGRAM;
    a->program.argv[1] = a->engine.cluster ? "--node" : "--member";
    a->program.label = a->engine.cluster ? "cluster" : "sentinel";
    a->program.argv[2] = a->file;
    a->program.argv[3] = NULL;
}

/* Only a cluster's node has this login. It is not in the sentinel's file, because backups of the
 * data directory copy that. */
static bool
export_login(void)
{
    const struct acl_login *login = acl_builtin_login(ACL_BUILTIN_SENTINEL);
    char text[sizeof *login];
    snprintf(text, sizeof text, "%s %s", login->name, login->password);
    return !login->name[0] || setenv(SENTINEL_OWN_LOGIN_VARIABLE, text, 1) == 0;
}

static bool
is_same(const struct buf *a, size_t a_len, const struct buf *b, size_t b_len)
{
    return a_len == b_len && memcmp(buf_head(a), buf_head(b), a_len) == 0;
}

/* Rewrites the file if its text has changed. A cluster node's new addresses or ports restart the
 * sentinel; the server keeps running and keeps its lease. */
static void
update_conf(struct agent *a)
{
    uint64_t generation = atomic_load(&a->engine.control->config.generation) + 1;
    const struct control_sh *c = a->engine.control;
    bool copies = sentinel_conf_awaits_sync(&a->engine),
         removed = sentinel_conf_is_removed(&a->engine),
         needs_login = sentinel_conf_needs_login(&a->engine);
    /* the last server of a group goes on without quorum-members: its sentinel stays as it is */
    bool is_last = !a->engine.cluster && !config_value(&c->config.live, PARAM_QUORUM_MEMBERS);
    size_t fixed;
    if (!votes_runs_sentinel(c) || is_last ||
        (a->config_seen == generation && a->copies == copies && a->removed == removed &&
            a->needs_login == needs_login) ||
        (a->failed_ms && clock_ms() - a->failed_ms < AGAIN_MS) ||
        !sentinel_conf_make(&a->engine, &a->next, &fixed))
        return;
    bool same = is_same(&a->next, buf_pending(&a->next), &a->text, buf_pending(&a->text));
    if (!same && !sentinel_conf_write(&a->engine, &a->next, a->file, sizeof a->file)) {
        log_warning("cannot write %s: %s; the built-in sentinel cannot start without this file",
            a->file, strerror(errno));
        a->failed_ms = clock_ms();
        return;
    }
    a->failed_ms = 0;
    a->config_seen = generation;
    a->copies = copies;
    a->removed = removed;
    a->needs_login = needs_login;
    if (same)
        return;
    bool ends = !is_same(&a->next, fixed, &a->text, a->fixed);
    struct buf had = a->text;
    a->text = a->next;
    a->next = had;
    a->fixed = fixed;
    if (ends)
        subprocess_stop(&a->program);
}

/* Makes the sentinel reload its certificate files, which may have changed under the same names. */
static void
reload_certificates(struct agent *a)
{
    uint64_t last = order_last(order_of(a->engine.control, ORDER_USE_CONFIG)).number;
    if (last != a->files_seen && a->program.pid)
        kill(a->program.pid, SIGHUP);
    a->files_seen = last;
}

/* Asks the sentinel to prepare the cluster for this node's absence. The agent repeats the task
 * until it succeeds, so that clients' tasks can run in between, and the work ends if the node stays
 * after all. A primary is deserted if all its replicas have disconnected since its shutdown began:
 * usually its shard or the whole cluster is then shutting down. With slots it exits at once, and
 * without slots it only gives its etcd member up. */
static void
handle_away_order(struct agent *a)
{
    struct engine *e = &a->engine;
    struct order_sh *order = order_of(e->control, ORDER_AWAY);
    if (!e->cluster || !order_is_open(order)) /* in a group the replicator answers */
        return;
    struct order_last last = order_last(order);
    if (a->away != last.number)
        a->away_ms = a->answered_ms = clock_ms();
    bool deserted = last.what == CONTROL_AWAY_FOLLOWED &&
        shm_mode_role(e->region) == SHM_ROLE_PRIMARY &&
        replica_count(replica_shared(e->control), REPLICA_IS_ONLINE, 0) == 0 &&
        clock_ms() - a->away_ms >= RENEW_MS;
    long long timeout_s = config_value(&e->control->config.live, PARAM_SHUTDOWN_TIMEOUT);
    if (a->away != last.number || !a->task)
        a->task = last.what == CONTROL_AWAY_UPGRADE
            ? cluster_tasks_submit(e, "AWAY")
            : cluster_tasks_submit(e, "AWAY %s %lld", deserted ? "DESERTED" : "END", timeout_s);
    a->away = last.number;
    enum cluster_task_state state = cluster_tasks_take(e, a->task);
    if (state != CLUSTER_TASK_OPEN) {
        a->task = 0;
        a->answered_ms = clock_ms();
    }
    bool is_silent = clock_ms() - a->answered_ms > SILENT_MS;
    if ((deserted && is_silent) || !a->program.pid || state == CLUSTER_TASK_DONE)
        order_answer(order, last.number, 0);
}

static void
turn(struct agent *a, const struct heritage *h)
{
    struct shm_slot_sh *slot = &h->region->slots[a->engine.slot];
    if (votes_runs_sentinel(a->engine.control))
        sentinel_users_turn(&a->engine);
    update_conf(a);
    reload_certificates(a);
    handle_away_order(a);
    if (buf_pending(&a->text))
        subprocess_turn(&a->program);
    struct pollfd wait[] = {
        {.fd = h->orders, .events = POLLIN}, {.fd = a->program.log_fd, .events = POLLIN}};
    poll(wait, sizeof wait / sizeof wait[0], TURN_MS);
    if (wait[1].revents & POLLHUP)
        usleep(TURN_MS); /* the sentinel has just exited */
    subprocess_forward_log(&a->program);
    if (a->program.was_ready)
        atomic_store(&votes_shared(a->engine.control)->sentinel_waits, 0);
    process_turned(slot);
}

bool
agent_main(const struct heritage *h, unsigned slot)
{
    static struct agent a; /* the process's only one; too large for the stack */
    if (!process_take(h, slot))
        return false;
    buf_init(&a.text);
    buf_init(&a.next);
    subprocess_init(&a.program);
    a.program.wake = h->wake[slot];
    a.program.master = h->master;
    if (!export_login() || !engine_open(&a.engine, h->region, slot)) {
        log_warning("the agent process is out of memory; retrying");
        _exit(1);
    }
    config_settle(&a.engine);
    name_program(&a);
    process_up(h, slot);
    while (process_orders(h) == PROCESS_GO_ON)
        turn(&a, h);
    update_conf(&a); /* the server may just have been removed from its group */
    subprocess_stop(&a.program);
    buf_destroy(&a.text);
    buf_destroy(&a.next);
    engine_close(&a.engine);
    process_end(h, slot);
}
