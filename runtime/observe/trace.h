/* trace.h - a traced request in its worker: when which of its phases began and ended.
 *
 * Whether a request is traced is decided when it begins, before anything of it is measured
 * (REQUEST_TRACED); what is not pays for a look at one word. What is told goes into the worker's ring
 * (trace_ring.h): no socket, no lock, no memory. Chance takes only half of the ring, the other half
 * is for those whose clients ask for it.
 *
 * Process: workers. Locks: none; may be called under a shard's. Crash: the request is not told.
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

/* The time in ticks, if requests are traced at all; else 0. Read once for all that is read from
 * sockets together, and around the parsing of a batch: which requests are traced is not known yet,
 * and the others shall not pay for a clock. */
static inline uint64_t
trace_clock(const struct engine *e)
{
    return __builtin_expect(e->exec.request.traces, 0) ? ticks_now(e->control->ns_per_tick) : 0;
}

/* The session's input was taken from the socket then, */
static inline void
trace_read(struct session *s, uint64_t at)
{
    if (__builtin_expect(at != 0, 0))
        s->read_at = at;
}

/* and parsed from then until then. */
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

/* A request begins: is it traced, because chance or its client chose it? If so, it is noted in now. */
void trace_begin(struct engine *e, const struct session *s, bool by_chance);
/* The request has run; its reply stands in out from mark on. */
void trace_end(struct engine *e, struct session *s, const struct command_row *row,
    const struct resp_out *out, size_t mark);

/* What the session wrote is on the disk, so that its replies may leave. */
void trace_tell_persisted(struct engine *e, struct session *s);
static inline void
trace_persisted(struct engine *e, struct session *s)
{
    if (__builtin_expect(s->persists.span != 0, 0))
        trace_tell_persisted(e, s);
}

#endif
