/* history.c - see history.h.
 *
 * The numbers are rows of the table of metrics. Times of commands are percentiles of those that
 * ended within the second; their order in a sample is that of `names`.
 */
#include "telemetry/exporter/history.h"

#include <math.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/xassert.h"
#include "command/metrics.h"
#include "shm/shm_proc.h"

#define SECOND_NS 1000000000

static const struct {
    const char *name, *metric;
} numbers[] = {
    {"operations", "redis_commands_processed_total"},
    {"hits", "redis_keyspace_hits_total"},
    {"misses", "redis_keyspace_misses_total"},
    {"received", "redis_net_input_bytes_total"},
    {"sent", "redis_net_output_bytes_total"},
    {"errors", "redis_total_error_replies"},
    {"refused", "kvstash_refused_writes_total"},
    {"expired", "redis_expired_keys_total"},
    {"evicted", "redis_evicted_keys_total"},
    {"user", "redis_cpu_user_seconds_total"},
    {"system", "redis_cpu_sys_seconds_total"},
    {"clients", "redis_connected_clients"},
    {"blocked", "redis_blocked_clients"},
    {"memory", "redis_memory_used_bytes"},
    {"resident", "redis_memory_used_rss_bytes"},
    {"maxmemory", "redis_memory_max_bytes"},
    {"allocated", "redis_allocator_allocated_bytes"},
    {"active", "redis_allocator_active_bytes"},
    {"reserved", "redis_allocator_resident_bytes"},
};
#define METRICS (sizeof numbers / sizeof numbers[0])
static const struct {
    const char *name;
    double percent;
} times[] = {{"p50_us", 50}, {"p99_us", 99}, {"most_us", 100}};
#define TIMES (sizeof times / sizeof times[0])
#define RESTARTS METRICS /* places in a sample */
#define FIRST_TIME (RESTARTS + 1)
#define PLACE_OF(event) (FIRST_TIME + TIMES - WAIT_FIRST + (event))
_Static_assert(PLACE_OF(WAIT_EVENTS) == HISTORY_NUMBERS, "a sample has a place for each number");

/* The growth per second of the counter at this place of a sample. */
static double
growth_per_second(struct history *h, size_t place, double total, double seconds)
{
    /* after CONFIG RESETSTAT it begins again */
    double before = total < h->total[place] ? 0 : h->total[place];
    h->total[place] = total;
    return seconds > 0 ? (total - before) / seconds : 0;
}

static void
read_metrics(struct history *h, struct engine *e, double seconds, double *sample)
{
    struct metrics r = {.engine = e};
    metrics_look(&r);
    for (size_t i = 0; i < METRICS; i++) {
        const struct metric *m = metrics_find(numbers[i].metric);
        double value = m->number(&r, m->member);
        sample[i] = m->kind == METRIC_COUNTER ? growth_per_second(h, i, value, seconds) : value;
    }
}

/* Seconds of waiting in a second are the mean number of requests that waited. */
static void
read_waits(struct history *h, const struct engine *e, double seconds, double *sample)
{
    for (enum wait_event event = WAIT_FIRST; event < WAIT_EVENTS; event++)
        sample[PLACE_OF(event)] = growth_per_second(
            h, PLACE_OF(event), (double)stats_wait_sum(e, event).ns / SECOND_NS, seconds);
}

static void
read_times(struct history *h, const struct engine *e, double *sample)
{
    uint64_t now[STATS_BUCKETS], grown[STATS_BUCKETS], calls = 0;
    stats_histogram_of_all(e, now);
    for (unsigned b = 0; b < STATS_BUCKETS; b++) {
        grown[b] = now[b] < h->bucket[b] ? now[b] : now[b] - h->bucket[b];
        calls += grown[b];
        h->bucket[b] = now[b];
    }
    for (size_t i = 0; i < TIMES; i++)
        sample[FIRST_TIME + i] = calls
            ? (double)stats_percentile_ns(grown, calls, times[i].percent) / 1e3
            : 0;
}

/* Of all processes since the server's start. The metric has a value for each process. */
static double
count_restarts(const struct engine *e)
{
    uint64_t all = 0;
    for (unsigned s = 0; s < e->region->nslots; s++)
        if (shm_proc_is_lasting(&e->region->slots[s]))
            all += atomic_load(&e->region->slots[s].restarts);
    return (double)all;
}

unsigned
history_sample(struct history *h, struct engine *e)
{
    int64_t now = clock_ns();
    if (!h->begun_ms)
        h->begun_ms = clock_wall_ms();
    if (now >= h->next_ns) {
        double *sample = h->value[h->samples % HISTORY_SECONDS];
        double seconds = h->taken_ns ? (double)(now - h->taken_ns) / SECOND_NS : 0;
        read_metrics(h, e, seconds, sample);
        sample[RESTARTS] = count_restarts(e);
        read_times(h, e, sample);
        read_waits(h, e, seconds, sample);
        h->samples += h->taken_ns != 0; /* the first call only notes the totals */
        h->taken_ns = now;
        h->next_ns = now - h->next_ns > SECOND_NS ? now + SECOND_NS : h->next_ns + SECOND_NS;
    }
    return (unsigned)((h->next_ns - now) / 1000000) + 1;
}

/* Four digits are enough to draw. */
static json_t *
rounded(double v)
{
    if (v == 0)
        return json_integer(0);
    double unit = pow(10, floor(log10(fabs(v))) - 3);
    return unit >= 1 ? json_integer((json_int_t)(round(v / unit) * unit))
                     : json_real(round(v / unit) * unit);
}

static json_t *
wait_sentences(void)
{
    json_t *all = json_object();
    for (enum wait_event event = WAIT_FIRST; event < WAIT_EVENTS; event++)
        json_object_set_new(all, wait_event_name(event), json_string(wait_event_sentence(event)));
    return all;
}

json_t *
history_json(const struct history *h, uint64_t from)
{
    json_t *names = json_array(), *samples = json_array();
    uint64_t oldest = h->samples > HISTORY_SECONDS ? h->samples - HISTORY_SECONDS : 0;
    for (size_t i = 0; i < METRICS; i++)
        json_array_append_new(names, json_string(numbers[i].name));
    json_array_append_new(names, json_string("restarts"));
    for (size_t i = 0; i < TIMES; i++)
        json_array_append_new(names, json_string(times[i].name));
    for (enum wait_event event = WAIT_FIRST; event < WAIT_EVENTS; event++)
        json_array_append_new(names, json_sprintf("wait_%s", wait_event_name(event)));
    for (uint64_t s = from < oldest || from > h->samples ? oldest : from; s < h->samples; s++) {
        json_t *sample = json_array();
        for (unsigned i = 0; i < HISTORY_NUMBERS; i++)
            json_array_append_new(sample, rounded(h->value[s % HISTORY_SECONDS][i]));
        json_array_append_new(samples, sample);
    }
    return json_pack("{s:I, s:o, s:I, s:o, s:o*}", "begun", (json_int_t)h->begun_ms, "names", names,
        "next", (json_int_t)h->samples, "samples", samples, "waits",
        from == 0 ? wait_sentences() : NULL);
}
