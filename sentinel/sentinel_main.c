/* sentinel_main.c - startup and event loop of kvstash-sentinel, which monitors groups of servers
 * and runs their failovers.
 *
 *     kvstash-sentinel FILE [--DIRECTIVE VALUE ...]
 *
 * One event loop handles clients, servers and etcd. About ten times a second it runs a "turn", in
 * which each module does its periodic work. While clients wait for a new primary, it runs a turn
 * after every event, because any reply may complete the failover. The etcd member is a separate
 * process (etcd_process.h).
 *
 * Crash: after a restart it recovers all its state from its file and from etcd.
 */
#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/build_id.h"
#include "lib/base/clock.h"
#include "lib/base/daemon.h"
#include "lib/base/log/log.h"
#include "lib/base/log/log_role.h"
#include "lib/base/panic/panic_log.h"
#include "lib/base/supervise.h"
#include "lib/base/title.h"
#include "lib/base/version.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/failover.h"
#include "sentinel/front/audit.h"
#include "sentinel/front/client.h"
#include "sentinel/groups/event.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/keepalive.h"
#include "sentinel/groups/lease.h"
#include "sentinel/etcd/etcd_discovery.h"
#include "sentinel/etcd/etcd_members.h"
#include "sentinel/etcd/etcd_health.h"
#include "sentinel/etcd/space.h"
#include "sentinel/groups/stored_group.h"
#include "sentinel/groups/in_sync_keeper.h"
#include "sentinel/login.h"
#include "sentinel/names.h"
#include "sentinel/need.h"
#include "sentinel/node/node_process.h"
#include "sentinel/groups/failover_check.h"
#include "sentinel/groups/other_versions.h"
#include "sentinel/groups/owner.h"
#include "sentinel/forward/leader_port.h"
#include "sentinel/front/pages.h"
#include "sentinel/front/ready.h"
#include "sentinel/front/config_read.h"
#include "sentinel/front/config_save.h"
#include "sentinel/groups/scripts.h"
#include "sentinel/tls.h"
#include "sentinel/groups/unwatch.h"
#include "sentinel/front/server_users.h"
#include "sentinel/front/users.h"
#include "sentinel/groups/watch.h"

#define TURN_S 0.1
#define URGENT_S 0.02
#define LINGER_MS 12000       /* less than the service files wait for this process to exit, */
#define MEMBER_LINGER_MS 4000 /* and than a server with `group` does */
#define WHY CONFIG_READ_WHY
#define OWN_FILES 200   /* files, etcd, other sentinels */
#define THREAD_FILES 2  /* of each further thread of the forwarder */
#define SERVER_FILES 20 /* of a group: two for each server */

static const char usage[] =
    "usage: kvstash-sentinel FILE [--DIRECTIVE VALUE ...]\n"
    "       kvstash-sentinel -t FILE     check the file for errors\n"
    "       kvstash-sentinel --node FILE     internal: started by a cluster node\n"
    "       kvstash-sentinel --member FILE   internal: started by a server with `group`\n"
    "       kvstash-sentinel -v | -h\n"
    "FILE is a redis-sentinel's configuration, with a line such as:\n"
    "    sentinel monitor mymaster 10.0.0.1 6379 2\n"
    "kvstash-sentinel(8) describes it.\n";

static _Atomic int64_t log_level = LOG_LEVEL_NOTICE;

static _Noreturn void
refuse(const char *why)
{
    fprintf(stderr, "kvstash-sentinel: %s\n", why);
    daemon_report(why);
    exit(1);
}

static void
set_defaults(struct sentinel *s)
{
    s->settings.port = 26379;
    s->settings.backlog = 511;
    s->settings.max_clients = 10000;
    s->settings.io_threads = 1;
    s->settings.log_level = LOG_LEVEL_NOTICE;
    s->settings.supervised = 3; /* no */
    s->settings.etcd_member_ms = 600000;
    s->settings.deny_scripts = true;
    s->periods = (struct periods){.info = 10000,
        .ping = 1000,
        .ask = 1000,
        .publish = 2000,
        .down_after = 30000,
        .failover_timeout = 180000,
        .tilt_trigger = 2000,
        .tilt = 30000,
        .reconf_timeout = 10000,
        .reconnect = 15000,
        .election = 10000,
        .script_runtime = 60000,
        .script_retry = 30000};
    s->started_ms = clock_ms();
    sentinel_make_id(s->run_id);
}

/* Reads everything that the file names. Paths in it start from `dir`, as with redis-sentinel. */
static void
configure(struct sentinel *s, const char *file, char *const *argv)
{
    char why[WHY], path[PATH_MAX];
    if (!realpath(file, s->settings.file)) {
        snprintf(why, sizeof why, "%s: %s", file, strerror(errno));
        refuse(why);
    }
    if (!config_read_settings(s, s->settings.file, argv, why))
        refuse(why);
    if (s->settings.dir)
        mkdir(s->settings.dir, 0700); /* if missing; chdir reports errors */
    if (s->settings.dir && (chdir(s->settings.dir) != 0 || !realpath(".", path))) {
        snprintf(why, sizeof why, "dir '%s': %s", s->settings.dir, strerror(errno));
        refuse(why);
    }
    if (s->settings.dir)
        need_replace(&s->settings.dir, path);
    if (s->settings.is_member)
        config_save_read_id(s->id);
    if (s->settings.leader_port && group_count(s) != 1)
        refuse("leader-port forwards to the primary of one group: configure exactly one `sentinel "
               "monitor` line");
    if (s->settings.aclfile && users_load(s, s->settings.aclfile, why, sizeof why))
        refuse(why);
    if (!tls_open(s, why, sizeof why) || (s->node && !node_begin(s, why, sizeof why)))
        refuse(why);
    if (access(s->settings.file, W_OK) != 0) {
        snprintf(why, sizeof why,
            "%s cannot be written by this user (%u): %s. A sentinel saves its state in that file",
            s->settings.file, (unsigned)geteuid(), strerror(errno));
        refuse(why);
    }
}

static void
open_log(const struct settings *x)
{
    char why[PATH_MAX + 64];
    log_set_role(LOG_ROLE_SENTINEL);
    atomic_store(&log_level, x->log_level);
    log_follow_level(&log_level);
    if (x->syslog)
        log_open_syslog(x->syslog_ident ? x->syslog_ident : "redis", (unsigned)x->syslog_facility);
    if (log_open_file(x->logfile ? x->logfile : ""))
        return;
    snprintf(why, sizeof why, "logfile '%s': %s", x->logfile, strerror(errno));
    refuse(why);
}

/* Raises the limit of open files. A server would look dead if no descriptor were left to connect to
 * it. */
static void
raise_file_limit(struct sentinel *s)
{
    struct rlimit l;
    rlim_t own = OWN_FILES + SERVER_FILES * group_count(s) +
        THREAD_FILES * (rlim_t)(s->settings.io_threads - 1);
    rlim_t each = s->settings.leader_port ? 2 : 1; /* the forwarder gets the same limit */
    rlim_t wanted = each * (rlim_t)s->settings.max_clients + own;
    if (getrlimit(RLIMIT_NOFILE, &l) != 0 || l.rlim_cur >= wanted)
        return;
    struct rlimit more = {
        .rlim_cur = wanted, .rlim_max = wanted > l.rlim_max ? wanted : l.rlim_max};
    if (setrlimit(RLIMIT_NOFILE, &more) == 0) /* only root may raise the hard limit */
        return;
    l.rlim_cur = l.rlim_max;
    setrlimit(RLIMIT_NOFILE, &l);
    if (l.rlim_max >= wanted)
        return;
    rlim_t left = l.rlim_max > 2 * own ? l.rlim_max - own : l.rlim_max / 2;
    s->settings.max_clients = (int64_t)(left / each);
    log_warning("maxclients is %d: this process is limited to %lu file descriptors (ulimit -Hn)",
        (int)s->settings.max_clients, (unsigned long)l.rlim_max);
}

/* ---- the loop -------------------------------------------------------------------------------- */

static void
sentinel_turn(struct sentinel *s)
{
    int64_t max_clients = s->settings.max_clients, io_threads = s->settings.io_threads;
    s->hurries = false;
    config_read_changes(s);
    if (s->settings.max_clients != max_clients || s->settings.io_threads != io_threads)
        raise_file_limit(s);
    atomic_store(&log_level, s->settings.log_level);
    server_users_turn(s);
    audit_turn();
    watch_turn(s);
    keepalive_turn(s);
    consensus_turn(s);
    other_versions_turn(s);
    node_turn(s);
    stored_group_turn(s);
    owner_turn(s);
    lease_turn(s);
    in_sync_keeper_turn(s);
    unwatch_turn(s);
    failover_turn(s);
    leader_port_turn(s);
    failover_check_turn(s);
    clients_turn(s);
    etcd_health_turn(s);
    space_turn(s);
    scripts_turn(s);
    tls_turn(s);
    ready_turn(s);
}

static void
on_time(struct ev_loop *loop, ev_timer *timer, int events)
{
    struct sentinel *s = timer->data;
    (void)events;
    sentinel_turn(s);
    timer->repeat = failover_is_urgent(s) ? URGENT_S : TURN_S;
    ev_timer_again(loop, timer);
}

static void
before_wait(struct ev_loop *loop, ev_prepare *prepare, int events)
{
    struct sentinel *s = prepare->data;
    (void)loop;
    (void)events;
    if (s->hurries || failover_is_urgent(s))
        sentinel_turn(s);
}

static void
on_stop_signal(struct ev_loop *loop, ev_signal *signal, int events)
{
    (void)signal;
    (void)events;
    log_warning("User requested shutdown...");
    ev_break(loop, EVBREAK_ALL);
}

static void
reopen_log(struct ev_loop *loop, ev_signal *signal, int events)
{
    (void)loop;
    (void)signal;
    (void)events;
    log_reopen();
}

static void
on_sighup(struct ev_loop *loop, ev_signal *signal, int events)
{
    (void)loop;
    (void)events;
    tls_reload_files(signal->data);
}

/* Keeps running while etcd needs this sentinel's member. */
static void
linger(struct sentinel *s)
{
    int64_t since_ms = clock_ms(), most_ms = s->settings.is_member ? MEMBER_LINGER_MS : LINGER_MS;
    if (s->exits_now || etcd_members_may_exit(s, since_ms))
        return;
    log_notice("waiting up to %d s for etcd to change its members", (int)(most_ms / 1000));
    while (!s->exits_now && !etcd_members_may_exit(s, since_ms) && clock_ms() - since_ms < most_ms)
        ev_run(s->loop, EVRUN_ONCE);
}

static void
run(struct sentinel *s)
{
    static const int ends[] = {SIGINT, SIGTERM};
    ev_signal signals[4];
    ev_timer timer;
    ev_prepare prepare;
    ev_timer_init(&timer, on_time, 0, TURN_S);
    ev_prepare_init(&prepare, before_wait);
    timer.data = prepare.data = s;
    ev_timer_start(s->loop, &timer);
    ev_prepare_start(s->loop, &prepare);
    for (unsigned i = 0; i < 2; i++) {
        ev_signal_init(&signals[i], on_stop_signal, ends[i]);
        ev_signal_start(s->loop, &signals[i]);
    }
    ev_signal_init(&signals[2], reopen_log, SIGUSR1);
    ev_signal_start(s->loop, &signals[2]);
    ev_signal_init(&signals[3], on_sighup, SIGHUP);
    signals[3].data = s;
    ev_signal_start(s->loop, &signals[3]);
    ev_run(s->loop, 0);
    config_read_changes(s);
    linger(s);
}

static void
announce(struct sentinel *s)
{
    log_notice("kvstash-sentinel " KVSTASH_VERSION " serves on port %d",
        (int)(s->settings.port ? s->settings.port : s->settings.tls_port));
    if (!s->id[0])
        sentinel_make_id(s->id);
    s->running = true;
    config_save_file(s);
    log_warning("Sentinel ID is %s", s->id);
    for (struct group *g = s->groups; g; g = g->next) {
        g->overrides = s->settings.is_member ? OVERRIDE_NONE : OVERRIDE_FILE;
        event_member_text(LOG_LEVEL_WARNING, "+monitor", g->primary, " quorum %d", (int)g->quorum);
    }
}

/* Sets the process title as the server does: the program, and where it listens. */
static void
name_process(const struct settings *x)
{
    char title[256];
    const char *bind = x->bind ? x->bind : "*";
    snprintf(title, sizeof title, "kvstash-sentinel %.*s:%d", (int)strcspn(bind, " "), bind,
        (int)(x->port ? x->port : x->tls_port));
    title_set("kv-sentinel", title);
}

static void
serve(struct sentinel *s)
{
    char why[WHY];
    if (s->settings.daemonize && !daemon_begin())
        refuse("cannot daemonize");
    panic_log_watch("the sentinel", NULL); /* a daemon has another process id */
    open_log(&s->settings);
    raise_file_limit(s);
    signal(SIGPIPE, SIG_IGN);
    signal(SIGHUP, SIG_IGN);                                   /* until the loop runs */
    s->loop = ev_default_loop(EVBACKEND_EPOLL | EVFLAG_NOENV); /* only this one watches children */
    if (!s->loop || !leader_port_open(s, why, sizeof why) || !clients_open(s, why, sizeof why) ||
        !pages_open(s, why, sizeof why))
        refuse(s->loop ? why : "cannot create an epoll instance");
    const char *pidfile = s->settings.pidfile ? s->settings.pidfile
        : s->settings.daemonize               ? "/var/run/redis-sentinel.pid"
                                              : NULL;
    if (pidfile && !daemon_pid_file_write(pidfile))
        log_warning("cannot write the pidfile %s: %s", pidfile, strerror(errno));
    name_process(&s->settings);
    server_users_turn(s); /* before the first client logs in */
    scripts_open(s);
    announce(s);
    consensus_open(s);
    s->clients->expects = etcd_discovery_knows;
    node_start(s);
    supervise_begin(s->settings.supervised);
    supervise_ready("Watches");
    daemon_report(NULL);
    run(s);
    supervise_ending();
    config_save_file(s);
    leader_port_close(s);
    pages_close(s);
    node_close(s);
    consensus_close(s);
    daemon_pid_file_remove(); /* before the next one writes it */
    clients_close(s);
    names_clear(&s->told);
    log_warning("Sentinel is now ready to exit, bye bye...");
}

int
main(int argc, char **argv)
{
    bool tests = argc > 1 && strcmp(argv[1], "-t") == 0;
    bool node = argc > 1 && strcmp(argv[1], "--node") == 0;
    bool member = argc > 1 && strcmp(argv[1], "--member") == 0;
    int first = 1 + (tests || node || member);
    if (argc > 1 && (strcmp(argv[1], "-v") == 0 || strcmp(argv[1], "--version") == 0)) {
        build_print_version("kvstash-sentinel " KVSTASH_VERSION);
        return 0;
    }
    if (argc <= first || strcmp(argv[1], "-h") == 0 || strcmp(argv[1], "--help") == 0) {
        fputs(usage, argc <= first ? stderr : stdout);
        return argc <= first ? 2 : 0;
    }
    title_begin(argc, argv);
    title_set("kv-sentinel", "kvstash-sentinel"); /* the arguments may have passwords */
    panic_log_watch("the sentinel", NULL);
    static struct sentinel state; /* lives as long as the process */
    struct sentinel *s = &state;
    set_defaults(s);
    s->settings.is_member = member;
    login_open(s);
    users_open(s);
    if (node)
        node_open(s);
    configure(s, argv[first], argv + first + 1);
    if (tests)
        printf("%s is valid\n", s->settings.file);
    else
        serve(s);
    return 0;
}
