/* metrics_each.c - metrics that have a value for each command, error, database, shard or process
 * (see metrics.h).
 *
 * A command that was never called is left out, as INFO does.
 */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>

#include "lib/base/tls/tls_vault.h"
#include "lib/base/version.h"
#include "runtime/memory/db_usage.h"
#include "runtime/observe/latency.h"
#include "command/metrics.h"
#include "replication/replica/replica.h"
#include "runtime/server/control.h"
#include "runtime/server/refusals.h"
#include "runtime/server/stats.h"
#include "runtime/server/wait_event.h"
#include "shm/shm_proc.h"

#define NUMBER_MAX 24 /* a number as text */

static void
give(struct metrics *r, const struct metric *m, const char *label, const char *which, double value)
{
    const struct metric_label labels[] = {{label, which}, {0}};
    r->give(r->arg, m, &(struct metric_sample){.labels = labels, .value = value});
}

/* ---- the server ------------------------------------------------------------------------------ */

void
metrics_instance(struct metrics *r, const struct metric *m)
{
    const struct control_sh *c = r->engine->control;
    char os[256], port[NUMBER_MAX], pid[NUMBER_MAX], policy[PARAM_TEXT_MAX];
    struct param_value value = {.number = config_number(r->engine, PARAM_MAXMEMORY_POLICY)};
    struct utsname u;
    bool follows = replica_role(replica_shared(c)).host[0];
    uname(&u);
    snprintf(os, sizeof os, "%s %s %s", u.sysname, u.release, u.machine);
    snprintf(port, sizeof port, "%u", c->port);
    snprintf(
        pid, sizeof pid, "%lu", (unsigned long)atomic_load(&r->engine->region->header->master_pid));
    param_format(&params[PARAM_MAXMEMORY_POLICY], &value, policy);
    const struct metric_label labels[] = {{"maxmemory_policy", policy}, {"os", os},
        {"process_id", pid}, {"redis_build_id", "kvstash-" KVSTASH_VERSION},
        {"redis_mode", r->engine->cluster ? "cluster" : "standalone"},
        {"redis_version", c->redis_version}, {"role", follows ? "slave" : "master"},
        {"run_id", c->run_id}, {"tcp_port", port}, {0}};
    r->give(r->arg, m, &(struct metric_sample){.labels = labels, .value = 1});
}

struct tls_expiry
metrics_tls_expiry(const struct engine *e)
{
    return tls_vault_expiry(tls_is_spoken(&e->control->config.live) ? e->tls : NULL);
}

void
metrics_certificates(struct metrics *r, const struct metric *m)
{
    const struct tls_expiry expiry = metrics_tls_expiry(r->engine);
    for (enum tls_role role = 0; role < TLS_ROLES; role++)
        if (expiry.at[role])
            give(r, m, "certificate", tls_role_name(role), (double)expiry.at[role]);
}

void
metrics_certificate_lifetimes(struct metrics *r, const struct metric *m)
{
    const struct tls_expiry expiry = metrics_tls_expiry(r->engine);
    for (enum tls_role role = 0; role < TLS_ROLES; role++)
        if (expiry.at[role])
            give(r, m, "certificate", tls_role_name(role), (double)expiry.lifetime_s[role]);
}

/* ---- commands, errors ------------------------------------------------------------------------ */

static void
each_command(struct metrics *r, const struct metric *m, double (*value)(const struct stats_sum *s))
{
    for (unsigned id = 0; id < stats_count(); id++) {
        struct stats_sum s = stats_sum(r->engine, id);
        if (s.calls || s.rejected || s.failed)
            give(r, m, "cmd", stats_row(id)->name, value(&s));
    }
}

static double
calls_of(const struct stats_sum *s)
{
    return (double)s->calls;
}

static double
seconds_of(const struct stats_sum *s)
{
    return (double)s->ns / 1e9;
}

static double
rejected_of(const struct stats_sum *s)
{
    return (double)s->rejected;
}

static double
failed_of(const struct stats_sum *s)
{
    return (double)s->failed;
}

void
metrics_calls(struct metrics *r, const struct metric *m)
{
    each_command(r, m, calls_of);
}

void
metrics_call_seconds(struct metrics *r, const struct metric *m)
{
    each_command(r, m, seconds_of);
}

void
metrics_rejected(struct metrics *r, const struct metric *m)
{
    each_command(r, m, rejected_of);
}

void
metrics_failed(struct metrics *r, const struct metric *m)
{
    each_command(r, m, failed_of);
}

/* A step for each power of two from 1.024 us on, in units of so many ns. */
static void
each_histogram(struct metrics *r, const struct metric *m, double unit_ns)
{
    for (unsigned id = 0; id < stats_count(); id++) {
        uint64_t bucket[STATS_BUCKETS], sum = 0;
        struct metric_histogram h;
        unsigned b = 0;
        if (stats_histogram(r->engine, id, bucket) == 0)
            continue;
        for (unsigned step = 0; step < METRIC_STEPS; step++) {
            bool last = step + 1 == METRIC_STEPS;
            while (b < STATS_BUCKETS && (last || stats_bucket_top(b) < 1024ull << step))
                sum += bucket[b++];
            h.top[step] = last ? INFINITY : (double)(1024ull << step) / unit_ns;
            h.count[step] = sum;
        }
        h.sum = (double)stats_sum(r->engine, id).ns / unit_ns;
        const struct metric_label labels[] = {{"cmd", stats_row(id)->name}, {0}};
        r->give(r->arg, m, &(struct metric_sample){.labels = labels, .histogram = &h});
    }
}

void
metrics_latency_us(struct metrics *r, const struct metric *m)
{
    each_histogram(r, m, 1e3);
}

void
metrics_latency_s(struct metrics *r, const struct metric *m)
{
    each_histogram(r, m, 1e9);
}

/* Those that INFO latencystats shows. */
static void
percentiles_of(struct metrics *r, const struct metric *m, unsigned id, const char *percentiles)
{
    uint64_t bucket[STATS_BUCKETS], calls = stats_histogram(r->engine, id, bucket);
    struct metric_label labels[] = {{"cmd", stats_row(id)->name}, {0}, {0}};
    char which[NUMBER_MAX], *end;
    for (const char *p = percentiles; calls && *p; p = end + strspn(end, " ")) {
        double percent = strtod(p, &end);
        if (end == p)
            break;
        snprintf(which, sizeof which, "%.*s", (int)(end - p), p);
        labels[1] = (struct metric_label){"quantile", which};
        double us = (double)stats_percentile_ns(bucket, calls, percent) / 1e3;
        r->give(r->arg, m, &(struct metric_sample){.labels = labels, .value = us});
    }
    labels[1] = (struct metric_label){0};
    double sum = floor((double)stats_sum(r->engine, id).ns / 1e3);
    struct metric_sample all[] = {{.labels = labels, .value = sum, .suffix = "_sum"},
        {.labels = labels, .value = (double)calls, .suffix = "_count"}};
    for (unsigned i = 0; calls && i < 2; i++)
        r->give(r->arg, m, &all[i]);
}

void
metrics_percentiles(struct metrics *r, const struct metric *m)
{
    char percentiles[PARAM_TEXT_MAX];
    config_read_text(r->engine, PARAM_LATENCY_TRACKING_INFO_PERCENTILES, percentiles);
    for (unsigned id = 0; id < stats_count(); id++)
        percentiles_of(r, m, id, percentiles);
}

void
metrics_errors(struct metrics *r, const struct metric *m)
{
    struct stats_errors errors[STATS_ERRORS];
    unsigned n = stats_errors(r->engine, errors);
    for (unsigned i = 0; i < n; i++)
        give(r, m, "err", errors[i].code, (double)errors[i].count);
}

double
metrics_refused_for(const struct metrics *r, bool disk)
{
    uint64_t sum = 0;
    for (unsigned i = 0; i < REFUSAL_LIMITS; i++) {
        struct refusals is;
        refusals_read(r->engine->region, (enum refusal_limit)i, &is);
        sum += (i == REFUSAL_SNAPSHOT || i == REFUSAL_LOG) == disk ? is.count : 0;
    }
    return (double)sum;
}

/* By what lacked: each is there from the beginning, so that the first one is seen as growth. */
void
metrics_refused(struct metrics *r, const struct metric *m)
{
    give(r, m, "limit", "memory", metrics_refused_for(r, false));
    give(r, m, "limit", "disk", metrics_refused_for(r, true));
}

/* ---- delays ---------------------------------------------------------------------------------- */

void
metrics_waits(struct metrics *r, const struct metric *m)
{
    for (enum wait_event event = WAIT_FIRST; event < WAIT_EVENTS; event++)
        give(r, m, "event", wait_event_name(event), (double)stats_wait_sum(r->engine, event).count);
}

void
metrics_wait_seconds(struct metrics *r, const struct metric *m)
{
    for (enum wait_event event = WAIT_FIRST; event < WAIT_EVENTS; event++)
        give(r, m, "event", wait_event_name(event),
            (double)stats_wait_sum(r->engine, event).ns / 1e9);
}

static void
each_spike(
    struct metrics *r, const struct metric *m, double (*value)(const struct latency_sample *last))
{
    struct latency_sh all;
    latency_copy(r->engine, &all);
    for (unsigned i = 0; i < LATENCY_EVENTS; i++) {
        const struct latency_event_sh *event = &all.event[i];
        unsigned last = (event->next + LATENCY_SAMPLES - 1) % LATENCY_SAMPLES;
        if (event->name[0])
            give(r, m, "event_name", event->name, value(&event->sample[last]));
    }
}

static double
time_of(const struct latency_sample *last)
{
    return last->time_s;
}

static double
length_of(const struct latency_sample *last)
{
    return last->ms / 1e3;
}

void
metrics_spike_last(struct metrics *r, const struct metric *m)
{
    each_spike(r, m, time_of);
}

void
metrics_spike_seconds(struct metrics *r, const struct metric *m)
{
    each_spike(r, m, length_of);
}

/* ---- databases, shards ----------------------------------------------------------------------- */

static void
each_database(
    struct metrics *r, const struct metric *m, double (*value)(const struct usage_database *d))
{
    for (unsigned db = 0; db < r->engine->region->databases; db++) {
        char name[NUMBER_MAX];
        struct usage_database d;
        usage_database(r->engine, db, r->now_ms, &d);
        snprintf(name, sizeof name, "db%u", db);
        if (d.keys > 0 || m->each != metrics_db_ttl)
            give(r, m, "db", name, value(&d));
    }
}

static double
keys_of(const struct usage_database *d)
{
    return (double)d->keys;
}

static double
expiring_of(const struct usage_database *d)
{
    return (double)d->expiring;
}

static double
ttl_of(const struct usage_database *d)
{
    return (double)d->mean_ttl_ms / 1e3;
}

void
metrics_db_keys(struct metrics *r, const struct metric *m)
{
    each_database(r, m, keys_of);
}

/* m->member is the offset of a number in struct db_usage. */
void
metrics_db_usage(struct metrics *r, const struct metric *m)
{
    for (unsigned db = 0; db < r->engine->region->databases; db++) {
        struct db_usage u;
        char name[NUMBER_MAX];
        uint64_t value;
        if (!db_usage_of(r->engine, db, &u))
            continue;
        memcpy(&value, (const char *)&u + m->member, sizeof value);
        snprintf(name, sizeof name, "db%u", db);
        give(r, m, "db", name, (double)value);
    }
}

void
metrics_db_expiring(struct metrics *r, const struct metric *m)
{
    each_database(r, m, expiring_of);
}

void
metrics_db_ttl(struct metrics *r, const struct metric *m)
{
    each_database(r, m, ttl_of);
}

static void
give_shard(struct metrics *r, const struct metric *m, unsigned shard, uint64_t value)
{
    char name[NUMBER_MAX];
    snprintf(name, sizeof name, "%u", shard);
    give(r, m, "shard", name, (double)value);
}

void
metrics_shard_keys(struct metrics *r, const struct metric *m)
{
    struct shm_region *region = r->engine->region;
    for (unsigned s = 0; s < region->nshards; s++) {
        uint64_t keys = 0;
        for (unsigned db = 0; db < region->databases; db++)
            keys += *(volatile uint64_t *)&shm_region_dbroot(region, s, db)->tree.count;
        give_shard(r, m, s, keys);
    }
}

void
metrics_shard_bytes(struct metrics *r, const struct metric *m)
{
    for (unsigned s = 0; s < r->engine->region->nshards; s++)
        give_shard(r, m, s, *(volatile uint64_t *)&r->engine->region->shards[s].used_bytes);
}

/* ---- processes ------------------------------------------------------------------------------- */

static void
each_process(struct metrics *r, const struct metric *m,
    double (*value)(const struct metrics *r, const struct shm_slot_sh *))
{
    for (unsigned s = 0; s < r->engine->region->nslots; s++) {
        const struct shm_slot_sh *slot = &r->engine->region->slots[s];
        char number[NUMBER_MAX];
        if (!shm_proc_is_lasting(slot))
            continue;
        snprintf(number, sizeof number, "%u", s);
        const struct metric_label labels[] = {
            {"process", shm_proc_kind_name(atomic_load(&slot->kind))}, {"slot", number}, {0}};
        r->give(r->arg, m, &(struct metric_sample){.labels = labels, .value = value(r, slot)});
    }
}

/* A slot's own totals: CONFIG RESETSTAT does not touch them. */
static double
total_of(const struct metrics *r, const struct shm_slot_sh *s, size_t member)
{
    const char *own = (const char *)&r->engine->control->slot[s - r->engine->region->slots];
    const _Atomic uint64_t *word = (const void *)(own + member);
    return (double)atomic_load_explicit(word, memory_order_relaxed);
}

static double
is_up(const struct metrics *r, const struct shm_slot_sh *s)
{
    (void)r;
    return atomic_load(&s->state) == SHM_PROC_UP;
}

static double
restarts_of(const struct metrics *r, const struct shm_slot_sh *s)
{
    (void)r;
    return (double)atomic_load(&s->restarts);
}

static double
lock_waits_of(const struct metrics *r, const struct shm_slot_sh *s)
{
    return total_of(r, s, offsetof(struct control_slot_sh, lock_waits));
}

static double
lock_wait_seconds_of(const struct metrics *r, const struct shm_slot_sh *s)
{
    return total_of(r, s, offsetof(struct control_slot_sh, lock_wait_ns)) / 1e9;
}

static double
expired_of(const struct metrics *r, const struct shm_slot_sh *s)
{
    return total_of(r, s, offsetof(struct control_slot_sh, expired));
}

static double
evicted_of(const struct metrics *r, const struct shm_slot_sh *s)
{
    return total_of(r, s, offsetof(struct control_slot_sh, evicted));
}

void
metrics_process_up(struct metrics *r, const struct metric *m)
{
    each_process(r, m, is_up);
}

void
metrics_process_restarts(struct metrics *r, const struct metric *m)
{
    each_process(r, m, restarts_of);
}

void
metrics_lock_waits(struct metrics *r, const struct metric *m)
{
    each_process(r, m, lock_waits_of);
}

void
metrics_lock_wait_seconds(struct metrics *r, const struct metric *m)
{
    each_process(r, m, lock_wait_seconds_of);
}

void
metrics_expired(struct metrics *r, const struct metric *m)
{
    each_process(r, m, expired_of);
}

void
metrics_evicted(struct metrics *r, const struct metric *m)
{
    each_process(r, m, evicted_of);
}
