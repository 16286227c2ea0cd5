/* alarms.c - see alarms.h. */
#include "telemetry/exporter/alarms.h"

#include "lib/base/clock.h"
#include "lib/base/tls/tls_expiry.h"
#include "replication/cluster/write_status.h"
#include "runtime/exec/refusal_text.h"
#include "runtime/memory/evict.h"
#include "runtime/server/refusals.h"
#include "telemetry/exporter/health.h"
#include "command/metrics.h"
#include "replication/replica/remedy.h"
#include "runtime/server/data_loss.h"
#include "replication/replica/replica.h"
#include "runtime/server/control.h"
#include "runtime/server/default_log.h"
#include "shm/alloc/shm_hollow.h"

#define NEARLY 0.9 /* of a limit */
#define LATE_S 5
#define REFUSED_MEMORY (1u << REFUSAL_MAXMEMORY | 1u << REFUSAL_REGION | 1u << REFUSAL_FILE_SYSTEM)

/* An alarm rings if a metric, or its share of a limit, reaches `from`, or if a status is 0. */
static const struct alarm {
    const char *metric, *limit; /* limit: another metric; NULL: none */
    double from;                /* 0: the metric is a status */
    const char *text;           /* %.0f: the number; of a share, its percents */
    unsigned warns_of;          /* the refusals that make this warning redundant */
} alarms[] = {
    {"redis_aof_last_write_status", NULL, 0,
        "the append-only file cannot be written: see the server log", 1u << REFUSAL_LOG},
    {"kvstash_log_unsynced_seconds", NULL, LATE_S,
        "writes have been waiting %.0f s to be synced to disk", 0},
    {"kvstash_aof_load_skipped_commands", NULL, 1,
        "%.0f commands of the append-only file failed to load and were skipped: see the server log",
        0},
    {"kvstash_replaced_files", NULL, 1,
        "a full sync replaced data that the primary may lack: check the files *.replaced in the "
        "data directory (%.0f), and then delete them",
        0},
    {"kvstash_cold_errors_total", NULL, 1,
        "%.0f reads found a damaged compressed value: write or delete those keys", 0},
    {"redis_memory_used_bytes", "redis_memory_max_bytes", NEARLY,
        "%.0f %% of the memory for data is in use: at the limit, write commands are refused",
        REFUSED_MEMORY},
    {"kvstash_region_taken_bytes", "kvstash_region_limit_bytes", NEARLY,
        "%.0f %% of the region is in use: when it is full, write commands are refused",
        REFUSED_MEMORY},
    {"redis_connected_clients", "redis_max_clients", NEARLY,
        "%.0f %% of maxclients are connected: at the limit, new connections are refused; "
        "raise it, or close idle clients",
        0},
};

/* A full cache is normal. */
static bool
may_be_full(const struct metrics *r, const struct alarm *a)
{
    return a->warns_of == REFUSED_MEMORY && evict_has_policy(r->engine);
}

static bool
alarm_rings(const struct metrics *r, const struct alarm *a, double *number)
{
    double value = metrics_number(r, a->metric);
    double limit = a->limit ? metrics_number(r, a->limit) : 1;
    if (a->from == 0)
        return value == 0;
    *number = a->limit ? 100 * value / limit : value;
    return limit > 0 && value / limit >= a->from && !may_be_full(r, a); /* a limit of 0 is none */
}

/* Applications are refused before maxclients is reached, if places are reserved. */
static void
add_maxclients_alarm(json_t *all, const struct metrics *r)
{
    const double share = health_ordinary_share(r);
    if (share >= NEARLY)
        json_array_append_new(all,
            json_sprintf("%.0f %% of the places that maxclients-reserved leaves are taken: at the "
                         "limit, connections without priority are refused; raise "
                         "maxclients, or close idle clients",
                100 * share));
}

/* This applies to a cache too: the processes have less than their reserve meanwhile. */
static void
add_oversize_alarm(json_t *all, const struct engine *e)
{
    const uint64_t wanted = atomic_load(&e->control->region_extents);
    const uint64_t has = shm_hollow_backed_bytes(e->region->header) / SHM_EXTENT_BYTES;
    if (wanted != 0 && has > wanted)
        json_array_append_new(all,
            json_sprintf("the region takes %lu MB more than region-size or the memory limit now "
                         "allows: if that lasts, delete keys or raise the limit",
                (unsigned long)((has - wanted) * SHM_EXTENT_BYTES >> 20)));
}

/* A screen reader repeats an alarm whose text changes, so an age changes only once a minute. */
static json_t *
alarm_with_age(const char *before, double seconds, const char *after)
{
    return seconds < 60 ? json_sprintf("%sless than a minute%s", before, after)
                        : json_sprintf("%s%ld min%s", before, (long)seconds / 60, after);
}

/* A replica's data are stale while it cannot reach its primary. */
static void
add_link_alarm(json_t *all, const struct engine *e)
{
    const struct replica_sh *r = replica_shared(e->control);
    const struct replica_role role = replica_role(r);
    int64_t down_ms = atomic_load(&r->upstream.down_ms);
    double down_s = (double)(clock_ms() - down_ms) / 1e3;
    if (role.host[0] && down_ms != 0 && down_s >= LATE_S &&
        atomic_load(&r->upstream.state) != UPSTREAM_SYNC)
        json_array_append_new(all,
            alarm_with_age(
                "the link to the primary has been down for ", down_s, ": see the server log"));
}

/* The link may be up again by now, so this alarm outlasts the full sync. */
static void
add_divergence_alarm(json_t *all, const struct engine *e)
{
    int64_t then_ms = atomic_load(&replica_shared(e->control)->upstream.diverged_ms);
    if (then_ms != 0 && clock_ms() - then_ms <= UPSTREAM_DIVERGED_MS)
        json_array_append_new(all,
            alarm_with_age("", (double)(clock_ms() - then_ms) / 1e3,
                " ago this replica could not run a command from its primary and needed a full "
                "sync: see the server log"));
}

static void
add_expiry_alarm(json_t *all, const struct engine *e)
{
    const struct tls_expiry expiry = metrics_tls_expiry(e);
    const time_t now = time(NULL);
    const double hours = difftime(tls_expiry_own(&expiry), now) / 3600;
    if (tls_expiry_is_near(&expiry, now))
        json_array_append_new(all,
            hours > 0 ? json_sprintf("a TLS certificate expires in %.1f hours: renew it", hours)
                      : json_string("a TLS certificate has expired: renew it"));
}

/* While writes are refused for it, the verdict's advice says more. */
static void
add_failed_save_alarm(json_t *all, const struct engine *e, const struct verdict *v)
{
    char cause[REFUSAL_TEXT_MAX];
    if (!atomic_load(&e->control->persist.save.last_failed) || (v->limits & 1u << REFUSAL_SNAPSHOT))
        return;
    refusal_text_of_save(e, cause);
    json_array_append_new(all, json_sprintf("%s: see the server log", cause));
}

json_t *
alarms_collect(struct engine *e, const struct verdict *v)
{
    struct metrics r = {.engine = e};
    json_t *all = json_array();
    metrics_look(&r);
    char damage[REMEDY_TEXT];
    if (remedy_describe(e->region, damage))
        json_array_append_new(all, json_string(damage));
    const char *loss = data_loss_notice();
    if (loss)
        json_array_append_new(all, json_string(loss));
    json_array_extend(all, v->advice);
    add_failed_save_alarm(all, e, v);
    for (size_t i = 0; i < sizeof alarms / sizeof alarms[0]; i++) {
        double number = 0;
        if (!(alarms[i].warns_of & v->limits) && alarm_rings(&r, &alarms[i], &number))
            json_array_append_new(all, json_sprintf(alarms[i].text, number));
    }
    const enum default_log_pause pause = default_log_paused(e->control);
    if (pause != DEFAULT_LOG_NOT_PAUSED)
        json_array_append_new(all,
            json_sprintf("the append-only file is paused, because %s: a crash of the machine or "
                         "container would lose the writes since the last snapshot",
                default_log_pause_text(pause)));
    char quorum[WRITE_STATUS_TEXT];
    if (write_status_alarm(e, quorum))
        json_array_append_new(all, json_string(quorum));
    add_maxclients_alarm(all, &r);
    add_oversize_alarm(all, e);
    add_expiry_alarm(all, e);
    add_link_alarm(all, e);
    add_divergence_alarm(all, e);
    return all;
}
