/* exec_ahead.h - looking requests up ahead: rows, positions, and what the look-ups will read
 * brought into the cache.
 *
 * It decides nothing: a request may be run without, after, or never. exec_run and exec_replay_open
 * use what was noted for a request with the same argv if requests are run in the order in which
 * they were added; exec_ahead_begin forgets all. At most EXEC_BATCH_MAX requests are noted, further
 * ones ignored.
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
/* Forgets and no more than that: for who replays, of whom there are no statistics. */
void exec_ahead_forget(struct engine *e);
void exec_ahead_add(
    struct engine *e, const struct session *s, const struct resp_request *reqs, int n);
/* Once, after all were added. */
void exec_ahead_prefetch(struct engine *e);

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
