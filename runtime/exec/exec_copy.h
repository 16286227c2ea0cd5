/* exec_copy.h - copies a command's entries to private memory, so that it reads without locks (rows
 * with CMD_COPY_OK).
 *
 * A copy is used only if the sequences of its shards show that nobody changed them during the
 * copying (shm_read.h). Several keys are copied one after the other. If no sequence has changed
 * from before the first copy to after the last, all copies are of one moment, as under the locks.
 * Else none is used. So no command sees reused memory, or half of a change. A copy in which
 * something seems expired is not used either: only the lock shows whether it was renewed.
 *
 * Process: workers, inside an epoch. Locks: none. Fails: false; the caller takes the locks.
 */
#ifndef KVSTASH_EXEC_EXEC_COPY_H
#define KVSTASH_EXEC_EXEC_COPY_H

#include "runtime/call/cmd.h"

/* Copies the entries of the command's keys and sets c->copy, so that the lookups of keyspace.h use
 * the copies. */
bool exec_copy(struct cmd *c);

#endif
