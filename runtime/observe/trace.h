/* trace.h - records when each phase of a traced request begins and ends in its worker.
 *
 * The worker decides whether to trace a request when it begins, before any measurement
 * (REQUEST_TRACED). Other requests pay for testing one word. The record goes into the worker's ring
 * (trace_ring.h), without a socket, a lock or an allocation. Random samples may fill only half of
 * the ring; the other half is for clients that ask for a trace.
 *
 * Process: workers. Locks: none; may be called under a shard's. Crash: the request's trace is lost.
 */
#ifndef KVSTASH_OBSERVE_TRACE_H
#define KVSTASH_OBSERVE_TRACE_H

#include "lib/base/probes.h"
#include "lib/base/ticks.h"
#include "lib/resp/resp_write.h"
#include "runtime/call/session.h"
#include "runtime/server/control.h"
#include "runtime/server/engine.h"

struct command_row;

/* The time in ticks if tracing is on; else 0. The worker reads it once for a batch of socket reads,
 * and around the parsing of a batch. It does not yet know which requests are traced, and the others
 * must not pay for a clock. */
static inline uint64_t
trace_clock(const struct engine *e)
{
    return __builtin_expect(e->exec.request.traces, 0) ? ticks_now(e->control->ns_per_tick) : 0;
}

/* Notes when the session's input was read from the socket, */
static inline void
trace_read(struct session *s, uint64_t at)
{
    if (__builtin_expect(at != 0, 0))
        s->read_at = at;
}

/* and when it was parsed. */
static inline void
trace_parsed(struct session *s, uint64_t from, uint64_t to)
{
    if (__builtin_expect(to != 0, 0)) {
        s->parse_from = from;
        s->parse_to = to;
    }
}

/* shm_tx_commit, with its times noted if the request is traced. */
bool trace_slow_commit(struct engine *e);
static inline bool
trace_commit(struct engine *e)
{
    if (__builtin_expect(e->exec.request.now.notes & REQUEST_TRACED, 0))
        return trace_slow_commit(e);
    PROBE(commit__start);
    bool done = shm_tx_commit(&e->tx);
    PROBE(commit__done);
    return done;
}

/* Decides whether to trace a new request, which chance or its client may have chosen, and notes
 * that in request.now. */
void trace_begin(struct engine *e, const struct session *s, bool by_chance);
/* The request has run; its reply begins at `mark` in out. */
void trace_end(struct engine *e, struct session *s, const struct command_row *row,
    const struct resp_out *out, size_t mark);

/* Records that the session's writes are on the disk, so that its replies may be sent. */
void trace_record_persisted(struct engine *e, struct session *s);
static inline void
trace_persisted(struct engine *e, struct session *s)
{
    if (__builtin_expect(s->persists.span != 0, 0))
        trace_record_persisted(e, s);
}

#endif
