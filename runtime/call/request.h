/* request.h - the state of the running request: its client, and whether it is logged or traced
 * (exec/sampling.h).
 *
 * A logged or traced request gets a random id. Each log line about the request has that id, which
 * is also the id of its span.
 *
 * Process: workers. Locks: none. Crash: private memory.
 */
#ifndef KVSTASH_SERVER_REQUEST_H
#define KVSTASH_SERVER_REQUEST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/rand.h"
#include "lib/base/traceparent.h"

struct engine;
struct log_record;
struct session;

/* Why a request is logged or traced. */
enum request_note {
    REQUEST_SAMPLED = 1 << 0, /* it was sampled for the log */
    REQUEST_SLOW = 1 << 1,
    REQUEST_FAILED = 1 << 2,
    REQUEST_NAMED = 1 << 3,  /* a log line has its id */
    REQUEST_TRACED = 1 << 4, /* its spans are exported (trace.h) */
};

#define REQUEST_LOGGED (REQUEST_SAMPLED | REQUEST_SLOW | REQUEST_FAILED)

/* The running request. */
struct request_now {
    const struct session *session; /* its sender; NULL: no request runs */
    uint32_t notes;                /* enum request_note; 0 for most requests */
    uint64_t id;                   /* 0: it has none yet */
    uint64_t begun;                /* ticks, at its first try */
    uint64_t ns;                   /* what it took */
    struct traceparent trace;      /* the trace that it belongs to; all zero: none */
    /* for trace.h, in ticks: the start of this try, and the start and end of its commit; 0: none */
    uint64_t tried, commits, committed;
    uint64_t lock_ns; /* the process's total wait for locks before this request */
};

/* Part of struct engine (exec_state.h). */
struct request_state {
    struct request_now now;
    uint64_t left;     /* requests until the next sample; never 0 between two requests */
    uint64_t step;     /* the value to which `left` was last set */
    uint64_t log_left; /* the same for each reason; UINT64_MAX: never */
    uint64_t trace_left;
    int64_t log_sample; /* log-sample when these were drawn */
    uint64_t chance;    /* tracing_sh.chance at that time */
    bool traces;        /* some requests are traced */
    struct rand random;
};

/* The trace state that a session keeps for its next requests. */
struct request_next {
    struct traceparent trace; /* CLIENT TRACE */
    bool once;                /* for the next request only, or for all from MULTI to EXEC */
    bool fresh;               /* the running request has set it */
    struct {
        uint32_t notes; /* 0: there is none */
        uint64_t id, begun;
        struct traceparent trace;
    } again; /* the request that is run again */
};

/* Save and restore the running request, while the worker answers other clients during it
 * (worker/busy_script.h). */
struct request_now request_put_aside(struct engine *e);
void request_take_up(struct engine *e, const struct request_now *r);

/* Returns the request's id, and draws one if it has none. */
uint64_t request_id(struct engine *e);
/* Adds the client, request and trace ids to a log line (log_set_context). `arg` is the engine. */
void request_add_log_context(void *arg, struct log_record *r);

#endif
