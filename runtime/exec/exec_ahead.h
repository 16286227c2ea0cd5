/* exec_ahead.h - prefetches for a batch of requests: finds their rows and key positions, and loads
 * their index buckets and entries into the processor's cache.
 *
 * It decides nothing: a request may run without it, later, or never. exec_run and exec_replay_open
 * use the note with the same argv, if requests run in the order in which they were added. An
 * address names a request only while its batch runs, so the caller forgets the notes when the batch
 * ends. At most EXEC_BATCH_MAX requests are noted, further ones ignored.
 *
 * Process: workers, loaders. Locks: none.
 */
#ifndef KVSTASH_EXEC_EXEC_AHEAD_H
#define KVSTASH_EXEC_EXEC_AHEAD_H

#include "lib/resp/resp_parse.h"
#include "runtime/call/session.h"
#include "runtime/server/engine.h"

/* Begins a batch, and reads the parameters and the log's state for it. */
void exec_ahead_begin(struct engine *e);
/* Ends a batch. A process that replays commands has no statistics, so it also begins a batch with
 * this. */
void exec_ahead_forget(struct engine *e);
void exec_ahead_add(
    struct engine *e, const struct session *s, const struct resp_request *reqs, int n);
/* Call it once, after all requests were added. */
void exec_ahead_prefetch(struct engine *e);

static inline bool
exec_ahead_is_empty(const struct exec_state *x)
{
    return x->ahead_count == 0;
}

/* Returns the request's note, or NULL. */
static inline const struct exec_ahead *
exec_ahead_noted(struct exec_state *x, const struct resp_arg *argv)
{
    while (x->ahead_next < x->ahead_count) {
        const struct exec_ahead *a = &x->ahead[x->ahead_next++];
        if (__builtin_expect(a->argv == argv, 1)) /* else its connection closed before it ran */
            return a;
    }
    return NULL;
}

#endif
