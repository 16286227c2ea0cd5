/* trace_ring.h - carries traced requests from workers to the tracer, and keeps the last trace of
 * each kind of request.
 *
 * Each worker has a ring in the control page, which it alone fills and the tracer alone empties. A
 * record is written past the head and then published by moving the head, so a death in the middle
 * leaves no half record. Nobody waits: a record that finds the ring full is counted and dropped.
 *
 * The tracer keeps an exemplar for each command and range of latency, for the histograms: the trace
 * of a request that fell there.
 *
 * Process: workers, tracer; exporter reads exemplars. Locks: none.
 */
#ifndef KVSTASH_OBSERVE_TRACE_RING_H
#define KVSTASH_OBSERVE_TRACE_RING_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/base/traceparent.h"
#include "runtime/server/part.h"

#define TRACE_RING 512u /* records */
#define TRACE_EXEMPLARS 1021u
/* Ranges of latency: up to 1.024 us, and twice as far with each; the last has no end. */
#define TRACE_STEPS 24u
#define TRACE_CODE_MAX 32u
#define TRACE_PEER_MAX 64u
#define TRACE_NO_COMMAND UINT16_MAX

/* The phases of a request. */
enum trace_phase {
    TRACE_ACCEPT,  /* its bytes were taken from the socket, and it waited for its turn */
    TRACE_PARSE,   /* with those that came together with it */
    TRACE_PARKED,  /* parked: a lock, memory or the log was not available */
    TRACE_EXECUTE, /* from its look-up to its reply; includes the next two */
    TRACE_LOCK,    /* waited for locks that others had */
    TRACE_PERSIST, /* the commit, with its record for the append-only file; see persisted */
    TRACE_PHASES
};

struct trace_record_sh {
    struct traceparent trace; /* whose span is the caller's; 0: the request begins the trace */
    uint64_t span;            /* the request's own */
    uint64_t begin_ns;        /* wall clock */
    uint64_t ns;
    struct {
        uint64_t from_ns, ns; /* since begin_ns; ns = 0: there was no such phase */
    } phase[TRACE_PHASES];
    uint64_t client;
    uint16_t command; /* its number in stats.h, or TRACE_NO_COMMAND */
    uint16_t db;
    /* 1: it only reports that the request, whose own record came before, is on the disk */
    uint8_t persisted;
    char code[TRACE_CODE_MAX]; /* of the error that it was answered with; "": none */
    char peer[TRACE_PEER_MAX];
};

struct trace_ring_sh {
    _Atomic uint64_t head;    /* Q: the worker's */
    _Atomic uint64_t dropped; /* S: total */
    uint64_t pad1[6];
    _Atomic uint64_t tail; /* Q: the tracer's */
    uint64_t pad2[7];
    struct trace_record_sh record[TRACE_RING];
};

struct exemplar_sh {
    _Atomic uint64_t seq; /* odd while it is written */
    struct traceparent trace;
    uint64_t ns;
    int64_t time_ms;
    uint16_t command, step;
};

/* Part of the control page; the tracer writes. */
struct tracing_sh {
    _Atomic uint32_t on; /* C: workers fill their rings */
    /* S: spans that the collector did not take of messages that it took */
    _Atomic uint32_t rejected;
    _Atomic uint64_t chance; /* S: of a request to be traced, in 2^-32 */
    _Atomic uint64_t sent,
        lost; /* S: requests sent to the collector, and those that it did not take */
    struct exemplar_sh exemplar[TRACE_EXEMPLARS];
};
static inline struct tracing_sh *
tracing_shared(const struct control_sh *c)
{
    return part_shared(c, PART_tracing);
}

/* A worker's ring. */
static inline struct trace_ring_sh *
trace_ring_of(const struct control_sh *c, unsigned worker)
{
    return part_of_worker(c, PART_tracing, worker);
}
/* Gives the rings of all workers memory. False: there is none, which it has logged. Process:
 * master. */
struct shm_region;
bool trace_ring_back(const struct shm_region *r);

/* For the worker: returns room for a record, or NULL, which it counts. trace_ring_put then
 * publishes the record. */
struct trace_record_sh *trace_ring_room(struct trace_ring_sh *r);
void trace_ring_put(struct trace_ring_sh *r);
/* Is half of it free? If not, that is counted: a request that chance chose is not traced. */
bool trace_ring_has_half(struct trace_ring_sh *r);
/* For the tracer: takes the oldest record. False: there is none. */
bool trace_ring_take(struct trace_ring_sh *r, struct trace_record_sh *record);

/* Which range of latency a time falls into. */
unsigned trace_step(uint64_t ns);
void trace_exemplar_put(struct tracing_sh *t, const struct trace_record_sh *r, int64_t time_ms);
/* A copy of the exemplar of a command's range. False: there is none. */
bool trace_exemplar_get(
    const struct tracing_sh *t, unsigned command, unsigned step, struct exemplar_sh *copy);

#endif
