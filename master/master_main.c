/* master_main.c - the program's entry: options, region, sockets, children, signals, end.
 *
 * The master keeps what must outlive any child: the region's file, the listening sockets, the children's number. It
 * serves nobody and follows no offset, so nothing that happens in the data can end it.
 *
 * Process: master. Locks: the data directory's flock. Fails: every refusal to start is one message and status 1.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "lib/base/build_id.h"
#include "lib/base/fallback.h"
#include "lib/base/panic/panic_log.h"
#include "lib/base/version.h"
#include "lib/acl/acl_commands.h"
#include "lib/base/syscall_probe.h"
#include "lib/base/clock.h"
#include "lib/base/daemon.h"
#include "lib/base/log/log.h"
#include "lib/base/seal.h"
#include "lib/base/supervise.h"
#include "lib/base/ticks.h"
#include "lib/base/title.h"
#include "replication/cluster/cluster.h"
#include "master/settings/carried.h"
#include "master/settings/carried_users.h"
#include "master/settings/replicated_users.h"
#include "master/supervise/children.h"
#include "master/start/data_dir.h"
#include "master/settings/features.h"
#include "master/barrier.h"
#include "master/handover.h"
#include "master/start/worker_count.h"
#include "master/start/identity.h"
#include "master/start/limits.h"
#include "master/start/loss_note.h"
#include "master/listen.h"
#include "master/settings/options.h"
#include "master/start/preflight.h"
#include "master/ports.h"
#include "master/proc_title.h"
#include "master/start/notices.h"
#include "master/start/region_check.h"
#include "master/start/region_list.h"
#include "master/start/region_open.h"
#include "master/supervise/resize.h"
#include "master/supervise/serve.h"
#include "master/settings/settings.h"
#include "master/start/start_data.h"
#include "master/start/start_dir.h"
#include "master/start/start_load.h"
#include "master/start/start_log.h"
#include "master/tls_keeper.h"
#include "master/settings/users.h"
#include "persist/aof_delete.h"
#include "persist/history_file.h"
#include "persist/last_save.h"
#include "runtime/acl/acl_builtin.h"
#include "runtime/observe/trace_ring.h"
#include "replication/replica/managed.h"
#include "replication/replica/replica.h"
#include "replication/replica/votes.h"
#include "runtime/call/command_table.h"
#include "runtime/connections/conn_table.h"
#include "runtime/server/control.h"
#include "runtime/server/default_log.h"
#include "runtime/connections/descriptors.h"
#include "runtime/server/master_request.h"
#include "runtime/server/order.h"
#include "runtime/server/usage.h"
#include "runtime/config/redis_version.h"
#include "runtime/server/limit.h"
#include "shm/index/shm_search.h"
#include "shm/shm_damage.h"
#include "shm/shm_mail.h"
#include "shm/shm_proc.h"
#include "runtime/value/type_value.h"
#include "lib/web/mhd.h"
#include "shm/alloc/shm_mixed.h"
#include "telemetry/tracer/libcurl.h"

#define SHUTDOWN_MIN_S 10 /* 0 is common in a redis.conf, where it is about replicas: the log must be closed all the same */
#define SHUTDOWN_MAX_S 86400
#define GIVE_UP_MS 1000
#define LOG_PIPE_BYTES (1 << 20)

static struct options options;
static struct settings settings; /* in force */
static struct settings asked;    /* as files and options said, to compare with at a reload */
static struct shm_region region;
static bool log_is_open;
static struct heritage heritage = {.unix_listener = -1};
static struct children children;
static struct member_backup backup;
static bool converts; /* this process is the temporary server of member_backup.h */
static struct start_data data = {.settings = &settings, .heritage = &heritage, .region = &region};

/* Else it answers a question, and ends. */
static bool
starts(void)
{
    return !options.given[OPTION_TEST_CONFIG] && !options.given[OPTION_CHECK_REGION] && !options.given[OPTION_REGIONS] && !options.given[OPTION_REHEARSE];
}

/* Who starts the server in the background does not see its standard error: the reason goes to the log too, if that is known so far. */
static void
log_refusal(const char *why)
{
    const char *path = settings_text(&settings, PARAM_LOGFILE);
    bool syslog = settings_number(&settings, PARAM_SYSLOG_ENABLED) != 0;
    if (!starts() || (!path[0] && !syslog))
        return;
    log_follow_level(NULL); /* the words may have gone with the region */
    log_follow_form(NULL);
    if (!log_is_open && syslog)
        log_open_syslog(settings_text(&settings, PARAM_SYSLOG_IDENT), (unsigned)settings_number(&settings, PARAM_SYSLOG_FACILITY));
    if (log_is_open || log_open_file(path))
        log_warning("the server cannot start: %s", why);
}

/* If another program was here before, that goes on. */
static _Noreturn void
refuse(const char *why)
{
    handover_roll_back(why);
    fprintf(stderr, "kvstash: %s\n", why);
    log_refusal(why);
    daemon_report(why);
    daemon_pid_file_remove();
    if (heritage.unix_listener >= 0)
        unlink(settings_text(&settings, PARAM_UNIXSOCKET));
    exit(1);
}

/* The same before anything is changed: a region that was found stays as it is. */
static _Noreturn void
leave(const char *why)
{
    shm_region_close(&region, false);
    refuse(why);
}

/* The same when there is a region already: one that was found stays for the next start, one just made holds nothing. */
static _Noreturn void
abandon(const char *why)
{
    start_data_undo_restore(&data);
    shm_region_close(&region, !data.attached);
    refuse(why);
}

/* ---- set-up -------------------------------------------------------------------------------------------------------------- */

/* The master loads them, so that a later child gets the same version, whatever was installed since. */
static void
load_libraries(void)
{
    char why[SETTINGS_ERROR_MAX];
    const char *missing;
    if (heritage.count[SHM_PROC_EXPORTER] > 0 && (missing = mhd_load()))
        snprintf(why, sizeof why, "prometheus-listen needs libmicrohttpd; install it: %s", missing);
    else if (heritage.count[SHM_PROC_TRACER] > 0 && (missing = libcurl_load()))
        snprintf(why, sizeof why, "otel-traces-exporter needs libcurl; install it: %s", missing);
    else
        return;
    refuse(why);
}

/* Of a cluster, from the program before. */
static void
take_map(void)
{
    struct stat st;
    int fd = handover_map();
    if (fd < 0)
        return;
    bool fits = region.cluster && fstat(fd, &st) == 0 && st.st_size > 0 && st.st_size <= CLUSTER_EXPORT_MAX;
    char *text = fits ? malloc((size_t)st.st_size) : NULL;
    if (text && (pread(fd, text, (size_t)st.st_size, 0) != st.st_size || !cluster_import_map(&region, text, (size_t)st.st_size)))
        log_warning("cannot take over the cluster map from the previous binary: no keys are served until this node's agent sends it again");
    free(text);
    close(fd);
}

/* The one by which the server is known. */
static uint32_t
port_of_clients(void)
{
    return (uint32_t)settings_number(&settings, settings_number(&settings, PARAM_PORT) ? PARAM_PORT : PARAM_TLS_PORT);
}

/* Warns if the users of the configuration need no password. */
static void
log_open_access(void)
{
    notices_metrics_access(&settings);
    notices_client_access(&settings, false);
}

/* Neither an upgrade nor a crash is a save, so LASTSAVE stays, and so does the failure of the last save. A start repeats a save whose failure
 * refuses writes: the operator may have repaired the disk. */
static void
begin_saves(struct control_sh *c)
{
    struct persist_sh *p = &c->persist;
    const bool upgrades = handover_is_resumed();
    const int64_t last_s = data.attached ? atomic_load(&p->save.last_s) : 0;
    /* the master reports a missing persister anew (no_persister.h) */
    const bool failed = data.attached &&
        (upgrades ? handover_work().save_failed : atomic_load(&p->save.last_failed) && atomic_load(&p->trouble_since_ns) == 0);
    const bool refuses = failed && (upgrades ? handover_work().saves_refuse : atomic_load(&p->refuse_writes) & PERSIST_REFUSE_RDB);
    const bool scheduled = upgrades ? atomic_load(&p->save.scheduled) : refuses && settings_text(&settings, PARAM_SAVE)[0];
    persist_save_reset(p, last_s ? last_s : c->started_ms / 1000);
    atomic_store(&p->save.scheduled, scheduled);
    atomic_store(&p->save.last_failed, failed);
    if (refuses)
        atomic_fetch_or(&p->refuse_writes, PERSIST_REFUSE_RDB);
}

/* A snapshot that this start cannot see may come back, so a region that was found keeps what it knew of it. */
static void
note_snapshot(struct control_sh *c)
{
    const struct survey_file *rdb = &data.files.rdb;
    if (!data.attached || (rdb->there && !rdb->why[0]))
        last_save_note(&c->persist.save.known, settings_text(&settings, PARAM_DBFILENAME), rdb->ticket, atomic_load(&region.header->ticket) - 1);
}

static void
fill_control(void)
{
    struct control_sh *c = region.shared;
    char error[SETTINGS_ERROR_MAX];
    uint8_t id[CONTROL_RUN_ID / 2];
    if (getrandom(id, sizeof id, 0) != sizeof id)
        abandon("cannot get random bytes from the kernel");
    control_carryover_list(c);
    for (size_t i = 0; i < sizeof id; i++)
        snprintf(c->run_id + 2 * i, 3, "%02x", id[i]);
    snprintf(c->redis_version, sizeof c->redis_version, "%s", settings_text(&settings, PARAM_REDIS_VERSION));
    c->redis_number = redis_version_number(c->redis_version, strlen(c->redis_version));
    c->started_ms = clock_wall_ms();
    c->port = port_of_clients();
    c->workers = heritage_workers(&heritage);
    for (unsigned kind = 0; kind < SHM_PROC_KINDS; kind++)
        c->first_slot[kind] = heritage_first(&heritage, kind);
    /* A worker clears its slot's gauges, but a killed server may have had more workers. */
    for (unsigned slot = (unsigned)settings_number(&settings, PARAM_WORKERS); slot < region.nslots; slot++)
        control_clear_gauges(c, slot);
    c->descriptors = limits_own_descriptors(&settings);
    c->ns_per_tick = ticks_measure();
    if (data.attached && !handover_is_resumed() && !carried_resume_users(&region, &settings, error))
        abandon(error);
    bool users_stay = carried_users_begin(c, &settings.values, handover_is_resumed() || carried_users_have_come());
    const bool has_own_log = data.choice.source != LOADING_RDB && data.files.log.ours &&
        restored_may_be_own(&data.files.log, settings_text(&settings, PARAM_DIR));
    replicated_users_begin(c, &settings, data.backup.checksum != 0, data.attached || has_own_log);
    if (!users_stay)
        log_open_access();
    limits_publish(&region, c);
    usage_publish_inherited(c);
    config_copy(&c->config.live, &settings.values);
    atomic_store(&c->config.next_whole, 0);
    atomic_store(&c->config.reload_whole, 0);
    atomic_store(&c->config.reload_refused, 0);
    carried_note(c);
    parts_start(c);
    resize_begin(&heritage, c, &settings.values, data.attached);
    notices_room(&settings, &region, data.attached);
    take_map();
    replica_begin(&region);
    atomic_store(&tracing_shared(c)->on, heritage.count[SHM_PROC_TRACER] > 0 && trace_ring_back(&region));
    atomic_store(&c->pause_until_ms, handover_work().pause_until_ms);
    atomic_store(&c->pause_all, handover_work().pause_all);
    begin_saves(c);
    start_log_publish(&data, &c->persist);
    if (config_requires_log(&settings.values) && atomic_load(&c->persist.aof_state) != PERSIST_AOF_ON)
        atomic_fetch_or(&c->persist.refuse_writes, PERSIST_REFUSE_NO_LOG);
    c->persist.save.file = data.may_replace;
    note_snapshot(c);
    atomic_store(&c->persist.save.beside_other, data.choice.what == BOOT_EMPTY && data.choice.keep_snapshot);
    const char *file = options.file ? options.file : options.redis_conf;
    char *absolute = file && strcmp(file, "-") != 0 ? realpath(file, NULL) : NULL;
    snprintf(c->config_file, sizeof c->config_file, "%s", absolute ? absolute : "");
    free(absolute);
    snprintf(c->program, sizeof c->program, "%s", handover_program());
    atomic_store(&c->region_file_gone, 0);
    atomic_store(&c->loading.phase, LOADING_IDLE);
    atomic_store(&c->loading.helpers, 0);
    for (int p = 0; p < PARAM_COUNT; p++) {
        char value[PARAM_TEXT_MAX]; /* notices_settings has said it */
        atomic_store(&c->config.told[p], config_is_idle(&settings.values, p, value));
    }
    atomic_store(&region.header->master_pid, (uint64_t)getpid());
}

/* As many workers have clients, perhaps, as had places in the program before; those beyond the parameter give them to the others. One that
 * comes back has the number that it had. */
static void
settle_workers(void)
{
    const struct handover_work work = handover_work();
    if (handover_refusal() && work.workers)
        settings_set_number(&settings, PARAM_WORKERS, work.workers);
    children_count(&heritage, &settings.values);
    resize_set_worker_slots(&heritage, heritage_workers(&heritage), (unsigned)settings_number(&settings, PARAM_OFFLOAD_WORKERS), work.places,
        (unsigned)params[PARAM_WORKERS].max);
}

/* The absolute path of the data directory becomes the parameter's value. */
static void
settle_directory(const char *dir)
{
    char *absolute = realpath(dir, NULL);
    if (absolute && strlen(absolute) < PARAM_TEXT_MAX)
        settings_set_text(&settings, PARAM_DIR, absolute);
    free(absolute);
}

/* Where clients connect; there is a socket for each worker. */
static void
open_listeners(void)
{
    struct shm_error e;
    const char *unix_path = settings_text(&settings, PARAM_UNIXSOCKET);
    unsigned port = (unsigned)settings_number(&settings, PARAM_PORT), tls_port = (unsigned)settings_number(&settings, PARAM_TLS_PORT);
    /* CONFIG SET may have chosen a port before an upgrade */
    struct listen_ports ports = {port, tls_port, port == settings_number(&asked, PARAM_PORT) ? settings.extra_port : 0};
    limits_fit_clients(&settings, limits_own_descriptors(&settings));
    int backlog = (int)settings_number(&settings, PARAM_TCP_BACKLOG);
    if (!listen_open(&heritage, settings_text(&settings, PARAM_BIND), &ports, backlog, &e) ||
        (unix_path[0] && !listen_open_unix(&heritage, unix_path, (unsigned)settings_number(&settings, PARAM_UNIXSOCKETPERM),
            settings_text(&settings, PARAM_UNIXSOCKETGROUP), backlog, &e)))
        leave(e.text);
    ports_begin(&settings.values, ports.extra);
    if (heritage.addresses == 0 && !unix_path[0] && !converts)
        leave("this machine has none of the addresses in --bind, so no client could connect; choose another");
    if (heritage.count[SHM_PROC_EXPORTER] > 0 && !listen_open_metrics(&heritage, settings_text(&settings, PARAM_PROMETHEUS_LISTEN), &e))
        leave(e.text);
}

/* Takes the data directory, and tells what is odd about it. */
static void
open_directory(int *lock_fd)
{
    struct shm_error e;
    const char *dir = settings_text(&settings, PARAM_DIR);
    const struct data_dir_wish w = {.dir = dir, .dbfilename = settings_text(&settings, PARAM_DBFILENAME), .port = port_of_clients(),
        .may_lack = !settings_text(&settings, PARAM_SAVE)[0] && !config_requires_log(&settings.values),
        .unnamed = settings.dir_unnamed};
    if (!data_dir_take(&w, lock_fd, &e))
        refuse(e.text);
    if (data_dir_was_made())
        log_warning("the data directory %s was missing and has been created empty. If it should be on a separate disk, check that the disk is mounted", dir);
    if (data_dir_was_made() && settings.source[PARAM_DIR] == SETTINGS_DEFAULT &&
        (access("dump.rdb", F_OK) == 0 || access("appendonlydir", F_OK) == 0))
        log_warning("the data files in the current directory are not loaded: to use them, start with --dir .");
    if (settings.redis && settings.source[PARAM_DIR] == SETTINGS_DEFAULT && access("kvstash.id", F_OK) == 0)
        log_warning("using the existing data directory %s; data in its parent directory are ignored: to use those, set 'dir ./' in redis.conf", dir);
    data.nameless = *lock_fd < 0;
    if (data.nameless)
        fallback_use(FALLBACK_DATA_DIRECTORY, "%s", dir);
    settle_directory(data.nameless && access(dir, X_OK) != 0 ? "." : dir);
}

/* Is there to be a process from the start on? A worker beyond `workers`, such as an offload worker, comes when it is needed, but what a killed
 * worker had yet to read in that place holds data that were taken for clients: whoever fills the place puts them back. After an upgrade the place
 * may have clients, too, if it ever had a process. */
static bool
is_filled_at_start(unsigned slot)
{
    if (heritage_kind(&heritage, slot) == SHM_PROC_INDEXER)
        return shm_search_is_used(&region);
    if (heritage_kind(&heritage, slot) == SHM_PROC_LOADER || heritage_kind(&heritage, slot) == SHM_PROC_COOLER)
        return false; /* see vacant_loaders and vacant_cooler */
    bool may_have_clients = handover_is_resumed() && atomic_load(&region.slots[slot].generation) > 0;
    bool spare = slot < heritage_workers(&heritage) && slot >= settings_number(&settings, PARAM_WORKERS);
    return slot < heritage_slots(&heritage) && (!spare || may_have_clients || shm_mail_is_left(&region, slot));
}

/* Every slot of ours waits for an owner; the rest is nobody's. The server can start without an indexer, which vacant_indexers adds later. */
static void
fill_slots(void)
{
    char why[512];
    for (unsigned s = 0; s < region.nslots; s++) {
        bool planned = handover_is_resumed() || atomic_load(&region.slots[s].state) == SHM_PROC_VACANT, wanted = is_filled_at_start(s);
        if (wanted && shm_proc_fill(&region, s, planned))
            continue;
        if (wanted && heritage_kind(&heritage, s) != SHM_PROC_INDEXER) {
            snprintf(why, sizeof why, "the region %s has no memory for another process: %s; free space in its file system", region.path, strerror(errno));
            abandon(why);
        }
        if (atomic_exchange(&region.slots[s].state, SHM_PROC_VACANT) != SHM_PROC_VACANT)
            atomic_fetch_add(&region.slots[s].generation, 1); /* the housekeeper then removes its clients' observers */
    }
}

static void
open_region(int *lock_fd)
{
    open_directory(lock_fd);
    data.restore_from = handover_is_resumed() || backup.order.argument ? NULL : options.restore_from; /* the start before this one took it */
    data.restore_until = options.restore_until;
    data.argument = backup.order.argument ? backup.order.argument : options.restore_until ? 0 : restored_checksum_argument(options.restore_from);
    data.receipt = restored_checksum_argument(options.restore_from) + 2 * restored_checksum_argument(options.restore_until);
    data.awaits_backup = backup.order.file != 0 && !backup.order.spent;
    if (!start_data_choose(&data)) {
        if (backup.order.spent && !handover_is_resumed())
            log_warning("--restore-from has no effect, because this member has run with it before. To start without this member's own data, delete %s/"
                RESTORED_NAME, settings_text(&settings, PARAM_DIR));
        refuse(data.why);
    }
    if (data.choice.what != BOOT_ATTACH && handover_may_roll_back())
        leave("cannot find the region that the server used before the upgrade");
    if (data.choice.what == BOOT_ATTACH && !handover_is_resumed()) {
        carried_resume_parameters(&region, &settings);
        start_data_choose_kept(&data);
    }
    open_listeners(); /* a port that is taken is the commonest refusal: it must come before anything is changed */
    if (!start_data_take(&data))
        refuse(data.why);
    const uint64_t limit = limit_for(&settings.values, &region, atomic_load(&region.header->allowed_extents));
    shm_mixed_set_limit(&region, limit); /* loaders may run before the housekeeper */
    fill_slots();
    handover_set_worker_slots(heritage_workers(&heritage)); /* only now: the old program would need memory for them, too */
    notices_region(&region, data.attached);
    limits_expect_pages(&region);
    limits_warn_of_page_tables(limit);
}

/* What leads from process to process. */
static void
open_sockets(void)
{
    char error[SETTINGS_ERROR_MAX];
    heritage.region = &region;
    heritage.master = getpid();
    heritage.titles = settings_number(&settings, PARAM_SET_PROC_TITLE) != 0;
    proc_title_address(&settings.values, heritage.address, sizeof heritage.address);
    if (!tls_keeper_open(&heritage, &settings, error))
        abandon(error);
    for (unsigned s = 0; s < region.nslots; s++) {
        heritage.wake[s] = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
        if (heritage.wake[s] < 0)
            abandon("out of file descriptors: raise the limit (ulimit -n)");
    }
    for (unsigned s = 0; s < heritage_workers(&heritage); s++) {
        int pair[2];
        heritage.hangups[s] = epoll_create1(EPOLL_CLOEXEC);
        if (heritage.hangups[s] < 0 || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair) != 0)
            abandon("out of file descriptors: raise the limit (ulimit -n)");
        heritage.handed[s].give = pair[0];
        heritage.handed[s].take = pair[1];
    }
    int passage[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, passage) != 0)
        abandon("out of file descriptors: raise the limit (ulimit -n)");
    heritage.passage.give = passage[0];
    heritage.passage.take = passage[1];
    heritage.copy_memory = memfd_create("kvstash-full-copy", MFD_CLOEXEC);
    if (heritage.copy_memory < 0)
        abandon("out of file descriptors: raise the limit (ulimit -n)");
    if (limits_let_share(&settings))
        descriptors_share(heritage_workers(&heritage), handover_connections());
    else
        fallback_use(FALLBACK_SHARING_LIMIT, "the limit suits %u workers", limits_sharing_workers(&settings));
    handover_take_connections(conn_table_file() == handover_connections());
    tls_keeper_restore_ticket_key(&heritage);
}

/* ---- the program ----------------------------------------------------------------------------------------------------------- */

static int
check_region_file(void)
{
    struct shm_error e;
    bool sound;
    if (!region_check(&data, &sound, &e))
        refuse(e.text);
    return sound ? 0 : 1;
}

/* Workers are forked with the names that commands have here. Of a command that Redis has and this server lacks nobody needs protection. */
static void
rename_commands(void)
{
    for (unsigned i = 0; i < settings.renames; i++) {
        const char *why, *from = settings.renamed[i].from;
        char text[256];
        if (command_rename(from, settings.renamed[i].to, &why) || (!why && acl_commands_find(from, strlen(from)) >= 0))
            continue;
        snprintf(text, sizeof text, "rename-command %s: %s", from, why ? why : "there is no such command");
        refuse(text);
    }
}

/* The settings, with what depends on this machine filled in. */
static void
read_settings(void)
{
    char error[SETTINGS_ERROR_MAX];
    settings.patient = handover_refusal() != NULL;
    bool whole = settings_load(&settings, &options, error);
    if (settings_moves(&settings))
        start_dir_leave(&options, settings_text(&settings, PARAM_DIR), whole && starts());
    if (whole && starts() && !handover_is_resumed())
        worker_count_fit_processes(&settings);
    worker_count_inherit(&settings, handover_work().workers);
    asked = settings;
    carried_take(handover_settings(), &settings);
    if (whole && asked.source[PARAM_WORKERS] == SETTINGS_DEFAULT)
        worker_count_inherit(&asked, worker_count_default(&asked));
    if (!whole || !settings_check(&settings, error) || !users_begin(&settings, users_all_channels(&asked), error) ||
        (!options.given[OPTION_CHECK_REGION] && !options.given[OPTION_REGIONS] && !tls_keeper_check(&settings, error)))
        refuse(error);
    rename_commands();
    settle_workers();
    limits_expect_processes(&settings);
}

/* Could this program take over? What a start would do first is done here, as far as it changes nothing. */
static void
rehearse(void)
{
    char error[SETTINGS_ERROR_MAX];
    struct shm_error e;
    struct region_wish w = start_data_wish(&data);
    unsigned port = (unsigned)settings_number(&settings, PARAM_PORT), tls_port = (unsigned)settings_number(&settings, PARAM_TLS_PORT);
    if (!preflight_check(&settings, error))
        refuse(error);
    w.nameless = access(w.dir, W_OK) != 0;
    if (!region_open_rehearse(&w, &settings.values, &e))
        refuse(e.text);
    /* asked by hand, it would find the server's own ports taken */
    if (handover_is_resumed() && !listen_open(&heritage, settings_text(&settings, PARAM_BIND), &(struct listen_ports){port, tls_port, 0}, -1, &e))
        refuse(e.text);
    puts(UPGRADE_GOOD);
}

static void
open_log(void)
{
    char why[4200];
    const char *path = settings_text(&settings, PARAM_LOGFILE);
    if (!log_open_file(path)) {
        snprintf(why, sizeof why, "cannot open the log file %s: %s; correct logfile", path, strerror(errno));
        refuse(why);
    }
    if (settings_number(&settings, PARAM_SYSLOG_ENABLED))
        log_open_syslog(settings_text(&settings, PARAM_SYSLOG_IDENT), (unsigned)settings_number(&settings, PARAM_SYSLOG_FACILITY));
    log_follow_level(&settings.values.number[PARAM_LOGLEVEL]);
    log_follow_form(&settings.values.number[PARAM_LOG_FORMAT]);
    log_is_open = true;
}

/* A daemon has a pid file always, others where one is named. */
static void
write_pid_file(void)
{
    char path[4200];
    const char *named = settings_text(&settings, PARAM_PIDFILE);
    if (!named[0] && !settings_number(&settings, PARAM_DAEMONIZE))
        return;
    if (named[0])
        snprintf(path, sizeof path, "%s", named);
    else
        snprintf(path, sizeof path, "%s/kvstash.pid", settings_text(&settings, PARAM_DIR));
    if (!daemon_pid_file_write(path))
        log_warning("cannot write the pid file %s: %s", path, strerror(errno));
}

/* What children inherit besides region and listeners; the log's reading end is returned. */
static int
open_channels(void)
{
    int channel[2];
    heritage.master_wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    heritage.doze_timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
    if (heritage.master_wake < 0 || heritage.doze_timer < 0 || pipe2(channel, O_CLOEXEC | O_NONBLOCK) != 0)
        refuse("out of file descriptors: raise the limit (ulimit -n)");
    if (fcntl(channel[1], F_SETPIPE_SZ, LOG_PIPE_BYTES) < 0)
        fallback_use(FALLBACK_LOG_PIPE, "%s", strerror(errno));
    heritage.log_pipe = channel[1];
    return channel[0];
}

static void
stop_children(void)
{
    barrier_finish(&children);
    children_stop(&children, false);
}

/* What the program before this one had begun, and what else there is to do before children are there. */
static void
begin_work(void)
{
    const struct handover_work work = handover_work();
    if (work.save)
        order_give(region.shared, ORDER_BGSAVE, 0);
    if (work.rewrite)
        order_give(region.shared, ORDER_REWRITE, 0);
    barrier_hold_start(&children);
    handover_set_child_killer(stop_children);
}

/* An upgrade that adds no worker needs no more processes than the server had, and its clients would wait for the check. */
static void
try_machine(void)
{
    char error[SETTINGS_ERROR_MAX];
    const bool adds_workers = !handover_refusal() && settings_number(&settings, PARAM_WORKERS) > handover_work().workers;
    if (adds_workers && !worker_count_check(&settings, &heritage, error))
        refuse(error);
    if (!fallbacks_open())
        refuse("no memory for the table of fallbacks");
    worker_count_begin(&settings);
    syscall_probe_report();
    if (settings_number(&settings, PARAM_SEAL_WORKERS) && seal_missing())
        fallback_use(FALLBACK_SEAL, "%s", seal_missing());
    else
        seal_prepare();
}

static void
start(struct serve *s)
{
    int lock_fd;
    char error[SETTINGS_ERROR_MAX];
    if (settings_number(&settings, PARAM_DAEMONIZE) && !handover_is_resumed() && !daemon_begin())
        refuse("cannot daemonize: failed to create a process or pipe");
    serve_hold_signals();
    if (!converts)
        supervise_begin(settings_number(&settings, PARAM_SUPERVISED));
    if (handover_is_resumed())
        supervise_already_ready();
    syscall_probe_run();
    open_log();
    /* In an upgrade a handler of SIGSEGV means that the new program serves (debian/upgrade). */
    if (!handover_is_resumed() && settings_number(&settings, PARAM_CRASH_LOG_ENABLED))
        panic_log_watch("the master", NULL);
    if (handover_refusal())
        log_warning("the new program did not take over: %s; kv-stash " KVSTASH_VERSION " keeps running", handover_refusal());
    log_notice("kv-stash " KVSTASH_VERSION " starts, PID: %d", (int)getpid());
    if (converts)
        log_notice("this is a temporary server, which turns the backup of --restore-from into a snapshot");
    notices_settings(&settings);
    notices_status_page(&settings);
    if (!replicated_users_read(&settings, error))
        refuse(error);
    if (settings_number(&settings, PARAM_CLUSTER_ENABLED) && !acl_builtin_create(ACL_BUILTIN_SENTINEL))
        refuse("cannot make the sentinel's login: there is no memory, or getrandom fails");
    try_machine();
    int log_pipe = open_channels();
    open_region(&lock_fd);
    open_sockets();
    fill_control();
    write_pid_file();
    log_follow_level(&((struct control_sh *)region.shared)->config.live.number[PARAM_LOGLEVEL]);
    log_follow_form(&((struct control_sh *)region.shared)->config.live.number[PARAM_LOG_FORMAT]);
    if (!serve_open(s, log_pipe))
        abandon("cannot set up signal handling: out of file descriptors");
    if (!master_request_open())
        abandon("cannot set up requests from workers to the master process: out of file descriptors or memory");
    if (!children_init(&children, &heritage))
        abandon("no memory for the table of children");
    s->upgrade = (struct upgrade){.heritage = &heritage, .children = &children, .options = &options,
        .begun = &settings, .lock = lock_fd, .log_pipe = log_pipe};
    begin_work();
    if (!handover_may_roll_back()) /* else it is for the way back that signals are watched */
        deaths_watch_master(&heritage);
    s->load = (struct start_load){.heritage = &heritage, .dir = settings_text(&settings, PARAM_DIR),
        .nameless = data.nameless, .backup = data.backup, .argument = data.argument};
    if (data.choice.what == BOOT_LOAD)
        start_load_begin(&s->load, &data.choice);
    s->converts = converts;
    s->restore = (struct member_restore){.backup = &backup, .settings = &settings, .children = &children, .load = &s->load,
        .named = options.restore_from};
    member_restore_begin(&s->restore);
    managed_shared(region.shared)->argument = backup.order.argument ? 0 : data.receipt;
}

static void
prepare_backup(void)
{
    const enum member_backup_result result = member_backup_prepare(&backup, &settings, &options);
    if (result == MEMBER_BACKUP_REFUSED)
        refuse(backup.why);
    converts = result == MEMBER_BACKUP_CONVERTS;
    if (!converts)
        return;
    backup = (struct member_backup){0};
    asked = settings;
    settle_workers();
}

static bool
ends_with_log(void)
{
    const struct control_sh *c = region.shared;
    return atomic_load(&c->persist.aof_state) != PERSIST_AOF_OFF && config_value(&c->config.live, PARAM_APPENDONLY) != PARAM_BOOL_AUTO;
}

/* Did the persister write the log to its end, and close it? Only `appendonly yes` promises that. */
static bool
log_is_written(void)
{
    const struct persist_sh *p = &((const struct control_sh *)region.shared)->persist;
    const struct shm_slot_sh *slot = &region.slots[heritage_first(&heritage, SHM_PROC_PERSISTER)];
    if (!ends_with_log())
        return true;
    return atomic_load(&slot->state) == SHM_PROC_VACANT && atomic_load(&p->aof_state) == PERSIST_AOF_ON && atomic_load(&p->aof_errno) == 0;
}

/* The files have all records before this log sequence number, and none from it on; 0: they may lack some. */
static uint64_t
next_ticket(void)
{
    const struct control_sh *control = region.shared;
    const struct persist_sh *p = &control->persist;
    if (ends_with_log())
        return persist_place(p).ticket + 1;
    return control_changes(control) == atomic_load(&p->save.changes) ? atomic_load(&region.header->ticket) : 0;
}

/* A damaged region cannot be saved, and /dev/shm may end with the server. False: the region must stay. *unsaved is cleared if the
 * snapshot now has all data. */
static bool
salvage(bool *unsaved)
{
    if (!start_data_salvage(&data)) {
        log_warning("%s", data.why);
        return false;
    }
    if (damaged_region_stop(&data.kept, settings_text(&settings, PARAM_DIR), region.shared))
        *unsaved = false;
    return true;
}

/* A server that never wrote the default log has only read it, as it would a snapshot. */
static bool
drops_default_log(const struct ending *e, const struct control_sh *control)
{
    const bool wrote_log = config_has_default_log(&settings.values) || config_has_default_log(&control->config.live);
    return ending_is_saved(e, control) || (wrote_log && ending_gives_changes_up(e, control));
}

/* The orderly end; a second SIGINT or SIGTERM ends at once. Returns the exit status. What the append-only file lacks is only in the region,
 * which then stays, as after a crash. */
static int
finish(const struct serve *s)
{
    const struct control_sh *control = region.shared;
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGINT);
    signal(SIGTERM, SIG_DFL);
    signal(SIGINT, SIG_DFL);
    sigprocmask(SIG_UNBLOCK, &set, NULL);
    bool keep = config_value(&control->config.live, PARAM_REGION_KEEP) != 0;
    int64_t timeout_s = config_value(&control->config.live, PARAM_SHUTDOWN_TIMEOUT);
    bool partial = loading_is_partial(&control->loading); /* what there is of data is worth nothing */
    if (partial)
        children_kill_but_agent(&children);
    timeout_s = timeout_s < SHUTDOWN_MIN_S ? SHUTDOWN_MIN_S : timeout_s > SHUTDOWN_MAX_S ? SHUTDOWN_MAX_S : timeout_s;
    const bool drops_log = !partial && drops_default_log(&s->ending, control);
    if (drops_log)
        default_log_pause(&region, DEFAULT_LOG_NOT_PAUSED);
    children_end(&children, (unsigned)timeout_s * 1000);
    if (drops_log && default_log_may_delete(control))
        aof_delete(settings_text(&settings, PARAM_DIR), settings_text(&settings, PARAM_APPENDDIRNAME), settings_text(&settings, PARAM_APPENDFILENAME),
                   &control->persist.default_log.manifest);
    if (s->load.runs)
        start_data_undo_restore(&data);
    log_take(s->log_pipe);
    carried_forget(region.shared);
    bool whole = partial || (!s->ending.stuck && log_is_written());
    if (s->ending.stuck)
        log_warning("the data were not saved: %s", shm_region_fate(&region));
    else if (!whole)
        log_warning("some acknowledged writes are missing from the append-only file: %s", shm_region_fate(&region));
    loss_note_turn(control);
    const bool damaged = !partial && s->ending.keeps_data && shm_damage_is_known(&region);
    bool unsaved = damaged && atomic_load(&control->persist.aof_state) != PERSIST_AOF_ON;
    if (damaged && !keep && !data.nameless)
        whole = salvage(&unsaved) && whole;
    log_follow_level(NULL); /* the words go with the region */
    log_follow_form(NULL);
    if (whole && !data.nameless && !partial && !votes_ended(control, next_ticket(), region.header->hash_seed))
        log_warning("kvstash.token cannot be written: after the next start the group will treat this server's data as incomplete");
    if (whole && !data.nameless && !partial) {
        history_file_end(&region, settings_text(&settings, PARAM_DIR), damaged ? 0 : next_ticket());
        identity_ended(settings_text(&settings, PARAM_DIR));
    }
    shm_region_close(&region, whole && (partial || !keep));
    if (settings_text(&settings, PARAM_UNIXSOCKET)[0])
        unlink(settings_text(&settings, PARAM_UNIXSOCKET));
    daemon_pid_file_remove();
    log_notice("bye");
    close(s->upgrade.lock); /* before the clients who said SHUTDOWN see their connection close: they may start the next server at once */
    return whole && !unsaved ? 0 : 1;
}

/* The start failed, or a load: then what there is of data is worth nothing. A region that is whole stays for the next start: clients
 * may have been answered. */
static _Noreturn void
give_up(const struct serve *s)
{
    char why[LOADING_ERROR_MAX];
    bool whole = atomic_load(&region.header->state) != SHM_REGION_LOADING;
    snprintf(why, sizeof why, "%s", s->failed);
    children_end(&children, GIVE_UP_MS);
    if (s->load.runs)
        start_data_undo_restore(&data);
    log_take(s->log_pipe);
    log_follow_level(NULL);
    log_follow_form(NULL);
    shm_region_close(&region, !whole);
    refuse(why);
}

/* Whoever started this program may have left signals ignored or blocked, and standard descriptors closed, in whose place the region would be
 * opened and then written to. A file size limit is told by the call that meets it, not by a signal that ends the process. */
static void
begin_clean(void)
{
    static const int usual[] = {SIGCHLD, SIGTERM, SIGINT, SIGHUP, SIGUSR1, SIGUSR2};
    sigset_t none;
    sigemptyset(&none);
    for (size_t i = 0; i < sizeof usual / sizeof usual[0]; i++)
        signal(usual[i], SIG_DFL);
    signal(SIGPIPE, SIG_IGN);
    signal(SIGXFSZ, SIG_IGN);
    if (handover_is_resumed()) /* one that came meanwhile is not lost */
        serve_hold_signals();
    else
        sigprocmask(SIG_SETMASK, &none, NULL);
    int fd = open("/dev/null", O_RDWR);
    while (fd >= 0 && fd <= STDERR_FILENO)
        fd = dup(fd);
    close(fd);
}

int
main(int argc, char **argv)
{
    char error[SETTINGS_ERROR_MAX];
    title_begin(argc, argv);
    argv = options_with_name(&argc, argv);
    handover_begin(argv);
    begin_clean();
    if (!options_parse(&options, argc, argv, error))
        refuse(error);
    if (options.given[OPTION_HELP]) {
        options_help();
        return 0;
    }
    if (options.given[OPTION_FEATURES]) {
        features_print();
        return 0;
    }
    if (options.given[OPTION_VERSION]) {
        /* scripts look for the third word, and others for the first number */
        build_print_version(options.as_redis ? "Redis server v=" CONTROL_REDIS " sha=00000000:0 malloc=kv-stash-" KVSTASH_VERSION " bits=64 build=0"
                                             : "kv-stash " KVSTASH_VERSION);
        return 0;
    }
    read_settings();
    if (!options.given[OPTION_REGIONS] && !options.given[OPTION_CHECK_REGION])
        load_libraries();
    if (options.given[OPTION_TEST_CONFIG]) {
        if (!preflight_check(&settings, error))
            refuse(error);
        notices_settings(&settings);
        notices_client_access(&settings, true);
        notices_metrics_access(&settings);
        puts("the configuration is good");
        return 0;
    }
    if (options.given[OPTION_REHEARSE]) {
        rehearse();
        return 0;
    }
    if (options.given[OPTION_REGIONS]) {
        const char *own = settings_text(&settings, PARAM_REGION);
        region_list(own[0] ? own : NULL);
        return 0;
    }
    type_value_init();
    if (options.given[OPTION_CHECK_REGION])
        return check_region_file();
    struct serve s = {.heritage = &heritage, .children = &children, .options = &options, .asked = &asked};
    prepare_backup();
    start(&s);
    log_notice("%s", serve_run(&s));
    if (s.failed)
        give_up(&s);
    handover_end();
    return finish(&s) || s.restore.has_failed;
}
