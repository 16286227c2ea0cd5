/* status.c - see status.h.
 *
 * Each part is an object or a list of its own, which the page draws as it comes. Texts of clients
 * are strings and nothing else.
 */
#include "telemetry/exporter/status.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/fallback.h"
#include "lib/base/json_put.h"
#include "lib/base/version.h"
#include "runtime/memory/db_usage.h"
#include "runtime/memory/reserve_items.h"
#include "telemetry/exporter/alarms.h"
#include "telemetry/exporter/health.h"
#include "lib/web/display_text.h"
#include "command/metrics.h"
#include "runtime/observe/slowlog.h"
#include "replication/replica/replica_info.h"
#include "runtime/server/control.h"
#include "runtime/server/limit.h"
#include "runtime/server/offload.h"
#include "runtime/server/usage.h"
#include "search/store/search_report.h"
#include "shm/index/shm_search.h"
#include "shm/shm_proc.h"

#define SLOW_SHOWN 10u
#define SLOW_ARGS 8u
#define DIGITS 5 /* of fractions */

/* ---- the server ------------------------------------------------------------------------------ */

/* /ready has a line for each reason, and the page has one for all. */
static json_t *
join_reasons(const struct buf *lines)
{
    struct buf text;
    buf_init(&text);
    for (size_t i = 0; i + 1 < buf_pending(lines); i++) {
        if (buf_head(lines)[i] == '\n')
            buf_append_str(&text, "; ");
        else
            buf_append(&text, buf_head(lines) + i, 1);
    }
    json_t *joined = display_text(buf_head(&text), buf_pending(&text), 0);
    buf_destroy(&text);
    return joined;
}

static json_t *
server_json(const struct engine *e, const struct verdict *v)
{
    const struct control_sh *c = e->control;
    struct usage_memory m;
    usage_memory(e, &m);
    json_t *server = json_pack("{s:s, s:I, s:I, s:b, s:o, s:I, s:I, s:I, s:I, s:I}", "version",
        KVSTASH_VERSION, "port", (json_int_t)c->port, "uptime_s",
        (json_int_t)((clock_wall_ms() - c->started_ms) / 1000), "ready", v->is_ready, "why",
        join_reasons(&v->causes), "maxmemory", (json_int_t)config_number(e, PARAM_MAXMEMORY),
        "limit", (json_int_t)limit_bytes(e), "region", (json_int_t)shm_region_room(e->region),
        "maxclients", (json_int_t)config_number(e, PARAM_MAXCLIENTS), "peak", (json_int_t)m.peak);
    json_object_update_new(server,
        json_pack("{s:s, s:s, s:s}", "headline", verdict_headline(v), "role",
            replica_role(replica_shared(c)).host[0] ? "replica" : "primary", "policy",
            database_limit_policy_name((unsigned)config_number(e, PARAM_MAXMEMORY_POLICY))));
    return server;
}

/* Without database-limit their bytes are those of the last whole walk over the keys: 0 before that
 * has seen any. */
static json_t *
databases_json(struct engine *e, const struct big_keys *big)
{
    json_t *all = json_array();
    for (unsigned db = 0; db < e->region->databases; db++) {
        struct usage_database d;
        struct db_usage u;
        usage_database(e, db, clock_wall_ms(), &d);
        bool counted = db_usage_of(e, db, &u);
        if (d.keys == 0 && !counted)
            continue;
        json_t *one = json_pack("{s:I, s:I, s:I, s:I}", "db", (json_int_t)db, "keys",
            (json_int_t)d.keys, "expiring", (json_int_t)d.expiring, "bytes",
            (json_int_t)(counted ? u.bytes : big->last_db_bytes[db]));
        if (counted)
            json_object_update_new(one,
                json_pack("{s:I, s:s, s:I, s:I}", "limit", (json_int_t)u.limit, "policy",
                    database_limit_policy_name(u.policy), "evicted", (json_int_t)u.evicted,
                    "refused", (json_int_t)u.refused));
        json_array_append_new(all, one);
    }
    return all;
}

static json_t *
indexes_json(const struct engine *e)
{
    const struct search_report report = *search_report_read(e);
    json_t *all = json_array();
    for (uint64_t i = 0; i < report.listed_count; i++) {
        const struct search_listed *one = &report.listed[i];
        size_t len = one->name_len < sizeof one->name ? one->name_len : sizeof one->name;
        json_array_append_new(all,
            json_pack("{s:o, s:I, s:I, s:I, s:f, s:I}", "name",
                display_text(one->name, len, one->name_len), "db", (json_int_t)one->db, "documents",
                (json_int_t)one->figures.documents, "bytes", (json_int_t)one->figures.bytes,
                "built", one->progress, "failures", (json_int_t)one->figures.failures));
    }
    return json_pack("{s:I, s:o}", "count", (json_int_t)shm_search_count(e->region), "listed", all);
}

static json_t *
processes_json(const struct engine *e)
{
    json_t *all = json_array();
    for (unsigned s = 0; s < e->region->nslots; s++) {
        const struct shm_slot_sh *slot = &e->region->slots[s];
        const struct control_slot_sh *numbers = &e->control->slot[s];
        if (!shm_proc_is_lasting(slot))
            continue;
        json_t *one = json_pack("{s:s, s:I, s:I, s:b, s:I}", "process",
            shm_proc_kind_name(atomic_load(&slot->kind)), "slot", (json_int_t)s, "pid",
            (json_int_t)atomic_load(&slot->pid), "up", atomic_load(&slot->state) == SHM_PROC_UP,
            "restarts", (json_int_t)atomic_load(&slot->restarts));
        if (atomic_load(&slot->kind) == SHM_PROC_WORKER)
            json_object_update_new(one,
                json_pack("{s:I, s:f, s:b, s:b}", "clients",
                    (json_int_t)atomic_load(&numbers->clients), "load",
                    fmin((double)atomic_load(&numbers->turn_ns_a_second) / 1e9, 1), "offload",
                    offload_is_wanted(e->control, s), "silent", health_is_silent(e, s)));
        json_array_append_new(all, one);
    }
    return all;
}

/* A member of an object, and the row of the table of metrics that gives its value. */
struct named_metric {
    const char *name, *metric;
};

static json_t *
metrics_json(struct engine *e, const struct named_metric *numbers, size_t count)
{
    struct metrics r = {.engine = e};
    json_t *all = json_object();
    metrics_look(&r);
    for (size_t i = 0; i < count; i++) {
        double value = metrics_number(&r, numbers[i].metric);
        json_object_set_new(all, numbers[i].name,
            value == floor(value) ? json_integer((json_int_t)value) : json_real(value));
    }
    return all;
}

/* How much a crash of the machine would lose. */
static json_t *
disk_json(struct engine *e)
{
    static const struct named_metric numbers[] = {
        {"saves", "redis_rdb_saves_total"},
        {"saved_s", "redis_rdb_last_save_timestamp_seconds"},
        {"save_well", "redis_rdb_last_bgsave_status"},
        {"save_runs", "redis_rdb_bgsave_in_progress"},
        {"changes", "redis_rdb_changes_since_last_save"},
        {"log", "redis_aof_enabled"},
        {"log_paused", "kvstash_aof_paused"},
        {"log_well", "redis_aof_last_write_status"},
        {"log_waiting", "kvstash_log_waiting_records"},
        {"log_late_s", "kvstash_log_unsynced_seconds"},
    };
    return metrics_json(e, numbers, sizeof numbers / sizeof numbers[0]);
}

static json_t *
compression_json(struct engine *e)
{
    static const struct named_metric numbers[] = {
        {"values", "kvstash_cold_values"},
        {"plain_bytes", "kvstash_cold_plain_bytes"},
        {"memory_bytes", "kvstash_cold_memory_bytes"},
        {"incompressible", "kvstash_cold_incompressible_values"},
        {"dictionaries", "kvstash_cold_dictionaries"},
        {"warmed", "kvstash_cold_warmed_total"},
        {"write_waits", "kvstash_cold_write_waits_total"},
    };
    json_t *all = metrics_json(e, numbers, sizeof numbers / sizeof numbers[0]);
    json_object_set_new(all, "on", json_boolean(config_yes(e, PARAM_COLD_COMPRESSION)));
    json_object_set_new(all, "after_s", json_integer(config_number(e, PARAM_COLD_AFTER)));
    return all;
}

static json_t *
budget_json(const struct engine *e)
{
    struct usage_memory m;
    struct reserve_item items[RESERVE_ITEMS];
    json_t *all = json_array();
    usage_memory(e, &m);
    reserve_items(e, &m, items);
    for (unsigned i = 0; i < RESERVE_ITEMS; i++)
        json_array_append_new(all,
            json_pack("{s:s, s:I}", "title", items[i].title, "bytes", (json_int_t)items[i].bytes));
    return json_pack(
        "{s:I, s:o}", "limit", (json_int_t)atomic_load(&e->control->budget.limit), "items", all);
}

/* This server's primary and replicas. Only a primary knows how far behind a replica is, and only
 * after its full sync. */
static json_t *
links_json(const struct engine *e)
{
    static const char *const states[] = {[UPSTREAM_NONE] = "none",
        [UPSTREAM_CONNECT] = "not connected",
        [UPSTREAM_CONNECTING] = "connecting",
        [UPSTREAM_HANDSHAKE] = "connecting",
        [UPSTREAM_SYNC] = "sending a full sync",
        [UPSTREAM_CONNECTED] = "connected"};
    const struct replica_sh *r = replica_shared(e->control);
    const struct replica_role role = replica_role(r);
    json_t *all = json_array();
    if (role.host[0])
        json_array_append_new(all,
            json_pack("{s:s, s:o, s:I, s:s, s:n}", "kind", "master", "host",
                display_text(role.host, strlen(role.host), 0), "port", (json_int_t)role.port,
                "state", states[replica_info_link(&r->upstream)], "behind"));
    for (unsigned i = 0; i < DOWNSTREAM_MAX; i++) {
        const struct downstream_sh *f = &r->downstream[i];
        uint32_t state = atomic_load(&f->state);
        uint64_t end = replica_offset(r), has = atomic_load(&f->acked);
        if (state != DOWNSTREAM_NONE)
            json_array_append_new(all,
                json_pack("{s:s, s:o, s:I, s:s, s:o}", "kind", "replica", "host",
                    display_text(f->ip, strnlen(f->ip, sizeof f->ip), 0), "port",
                    (json_int_t)f->port, "state",
                    state == DOWNSTREAM_ONLINE ? "connected" : "receiving a full sync", "behind",
                    state != DOWNSTREAM_ONLINE
                        ? json_null()
                        : json_integer(end > has ? (json_int_t)(end - has) : 0)));
    }
    return all;
}

/* ---- commands -------------------------------------------------------------------------------- */

/* These are totals: the page subtracts those of the previous answer to get rates. */
static json_t *
commands_json(const struct engine *e)
{
    json_t *all = json_array();
    for (unsigned id = 0; id < stats_count(); id++) {
        uint64_t bucket[STATS_BUCKETS];
        struct stats_sum s = stats_sum(e, id);
        if (s.calls + s.rejected == 0)
            continue;
        uint64_t timed = stats_histogram(e, id, bucket);
        double p99 = timed ? (double)stats_percentile_ns(bucket, timed, 99) / 1e3 : 0;
        double most = timed ? (double)stats_percentile_ns(bucket, timed, 100) / 1e3 : 0;
        json_array_append_new(all,
            json_pack("{s:s, s:I, s:f, s:f, s:f, s:I}", "name", stats_row(id)->name, "calls",
                (json_int_t)s.calls, "us", (double)s.ns / 1e3, "p99_us", p99, "most_us", most,
                "failed", (json_int_t)s.failed + (json_int_t)s.rejected));
    }
    return all;
}

/* A script chooses the code of its errors, so that is a client's text. */
static json_t *
errors_json(const struct engine *e)
{
    struct stats_errors errors[STATS_ERRORS];
    json_t *all = json_array();
    for (unsigned i = 0, n = stats_errors(e, errors); i < n; i++) {
        size_t len = strnlen(errors[i].code, sizeof errors[i].code);
        json_array_append_new(all,
            json_pack("{s:o, s:I}", "code", display_text(errors[i].code, len, len), "count",
                (json_int_t)errors[i].count));
    }
    return all;
}

static json_t *
slow_entry_json(const char *at)
{
    struct slowlog_entry e;
    memcpy(&e, at, sizeof e);
    const char *peer = at + sizeof e, *arg = peer + e.peer_len + e.name_len;
    json_t *args = json_array();
    for (uint32_t i = 0; i < e.argc && i < SLOW_ARGS; i++) {
        uint32_t len;
        memcpy(&len, arg, sizeof len);
        json_array_append_new(args, display_text(arg + sizeof len, len, len));
        arg += sizeof len + len;
    }
    return json_pack("{s:I, s:I, s:I, s:o, s:o, s:b}", "id", (json_int_t)e.id, "time_s",
        (json_int_t)e.time_s, "us", (json_int_t)e.amount, "client",
        display_text(peer, e.peer_len, e.peer_len), "args", args, "more", e.argc > SLOW_ARGS);
}

/* The newest first. */
static json_t *
slowlog_json(struct engine *e)
{
    size_t n = 0;
    json_t *all = json_array();
    char *copy = slowlog_copy(e, SLOWLOG_SLOW, &n);
    const char *at = copy;
    for (size_t i = 0; copy && i < n; i++) {
        struct slowlog_entry entry;
        memcpy(&entry, at, sizeof entry);
        if (n - i <= SLOW_SHOWN)
            json_array_insert_new(all, 0, slow_entry_json(at));
        at += entry.bytes;
    }
    free(copy);
    return all;
}

static json_t *
fallbacks_json(void)
{
    json_t *all = json_array();
    for (unsigned id = 0; id < FALLBACKS; id++) {
        const struct fallback *row = &fallbacks[id];
        char cause[FALLBACK_CAUSE_MAX];
        if (!fallback_is_used(id))
            continue;
        fallback_cause(id, cause);
        json_array_append_new(all,
            json_pack("{s:s, s:b, s:s, s:s, s:s}", "name", row->name, "warns",
                row->level == LOG_LEVEL_WARNING, "effect", row->effect, "cause", cause, "remedy",
                row->remedy));
    }
    return all;
}

/* ---- all ------------------------------------------------------------------------------------- */

void
status_write(
    struct buf *out, struct engine *e, struct status_samples *n, uint64_t from, bool clients)
{
    struct verdict v;
    health_judge(e, &v);
    json_t *all = json_pack(
        "{s:o, s:b, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "server",
        server_json(e, &v), "refuses", v.effect > EFFECT_UNREADY, "alarms", alarms_collect(e, &v),
        "history", history_json(&n->history, from), "commands", commands_json(e), "databases",
        databases_json(e, &n->big), "errors", errors_json(e), "hot", hot_ranking_json(&n->hot),
        "big", big_keys_json(&n->big), "slow", slowlog_json(e), "processes", processes_json(e),
        "disk", disk_json(e), "links", links_json(e), "clients",
        clients ? large_clients_json(&n->large) : json_null());
    json_object_set_new(all, "indexes", indexes_json(e));
    json_object_set_new(all, "compression", compression_json(e));
    json_object_set_new(all, "budget", budget_json(e));
    json_object_set_new(all, "fallbacks", fallbacks_json());
    verdict_destroy(&v);
    json_put(out, all, JSON_COMPACT | JSON_REAL_PRECISION(DIGITS));
}
