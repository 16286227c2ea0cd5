/* trace.c - turns a request's ticks into a record of the ring (see trace.h).
 *
 * Phases are noted in processor ticks, and reported in nanoseconds from the request's beginning.
 * Only that beginning is wall time, computed back from now.
 */
#include "runtime/observe/trace.h"

#include <string.h>

#include "runtime/observe/trace_ring.h"
#include "runtime/server/stats.h"

static uint64_t
wall_ns(void)
{
    struct timespec t;
    clock_gettime(CLOCK_REALTIME, &t);
    return (uint64_t)t.tv_sec * 1000000000u + (uint64_t)t.tv_nsec;
}

static struct trace_ring_sh *
ring_of(const struct engine *e)
{
    return trace_ring_of(e->control, e->slot);
}

void
trace_begin(struct engine *e, const struct session *s, bool by_chance)
{
    struct request_state *q = &e->exec.request;
    bool given = s->next.trace.span != 0;
    if (!q->traces || (given ? !(s->next.trace.flags & TRACEPARENT_SAMPLED) : !by_chance))
        return;
    if (!given && !trace_ring_has_half(ring_of(e)))
        return;
    if (!given) {
        uint64_t id[] = {rand_next(&q->random) | 1, rand_next(&q->random)};
        memcpy(q->now.trace.id, id, sizeof id);
        q->now.trace.flags = TRACEPARENT_SAMPLED;
    }
    q->now.notes |= REQUEST_TRACED;
}

bool
trace_slow_commit(struct engine *e)
{
    struct request_now *now = &e->exec.request.now;
    uint64_t tick = e->control->ns_per_tick;
    bool logs = shm_tx_logging(&e->tx);
    now->commits = logs ? ticks_now(tick) : 0;
    PROBE(commit__start);
    bool done = shm_tx_commit(&e->tx);
    PROBE(commit__done);
    now->committed = logs ? ticks_now(tick) : 0;
    return done;
}

/* ---- records ---- */

/* The tick at which the record begins. */
struct span_clock {
    uint64_t ns_per_tick, begin;
};

static void
put_phase(struct trace_record_sh *r, const struct span_clock *k, enum trace_phase phase,
    uint64_t from, uint64_t to)
{
    if (from < k->begin || to <= from)
        return; /* not noted: tracing began later */
    r->phase[phase].from_ns = ticks_to_ns(k->ns_per_tick, from - k->begin);
    r->phase[phase].ns = ticks_to_ns(k->ns_per_tick, to - from);
}

static void
put_error(struct trace_record_sh *r, const struct resp_out *out, size_t mark)
{
    const struct buf *b = out->buf;
    size_t n = 0;
    if (b->len > mark && b->data[mark] == '-')
        while (n < TRACE_CODE_MAX - 1 && mark + 1 + n < b->len &&
            (unsigned char)b->data[mark + 1 + n] > ' ')
            n++;
    memcpy(r->code, b->data + mark + (n > 0), n);
    r->code[n] = '\0';
}

static void
put_phases(struct trace_record_sh *r, const struct span_clock *k, const struct engine *e,
    const struct session *s, uint64_t end)
{
    const struct request_now *now = &e->exec.request.now;
    uint64_t lock_ns = e->tx.lock_wait_ns - now->lock_ns;
    memset(r->phase, 0, sizeof r->phase);
    put_phase(r, k, TRACE_ACCEPT, s->read_at, s->parse_from);
    put_phase(r, k, TRACE_PARSE, s->parse_from, s->parse_to);
    put_phase(r, k, TRACE_PARKED, now->begun, now->tried);
    put_phase(r, k, TRACE_EXECUTE, now->tried, end);
    put_phase(r, k, TRACE_PERSIST, now->commits, now->committed);
    r->phase[TRACE_LOCK].from_ns = r->phase[TRACE_EXECUTE].from_ns; /* all its waits as one */
    r->phase[TRACE_LOCK].ns = lock_ns;
}

void
trace_end(struct engine *e, struct session *s, const struct command_row *row,
    const struct resp_out *out, size_t mark)
{
    const struct request_now *now = &e->exec.request.now;
    struct span_clock k = {e->control->ns_per_tick, now->begun};
    uint64_t end = ticks_now(k.ns_per_tick);
    struct trace_record_sh *r = trace_ring_room(ring_of(e));
    if (!r)
        return;
    if (s->read_at != 0 && s->read_at < k.begin)
        k.begin = s->read_at;
    r->trace = now->trace;
    r->span = request_id(e);
    r->ns = ticks_to_ns(k.ns_per_tick, end - k.begin);
    r->begin_ns = wall_ns() - r->ns;
    put_phases(r, &k, e, s, end);
    r->client = s->id;
    r->command = row ? (uint16_t)stats_id(row) : TRACE_NO_COMMAND;
    r->db = (uint16_t)s->db;
    r->persisted = 0;
    put_error(r, out, mark);
    memcpy(r->peer, s->peer, sizeof r->peer);
    trace_ring_put(ring_of(e));
    if (s->durable != 0 && now->commits != 0) { /* its reply waits for the disk */
        s->persists = now->trace;
        s->persists.span = r->span;
        s->persists_since = now->committed;
    }
}

void
trace_record_persisted(struct engine *e, struct session *s)
{
    uint64_t tick = e->control->ns_per_tick, now = ticks_now(tick);
    struct trace_record_sh *r = trace_ring_room(ring_of(e));
    if (r) {
        *r = (struct trace_record_sh){.trace = s->persists, .persisted = 1, .client = s->id};
        r->ns = ticks_to_ns(tick, now - s->persists_since);
        r->begin_ns = wall_ns() - r->ns;
        trace_ring_put(ring_of(e));
    }
    s->persists.span = 0;
}
