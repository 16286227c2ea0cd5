/* exec_way.h - runs a command that may run and whose keys are found: its locks, its function, its
 * commit.
 *
 * Process: workers, loaders. Locks: holds none before and after. Crash: what a command changed is its
 * transaction's.
 */
#ifndef KVSTASH_EXEC_EXEC_WAY_H
#define KVSTASH_EXEC_EXEC_WAY_H

#include "runtime/exec/exec.h"

enum exec_result exec_way(struct cmd *c);

/* ---- parts, for who runs commands inside another one (exec_block.h) ---- */

/* Ends the transaction that the command left open. If tx->want is something then, it was undone, the
 * reply from `mark` on taken back, and it comes again or was refused with an error. */
enum exec_result exec_way_end(struct cmd *c, size_t mark);
bool exec_way_comes_again(const struct shm_tx *tx);
/* Replies -OOM and counts it: the transaction found no memory, and tx->want says of which kind. */
void exec_way_refuse(struct engine *e, struct resp_out *out);
#endif
