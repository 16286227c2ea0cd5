/* unserved.h - data that were taken for a waiting client which had gone when they were to be sent: they are put back where they were.
 *
 * An element of a list goes back to the end that it was popped from, a member of a sorted set gets its score again unless somebody has
 * added it since. What was taken last is put back first, so several elements have their old order again. The log gets a command for it, and
 * clients that wait for the key are served. Several workers put back what each has, in the order in which they come to it: elements that they
 * took from one list may then be in another order than before. Elements that were moved (BLMOVE) lie in their new list, entries of a stream (XREADGROUP) in the
 * consumer's list of pending ones: there is nothing to put back.
 *
 * Process: worker. Locks: the functions that put back take the shards of the keys. Crash: what still lies in the dead worker's mailbox is put back by its
 * successor (worker/inbox.h); what only the process had is lost.
 * Fails: a key that is of another type by now, or no private memory: told in the log.
 */
#ifndef KVSTASH_CLIENTS_UNSERVED_H
#define KVSTASH_CLIENTS_UNSERVED_H

#include "runtime/call/cmd.h"

/* These are to be put back: the reply tells what they are, and `place` where the mailbox has them; 0: no more. */
void unserved_keep(struct engine *e, enum cmd_popped popped, unsigned db, uint64_t place,
    const char *reply, size_t len);
/* The place of those that are to be put back next. */
uint64_t unserved_next(const struct engine *e);
/* From now on only this process has them: returns a place that some had, until there is none (0). */
uint64_t unserved_let_go(struct engine *e);
/* Puts these back; `reply`, which is empty, gets the command's. False: it is not possible now. Between two requests. */
bool unserved_put_back_next(struct engine *e, struct buf *reply);
/* Puts all back, as far as that is possible now. */
void unserved_put_back(struct engine *e);

#endif
