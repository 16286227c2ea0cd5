/* upgrade.c - see upgrade.h. */
#include "master/upgrade.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/log/log.h"
#include "lib/base/supervise.h"
#include "lib/base/xassert.h"
#include "replication/cluster/cluster.h"
#include "runtime/exec/departure.h"
#include "master/settings/carried.h"
#include "master/barrier.h"
#include "master/handover.h"
#include "master/supervise/oom.h"
#include "master/ports.h"
#include "master/settings/reload.h"
#include "master/supervise/resize.h"
#include "master/tls_keeper.h"
#include "replication/replica/failover.h"
#include "runtime/server/control.h"
#include "runtime/server/order.h"
#include "runtime/server/restoring.h"
#include "shm/shm_proc.h"

#define REHEARSAL_S 10u
#define MIGRATE_NS 30000000000LL /* a large key takes seconds */
#define AWAY_MS 35000            /* other nodes of the cluster may have their turn first */

static const struct control_sh *
control_of(const struct upgrade *u)
{
    return u->heritage->region->shared;
}

void
upgrade_ask(struct upgrade *u)
{
    if (u->step != UPGRADE_NOT)
        return;
    u->places = 0;
    u->step = UPGRADE_ASKED;
}

/* The upgrade's cause, for the log. */
static const char *
upgrade_cause(const struct upgrade *u)
{
    return u->places ? "workers" : "SIGUSR2";
}

static void
refuse_upgrade(struct upgrade *u, const char *why)
{
    log_warning("%s: %s does not take over: %s; the server keeps running unchanged",
        upgrade_cause(u), handover_program(), why);
    u->refused = u->places;
    supervise_ready("Ready to accept connections; the last upgrade was refused: see the log");
    u->step = UPGRADE_NOT;
}

/* A reason against the upgrade that the master knows without the new program; NULL: none. */
static const char *
find_obstacle(const struct upgrade *u)
{
    const struct options *o = u->options;
    if (o->standard_input || (o->file && strcmp(o->file, "-") == 0))
        return "the configuration came from standard input, and cannot be read again";
    if (atomic_load(&control_of(u)->region_file_gone))
        return "the region's file was deleted, so the new binary could not find it";
    if (!handover_program()[0])
        return "the path of this program is not known, because /proc is not mounted";
    return NULL;
}

/* ---- state for the next program -------------------------------------------------------------- */

/* False with errno: the values of CONFIG SET, perhaps a password, would be lost. */
static bool
pass_descriptors(const struct upgrade *u)
{
    const struct heritage *h = u->heritage;
    int settings = carried_write(u->begun, control_of(u));
    struct pollfd own[HERITAGE_LISTENERS_MAX];
    unsigned owns = ports_poll(own);
    handover_clear();
    handover_pass_settings(settings);
    handover_pass_fd(u->lock);
    handover_pass_fd(h->region->fd);
    for (unsigned i = 0; i < heritage_workers(h) * h->addresses; i++)
        handover_pass_fd(h->listener[i]);
    for (unsigned i = 0; i < owns; i++)
        handover_pass_fd(own[i].fd);
    handover_pass_fd(h->unix_listener);
    if (h->count[SHM_PROC_EXPORTER] > 0)
        handover_pass_fd(h->metrics_listener);
    return settings >= 0;
}

static struct handover_work
unfinished_work(const struct upgrade *u)
{
    const struct control_sh *c = control_of(u);
    int64_t pause = atomic_load(&c->pause_until_ms);
    /* Only this program can withdraw its report of a missing persister (no_persister.h). */
    const bool failed = atomic_load(&c->persist.save.last_failed) &&
        atomic_load(&c->persist.trouble_since_ns) == 0;
    return (struct handover_work){
        .save_failed = failed,
        .saves_refuse = failed && (atomic_load(&c->persist.refuse_writes) & PERSIST_REFUSE_RDB),
        .pause_until_ms = pause == INT64_MAX ? 0 : pause, /* a failover has just begun that pause */
        .pause_all = atomic_load(&c->pause_all) != 0,
        .save = order_is_open(order_of(c, ORDER_BGSAVE)) || order_is_open(order_of(c, ORDER_SAVE)),
        .rewrite = atomic_load(&c->persist.rewrite_runs) == PERSIST_REWRITE_RUNS ||
            order_is_open(order_of(c, ORDER_REWRITE)),
        .places = heritage_workers(u->heritage),
        .workers = u->workers ? u->workers : resize_workers(u->heritage, c),
    };
}

/* Saves the cluster map in a file, once no child can change it. 0: there is no map, or the
 * cluster's agent must send it again. */
static int
map_file(const struct control_sh *c)
{
    struct buf text;
    buf_init(&text);
    cluster_export_map(c, &text);
    int fd = buf_pending(&text) > 0 && !buf_failed(&text) ? memfd_create("kvstash-map", MFD_CLOEXEC)
                                                          : 0;
    if (fd > 0 && !fd_write_all(fd, buf_head(&text), buf_pending(&text))) {
        close(fd);
        fd = 0;
    }
    buf_destroy(&text);
    return fd < 0 ? 0 : fd;
}

/* ---- the rehearsal ----------------------------------------------------------------------------- */

/* Runs in the child. The child gets a process group, because the program may be a script with
 * children. */
static _Noreturn void
exec_rehearsal(int to)
{
    const char *program = handover_program();
    sigset_t none;
    sigemptyset(&none);
    setpgid(0, 0);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    int null = open("/dev/null", O_RDONLY | O_CLOEXEC);
    dup2(null, STDIN_FILENO);
    dup2(to, STDOUT_FILENO);
    dup2(to, STDERR_FILENO);
    sigprocmask(SIG_SETMASK, &none, NULL);
    handover_rehearse(program);
    fprintf(stderr, "it cannot be executed: %s\n", strerror(errno));
    _exit(1);
}

static void
start_rehearsal(struct upgrade *u)
{
    int ends[2];
    const char *why = find_obstacle(u);
    if (why) {
        refuse_upgrade(u, why);
        return;
    }
    if (!pass_descriptors(u) || pipe2(ends, O_CLOEXEC) != 0) {
        refuse_upgrade(u, strerror(errno));
        return;
    }
    log_notice("%s: checking whether %s can take over", upgrade_cause(u), handover_program());
    fflush(stdout);
    pid_t pid = fork();
    if (pid == 0)
        exec_rehearsal(ends[1]);
    close(ends[1]);
    if (pid < 0) {
        close(ends[0]);
        refuse_upgrade(u, strerror(errno));
        return;
    }
    fcntl(ends[0], F_SETFL, O_NONBLOCK);
    setpgid(pid, pid); /* the child does the same; either may be first */
    u->rehearsal = pid;
    u->from = ends[0];
    u->said = 0;
    u->rehearsal_s = REHEARSAL_S + handover_extra_s();
    u->until_ns = clock_ns() + u->rehearsal_s * 1000000000LL;
    u->step = UPGRADE_REHEARSES;
}

/* The last line of the rehearsal's output, without the program's name in front. */
static const char *
last_line(struct upgrade *u)
{
    static const char name[] = "kvstash: ";
    while (u->said > 0 && u->text[u->said - 1] == '\n')
        u->said--;
    u->text[u->said] = '\0';
    const char *newline = strrchr(u->text, '\n'), *line = newline ? newline + 1 : u->text;
    return strncmp(line, name, sizeof name - 1) == 0 ? line + sizeof name - 1 : line;
}

/* Reads the rehearsal's output, and keeps only the end of a long one. */
static void
read_rehearsal(struct upgrade *u)
{
    /* The end of the pipe may never come: a process that left the shared descriptors while
     * start_rehearsal had the writing end open has a copy of it. */
    bool ended = kill(u->rehearsal, 0) != 0 && errno == ESRCH;
    ssize_t n;
    while ((n = read(u->from, u->text + u->said, sizeof u->text - 1 - u->said)) > 0) {
        u->said += (size_t)n;
        if (u->said < sizeof u->text - 1)
            continue;
        u->said /= 2;
        memmove(u->text, u->text + sizeof u->text - 1 - u->said, u->said);
    }
    bool silent = n < 0 && !ended;
    if (silent && clock_ns() <= u->until_ns)
        return;
    close(u->from);
    const char *line = last_line(u);
    if (silent) {
        kill(-u->rehearsal, SIGKILL);
        snprintf(u->text, sizeof u->text, "it did not answer within %u seconds", u->rehearsal_s);
        refuse_upgrade(u, u->text);
    } else if (strcmp(line, UPGRADE_GOOD) == 0) {
        u->step = UPGRADE_WAITS;
        u->until_ns = clock_ns() + MIGRATE_NS;
    } else {
        refuse_upgrade(u, line[0] ? line : "it exited without an answer");
    }
}

/* ---- the next program ------------------------------------------------------------------- */

/* Can the next program take over now? It would discard a region that is being loaded, and a closed
 * gate means that an operation is half done. It would forget a shutdown that was just requested,
 * and during a failover it would accept writes that the next primary does not get. */
static bool
may_upgrade(const struct upgrade *u)
{
    struct control_sh *c = u->heritage->region->shared;
    return atomic_load(&u->heritage->region->header->state) == SHM_REGION_READY &&
        !loading_is_partial(&c->loading) && !order_is_open(order_of(c, ORDER_SHUTDOWN)) &&
        failover_state(replica_shared(c)) == FAILOVER_NONE;
}

/* The next program knows nothing of keys that MIGRATE is sending: one that clients delete meanwhile would
 * come back. A client in SAVE would be disconnected. */
static bool
awaits_command(const struct upgrade *u)
{
    const struct control_sh *c = control_of(u);
    return (departure_any(c) || order_is_open(order_of(c, ORDER_SAVE))) && clock_ns() < u->until_ns;
}

static void
exec_new_program(struct upgrade *u)
{
    const char *program = handover_program();
    xassert(u->step == UPGRADE_REHEARSED && u->children->step == QUIESCE_STOP);
    struct handover_work work = unfinished_work(u);
    if (!pass_descriptors(u)) {
        refuse_upgrade(u, strerror(errno));
        barrier_cancel(u->children);
        return;
    }
    log_notice("%s takes over", program);
    barrier_finish(u->children);
    deaths_log(&u->children->dead, true);
    for (unsigned slot = 0; slot < heritage_slots(u->heritage); slot++)
        shm_proc_ends(
            u->heritage->region, slot); /* a standby may be there until it is killed itself */
    children_stop(u->children, true);
    log_take(u->log_pipe);
    work.map = map_file(control_of(u));
    oom_leave();
    tls_keeper_save_ticket_key(u->heritage);
    handover_exec(program, u->paused_ns, &work);
    log_warning("neither %s nor this program can be executed: the server stops; %s", program,
        shm_region_fate(u->heritage->region));
    exit(1);
}

static void
stop_workers(struct upgrade *u)
{
    if (u->children->step < QUIESCE_NO_READS || u->paused_ns == 0)
        u->paused_ns = clock_ns();
    if (!may_upgrade(u))
        barrier_cancel(u->children);
    else if (barrier_advance(u->children) && may_upgrade(u)) /* a late request may change it */
        exec_new_program(u);
}

/* Requests an upgrade if `workers` exceeds the worker slots. If that upgrade is refused, it resets
 * the parameter, once. */
static void
check_worker_slots(struct upgrade *u)
{
    struct control_sh *c = u->heritage->region->shared;
    unsigned places = resize_slots_needed(u->heritage, c);
    if (!places)
        u->workers = resize_workers(u->heritage, c);
    if (u->refused && u->refused == places)
        reload_number(c, PARAM_WORKERS, u->workers);
    else
        u->refused = 0;
    if (u->refused || !places)
        return;
    u->places = places;
    u->step = UPGRADE_ASKED;
}

void
upgrade_turn(struct upgrade *u)
{
    if (u->step == UPGRADE_NOT)
        check_worker_slots(u);
    if (u->step == UPGRADE_ASKED)
        start_rehearsal(u);
    if (u->step == UPGRADE_REHEARSES)
        read_rehearsal(u);
    /* The next program would count a --restore-from that is still due as spent. */
    if (u->step == UPGRADE_WAITS && !restoring_is_awaited(control_of(u)) && !awaits_command(u) &&
        planned_outage_may_begin(&u->away, control_of(u), CONTROL_AWAY_UPGRADE, AWAY_MS))
        u->step = UPGRADE_REHEARSED;
    if (u->step == UPGRADE_REHEARSED)
        stop_workers(u);
}

void
upgrade_suspend(struct upgrade *u)
{
    if (u->step == UPGRADE_REHEARSED)
        barrier_cancel(u->children);
}
