/* trace_ring.c - rings of traced requests, and exemplars (see trace_ring.h).
 *
 * Exemplars lie in a table without chains: one that falls on another's place takes it. A reader
 * that overlaps with the writer finds none this time.
 */
#include "runtime/observe/trace_ring.h"

#include <errno.h>
#include <string.h>
#include "lib/base/log/log.h"
#include "runtime/server/control.h"
#include "shm/alloc/shm_back.h"

const struct part part_tracing = {.name = "tracing",
    .shared = sizeof(struct tracing_sh),
    .each = sizeof(struct trace_ring_sh),
    .each_later = {
        offsetof(struct trace_ring_sh, record), sizeof(((struct trace_ring_sh *)0)->record)}};

/* ---- rings ----------------------------------------------------------------------------------- */

struct trace_record_sh *
trace_ring_room(struct trace_ring_sh *r)
{
    uint64_t head = atomic_load_explicit(&r->head, memory_order_relaxed);
    /* acquire: the tracer has read the records that it released; pairs with trace_ring_take */
    if (head - atomic_load_explicit(&r->tail, memory_order_acquire) < TRACE_RING)
        return &r->record[head % TRACE_RING];
    atomic_fetch_add_explicit(&r->dropped, 1, memory_order_relaxed);
    return NULL;
}

bool
trace_ring_has_half(struct trace_ring_sh *r)
{
    uint64_t head = atomic_load_explicit(&r->head, memory_order_relaxed);
    /* relaxed: nothing is written yet */
    if (head - atomic_load_explicit(&r->tail, memory_order_relaxed) < TRACE_RING / 2)
        return true;
    atomic_fetch_add_explicit(&r->dropped, 1, memory_order_relaxed);
    return false;
}

void
trace_ring_put(struct trace_ring_sh *r)
{
    /* release: the record, then the head; pairs with trace_ring_take */
    uint64_t head = atomic_load_explicit(&r->head, memory_order_relaxed);
    atomic_store_explicit(&r->head, head + 1, memory_order_release);
}

bool
trace_ring_take(struct trace_ring_sh *r, struct trace_record_sh *record)
{
    uint64_t tail = atomic_load_explicit(&r->tail, memory_order_relaxed);
    if (atomic_load_explicit(&r->head, memory_order_acquire) ==
        tail) /* pairs with trace_ring_put */
        return false;
    *record = r->record[tail % TRACE_RING];
    /* pairs with trace_ring_room */
    atomic_store_explicit(&r->tail, tail + 1, memory_order_release);
    return true;
}

/* ---- exemplars ------------------------------------------------------------------------------- */

unsigned
trace_step(uint64_t ns)
{
    unsigned step = 0;
    while (step < TRACE_STEPS - 1 && ns > 1024ull << step)
        step++;
    return step;
}

static unsigned
place_of(unsigned command, unsigned step)
{
    return (command * TRACE_STEPS + step) % TRACE_EXEMPLARS;
}

void
trace_exemplar_put(struct tracing_sh *t, const struct trace_record_sh *r, int64_t time_ms)
{
    uint64_t ns = r->phase[TRACE_EXECUTE].ns;
    unsigned step = trace_step(ns);
    struct exemplar_sh *e = &t->exemplar[place_of(r->command, step)];
    uint64_t seq = atomic_load_explicit(&e->seq, memory_order_relaxed) |
        1; /* a dead tracer may have left it odd */
    atomic_store_explicit(&e->seq, seq, memory_order_relaxed);
    /* odd, then the words; pairs with trace_exemplar_get's second fence */
    atomic_thread_fence(memory_order_release);
    e->trace = r->trace;
    e->trace.span = r->span;
    e->ns = ns;
    e->time_ms = time_ms;
    e->command = r->command;
    e->step = (uint16_t)step;
    atomic_store_explicit(&e->seq, seq + 1, memory_order_release); /* pairs with its first load */
}

bool
trace_exemplar_get(
    const struct tracing_sh *t, unsigned command, unsigned step, struct exemplar_sh *copy)
{
    const struct exemplar_sh *e = &t->exemplar[place_of(command, step)];
    uint64_t seq = atomic_load_explicit(&e->seq, memory_order_acquire);
    memcpy((void *)copy, (const void *)e, sizeof *copy);
    atomic_thread_fence(memory_order_acquire);
    return seq != 0 && seq % 2 == 0 && atomic_load_explicit(&e->seq, memory_order_relaxed) == seq &&
        copy->command == command && copy->step == step;
}

bool
trace_ring_back(const struct shm_region *r)
{
    const struct control_sh *c = r->shared;
    for (unsigned worker = 0; worker < c->workers; worker++) {
        const struct trace_ring_sh *ring = trace_ring_of(c, worker);
        if (shm_back(r, ring, sizeof *ring))
            continue;
        log_warning("requests are not traced: cannot allocate the trace buffer in %s: %s", r->path,
            strerror(errno));
        return false;
    }
    return true;
}
