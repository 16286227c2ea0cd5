/* inbox.h - reads this worker's mailbox, and delivers the messages to its clients.
 *
 * Other processes and the worker's own commands send the messages. The worker reads them once a
 * turn, before it sends replies, so that a message for many clients goes out with those. It reads
 * earlier where an order depends on it (engine_hooks.hear). It sleeps only when the mailbox is
 * empty.
 *
 * A published message reaches each subscriber once, also if the worker dies while delivering it:
 *   - The message stays in the mailbox until it is in the replies of all its clients, and the
 *     worker sends none of these before. So one store, to the mailbox's tail, marks it as delivered
 *     to all.
 *   - Before a client gets the message, its record notes the message, and where its replies end
 *     (struct conn_sh: heard).
 *   - If that message is still in the mailbox, the successor truncates the client's replies there
 *     (takeover.c). It reads on from that message before any request runs. Later messages follow in
 *     their order.
 *
 * Data popped for a blocked client also stay in the mailbox until the client's record has them. If
 * the client has gone, they stay until they are put back. The commit that does so notes their place
 * in the mailbox, and the message there is then marked (CMD_POPPED_IS_BACK). In three cases only
 * the worker's private memory has the data for a while, and its death loses them: the worker finds
 * the message while a request runs; it cannot put the data back at once, because the shard is busy
 * or memory is short; or it opens the mailbox again, after an upgrade or the death of all
 * processes.
 *
 * Invalidations do not stay: after a death, caching clients are told to forget everything.
 *
 * Process: worker. Locks: none held between calls. Crash: see above. Fails: without private memory
 * for a message, the worker closes the clients that it may concern.
 */
#ifndef KVSTASH_WORKER_INBOX_H
#define KVSTASH_WORKER_INBOX_H

#include "worker/worker.h"

/* Opens the mailbox, or continues with a predecessor's. Call it before the worker serves. */
void inbox_start(struct worker *w);
/* Puts back data popped for clients of the dead worker that are still blocked. The mailbox keeps
 * their messages until inbox_catch_up. */
void inbox_put_back(struct worker *w);
/* Marks the message at this place of the slot's mailbox: a commit has put its data back. */
void inbox_note_back(struct shm_region *r, unsigned slot, uint64_t place);
/* Delivers the waiting messages to the clients that were taken over, before any request runs. */
void inbox_catch_up(struct worker *w);
/* Handles the messages in the mailbox. It closes no connection, but marks those that must close.
 * at_rest: no request is running, so it may put data back. */
void inbox_take(struct worker *w, bool at_rest);
/* Must the worker stay awake, because there is mail? If not, the next sender wakes it. */
bool inbox_waits(struct worker *w);

#endif
