/* sampling.h - chooses the requests that are logged or traced.
 *
 * Most requests are only counted. A request gets more if it is sampled (log-sample,
 * otel-traces-sampler-arg), if its client gave a traceparent (CLIENT TRACE), or if it is slow or
 * fails while commands are logged. Sampling costs the other requests one decrement, because each
 * sample draws the distance to the next one.
 *
 * Process: workers. Locks: none. Crash: private memory.
 */
#ifndef KVSTASH_EXEC_SAMPLING_H
#define KVSTASH_EXEC_SAMPLING_H

#include "lib/base/apart.h"
#include "runtime/call/cmd.h"

/* Reads the parameters again for a new batch. */
void sampling_refresh(struct engine *e);
/* Begins to log or trace the request. */
APART void sampling_begin(struct engine *e, struct session *s);
/* Ends a try of a request that has notes. Its reply stands in `out` from `mark` on. */
APART void sampling_end(struct engine *e, struct session *s, int argc, const struct resp_arg *argv,
    const struct resp_out *out, size_t mark, bool again);

/* The same for a command inside a committed block. `before` has the outer request's notes from
 * before this command. */
void sampling_end_inside(
    struct engine *e, const struct cmd *c, size_t mark, uint64_t ns, uint32_t before);

#endif
