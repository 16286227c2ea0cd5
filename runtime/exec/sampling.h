/* sampling.h - which requests are looked at closely.
 *
 * Most requests are only counted. One is looked at closely if chance chose it (log-sample,
 * otel-traces-sampler-arg), if its client gave a traceparent (CLIENT TRACE), or if it turned out
 * slow or failed while commands are logged. What chance decides costs others one count down: the
 * next sample's distance is drawn when the last one was met.
 *
 * Process: workers. Locks: none. Crash: private memory.
 */
#ifndef KVSTASH_EXEC_SAMPLING_H
#define KVSTASH_EXEC_SAMPLING_H

#include "lib/base/apart.h"
#include "runtime/call/cmd.h"

/* A new batch: parameters are looked at anew. */
void sampling_refresh(struct engine *e);
/* The request is looked at from here on. */
APART void sampling_begin(struct engine *e, struct session *s);
/* It has run, or comes again, and there was something to note. Its reply stands in out from mark
 * on. */
APART void sampling_end(struct engine *e, struct session *s, int argc, const struct resp_arg *argv,
    const struct resp_out *out, size_t mark, bool again);

/* The same of a command inside another one's transaction, which has committed. before: the notes of
 * what it ran in, as they were without it. */
void sampling_end_inside(
    struct engine *e, const struct cmd *c, size_t mark, uint64_t ns, uint32_t before);

#endif
