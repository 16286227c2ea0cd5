/* exec_copy.h - private copies of a command's entries, so that it reads without any lock (rows with
 * CMD_COPY_OK).
 *
 * A copy is looked at only when the sequences of its shards have told that nobody changed them while it
 * was made (shm_read.h). Several keys are copied one after the other; if no sequence has moved from the
 * first look to behind the last copy, all copies are of one moment, as if the locks had been taken. Else
 * none is used. So no command sees memory that was given to somebody else meanwhile, nor half of a change.
 * A copy in which something seems expired is not used either: only the lock shows whether it was renewed.
 *
 * Process: workers, inside an epoch. Locks: none. Fails: false; the caller takes the locks.
 */
#ifndef KVSTASH_EXEC_EXEC_COPY_H
#define KVSTASH_EXEC_EXEC_COPY_H

#include "runtime/call/cmd.h"

/* Copies what the command's keys have, and sets c->copy, by which keyspace.h's look-ups answer. */
bool exec_copy(struct cmd *c);

#endif
