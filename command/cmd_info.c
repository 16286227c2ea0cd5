/* cmd_info.c - INFO: the server in text, by sections.
 *
 * Every number is summed from the region at the moment of asking, so any worker tells the same. Sections and fields are
 * Redis's, in its order; what it counts and kv-stash has no use for is 0. The sections "databases" and "processes" and fields that begin
 * with "region_" or "kvstash_" are our own.
 *
 * Process: workers. Locks: none; counters are read as they are.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <time.h>
#include <unistd.h>

#include "command/cmd_module.h"
#include "lib/base/buf.h"
#include "lib/base/build_id.h"
#include "lib/base/built.h"
#include "lib/base/clock.h"
#include "lib/base/fallback.h"
#include "lib/base/tls/tls_expiry.h"
#include "lib/base/transfer.h"
#include "lib/base/version.h"
#include "replication/cluster/write_status.h"
#include "runtime/memory/db_usage.h"
#include "shm/index/shm_timed.h"
#include "types/common/cmd_rows.h"
#include "command/metrics.h"
#include "runtime/lua/function_engine.h"
#include "runtime/lua/function_store.h"
#include "runtime/lua/script_store.h"
#include "replication/replica/remedy.h"
#include "runtime/server/data_loss.h"
#include "replication/replica/replica_info.h"
#include "runtime/pubsub/channels.h"
#include "runtime/call/cmd.h"
#include "runtime/server/control.h"
#include "runtime/server/default_log.h"
#include "runtime/pubsub/publish.h"
#include "runtime/config/redis_version.h"
#include "runtime/memory/reserve_items.h"
#include "runtime/memory/room.h"
#include "runtime/observe/key_costs.h"
#include "runtime/server/limit.h"
#include "runtime/server/stats.h"
#include "runtime/server/wait_event.h"
#include "runtime/server/usage.h"
#include "shm/shm_proc.h"

#define MEGA 1000000u
#define LRU_CLOCK_MAX ((1u << 24) - 1)

struct info {
    struct engine *engine;
    unsigned db; /* the client's */
    struct buf *text;
    struct metrics metrics;
};

/* One field; the text has its line's end. */
#define FIELD(i, format, ...) buf_printf((i)->text, format "\r\n", __VA_ARGS__)
#define SUM(i, member) ((unsigned long)CONTROL_SUM((i)->engine->control, member))

static void
put_field(void *info, const struct metric *m, const struct metric_sample *s)
{
    FIELD((struct info *)info, "%s:%.0f", m->field, s->value);
}

/* Fields that are whole numbers of the table of metrics; one blank between their names. */
static void
fields(struct info *i, const char *names)
{
    for (const char *end; *names; names = end + (*end == ' ')) {
        end = strchrnul(names, ' ');
        metrics_read(&i->metrics, metrics_of_field(names, (size_t)(end - names)));
    }
}

static void
field_human(struct info *i, const char *name, uint64_t bytes)
{
    static const char units[] = "BKMGT";
    double v = (double)bytes;
    unsigned unit = 0;
    for (; v >= 1024 && unit < 4; unit++)
        v /= 1024;
    if (unit == 0)
        FIELD(i, "%s_human:%luB", name, (unsigned long)bytes);
    else
        FIELD(i, "%s_human:%.2f%c", name, v, units[unit]);
}

static void
field_bytes(struct info *i, const char *name, uint64_t bytes)
{
    FIELD(i, "%s:%lu", name, (unsigned long)bytes);
    field_human(i, name, bytes);
}

/* ---- server, clients --------------------------------------------------------------------------------------------------- */

static void
server_fallbacks(struct info *i)
{
    char names[FALLBACKS * 24] = "";
    for (unsigned id = 0; id < FALLBACKS; id++) {
        const size_t n = strlen(names);
        if (fallback_is_used(id))
            snprintf(names + n, sizeof names - n, "%s%s", n ? "," : "", fallbacks[id].name);
    }
    FIELD(i, "fallbacks:%s", names);
}

static void
info_server(struct info *i)
{
    const struct control_sh *c = i->engine->control;
    const struct shm_header_sh *h = i->engine->region->header;
    struct utsname u;
    struct timespec now;
    char zone[PARAM_TEXT_MAX];
    clock_gettime(CLOCK_REALTIME, &now);
    int64_t up = (int64_t)now.tv_sec - c->started_ms / 1000, ends_ms = atomic_load(&c->followed_until_ms);
    uname(&u);
    FIELD(i, "redis_version:%s\r\nredis_git_sha1:00000000\r\nredis_git_dirty:0\r\nredis_build_id:%s", c->redis_version, "kvstash-" KVSTASH_VERSION);
    FIELD(i, "redis_mode:%s", i->engine->cluster ? "cluster" : "standalone");
    FIELD(i, "os:%s %s %s\r\narch_bits:64", u.sysname, u.release, u.machine);
    FIELD(i, "monotonic_clock:%s\r\nmultiplexing_api:epoll\r\natomicvar_api:c11-builtin", c->ns_per_tick ? "X86 TSC" : "POSIX clock_gettime");
    FIELD(i, "gcc_version:%d.%d.%d", __GNUC__, __GNUC_MINOR__, __GNUC_PATCHLEVEL__);
    FIELD(i, "process_id:%lu\r\nprocess_supervised:no\r\nrun_id:%s", (unsigned long)atomic_load(&h->master_pid), c->run_id);
    FIELD(i, "tcp_port:%u\r\nserver_time_usec:%ld", c->port, (long)now.tv_sec * (long)MEGA + now.tv_nsec / 1000);
    FIELD(i, "uptime_in_seconds:%ld\r\nuptime_in_days:%ld", (long)up, (long)(up / 86400));
    FIELD(i, "hz:%ld\r\nconfigured_hz:%ld", (long)config_number(i->engine, PARAM_HZ), (long)config_number(i->engine, PARAM_HZ));
    FIELD(i, "lru_clock:%lu\r\nexecutable:%s\r\nconfig_file:%s\r\nio_threads_active:0", (unsigned long)now.tv_sec & LRU_CLOCK_MAX,
        c->program, c->config_file);
    if (ends_ms != 0)
        FIELD(i, "shutdown_in_milliseconds:%ld", (long)(ends_ms - clock_ms()));
    FIELD(i, "config_reload_status:%s", atomic_load(&c->config.reload_refused) ? "err" : "ok");
    FIELD(i, "server_name:kv-stash\r\nkvstash_version:%s", KVSTASH_VERSION);
    FIELD(i, "kvstash_commit:%s\r\nkvstash_build_id:" BUILD_ID_FORMAT, build_commit(), build_id_shown());
    config_read_text(i->engine, PARAM_AVAILABILITY_ZONE, zone);
    FIELD(i, "availability_zone:%s", zone);
    FIELD(i, "region_file:%s\r\nregion_file_gone:%u", i->engine->region->path, atomic_load(&c->region_file_gone));
    char damage[REMEDY_TEXT];
    fields(i, "region_damaged region_repairs");
    if (remedy_describe(i->engine->region, damage))
        FIELD(i, "region_damage:%s", damage);
    const char *loss = data_loss_notice();
    if (loss)
        FIELD(i, "region_data_loss:%s", loss);
    FIELD(i, "region_pages:%s", shm_region_pages(i->engine->region));
    FIELD(i, "io_uring_active:%d", i->engine->transfers && i->engine->transfers->together);
    server_fallbacks(i);
    FIELD(i, "built_with_geos:%d\r\nbuilt_with_icu:%d\r\nbuilt_with_liburing:%d", BUILT_WITH_GEOS, BUILT_WITH_ICU, BUILT_WITH_LIBURING);
    int64_t workers = config_number(i->engine, PARAM_WORKERS);
    FIELD(i, "workers:%ld\r\nshards:%u", workers < c->workers ? (long)workers : (long)c->workers, i->engine->region->nshards);
}

/* Of CLIENT PAUSE. */
static void
clients_paused(struct info *i)
{
    const struct control_sh *c = i->engine->control;
    int64_t left_ms = atomic_load(&c->pause_until_ms) - clock_wall_ms();
    bool paused = left_ms > 0;
    FIELD(i, "paused_reason:%s", paused ? "client_pause" : "none");
    FIELD(i, "paused_actions:%s", !paused ? "none" : atomic_load(&c->pause_all) ? "all" : "write");
    FIELD(i, "paused_timeout_milliseconds:%ld", paused ? (long)left_ms : 0);
}

static void
info_clients(struct info *i)
{
    fields(i, "connected_clients cluster_connections maxclients client_recent_max_input_buffer client_recent_max_output_buffer "
              "blocked_clients tracking_clients pubsub_clients watching_clients clients_in_timeout_table total_watched_keys "
              "total_blocking_keys total_blocking_keys_on_nokey connected_priority_clients");
    if (redis_is(i->engine, VALKEY_8_1))
        clients_paused(i);
}

/* ---- memory --------------------------------------------------------------------------------------------------------------- */

static double
ratio(uint64_t a, uint64_t b)
{
    return b ? (double)a / (double)b : 0;
}

static void
memory_used(struct info *i, const struct usage_memory *m)
{
    uint64_t dataset = m->blocks;
    field_bytes(i, "used_memory", m->used);
    field_bytes(i, "used_memory_rss", m->resident);
    field_bytes(i, "used_memory_peak", m->peak);
    FIELD(i, "used_memory_peak_perc:%.2f%%", 100 * ratio(m->used, m->peak));
    FIELD(i, "used_memory_overhead:%lu\r\nused_memory_startup:%lu", (unsigned long)(m->used - dataset), (unsigned long)m->startup);
    FIELD(i, "used_memory_dataset:%lu", (unsigned long)dataset);
    FIELD(i, "used_memory_dataset_perc:%.2f%%", 100 * ratio(dataset, m->used));
    FIELD(i, "allocator_allocated:%lu\r\nallocator_active:%lu\r\nallocator_resident:%lu", (unsigned long)m->allocated,
        (unsigned long)m->lent, (unsigned long)m->extents);
    field_bytes(i, "total_system_memory", (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE));
}

/* The texts of scripts and functions lie among the data. */
static void
memory_scripts(struct info *i)
{
    uint64_t scripts = SUM(i, script_vm), functions = SUM(i, function_vm);
    FIELD(i, "used_memory_lua:%lu\r\nused_memory_vm_eval:%lu", (unsigned long)scripts, (unsigned long)scripts);
    field_human(i, "used_memory_lua", scripts);
    FIELD(i, "used_memory_scripts_eval:0\r\nnumber_of_cached_scripts:%lu", (unsigned long)script_store_count(i->engine));
    FIELD(i, "number_of_functions:%lu\r\nnumber_of_libraries:%lu", (unsigned long)functions_count(i->engine),
        (unsigned long)function_store_count(i->engine));
    FIELD(i, "used_memory_vm_functions:%lu", (unsigned long)functions);
    field_bytes(i, "used_memory_vm_total", scripts + functions);
    buf_append_str(i->text, "used_memory_functions:0\r\n");
    field_bytes(i, "used_memory_scripts", 0);
}

static void
memory_budget(struct info *i, const struct usage_memory *m)
{
    struct reserve_item items[RESERVE_ITEMS];
    reserve_items(i->engine, m, items);
    FIELD(i, "budget_limit:%lu", (unsigned long)atomic_load(&i->engine->control->budget.limit));
    for (unsigned n = 0; n < RESERVE_ITEMS; n++)
        FIELD(i, "budget_%s:%ld", items[n].name, (long)items[n].bytes);
}

static void
info_memory(struct info *i)
{
    const struct shm_header_sh *h = i->engine->region->header;
    struct usage_memory m;
    struct db_usage own;
    usage_memory(i->engine, &m);
    db_usage_of(i->engine, i->db, &own);
    memory_used(i, &m);
    memory_scripts(i);
    field_bytes(i, "maxmemory", (uint64_t)config_number(i->engine, PARAM_MAXMEMORY));
    FIELD(i, "maxmemory_policy:%s", database_limit_policy_name(own.policy));
    field_bytes(i, "maxmemory_effective", limit_bytes(i->engine));
    FIELD(i, "allocator_frag_ratio:%.2f\r\nallocator_frag_bytes:%ld", ratio(m.lent, m.allocated), (long)(m.lent - m.allocated));
    FIELD(i, "allocator_rss_ratio:%.2f\r\nallocator_rss_bytes:%ld", ratio(m.extents, m.lent), (long)(m.extents - m.lent));
    FIELD(i, "rss_overhead_ratio:%.2f\r\nrss_overhead_bytes:%ld", ratio(m.resident, m.extents), (long)(m.resident - m.extents));
    FIELD(i, "mem_fragmentation_ratio:%.2f\r\nmem_fragmentation_bytes:%ld", ratio(m.resident, m.used), (long)(m.resident - m.used));
    FIELD(i, "mem_not_counted_for_evict:%lu", (unsigned long)(m.kept + m.unlinked + m.stream));
    FIELD(i, "mem_fragmentation_counted_for_evict:%lu", (unsigned long)room_charged_bytes(i->engine));
    FIELD(i, "writes_slowed_for_snapshots:%lu", (unsigned long)room_throttled_writes(i->engine->control));
    FIELD(i, "mem_replication_backlog:%lu\r\nmem_total_replication_buffers:%lu\r\nmem_clients_slaves:0", (unsigned long)m.stream, (unsigned long)m.stream);
    FIELD(i, "mem_clients_normal:%lu\r\nmem_cluster_links:%lu\r\nmem_aof_buffer:%lu\r\nmem_allocator:kv-stash", (unsigned long)m.clients,
        (unsigned long)atomic_load(&publish_shared(i->engine->control)->waits), (unsigned long)atomic_load(&i->engine->control->persist.aof_buffered));
    fields(i, "active_defrag_running lazyfree_pending_objects lazyfreed_objects");
    fields(i, "cold_values cold_plain_bytes cold_memory_bytes cold_incompressible_values cold_dictionaries cold_passes cold_warmed "
              "cold_write_waits cold_errors");
    FIELD(i, "region_bytes:%lu\r\nregion_committed_bytes:%lu", (unsigned long)shm_region_room(i->engine->region), (unsigned long)m.committed);
    FIELD(i, "region_limit_bytes:%lu\r\nregion_free_bytes:%lu", (unsigned long)(atomic_load(&h->committed_limit) * SHM_EXTENT_BYTES),
        (unsigned long)(atomic_load(&h->free_spans) * SHM_SPAN_BYTES));
    memory_budget(i, &m);
}

/* ---- persistence, stats, replication, cpu ------------------------------------------------------------------------------- */

/* Is the keyspace being loaded, and how far is it? */
static void
persistence_loading(struct info *i)
{
    const struct loading_sh *l = &i->engine->control->loading;
    struct loading_progress p = loading_progress(l);
    FIELD(i, "loading_start_time:%ld\r\nloading_total_bytes:%lu", (long)(atomic_load(&l->started_ms) / 1000), (unsigned long)p.total);
    FIELD(i, "loading_rdb_used_mem:%lu\r\nloading_loaded_bytes:%lu", (unsigned long)atomic_load(&l->used_memory), (unsigned long)p.loaded);
    FIELD(i, "loading_loaded_perc:%.2f\r\nloading_eta_seconds:%ld", p.percent, (long)p.eta_s);
}

/* The snapshot that runs. Nothing is copied on write: the fields of that name tell 0. */
static void
persistence_snapshot(struct info *i)
{
    const struct persist_snapshot_sh *s = &i->engine->control->persist.snapshot;
    uint64_t total = atomic_load(&s->keys_total), done = atomic_load(&s->keys);
    FIELD(i, "current_cow_peak:0\r\ncurrent_cow_size:0\r\ncurrent_cow_size_age:0\r\ncurrent_fork_perc:%.2f",
        total ? 100.0 * (double)done / (double)total : 0.0);
    fields(i, "current_save_keys_processed current_save_keys_total");
}

static void
persistence_saves(struct info *i)
{
    bool failed = atomic_load(&i->engine->control->persist.save.last_failed);
    fields(i, "rdb_changes_since_last_save rdb_bgsave_in_progress rdb_last_save_time");
    FIELD(i, "rdb_last_bgsave_status:%s", failed ? "err" : "ok");
    fields(i, "rdb_last_bgsave_time_sec rdb_current_bgsave_time_sec rdb_saves rdb_last_cow_size");
    fields(i, "kvstash_received_unsaved kvstash_replaced_files kvstash_replaced_bytes kvstash_replaced_failures");
}

static void
persistence_rewriting(struct info *i)
{
    const struct persist_sh *p = &i->engine->control->persist;
    fields(i, "aof_enabled aof_rewrite_in_progress aof_rewrite_scheduled aof_last_rewrite_time_sec aof_current_rewrite_time_sec");
    FIELD(i, "aof_last_bgrewrite_status:%s\r\naof_rewrites:%lu\r\naof_rewrites_consecutive_failures:%lu",
        atomic_load(&p->rewrite_failed) ? "err" : "ok", (unsigned long)atomic_load(&p->rewrites),
        (unsigned long)atomic_load(&p->rewrite_failures));
}

/* How far the log is: drawn, written, on the disk. */
static void
persistence_log(struct info *i)
{
    static const char *const states[] = {"off", "starting", "on"};
    const struct persist_sh *p = &i->engine->control->persist;
    const struct persist_place_sh place = persist_place(p);
    uint64_t last = atomic_load(&i->engine->region->header->ticket) - 1;
    bool on = atomic_load(&p->aof_state) != PERSIST_AOF_OFF;
    FIELD(i, "kvstash_aof_state:%s\r\nkvstash_aof_increment:%lu\r\nkvstash_aof_offset:%lu", states[atomic_load(&p->aof_state) % 3],
        (unsigned long)place.increment, (unsigned long)place.offset);
    FIELD(i, "kvstash_log_ticket:%lu\r\nkvstash_log_written:%lu\r\nkvstash_log_durable:%lu\r\nkvstash_log_lag:%lu", (unsigned long)last,
        (unsigned long)place.ticket, (unsigned long)atomic_load(&p->durable), (unsigned long)(on && last > place.ticket ? last - place.ticket : 0));
}

/* For kvstash-cli restore, which must know what to wait for also where CONFIG is renamed. */
static void
persistence_policies(struct info *i)
{
    static const char *const policies[] = {"everysec", "always", "no"}; /* as in appendfsync's row */
    static const char *const modes[] = {"no", "yes", [PARAM_BOOL_AUTO] = "auto"};
    const struct control_sh *c = i->engine->control;
    FIELD(i, "kvstash_aof_fsync:%s\r\nkvstash_save_enabled:%d", policies[config_fsync(&c->config.live) % 3], config_number(i->engine, PARAM_SAVE) > 0);
    FIELD(i, "kvstash_aof_mode:%s\r\nkvstash_aof_paused:%s", modes[config_number(i->engine, PARAM_APPENDONLY) % 3],
        default_log_pause_name(default_log_paused(c)));
    fields(i, "kvstash_aof_pauses");
}

static void
info_persistence(struct info *i)
{
    const struct control_sh *c = i->engine->control;
    fields(i, "loading");
    buf_append_str(i->text, "async_loading:0\r\n");
    persistence_snapshot(i);
    persistence_saves(i);
    fields(i, "rdb_last_load_keys_expired rdb_last_load_keys_loaded aof_load_skipped_commands aof_kept_size");
    persistence_rewriting(i);
    FIELD(i, "aof_last_write_status:%s", atomic_load(&c->persist.aof_errno) ? "err" : "ok");
    fields(i, "aof_last_cow_size module_fork_in_progress module_fork_last_cow_size");
    if (config_wants_log(&c->config.live))
        fields(i, "aof_current_size aof_base_size aof_pending_rewrite aof_buffer_length aof_pending_bio_fsync aof_delayed_fsync");
    persistence_log(i);
    persistence_policies(i);
    fields(i, "restoring move_read_only move_lag_seconds");
    if (loading_is_partial(&c->loading))
        persistence_loading(i);
}

/* What the sweep has removed, before a command met it. Only the housekeeper sweeps. */
static void
stats_swept(struct info *i)
{
    FIELD(i, "expired_keys_active:%lu", SUM(i, swept));
    FIELD(i, "expired_subkeys_active:%lu", SUM(i, swept_fields));
}

static void
stats_traffic(struct info *i)
{
    fields(i, "total_connections_received total_commands_processed");
    FIELD(i, "instantaneous_ops_per_sec:%lu", SUM(i, ops_a_second));
    fields(i, "total_net_input_bytes total_net_output_bytes");
    FIELD(i, "total_net_repl_input_bytes:%lu\r\ntotal_net_repl_output_bytes:%lu", SUM(i, repl_in),
        SUM(i, repl_out));
    FIELD(i, "instantaneous_input_kbps:%.2f\r\ninstantaneous_output_kbps:%.2f", (double)SUM(i, in_a_second) / 1024,
        (double)SUM(i, out_a_second) / 1024);
    buf_append_str(i->text, "instantaneous_input_repl_kbps:0.00\r\ninstantaneous_output_repl_kbps:0.00\r\n");
    fields(i, "rejected_connections sync_full sync_partial_ok sync_partial_err");
}

/* Valkey has this number in each line of "keyspace". Programs that read these lines count their
 * fields, so here it is a line of its own, for all databases. */
static void
stats_volatile_items(struct info *i)
{
    struct shm_region *r = i->engine->region;
    uint64_t keys = 0;
    for (unsigned db = 0; db < r->databases; db++)
        for (unsigned shard = 0; shard < r->nshards; shard++)
            keys += shm_timed_count(r, shard, db);
    FIELD(i, "keys_with_volatile_items:%lu", (unsigned long)keys);
}

static void
info_stats(struct info *i)
{
    uint64_t restarts = 0;
    for (unsigned s = 0; s < i->engine->region->nslots; s++)
        restarts += atomic_load(&i->engine->region->slots[s].restarts);
    stats_traffic(i);
    fields(i, "expired_keys expired_subkeys");
    FIELD(i, "expired_fields:%lu", SUM(i, expired_fields)); /* the same, as Valkey calls it */
    stats_volatile_items(i);
    buf_append_str(i->text, "expired_stale_perc:0.00\r\n");
    if (redis_is(i->engine, REDIS_8_6))
        stats_swept(i);
    fields(i, "expired_time_cap_reached_count");
    FIELD(i, "expire_cycle_cpu_milliseconds:%lu", SUM(i, expire_ns) / 1000000);
    fields(i, "evicted_keys evicted_clients evicted_scripts");
    fields(i, "evicted_for_maxmemory evicted_for_fragmentation evicted_for_db_limit evicted_for_region");
    fields(i, "change_stream_dropped_entries");
    buf_append_str(i->text, "total_eviction_exceeded_time:0\r\ncurrent_eviction_exceeded_time:0\r\n");
    fields(i, "keyspace_hits keyspace_misses pubsub_channels pubsub_patterns pubsubshard_channels latest_fork_usec");
    buf_append_str(i->text, "total_forks:0\r\n");
    fields(i, "migrate_cached_sockets slave_expires_tracked_keys active_defrag_hits active_defrag_misses active_defrag_key_hits "
              "active_defrag_key_misses");
    buf_append_str(i->text, "total_active_defrag_time:0\r\ncurrent_active_defrag_time:0\r\n");
    fields(i, "tracking_total_keys tracking_total_items tracking_total_prefixes unexpected_error_replies total_error_replies "
              "dump_payload_sanitizations total_reads_processed total_writes_processed io_threaded_reads_processed "
              "io_threaded_writes_processed client_output_buffer_limit_disconnections");
    buf_append_str(i->text, "reply_buffer_shrinks:0\r\nreply_buffer_expands:0\r\n");
    fields(i, "eventloop_cycles eventloop_duration_sum eventloop_duration_cmd_sum instantaneous_eventloop_cycles_per_sec "
              "instantaneous_eventloop_duration_usec acl_access_denied_auth acl_access_denied_cmd acl_access_denied_key "
              "acl_access_denied_channel acl_access_denied_db");
    FIELD(i, "process_restarts:%lu", (unsigned long)restarts);
    fields(i, "refused_system_calls command_restarts total_rollbacks");
    fields(i, "command_moves command_undone_usec rejected_priority_connections");
}

static void
info_replication(struct info *i)
{
    replica_info(i->engine, i->text);
    write_status_info(i->engine, i->text);
}

static void
info_cpu(struct info *i)
{
    struct usage_cpu u;
    usage_cpu(i->engine, &u);
    static const char *const kinds[] = {"", "_children", "_main_thread"};
    for (size_t k = 0; k < sizeof kinds / sizeof kinds[0]; k++) { /* all processes count as one */
        const struct usage_cpu shown = k == 1 ? (struct usage_cpu){0} : u;
        FIELD(i, "used_cpu_sys%s:%lu.%06lu", kinds[k], (unsigned long)(shown.system_us / MEGA), (unsigned long)(shown.system_us % MEGA));
        FIELD(i, "used_cpu_user%s:%lu.%06lu", kinds[k], (unsigned long)(shown.user_us / MEGA), (unsigned long)(shown.user_us % MEGA));
    }
    if (redis_is(i->engine, VALKEY_9_1)) /* what the workers have not spent waiting, together */
        FIELD(i, "used_active_time_main_thread:%.6f", (double)SUM(i, turn_ns) / 1e9);
}

static void
info_hotkeys(struct info *i)
{
    struct key_costs_run run;
    if (key_costs_report(i->engine, &run, NULL))
        FIELD(i, "hotkeys-tracking-active:%d\r\nhotkeys-cmd-cpu-time:%lu", run.is_active, (unsigned long)(run.own_ns / MEGA));
}

static void
info_modules(struct info *i)
{
    for (const struct module *m = modules_listed(i->engine); m->name; m++)
        FIELD(i, "module:name=%s,ver=%d,api=1,filters=0,usedby=[],using=[],options=[]", m->name, m->version);
}

static void
info_search(struct info *i)
{
    fields(i, "search_number_of_indexes search_indexing search_documents search_segments search_used_memory_indexes "
              "search_pending_changes search_unlinked_vectors search_indexing_failures search_timeouts");
}

/* ---- commands and errors ---------------------------------------------------------------------------------------------------- */

static void
info_commandstats(struct info *i)
{
    for (unsigned id = 0; id < stats_count(); id++) {
        struct stats_sum s = stats_sum(i->engine, id);
        if (s.calls == 0 && s.rejected == 0 && s.failed == 0)
            continue;
        FIELD(i, "cmdstat_%s:calls=%lu,usec=%lu,usec_per_call=%.2f,rejected_calls=%lu,failed_calls=%lu", stats_row(id)->name,
            (unsigned long)s.calls, (unsigned long)(s.ns / 1000), s.calls ? (double)s.ns / 1000 / (double)s.calls : 0,
            (unsigned long)s.rejected, (unsigned long)s.failed);
    }
}

static void
info_errorstats(struct info *i)
{
    struct stats_errors errors[STATS_ERRORS];
    unsigned n = stats_errors(i->engine, errors);
    for (unsigned k = 0; k < n; k++) {
        for (char *c = errors[k].code; (c = strpbrk(c, "#:\r\n"));) /* as Redis does: they would end the name */
            *c = '_';
        FIELD(i, "errorstat_%s:count=%lu", errors[k].code, (unsigned long)errors[k].count);
    }
}

static void
info_waits(struct info *i)
{
    for (enum wait_event event = WAIT_FIRST; event < WAIT_EVENTS; event++) {
        const struct stats_wait sum = stats_wait_sum(i->engine, event);
        FIELD(i, "wait_%s:count=%lu,usec=%lu", wait_event_name(event), (unsigned long)sum.count, (unsigned long)(sum.ns / 1000));
    }
}

static void
info_latencystats(struct info *i)
{
    char percentiles[PARAM_TEXT_MAX];
    uint64_t bucket[STATS_BUCKETS];
    config_read_text(i->engine, PARAM_LATENCY_TRACKING_INFO_PERCENTILES, percentiles);
    for (unsigned id = 0; id < stats_count(); id++) {
        uint64_t calls = stats_histogram(i->engine, id, bucket);
        const char *comma = "";
        if (calls == 0)
            continue;
        buf_printf(i->text, "latency_percentiles_usec_%s:", stats_row(id)->name);
        for (char *p = percentiles, *end; *p; p = end + strspn(end, " "), comma = ",") {
            double percent = strtod(p, &end);
            if (end == p)
                break;
            buf_printf(i->text, "%sp%.*s=%.3f", comma, (int)(end - p), p, (double)stats_percentile_ns(bucket, calls, percent) / 1000);
        }
        buf_append_str(i->text, "\r\n");
    }
}

/* ---- cluster, keyspace, processes ---------------------------------------------------------------------------------------- */

static void
info_cluster(struct info *i)
{
    FIELD(i, "cluster_enabled:%d", i->engine->cluster);
}

static void
info_keyspace(struct info *i)
{
    struct shm_region *r = i->engine->region;
    int64_t now = clock_wall_ms();
    for (unsigned db = 0; db < r->databases; db++) {
        struct usage_database d;
        usage_database(i->engine, db, now, &d);
        if (d.keys == 0)
            continue;
        buf_printf(i->text, "db%u:keys=%lu,expires=%lu,avg_ttl=%ld", db, (unsigned long)d.keys, (unsigned long)d.expiring,
            (long)d.mean_ttl_ms);
        if (d.timed > 0 || redis_is(i->engine, REDIS_7_4))
            buf_printf(i->text, ",subexpiry=%lu", (unsigned long)d.timed);
        buf_append_str(i->text, "\r\n");
    }
}

/* Its lines do not begin with "db", which programs take for those of the section keyspace. */
static void
info_databases(struct info *i)
{
    fields(i, "database_uncounted_shards");
    for (unsigned db = 0; db < i->engine->region->databases; db++) {
        struct db_usage u;
        if (db_usage_of(i->engine, db, &u))
            FIELD(i, "database_%u:bytes=%lu,limit=%lu,policy=%s,evicted_keys=%lu,refused_commands=%lu", db, (unsigned long)u.bytes,
                (unsigned long)u.limit, database_limit_policy_name(u.policy), (unsigned long)u.evicted, (unsigned long)u.refused);
    }
}

/* The fields of Valkey 9.1. */
static void
info_tls(struct info *i)
{
    const struct tls_expiry expiry = metrics_tls_expiry(i->engine);
    for (enum tls_role role = 0; role < TLS_ROLES; role++) {
        const long left_s = expiry.at[role] - clock_wall_ms() / 1000;
        FIELD(i, "tls_%s_cert_serial:%s", tls_role_name(role), expiry.at[role] ? expiry.serial[role] : "none");
        FIELD(i, "tls_%s_cert_expires_in_seconds:%ld", tls_role_name(role), left_s > 0 ? left_s : 0);
    }
}

static void
info_processes(struct info *i)
{
    static const char *const states[] = {"vacant", "starting", "up", "draining", "dead"};
    struct shm_region *r = i->engine->region;
    for (unsigned s = 0; s < r->nslots; s++) {
        const struct shm_slot_sh *slot = &r->slots[s];
        uint32_t kind = atomic_load(&slot->kind), state = atomic_load(&slot->state);
        if (state == SHM_PROC_VACANT || kind >= SHM_PROC_KINDS || state > SHM_PROC_DEAD)
            continue;
        buf_append_str(i->text, shm_proc_kind_name(kind));
        if (kind == SHM_PROC_WORKER)
            buf_printf(i->text, "%u", s);
        if (kind == SHM_PROC_INDEXER && s > i->engine->control->first_slot[kind])
            buf_printf(i->text, "%u", s - i->engine->control->first_slot[kind] + 1);
        buf_printf(i->text, ":pid=%u,state=%s,restarts=%u", atomic_load(&slot->pid), states[state], atomic_load(&slot->restarts));
        if (kind == SHM_PROC_WORKER)
            buf_printf(i->text, ",clients=%lu", (unsigned long)atomic_load(&i->engine->control->slot[s].clients));
        buf_append_str(i->text, "\r\n");
    }
}

static const struct section {
    const char *name, *title;
    void (*write)(struct info *i);
    bool in_default;
} sections[] = {
    {"server", "Server", info_server, true},
    {"clients", "Clients", info_clients, true},
    {"memory", "Memory", info_memory, true},
    {"persistence", "Persistence", info_persistence, true},
    {"stats", "Stats", info_stats, true},
    {"replication", "Replication", info_replication, true},
    {"cpu", "CPU", info_cpu, true},
    {"hotkeys", "Hotkeys", info_hotkeys, true},
    {"modules", "Modules", info_modules, true},
    {"search", "Search", info_search, false},
    {"commandstats", "Commandstats", info_commandstats, false},
    {"errorstats", "Errorstats", info_errorstats, true},
    {"latencystats", "Latencystats", info_latencystats, false},
    {"waits", "Waits", info_waits, false},
    {"tls", "TLS", info_tls, false},
    {"cluster", "Cluster", info_cluster, true},
    {"keyspace", "Keyspace", info_keyspace, true},
    {"databases", "Databases", info_databases, true},
    {"processes", "Processes", info_processes, true},
};
#define SECTIONS (sizeof sections / sizeof sections[0])

static bool
wanted(const struct cmd *c, const struct section *s)
{
    if (s->write == info_databases && config_number(c->engine, PARAM_DATABASE_LIMIT) == 0)
        return false;
    /* An empty section would change INFO for programs that know nothing of HOTKEYS. */
    struct key_costs_run run;
    bool only_by_name = s->write == info_hotkeys && !key_costs_report(c->engine, &run, NULL);
    if (c->argc == 1)
        return s->in_default && !only_by_name;
    for (int i = 1; i < c->argc; i++) {
        bool with_others = cmd_arg_is(c, i, "all") || cmd_arg_is(c, i, "everything") || (cmd_arg_is(c, i, "default") && s->in_default);
        if (cmd_arg_is(c, i, s->name) || (with_others && !only_by_name))
            return true;
    }
    return false;
}

void
cmd_info(struct cmd *c)
{
    struct buf text;
    struct info i = {.engine = c->engine, .db = c->session->db, .text = &text, .metrics = {.engine = c->engine, .give = put_field, .arg = &i}};
    if (!replica_info_wait(c))
        return;
    buf_init(&text);
    metrics_look(&i.metrics);
    for (size_t s = 0; s < SECTIONS; s++) {
        if (!wanted(c, &sections[s]))
            continue;
        buf_printf(&text, "%s# %s\r\n", buf_pending(&text) ? "\r\n" : "", sections[s].title);
        sections[s].write(&i);
    }
    if (buf_failed(&text))
        cmd_error(c, "ERR out of process memory for the INFO reply");
    else
        resp_out_verbatim(c->out, "txt", buf_pending(&text) ? buf_head(&text) : "", buf_pending(&text));
    buf_destroy(&text);
}
