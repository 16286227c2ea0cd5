/* exec_ahead.h - looking requests up ahead: rows, positions, and what the look-ups will read
 * brought into the cache.
 *
 * It decides nothing: a request may be run without, after, or never. exec_run and exec_replay_open
 * use what was noted for a request with the same argv if requests are run in the order in which
 * they were added. An address names a request only while its batch runs, so the caller forgets the
 * notes when the batch ends. At most EXEC_BATCH_MAX requests are noted, further ones ignored.
 *
 * Process: workers, loaders. Locks: none.
 */
#ifndef KVSTASH_EXEC_EXEC_AHEAD_H
#define KVSTASH_EXEC_EXEC_AHEAD_H

#include "lib/resp/resp_parse.h"
#include "runtime/call/session.h"
#include "runtime/server/engine.h"

/* A new batch; parameters and the log's state are read for it. */
void exec_ahead_begin(struct engine *e);
/* Ends a batch. A process that replays commands has no statistics, and also begins a batch so. */
void exec_ahead_forget(struct engine *e);
void exec_ahead_add(
    struct engine *e, const struct session *s, const struct resp_request *reqs, int n);
/* Once, after all were added. */
void exec_ahead_prefetch(struct engine *e);

static inline bool
exec_ahead_is_empty(const struct exec_state *x)
{
    return x->ahead_count == 0;
}

/* What was noted of the request; NULL: nothing. */
static inline const struct exec_ahead *
exec_ahead_noted(struct exec_state *x, const struct resp_arg *argv)
{
    while (x->ahead_next < x->ahead_count) {
        const struct exec_ahead *a = &x->ahead[x->ahead_next++];
        if (__builtin_expect(
                a->argv == argv, 1)) /* else of a connection that closed before it was run */
            return a;
    }
    return NULL;
}

#endif
