/* tracer_main.c - the tracer's process, which sends traced requests to an OpenTelemetry collector.
 *
 * While no message is in progress, the tracer moves a bounded number of requests from the workers'
 * rings into the next one. Otherwise the rings fill, and a worker counts the requests that find its
 * ring full. So a slow or absent collector costs memory of a fixed size, and delays no client.
 *
 * Process: tracer, one, if otel-traces-exporter is otlp. Locks: CONFIG, to read texts. Crash: the
 * current message is lost; the rings stay, and the successor continues with them.
 */
#include <stdlib.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "runtime/server/control.h"
#include "runtime/server/engine.h"
#include "runtime/server/process.h"
#include "telemetry/tracer/collector.h"
#include "telemetry/tracer/otlp.h"

#define MESSAGE_MS 200 /* between two messages, which bounds the cost of traces */
#define TOLD_MS 60000
#define MS 1000000LL
#define REQUESTS_MAX 512u     /* of one message */
#define CHANCE_A_SECOND 1000u /* the most sampled requests, whatever the configured share */
#define KEPT_BYTES (1u << 20) /* of the message's buffer, between two */
#define ALWAYS (1ull << 32)

struct tracer {
    struct engine engine;
    struct collector *collector;
    struct buf message;
    unsigned requests;    /* in it */
    uint64_t config_seen; /* generation of the parameters */
    uint64_t chance;      /* otel-traces-sampler-arg in 2^-32 */
    uint64_t dropped;     /* by workers, as counted last */
    uint64_t untold;      /* of these, not logged yet */
    int64_t sent_ns;      /* when the last message was begun */
    int64_t told_ns;      /* when dropped ones were last logged */
    char service[PARAM_TEXT_MAX];
};

static struct tracing_sh *
tracing_of(struct tracer *t)
{
    return tracing_shared(t->engine.control);
}

/* ---- parameters ------------------------------------------------------------------------------ */

static void
read_parameters(struct tracer *t)
{
    char endpoint[PARAM_TEXT_MAX], headers[PARAM_TEXT_MAX], chance[PARAM_TEXT_MAX];
    uint64_t generation = atomic_load(&t->engine.control->config.generation);
    if (t->config_seen == generation + 1)
        return;
    t->config_seen = generation + 1;
    config_read_text(&t->engine, PARAM_OTEL_SERVICE_NAME, t->service);
    config_read_text(&t->engine, PARAM_OTEL_EXPORTER_OTLP_ENDPOINT, endpoint);
    config_read_text(&t->engine, PARAM_OTEL_EXPORTER_OTLP_HEADERS, headers);
    config_read_text(&t->engine, PARAM_OTEL_TRACES_SAMPLER_ARG, chance);
    collector_set_endpoint(t->collector, endpoint, headers,
        config_number(&t->engine, PARAM_OTEL_EXPORTER_OTLP_TIMEOUT));
    t->chance = (uint64_t)(strtod(chance, NULL) * (double)ALWAYS);
}

/* Sets the share of requests that workers sample: the parameter's, or less if that would be more
 * than the tracer sends. So the sent requests are spread evenly over time, and the others are not
 * even measured. */
static void
set_chance(struct tracer *t)
{
    const struct control_sh *c = t->engine.control;
    uint64_t load = 0, chance = t->chance;
    for (unsigned w = 0; w < c->workers; w++)
        load += atomic_load_explicit(&c->slot[w].ops_a_second, memory_order_relaxed);
    if (load > CHANCE_A_SECOND && chance > ALWAYS / load * CHANCE_A_SECOND)
        chance = ALWAYS / load * CHANCE_A_SECOND;
    atomic_store_explicit(&tracing_of(t)->chance, chance, memory_order_relaxed);
}

/* ---- messages -------------------------------------------------------------------------------- */

static void
add_request(struct tracer *t, const struct trace_record_sh *r)
{
    otlp_add(&t->message, r, t->requests++ == 0);
    if (!r->persisted && r->command != TRACE_NO_COMMAND)
        trace_exemplar_put(tracing_of(t), r, (int64_t)((r->begin_ns + r->ns) / 1000000));
}

/* Takes from each worker in turn, so that none is forgotten. */
static void
send_next_message(struct tracer *t)
{
    const struct control_sh *c = t->engine.control;
    struct trace_record_sh r;
    unsigned before;
    buf_clear(&t->message, KEPT_BYTES);
    t->requests = 0;
    t->sent_ns = clock_ns();
    otlp_begin(&t->message, t->service, c->run_id);
    do {
        before = t->requests;
        for (unsigned w = 0; w < c->workers && t->requests < REQUESTS_MAX; w++)
            if (trace_ring_take(trace_ring_of(c, w), &r))
                add_request(t, &r);
    } while (t->requests > before);
    otlp_end(&t->message);
    if (t->requests > 0 && !buf_failed(&t->message))
        collector_send(t->collector, buf_head(&t->message), buf_pending(&t->message));
    else if (t->requests > 0)
        atomic_fetch_add(&tracing_of(t)->lost, t->requests);
}

static uint64_t
dropped_by_workers(const struct tracer *t)
{
    uint64_t dropped = 0;
    for (unsigned w = 0; w < t->engine.control->workers; w++)
        dropped += atomic_load(&trace_ring_of(t->engine.control, w)->dropped);
    return dropped;
}

/* Counts what workers have dropped since the last call, and logs that at most once a minute. */
static void
count_dropped(struct tracer *t)
{
    uint64_t dropped = dropped_by_workers(t);
    atomic_fetch_add(&tracing_of(t)->lost, dropped - t->dropped);
    t->untold += dropped - t->dropped;
    t->dropped = dropped;
    if (t->untold == 0 || clock_ns() - t->told_ns < TOLD_MS * MS)
        return;
    log_notice("%lu traced requests were dropped: too many to send, or the collector was too slow",
        (unsigned long)t->untold);
    t->untold = 0;
    t->told_ns = clock_ns();
}

/* The collector is done with the message. */
static void
count_sent(struct tracer *t, const struct collector_end *how)
{
    uint64_t most = (uint64_t)t->requests * (1 + TRACE_PHASES), n = how->rejected;
    atomic_fetch_add(how->taken ? &tracing_of(t)->sent : &tracing_of(t)->lost, t->requests);
    atomic_fetch_add(&tracing_of(t)->rejected, (uint32_t)(n < most ? n : most));
}

/* How long the tracer may wait for the collector before the next message is due. */
static int
until_next_ms(const struct tracer *t)
{
    int64_t passed_ms = (clock_ns() - t->sent_ns) / MS;
    return passed_ms < MESSAGE_MS ? (int)(MESSAGE_MS - passed_ms) : MESSAGE_MS;
}

static void
tracer_turn(struct tracer *t, const struct heritage *h)
{
    struct shm_slot_sh *slot = &h->region->slots[t->engine.slot];
    struct collector_end how;
    read_parameters(t);
    set_chance(t);
    if (collector_is_free(t->collector) && clock_ns() - t->sent_ns >= MESSAGE_MS * MS)
        send_next_message(t);
    if (collector_wait(t->collector, h->orders, until_next_ms(t), &how))
        count_sent(t, &how);
    count_dropped(t);
    process_turned(slot);
}

bool
tracer_main(const struct heritage *h, unsigned slot)
{
    static struct tracer t; /* the process's only one; too large for the stack */
    if (!process_take(h, slot))
        return false;
    buf_init(&t.message);
    t.collector = collector_open();
    if (!t.collector || !engine_open(&t.engine, h->region, slot)) {
        log_warning("the tracer process is out of memory; retrying");
        _exit(1);
    }
    config_settle(&t.engine);
    read_parameters(&t);
    set_chance(&t);
    t.dropped = dropped_by_workers(&t);
    process_up(h, slot);
    while (process_orders(h) == PROCESS_GO_ON)
        tracer_turn(&t, h);
    collector_close(t.collector);
    buf_destroy(&t.message);
    engine_close(&t.engine);
    process_end(h, slot);
}
