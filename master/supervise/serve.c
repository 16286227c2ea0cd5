/* serve.c - the master's loop (see serve.h).
 *
 * One poll on signals, wake-ups and the pipe of log records, with a tick (tick.h) for what nobody announces: stuck children, the
 * region's file. Each round looks at everything, because a look costs less than to know what has changed. What is asked for
 * stands in words of the control page (SHUTDOWN, CONFIG REWRITE) and in no message, so a master that is late misses nothing.
 */
#include "master/supervise/serve.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/daemon.h"
#include "lib/base/log/log.h"
#include "lib/base/supervise.h"
#include "master/supervise/worker_requests.h"
#include "master/barrier.h"
#include "master/handover.h"
#include "master/supervise/no_persister.h"
#include "master/supervise/oom.h"
#include "master/ports.h"
#include "master/proc_title.h"
#include "master/settings/reload.h"
#include "master/start/worker_count.h"
#include "master/start/limits.h"
#include "master/start/notices.h"
#include "master/supervise/resize.h"
#include "master/tls_keeper.h"
#include "master/supervise/vacant.h"
#include "runtime/server/control.h"
#include "runtime/server/order.h"
#include "runtime/server/usage.h"
#include "shm/shm_proc.h"

#define OWN_FDS 5             /* polled beside listeners */
#define QUICK_MS 1            /* until all are up */
#define LOOK_NS 1000000000LL  /* how often the region's file is looked at */

static struct control_sh *
control_of(const struct serve *s)
{
    return s->heritage->region->shared;
}

static sigset_t
looked_at(void)
{
    static const int signals[] = {SIGTERM, SIGINT, SIGHUP, SIGUSR1, SIGUSR2, SIGCHLD};
    sigset_t set;
    sigemptyset(&set);
    for (size_t i = 0; i < sizeof signals / sizeof signals[0]; i++)
        sigaddset(&set, signals[i]);
    return set;
}

void
serve_hold_signals(void)
{
    const sigset_t set = looked_at();
    sigprocmask(SIG_SETMASK, &set, NULL);
}

bool
serve_open(struct serve *s, int log_pipe)
{
    const sigset_t set = looked_at();
    s->log_pipe = log_pipe;
    s->signals = signalfd(-1, &set, SFD_NONBLOCK | SFD_CLOEXEC);
    return s->signals >= 0;
}

/* ---- what is looked at -------------------------------------------------------------------------------------------------- */

/* Must the slot have its process before the server is ready? `workers` may have been lowered during the load. */
static bool
is_awaited(const struct serve *s, unsigned slot)
{
    const struct heritage *h = s->heritage;
    bool retired = slot < heritage_workers(h) && atomic_load(&h->region->slots[slot].state) == SHM_PROC_VACANT;
    return !retired && !heritage_is_offload(h, slot) && shm_proc_kind_has(heritage_kind(h, slot), SHM_PROC_SERVES);
}

static void
become_ready(struct serve *s)
{
    const struct shm_region *r = s->heritage->region;
    for (unsigned slot = 0; !s->ready && slot < heritage_slots(s->heritage); slot++)
        if (is_awaited(s, slot) && atomic_load(&r->slots[slot].state) != SHM_PROC_UP)
            return;
    if (s->ready || s->load.runs)
        return;
    s->ready = true;
    if (s->converts) {
        order_give(control_of(s), ORDER_SHUTDOWN, CONTROL_END_SAVE | CONTROL_END_FORCE);
        return;
    }
    int64_t away_ns = handover_end();
    if (away_ns) {
        log_notice("took over from the program before this one: clients were paused for %ld ms", (long)(away_ns / 1000000));
        deaths_watch_master(s->heritage);
    }
    log_notice("Ready to accept connections on port %u: %u workers", control_of(s)->port, resize_workers(s->heritage, control_of(s)));
    daemon_report(NULL);
    supervise_ready("Ready to accept connections");
}

/* What takes long and goes on is told to who would lose patience. */
static void
tell_supervisor(struct serve *s)
{
    int64_t now = clock_ns();
    bool ends = s->ending.step != ENDING_NOT;
    if (now - s->told_ns < LOOK_NS || !(ends || s->load.runs))
        return;
    s->told_ns = now;
    supervise_extend(ends ? "Saving, then shutting down" : "Loading");
}

/* A server that cannot write its files says so and ends, if it has not begun yet; later on it goes on, and tries again. */
static const char *
look_at_persister(const struct serve *s)
{
    const char *reason = no_persister_reason(s->children);
    if (!s->ready)
        return reason;
    no_persister_report(s->heritage, reason, s->ending.step != ENDING_NOT);
    return NULL;
}

/* Somebody may delete the file's name (at an ordinary user's logout the system does); the memory lives on, but nobody could
 * find it again after a crash of everything. */
static void
look_at_file(struct serve *s)
{
    int64_t now = clock_ns();
    if (s->file_gone || now - s->looked_ns < LOOK_NS)
        return;
    s->looked_ns = now;
    if (!shm_region_was_removed(s->heritage->region))
        return;
    s->file_gone = true;
    atomic_store(&control_of(s)->region_file_gone, 1);
    log_warning("the region's file %s was deleted: the server keeps running, but if it is killed, its data are lost; save them and restart it (for a "
        "user with logins, RemoveIPC=no in logind.conf keeps such files)", s->heritage->region->path);
}

/* Parameters or children have changed: what depends on both. */
static void
act_on_changes(struct serve *s)
{
    struct control_sh *control = control_of(s);
    uint64_t generation = atomic_load(&control->config.generation);
    if (generation == s->generation && s->children->forks == s->forks)
        return;
    s->generation = generation;
    s->forks = s->children->forks;
    proc_title_set(&control->config.live, control->config_file);
    worker_count_apply_config(&control->config.live);
    limits_follow_clients(config_value(&control->config.live, PARAM_MAXCLIENTS));
    oom_adjust(&control->config.live, s->children);
}

/* A second SIGINT does not wait for what the first began: a save, or replicas. */
static void
ask_end(struct serve *s, int sig)
{
    struct control_sh *control = control_of(s);
    bool insists = sig == SIGINT && s->ending.step != ENDING_NOT;
    unsigned flags = (unsigned)config_value(&control->config.live, sig == SIGINT ? PARAM_SHUTDOWN_ON_SIGINT : PARAM_SHUTDOWN_ON_SIGTERM);
    supervise_ending();
    log_notice("received %s", sig == SIGTERM ? "SIGTERM" : insists ? "SIGINT again: the save is cancelled" : "SIGINT");
    uint64_t number = order_give(control, ORDER_SHUTDOWN, flags);
    if (insists)
        order_amend(order_of(control, ORDER_SHUTDOWN), number, CONTROL_END_SAVE, CONTROL_END_NOSAVE | CONTROL_END_NOW);
    s->end_signal = sig;
    handover_note_shutdown(sig);
}

static void
take_signals(struct serve *s)
{
    struct signalfd_siginfo info;
    while (read(s->signals, &info, sizeof info) == (ssize_t)sizeof info) {
        if (info.ssi_signo == SIGTERM || info.ssi_signo == SIGINT)
            ask_end(s, (int)info.ssi_signo);
        if (info.ssi_signo == SIGUSR2)
            upgrade_ask(&s->upgrade);
        if (info.ssi_signo == SIGHUP || info.ssi_signo == SIGUSR1)
            log_reopen();
        if (info.ssi_signo == SIGHUP) {
            supervise_reloading();
            s->reload_waits = true;
        }
    }
}

/* Until all others are up. */
static unsigned
workers_vacant(const struct heritage *h)
{
    unsigned n = 0;
    for (unsigned slot = 0; slot < heritage_workers(h); slot++)
        n += atomic_load(&h->region->slots[slot].state) == SHM_PROC_VACANT;
    return n;
}

/* In milliseconds. had_event: in the last wait. */
static int
longest_wait(struct serve *s, bool had_event)
{
    bool has_task = !s->ready || s->load.runs || s->reload_waits || s->reload_runs || s->ending.step != ENDING_NOT || s->upgrade.step != UPGRADE_NOT;
    int wait_ms = tick_next(&s->tick, s->heritage, had_event || has_task || watchdog_suspects_any(&s->children->watch));
    return s->ready && s->ending.step != ENDING_HOLDS ? wait_ms : QUICK_MS;
}

static void
read_descriptors(struct serve *s)
{
    uint64_t count;
    ssize_t n = read(s->heritage->master_wake, &count, sizeof count);
    (void)n; /* the words tell what is asked for */
    log_take(s->log_pipe);
    take_signals(s);
    ports_serve(s->heritage, control_of(s));
    vacant_serve(s->heritage, control_of(s));
}

/* True: the housekeeper has applied all reloads that were asked for, and their report is due. */
static bool
reload_turn(struct serve *s)
{
    if (s->reload_waits && reload(s->asked, s->options, control_of(s))) {
        s->reload_waits = false;
        s->reload_runs = true;
    }
    return s->reload_runs && !s->reload_waits && !reload_is_pending(control_of(s)) && s->ending.step == ENDING_NOT;
}

static void
report_reload(struct serve *s)
{
    s->reload_runs = false;
    bool refused = atomic_load(&control_of(s)->config.reload_refused) != 0;
    if (!refused)
        log_notice("SIGHUP: the configuration was reloaded");
    if (s->ready)
        supervise_ready(refused ? "Ready to accept connections; the configuration has an error and was not reloaded" : "Ready to accept connections");
}

const char *
serve_run(struct serve *s)
{
    struct pollfd wait_for[OWN_FDS + HERITAGE_LISTENERS_MAX] = {{.fd = s->signals, .events = POLLIN},
        {.fd = s->heritage->master_wake, .events = POLLIN}, {.fd = s->log_pipe, .events = POLLIN},
        {.fd = s->heritage->doze_timer, .events = POLLIN}, {.events = POLLIN}};
    for (int events = 0;;) {
        s->children->vacant = s->ready || s->load.runs ? vacant_update_workers(s->heritage, control_of(s)) : workers_vacant(s->heritage);
        s->children->vacant += vacant_cooler(s->heritage, control_of(s), s->ready);
        s->children->vacant += vacant_indexers(s->heritage) + vacant_loaders(s->heritage, control_of(s), s->load.runs);
        children_keep(s->children);
        wait_for[OWN_FDS - 1].fd = ports_are_full() ? -1 : vacant_poll();
        events = poll(wait_for, OWN_FDS + (ports_are_full() ? 0 : ports_poll(wait_for + OWN_FDS)), longest_wait(s, events != 0));
        if (events != 0 || ports_are_full())
            read_descriptors(s);
        children_reap(s->children);
        children_watch(s->children, config_value(&control_of(s)->config.live, PARAM_WORKER_TIMEOUT));
        usage_publish_master(control_of(s));
        member_restore_watch(&s->restore, s->ready);
        s->failed = start_load_watch(&s->load);
        if (s->failed)
            return "the data cannot be loaded: shutting down";
        s->failed = look_at_persister(s);
        if (s->failed)
            return "the server cannot start: shutting down";
        s->failed = children_hopeless(s->children);
        if (s->failed)
            return "the server cannot continue: shutting down";
        if (s->children->unserved > 0 && handover_may_roll_back())
            handover_roll_back("one of its processes died before it was ready");
        notices_pages(s->heritage->region, &control_of(s)->config.live);
        tell_supervisor(s);
        barrier_release_start(s->children);
        become_ready(s);
        if (s->ready && s->ending.step == ENDING_NOT)
            upgrade_turn(&s->upgrade);
        else
            upgrade_suspend(&s->upgrade);
        look_at_file(s);
        resize_follow_limit(s->heritage->region, control_of(s));
        repair_turn(&s->repair, s->heritage, s->ending.step != ENDING_NOT);
        const bool reloaded = reload_turn(s);
        act_on_changes(s);
        worker_requests_serve(control_of(s), s->options, s->asked);
        tls_keeper_turn(s->heritage, control_of(s));
        if (reloaded) /* only now are the certificates and sizes in force too */
            report_reload(s);
        if (ending_look(&s->ending, s->heritage, control_of(s)))
            return s->end_signal == SIGTERM ? "SIGTERM: shutting down" : s->end_signal == SIGINT ? "SIGINT: shutting down" : "SHUTDOWN: shutting down";
        if (ending_is_held_up(&s->ending, config_value(&control_of(s)->config.live, PARAM_WORKER_TIMEOUT)))
            children_kill_behind(s->children, s->ending.epoch);
    }
}
