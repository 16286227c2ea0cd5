/* undelivered.h - puts back data that were popped for a blocked client which left before it got
 * them.
 *
 * A list element returns to the end that it was popped from. A member of a sorted set gets its
 * score again, unless a client has added it since. The data popped last go back first, so several
 * elements regain their old order. The log gets a command for it, and clients that are blocked on
 * the key are served. Workers put back independently, so elements that several took from one list
 * may end up in another order. Nothing goes back for BLMOVE, whose element lies in its new list, or
 * for XREADGROUP, whose entries lie in the consumer's pending list.
 *
 * Process: worker. Locks: the functions that put back take the keys' shards. Crash: the successor
 * puts back what still lies in the dead worker's mailbox (worker/inbox.h); data that only the
 * process had are lost.
 * Fails: it logs a key that has another type by now, and a lack of private memory.
 */
#ifndef KVSTASH_CLIENTS_UNDELIVERED_H
#define KVSTASH_CLIENTS_UNDELIVERED_H

#include "runtime/call/cmd.h"

/* Queues the data of this reply to be put back. place: where the mailbox has them; 0: it no longer
 * does. */
void undelivered_keep(struct engine *e, enum cmd_popped popped, unsigned db, uint64_t place,
    const char *reply, size_t len);
/* The mailbox place of the data that go back next. */
uint64_t undelivered_next(const struct engine *e);
/* Detaches one queued item from the mailbox, so that only this process has it. Returns its place,
 * or 0 if none is left. */
uint64_t undelivered_detach(struct engine *e);
/* Puts back the next data, between two requests. `reply` is empty, and gets the command's reply.
 * False: it is not possible now. */
bool undelivered_put_back_next(struct engine *e, struct buf *reply);
/* Puts all back, as far as that is possible now. */
void undelivered_put_back(struct engine *e);

#endif
