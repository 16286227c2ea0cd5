/* request.h - the request under way: whose it is, and why it is looked at closely, if it is
 * (exec/sampling.h).
 *
 * A request that is looked at has a number of its own, drawn at random, which stands in every line
 * that the log has of it; it is the id of its span too, if it is traced.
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

/* Why a request is looked at. */
enum request_note {
    REQUEST_SAMPLED = 1 << 0, /* chance chose it for the log */
    REQUEST_SLOW = 1 << 1,
    REQUEST_FAILED = 1 << 2,
    REQUEST_NAMED = 1 << 3,  /* some line of the log has its number */
    REQUEST_TRACED = 1 << 4, /* its spans are told (trace.h) */
};

#define REQUEST_LOGGED (REQUEST_SAMPLED | REQUEST_SLOW | REQUEST_FAILED)

/* The request under way. */
struct request_now {
    const struct session *session; /* who sent it; NULL: none is under way */
    uint32_t notes;                /* enum request_note; 0: it is like most */
    uint64_t id;                   /* its number; 0: it has none yet */
    uint64_t begun;                /* ticks, at its first try */
    uint64_t ns;                   /* what it took */
    struct traceparent trace;      /* the trace that it belongs to; all zero: none */
    /* trace.h's, in ticks: this try's beginning, the commit's and its end; 0: there was none */
    uint64_t tried, commits, committed;
    uint64_t lock_ns; /* what all before had waited for locks */
};

/* Part of struct engine (exec_state.h). */
struct request_state {
    struct request_now now;
    uint64_t left;     /* requests up to the next that chance chose; never 0 between two */
    uint64_t step;     /* what left was when it was set */
    uint64_t log_left; /* the same for each reason; UINT64_MAX: never */
    uint64_t trace_left;
    int64_t log_sample; /* the parameter, as it was when they were drawn, */
    uint64_t chance;    /* and tracing_sh's */
    bool traces;        /* some requests are traced */
    struct rand random;
};

/* What a session keeps for its next requests. */
struct request_next {
    struct traceparent trace; /* CLIENT TRACE */
    bool once;                /* for the next request only, or for all from MULTI to EXEC */
    bool fresh;               /* given by the request under way */
    struct {
        uint32_t notes; /* 0: there is none */
        uint64_t id, begun;
        struct traceparent trace;
    } again; /* the request that is run again */
};

/* Others are answered in the midst of it (beside.h): it is put aside, and taken up again. */
struct request_now request_put_aside(struct engine *e);
void request_take_up(struct engine *e, const struct request_now *r);

/* Its number, given now if it has none. */
uint64_t request_id(struct engine *e);
/* Adds to a line of the log whose request it belongs to (log_set_context); arg is the engine. */
void request_tell(void *arg, struct log_record *r);

#endif
