/* exec_dispatch.h - runs a command that has passed its checks: takes its locks, calls its function,
 * commits, and retries if needed.
 *
 * Process: workers, loaders. Locks: holds none before and after. Crash: what a command changed is its
 * transaction's.
 */
#ifndef KVSTASH_EXEC_EXEC_DISPATCH_H
#define KVSTASH_EXEC_EXEC_DISPATCH_H

#include "runtime/exec/exec.h"

enum exec_result exec_dispatch(struct cmd *c);

/* ---- for commands that run other commands (exec_block.h) ------------------------------------- */

/* Ends the transaction that the command left open. If tx->want is set afterwards, exec has undone
 * the transaction and dropped the reply from `mark` on; the command runs again, or has got an
 * error. */
enum exec_result exec_dispatch_end(struct cmd *c, size_t mark);
bool exec_dispatch_must_retry(const struct shm_tx *tx);
/* Replies -OOM and counts it. tx->want says which kind of memory the transaction lacked. */
void exec_dispatch_reply_oom(struct engine *e, struct resp_out *out);
#endif
