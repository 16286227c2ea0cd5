/* metrics.c - the table of what is counted, and how single numbers are read (see metrics.h).
 *
 * Most numbers are members of a struct that is the same in all processes, and are found by their
 * offset; the others have a function of a line or two. The order of the rows is that of INFO's
 * sections.
 */
#include "command/metrics.h"

#include <string.h>
#include <unistd.h>

#include "replication/cluster/write_status.h"
#include "runtime/acl/acl_check.h"
#include "runtime/acl/acl_log.h"
#include "lib/base/clock.h"
#include "lib/base/murmur.h"
#include "lib/base/xassert.h"
#include "runtime/memory/cold.h"
#include "runtime/memory/db_usage.h"
#include "runtime/lua/script_store.h"
#include "runtime/observe/slowlog.h"
#include "runtime/observe/trace_ring.h"
#include "replication/cluster/cluster.h"
#include "replication/replica/replica.h"
#include "replication/replica/votes.h"
#include "runtime/pubsub/channels.h"
#include "runtime/server/control.h"
#include "runtime/server/default_log.h"
#include "runtime/server/offload.h"
#include "runtime/server/order.h"
#include "runtime/server/received.h"
#include "runtime/pubsub/publish.h"
#include "runtime/server/limit.h"
#include "runtime/server/moving.h"
#include "runtime/server/restoring.h"
#include "runtime/server/stats.h"
#include "runtime/value/type_dictionary.h"
#include "search/store/search_shared.h"
#include "shm/alloc/shm_headroom.h"
#include "shm/alloc/shm_hollow.h"
#include "shm/index/shm_observe.h"
#include "shm/shm_damage.h"

/* ---- members of structs ---------------------------------------------------------------------- */

static double
of_slots(const struct metrics *r, size_t member)
{
    return (double)control_sum(r->engine->control, member);
}

static double
largest_of_slots(const struct metrics *r, size_t member)
{
    uint64_t most = 0;
    for (unsigned s = 0; s < r->engine->control->workers; s++) {
        const char *slot = (const char *)&r->engine->control->slot[s];
        const _Atomic uint64_t *word = (const void *)(slot + member);
        uint64_t v = atomic_load_explicit(word, memory_order_relaxed);
        most = v > most ? v : most;
    }
    return (double)most;
}

static double
of_memory(const struct metrics *r, size_t member)
{
    return (double)*(const uint64_t *)(const void *)((const char *)&r->memory + member);
}

static double
of_cpu(const struct metrics *r, size_t member)
{
    return (double)*(const uint64_t *)(const void *)((const char *)&r->cpu + member) / 1e6;
}

static double
of_cold(const struct metrics *r, size_t member)
{
    const char *cold = (const char *)cold_shared(r->engine->control);
    return (double)atomic_load((const _Atomic uint64_t *)(const void *)(cold + member));
}

/* A figure of the cooler's last pass, which is void if all keys were removed since. */
static double
of_cold_pass(const struct metrics *r, size_t member)
{
    const uint64_t flushes = __atomic_load_n(
        &r->engine->region->header->cold.flushes, __ATOMIC_RELAXED);
    return atomic_load(&cold_shared(r->engine->control)->flushes) == flushes ? of_cold(r, member)
                                                                             : 0;
}

static double
dictionaries(const struct metrics *r, size_t member)
{
    (void)member;
    return __builtin_popcount(type_dictionary_set(r->engine->region));
}

static double
of_control(const struct metrics *r, size_t member)
{
    const _Atomic int64_t *word = (const void *)((const char *)r->engine->control + member);
    return (double)atomic_load_explicit(word, memory_order_relaxed);
}

static double
of_params(const struct metrics *r, size_t id)
{
    return (double)config_number(r->engine, (enum param_id)id);
}

/* ---- numbers with a function of their own ---------------------------------------------------- */

#define NUMBER(name)                                                                               \
    static double name(const struct metrics *r, size_t member __attribute__((unused)))

NUMBER(command_moves)
{
    return (double)offload_moves(r->engine->control);
}

NUMBER(undone_us)
{
    uint64_t us = offload_undone_ns(r->engine->control) / 1000;
    return (double)us;
}

NUMBER(one)
{
    (void)r;
    return 1;
}

NUMBER(zero)
{
    (void)r;
    return 0;
}

/* member: enum acl_denied */
NUMBER(denied)
{
    return (double)acl_log_denied(r->engine->control, (unsigned)member);
}

NUMBER(uncounted_shards)
{
    return config_number(r->engine, PARAM_DATABASE_LIMIT) != 0 ? db_usage_uncounted(r->engine) : 0;
}

NUMBER(awaited_keys)
{
    double keys = 0;
    for (unsigned s = 0; s < r->engine->region->nshards; s++)
        keys += shm_observe_awaited(r->engine->region, s).keys;
    return keys;
}

NUMBER(awaited_needed)
{
    double keys = 0;
    for (unsigned s = 0; s < r->engine->region->nshards; s++)
        keys += shm_observe_awaited(r->engine->region, s).needed;
    return keys;
}

NUMBER(slots_us)
{
    uint64_t us = control_sum(r->engine->control, member) / 1000;
    return (double)us;
}

NUMBER(turn_us)
{
    uint64_t turns = CONTROL_SUM(r->engine->control, turns_a_second);
    uint64_t ns = CONTROL_SUM(r->engine->control, turn_ns_a_second);
    uint64_t us = turns ? ns / turns / 1000 : 0;
    return (double)us;
}

NUMBER(started_s)
{
    return (double)r->engine->control->started_ms / 1e3;
}

NUMBER(uptime_s)
{
    int64_t whole = r->now_ms / 1000 - r->engine->control->started_ms / 1000; /* as in INFO */
    return (double)whole;
}

NUMBER(in_cluster)
{
    return r->engine->cluster;
}

NUMBER(fanout_parts)
{
    return (double)atomic_load(&cluster_shared(r->engine->control)->fanout.parts);
}

NUMBER(fanout_bytes)
{
    return (double)atomic_load(&cluster_shared(r->engine->control)->fanout.bytes);
}

NUMBER(fanout_retries)
{
    return (double)atomic_load(&cluster_shared(r->engine->control)->fanout.retries);
}

NUMBER(fanout_failures)
{
    return (double)atomic_load(&cluster_shared(r->engine->control)->fanout.failures);
}

NUMBER(stray_keys)
{
    return (double)cluster_count_strays(r->engine);
}

/* ---- messages between the cluster's nodes ---- */

static const struct publish_sh *
published(const struct metrics *r)
{
    return publish_shared(r->engine->control);
}

NUMBER(node_links)
{
    return (double)atomic_load(&published(r)->links);
}

NUMBER(node_sent)
{
    const struct publish_sh *p = published(r);
    return (double)(atomic_load(&p->sent[0]) + atomic_load(&p->sent[1]));
}

NUMBER(node_received)
{
    const struct publish_sh *p = published(r);
    return (double)(atomic_load(&p->received[0]) + atomic_load(&p->received[1]));
}

NUMBER(node_dropped)
{
    return (double)atomic_load(&published(r)->dropped);
}

NUMBER(minus_one)
{
    (void)r;
    return -1;
}

NUMBER(master_pid)
{
    return (double)atomic_load(&r->engine->region->header->master_pid);
}

NUMBER(overhead)
{
    return (double)(r->memory.used - r->memory.blocks);
}

NUMBER(fragmentation)
{
    return r->memory.used ? (double)r->memory.resident / (double)r->memory.used : 0;
}

NUMBER(fragmentation_bytes)
{
    return (double)r->memory.resident - (double)r->memory.used;
}

NUMBER(allocator_frag)
{
    return (double)r->memory.lent - (double)r->memory.allocated;
}

NUMBER(allocator_frag_ratio)
{
    return r->memory.allocated ? (double)r->memory.lent / (double)r->memory.allocated : 0;
}

NUMBER(allocator_rss)
{
    return (double)r->memory.extents - (double)r->memory.lent;
}

NUMBER(allocator_rss_ratio)
{
    return r->memory.lent ? (double)r->memory.extents / (double)r->memory.lent : 0;
}

NUMBER(region_room)
{
    return (double)shm_region_room(r->engine->region);
}

NUMBER(memory_limit)
{
    return (double)limit_bytes(r->engine);
}

NUMBER(region_free)
{
    const struct shm_header_sh *h = r->engine->region->header;
    return (double)(atomic_load(&h->free_spans) * SHM_SPAN_BYTES);
}

NUMBER(region_limit)
{
    return (double)(atomic_load(&r->engine->region->header->committed_limit) * SHM_EXTENT_BYTES);
}

NUMBER(region_damaged)
{
    return shm_damage_is_known(r->engine->region);
}

NUMBER(region_repairs)
{
    return (double)shm_damage_repairs(r->engine->region);
}

/* With the headroom, so that an alert at a share of the limit comes before writes are refused. */
NUMBER(region_taken)
{
    const struct shm_region *region = r->engine->region;
    const uint64_t headroom = shm_headroom_floor(region, SHM_RANK_CLIENT) * SHM_SPAN_BYTES;
    return (double)(shm_hollow_backed_bytes(region->header) + headroom) - region_free(r, 0);
}

NUMBER(refused_priority)
{
    return (double)atomic_load(&r->engine->control->priority.refused);
}

NUMBER(priority_clients)
{
    uint64_t n = 0;
    for (unsigned s = 0; s < SHM_SLOTS_MAX; s++)
        n += atomic_load_explicit(&r->engine->control->priority.clients[s], memory_order_relaxed);
    return (double)n;
}

NUMBER(refused_writes)
{
    return metrics_refused_for(r, false) + metrics_refused_for(r, true);
}

NUMBER(skipped_commands)
{
    return (double)loading_skipped(&r->engine->control->loading);
}

NUMBER(restores)
{
    return restoring_is_on(r->engine->control);
}

NUMBER(moves)
{
    return moving_is_on(r->engine->control);
}

NUMBER(move_lag_s)
{
    const int64_t time_ms = (int64_t)moving_time_ms(r->engine->control), now_ms = clock_wall_ms();
    return time_ms > MOVING_NO_TIME && now_ms > time_ms ? (double)(now_ms - time_ms) / 1000 : 0;
}

NUMBER(loads)
{
    return loading_is_partial(&r->engine->control->loading); /* also after a failed load */
}

NUMBER(machine_bytes)
{
    (void)r;
    return (double)sysconf(_SC_PHYS_PAGES) * (double)sysconf(_SC_PAGESIZE);
}

NUMBER(slow_last_id)
{
    uint64_t next =
        *(const volatile uint64_t *)&slowlog_shared(r->engine->control, SLOWLOG_SLOW)->next_id;
    return next ? (double)(next - 1) : 0;
}

NUMBER(slow_last_s)
{
    return (double)slowlog_last_us(r->engine) / 1e6;
}

NUMBER(rejected_spans)
{
    return atomic_load(&tracing_shared(r->engine->control)->rejected);
}

NUMBER(scripts)
{
    return (double)script_store_count(r->engine);
}

static const struct persist_sh *
persist(const struct metrics *r)
{
    return &r->engine->control->persist;
}

NUMBER(unsaved_changes)
{
    return (double)(control_changes(r->engine->control) - atomic_load(&persist(r)->save.changes));
}

static bool
save_runs(const struct metrics *r)
{
    return order_is_open(order_of(r->engine->control, ORDER_BGSAVE));
}

/* As in Redis a copy for followers counts too. */
NUMBER(saves_now)
{
    return save_runs(r) || replica_makes_snapshot(replica_shared(r->engine->control));
}

NUMBER(save_takes_s)
{
    int64_t since_ms = atomic_load(&persist(r)->save.since_ms);
    int64_t whole = since_ms ? (r->now_ms - since_ms) / 1000 : 0; /* as in INFO */
    return save_runs(r) ? (double)whole : -1;
}

NUMBER(received_unsaved)
{
    return received_is_unsaved(r->engine->control);
}

NUMBER(save_is_well)
{
    return atomic_load(&persist(r)->save.last_failed) == 0;
}

NUMBER(aof_is_paused)
{
    return default_log_paused(r->engine->control) != DEFAULT_LOG_NOT_PAUSED;
}

NUMBER(aof_is_enabled)
{
    return config_wants_log(&r->engine->control->config.live) && !aof_is_paused(r, member);
}

NUMBER(aof_is_well)
{
    return atomic_load(&persist(r)->aof_errno) == 0;
}

NUMBER(log_lag)
{
    const struct persist_place_sh place = persist_place(persist(r));
    uint64_t last = atomic_load(&r->engine->region->header->ticket) - 1;
    bool on = atomic_load(&persist(r)->aof_state) != PERSIST_AOF_OFF;
    return on && last > place.ticket ? (double)(last - place.ticket) : 0;
}

NUMBER(unsynced_s)
{
    int64_t since_ns = atomic_load(&persist(r)->unsynced_since_ns), now_ns = clock_ns();
    return since_ns && now_ns > since_ns ? (double)(now_ns - since_ns) / 1e9 : 0;
}

NUMBER(awaits_disk)
{
    return atomic_load(&persist(r)->unsynced_since_ns) != 0;
}

NUMBER(rewrites_now)
{
    return persist_rewriting(r->engine).runs;
}

NUMBER(rewrites_soon)
{
    return persist_rewriting(r->engine).scheduled;
}

NUMBER(rewriting_took_s)
{
    return (double)persist_rewriting(r->engine).last_took_s;
}

NUMBER(rewriting_takes_s)
{
    return (double)persist_rewriting(r->engine).takes_s;
}

NUMBER(aof_rewriting_is_well)
{
    return atomic_load(&persist(r)->rewrite_failed) == 0;
}

NUMBER(channels)
{
    return (double)channels_count(r->engine, CHANNELS_PLAIN);
}

NUMBER(patterns)
{
    return (double)channels_count(r->engine, CHANNELS_PATTERNS);
}

NUMBER(slow_entries)
{
    return (double)*(const volatile uint64_t *)&slowlog_shared(r->engine->control, SLOWLOG_SLOW)
        ->count;
}

NUMBER(slow_commands)
{
    return (double)*(const volatile uint64_t *)&slowlog_shared(r->engine->control, SLOWLOG_SLOW)
        ->next_id;
}

NUMBER(traces_sent)
{
    return (double)atomic_load(&tracing_shared(r->engine->control)->sent);
}

NUMBER(traces_lost)
{
    return (double)atomic_load(&tracing_shared(r->engine->control)->lost);
}

NUMBER(shard_channels)
{
    return (double)channels_count(r->engine, CHANNELS_SHARD);
}

static const struct replica_sh *
replica(const struct metrics *r)
{
    return replica_shared(r->engine->control);
}

NUMBER(may_lack_writes)
{
    return atomic_load(&votes_shared(r->engine->control)->lacks) != 0;
}

NUMBER(quorum_copies)
{
    const struct write_status s = write_status_of(r->engine);
    return s.copies > 1 || s.one_copy ? s.copies : 0;
}

NUMBER(quorum_waits)
{
    return write_status_of(r->engine).waits;
}

NUMBER(quorum_inactive)
{
    return write_status_of(r->engine).inactive;
}

NUMBER(unanswered)
{
    return votes_on(r->engine) &&
        atomic_load(&votes_shared(r->engine->control)->primary_token) != 0 &&
        !votes_has_lease(r->engine);
}

NUMBER(followers)
{
    return replica_count_connected(replica(r));
}

NUMBER(stream_offset)
{
    return (double)replica_offset(replica(r));
}

NUMBER(stream_is_kept)
{
    return replica_has_backlog(replica(r));
}

NUMBER(stream_first)
{
    return replica_has_backlog(replica(r)) ? (double)atomic_load(&replica(r)->stream.first) + 1 : 0;
}

NUMBER(stream_kept)
{
    const struct replica_sh *s = replica(r);
    return replica_has_backlog(s) ? (double)(replica_offset(s) - atomic_load(&s->stream.first)) : 0;
}

NUMBER(full_copies)
{
    return (double)atomic_load(&replica(r)->full);
}

NUMBER(partial_copies)
{
    return (double)atomic_load(&replica(r)->partial);
}

NUMBER(partial_refusals)
{
    return (double)atomic_load(&replica(r)->refused);
}

/* ---- the table ------------------------------------------------------------------------------- */

static double
of_search(const struct metrics *r, size_t member)
{
    uint64_t value;
    memcpy(&value, (const char *)search_report_read(r->engine) + member, sizeof value);
    return (double)value;
}

static double
search_indexes(const struct metrics *r, size_t member)
{
    (void)member;
    return (double)shm_search_count(r->engine->region);
}

static double
search_timeouts(const struct metrics *r, size_t member)
{
    (void)member;
    return (double)atomic_load(&search_shared(r->engine)->timeouts);
}

#define SLOTS(word) .number = of_slots, .member = offsetof(struct control_slot_sh, word)
#define LARGEST(word) .number = largest_of_slots, .member = offsetof(struct control_slot_sh, word)
#define MEMORY(word) .number = of_memory, .member = offsetof(struct usage_memory, word)
#define SEARCH(word) .number = of_search, .member = offsetof(struct search_report, word)
#define CPU(word) .number = of_cpu, .member = offsetof(struct usage_cpu, word)
#define COLD(word) .number = of_cold, .member = offsetof(struct cold_sh, word)
#define COLD_PASS(word) .number = of_cold_pass, .member = offsetof(struct cold_sh, word)
#define WORD(word)                                                                                 \
    .number = of_control, .member = offsetof(struct control_sh, word) /* of 64 bits */
#define CONFIG(id) .number = of_params, .member = PARAM_##id

#define GAUGE(name, field, unit, help, ...)                                                        \
    {                                                                                              \
        name, field, METRIC_GAUGE, unit, help, __VA_ARGS__                                         \
    }
#define COUNTER(name, field, unit, help, ...)                                                      \
    {                                                                                              \
        name, field, METRIC_COUNTER, unit, help, __VA_ARGS__                                       \
    }
#define HISTOGRAM(name, unit, help, ...)                                                           \
    {                                                                                              \
        name, NULL, METRIC_HISTOGRAM, unit, help, __VA_ARGS__                                      \
    }
#define SUMMARY(name, unit, help, ...)                                                             \
    {                                                                                              \
        name, NULL, METRIC_SUMMARY, unit, help, __VA_ARGS__                                        \
    }
#define ALWAYS_0(KIND, name, field) KIND(name, field, NULL, "Always 0 here.", .number = zero)

const struct metric metrics_table[] = {
#include "command/tbl_metrics.h"
    {0},
};

/* ---- reading --------------------------------------------------------------------------------- */

void
metrics_look(struct metrics *r)
{
    r->now_ms = clock_wall_ms();
    usage_memory(r->engine, &r->memory);
    usage_cpu_told(r->engine, &r->cpu);
}

void
metrics_read(struct metrics *r, const struct metric *m)
{
    if (m->each)
        m->each(r, m);
    else
        r->give(r->arg, m, &(struct metric_sample){.value = m->number(r, m->member)});
}

const struct metric *
metrics_find(const char *name)
{
    const struct metric *m = metrics_table;
    while (strcmp(m->name, name) != 0)
        xassert((++m)->name);
    return m;
}

double
metrics_number(const struct metrics *r, const char *name)
{
    const struct metric *m = metrics_find(name);
    return m->number(r, m->member);
}

static bool
is_field(const struct metric *m, const char *field, size_t len)
{
    return m->field && strncmp(m->field, field, len) == 0 && !m->field[len];
}

#define FIELD_PLACES 1024u
_Static_assert(
    sizeof metrics_table / sizeof *metrics_table <= FIELD_PLACES / 2, "searches are short");

/* A hash table, with linear probing, of the rows that were asked for. */
const struct metric *
metrics_of_field(const char *field, size_t len)
{
    static const struct metric *known[FIELD_PLACES];
    size_t place = murmur_64(field, len, 0) % FIELD_PLACES;
    while (known[place] && !is_field(known[place], field, len))
        place = (place + 1) % FIELD_PLACES;
    for (const struct metric *m = metrics_table; !known[place]; m++) {
        xassert(m->name);
        if (is_field(m, field, len))
            known[place] = m;
    }
    return known[place];
}
