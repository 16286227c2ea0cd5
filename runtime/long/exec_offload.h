/* exec_offload.h - is a command so long that the worker's other clients should not wait for it?
 *
 * Some commands touch as many elements as their keys hold, or as they ask for. Before such a one runs,
 * with its locks taken and its keys known, row->touches tells how many that will be now; or the
 * command counts them while it runs (cmd_step). From
 * EXEC_LONG_ELEMENTS on another process is to run it: tx->want is SHM_WANT_OFFLOAD, all is undone,
 * and the request comes again there (engine_hooks.offload, worker/offload.h).
 * That process begins a reading command as long_read.h tells.
 *
 * A script or a transaction moves as a whole: if it calls such a command, or if it has become slow
 * (exec_timer.h). It may have written by then; the undo takes about as long as the writes did.
 * Slow work that stays where it is takes turns for its shards (long_queue.h). README.md has the rules.
 *
 * Process: workers. Locks: those of the command's keys are held, if it has any. Crash: nothing is changed.
 */
#ifndef KVSTASH_EXEC_EXEC_OFFLOAD_H
#define KVSTASH_EXEC_EXEC_OFFLOAD_H

#include "runtime/call/cmd.h"
#include "runtime/long/exec_threshold.h"
#include "runtime/long/exec_timer.h"

/* A command is about to touch so many elements. True: it is not to go on, but to return, and comes again;
 * tx->want says why. */
bool exec_offload_large(struct cmd *c, uint64_t elements);

/* The same for a script or a transaction that has its locks and is about to begin, before it checks
 * WATCH. If it is expected to be slow, it waits for its turn now, when nothing has to be undone. */
bool exec_offload_begin(struct cmd *c);
/* The same while it runs, whenever its timer is due. */
bool exec_offload_slow(struct cmd *c, struct exec_timer *t);
/* It has run to its end. If it was slow, the client's next one is expected to be so too. */
void exec_offload_end(struct cmd *c, struct exec_timer *t);

/* The same for a command that is about to wait for data, which it does not do in an offload worker
 * if its connection can go back. */
bool exec_offload_back(struct cmd *c);

/* exec_offload_large for a command that finds out while it walks and is at element number n. */
static inline bool
exec_offload_at(struct cmd *c, uint64_t n)
{
    return n == EXEC_LONG_ELEMENTS && exec_offload_large(c, n);
}

/* exec_offload_large for a command that is about to run. */
static inline bool
exec_offload(struct cmd *c)
{
    return __builtin_expect(c->row->touches != NULL, 0) &&
        (c->engine->hooks.offload || c->engine->exec.reads_long) &&
        exec_offload_large(c, c->row->touches(c));
}

#endif
