/* metrics.h - what the server counts: one table, from which the exporter answers Prometheus.
 *
 * A row says what a number is called, what it means, in which unit, and where it is read. Names
 * that begin with redis_ are those of redis_exporter, so that its dashboards and alerts work;
 * those that begin with kvstash_ are our own. Everything is read from words that the processes
 * keep in the region anyway.
 *
 * Process: any with an engine. Locks: LATENCY, while its table is copied; else none, so reading
 * stops nobody. Each number is of its own moment. Crash: totals outlive the processes that count them, and never go back but by CONFIG
 * RESETSTAT.
 */
#ifndef KVSTASH_COMMAND_METRICS_H
#define KVSTASH_COMMAND_METRICS_H

#include <stddef.h>
#include <stdint.h>

#include "runtime/server/engine.h"
#include "runtime/server/usage.h"
#include "lib/web/metric_text.h"

#define METRIC_STEPS 24u
/* Of one histogram; the last step has everything. */
struct metric_histogram {
    double top[METRIC_STEPS];     /* the largest value that a step counts; the last is infinite */
    uint64_t count[METRIC_STEPS]; /* of values up to there */
    double sum;                   /* of all values */
};

/* One value of a metric, as `give` gets it. */
struct metric_sample {
    const struct metric_label *labels;        /* NULL: none */
    double value;                             /* unless it is a histogram */
    const struct metric_histogram *histogram; /* NULL: it is none */
    const char *suffix;                       /* of the name, in a summary; NULL: none */
};

struct metric;
struct tls_expiry;
/* One look at the server. The caller fills engine, give and arg, and metrics_look() the rest. */
struct metrics {
    struct engine *engine;
    void (*give)(void *arg, const struct metric *m, const struct metric_sample *s);
    void *arg;
    int64_t now_ms; /* wall clock */
    struct usage_memory memory;
    struct usage_cpu cpu;
};

struct metric {
    const char *name; /* of its samples; NULL ends the table */
    const char
        *field; /* what INFO calls the same number; NULL: it does not tell it, or not by itself */
    enum metric_kind kind;
    const char *unit; /* as the name ends, before _total; NULL: a number of things */
    const char *help;
    /* The only value, or a function that gives all values with their labels; if both, the sum too. */
    double (*number)(const struct metrics *r, size_t member);
    void (*each)(struct metrics *r, const struct metric *m);
    size_t member; /* where `number` finds it: an offset, or a parameter's id */
};

extern const struct metric metrics_table[];

/* Notes what is read once for all metrics. */
void metrics_look(struct metrics *r);
/* Gives all values of one metric; there may be none. */
void metrics_read(struct metrics *r, const struct metric *m);
/* The row of this name, which there must be. */
const struct metric *metrics_find(const char *name);
/* The value of a metric that has only one. */
double metrics_number(const struct metrics *r, const char *name);

/* The row of what INFO calls so. There must be one. Only for a process's main thread. */
const struct metric *metrics_of_field(const char *field, size_t len);

/* The dates of the certificates in use; none while the server uses no TLS. */
struct tls_expiry metrics_tls_expiry(const struct engine *e);

/* metrics_each.c's: metrics with labels. */
double metrics_refused_for(const struct metrics *r, bool disk); /* else memory */
typedef void metric_each_fn(struct metrics *r, const struct metric *m);
metric_each_fn metrics_instance, metrics_db_keys, metrics_db_expiring, metrics_db_ttl,
    metrics_db_usage, metrics_errors, metrics_refused;
metric_each_fn metrics_certificates, metrics_certificate_lifetimes;
metric_each_fn metrics_calls, metrics_call_seconds, metrics_rejected, metrics_failed;
metric_each_fn metrics_spike_last, metrics_spike_seconds, metrics_waits, metrics_wait_seconds;
metric_each_fn metrics_latency_us, metrics_latency_s, metrics_percentiles;
metric_each_fn metrics_lock_waits, metrics_lock_wait_seconds, metrics_expired, metrics_evicted;
metric_each_fn metrics_process_up, metrics_process_restarts, metrics_shard_keys,
    metrics_shard_bytes;

/* metrics_replica.c's */
metric_each_fn metrics_link_up, metrics_link_heard, metrics_link_copies, metrics_link_offset,
    metrics_link_info, metrics_link_divergences;
metric_each_fn metrics_follower_offset, metrics_follower_lag;

#endif
