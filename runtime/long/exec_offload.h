/* exec_offload.h - decides whether a command is long enough to move to an offload worker, so that
 * the worker's other clients need not wait.
 *
 * Some commands touch as many elements as their keys hold, or as they ask for. Before such a
 * command runs, with its locks taken and its keys known, row->touches estimates their number; or
 * the command counts them while it runs (cmd_step). From EXEC_LONG_ELEMENTS on, tx->want becomes
 * SHM_WANT_OFFLOAD, exec undoes the command, and the request runs again in an offload worker
 * (engine_hooks.offload, worker/offload.h). That process runs a reading command as long_read.h
 * describes.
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

/* The command is about to touch `elements` elements. True: it must return, and will run again;
 * tx->want says why. */
bool exec_offload_large(struct cmd *c, uint64_t elements);

/* The same for a script or a transaction that has its locks and is about to begin, before it checks
 * WATCH. If it is expected to be slow, it waits for its turn now, when nothing has to be undone. */
bool exec_offload_begin(struct cmd *c);
/* The same while it runs, whenever its timer is due. */
bool exec_offload_slow(struct cmd *c, struct exec_timer *t);
/* Call it when the script or transaction has finished. If it was slow, the client's next one is
 * expected to be slow too. */
void exec_offload_end(struct cmd *c, struct exec_timer *t);

/* Moves a command that is about to block out of the offload worker, if its connection can go back.
 * True: it must return. */
bool exec_offload_back(struct cmd *c);

/* exec_offload_large for a command that counts while it walks, and is at element number n. */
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
