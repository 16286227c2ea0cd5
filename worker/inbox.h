/* inbox.h - this worker's mailbox: what other processes, or its own commands, have sent to it.
 *
 * Looked through once a turn, before the replies leave, so that what goes out to many clients goes
 * with them; and earlier where an order depends on it (engine_hooks.hear). The worker sleeps only
 * when the box is empty.
 *
 * A published message reaches each client that listens once, also if the worker dies over it:
 *   - It stays in the box until all its clients have it among their replies, and these do not leave
 *     before. So one store, that of the box's tail, says that it was given to all of them.
 *   - Before a client is given it, the client's record notes the letter, and where its replies end
 *     (struct conn_sh: heard).
 *   - The heir cuts the replies of those off there whose letter still lies in the box (takeover.c), and
 *     reads on from it, before a request runs. Messages that came meanwhile follow in their order.
 * What was taken for a client that waits for data stays, too, until the client's record has it. If the
 * client has gone, it stays until it is put back: the commit that does so notes the place in the box,
 * where the message is then marked (CMD_POPPED_IS_BACK). In three cases only the worker's own memory
 * has the data for a while, and its death loses them: the worker finds the message while a request
 * is under way; it cannot put the data back at once, because the shard is busy or memory is short;
 * or it opens the box anew, after an upgrade or the death of all processes. What concerns caches
 * does not stay: after a death they are told to forget everything.
 *
 * Process: worker. Locks: none held between calls. Crash: as told. Fails: without private memory for a
 * message the clients that it may concern are closed.
 */
#ifndef KVSTASH_WORKER_INBOX_H
#define KVSTASH_WORKER_INBOX_H

#include "worker/worker.h"

/* Opens the box, or goes on with a predecessor's. Before the worker serves. */
void inbox_start(struct worker *w);
/* Puts back what was taken for clients of the dead one that wait still. It lies in the box, too, until
 * inbox_catch_up. */
void inbox_put_back(struct worker *w);
/* The dead one's last commit has put back what lies at this place of its box. */
void inbox_note_back(struct shm_region *r, unsigned slot, uint64_t place);
/* Gives the clients that were taken over what was sent to them since. No request has run. */
void inbox_catch_up(struct worker *w);
/* Takes and handles what lies in the box. No connection is closed in it: what must be is marked. at_rest: no request is
 * under way, so this may put something back. */
void inbox_take(struct worker *w, bool at_rest);
/* Must the worker stay awake, because there is mail? If not, whoever sends some wakes it. */
bool inbox_waits(struct worker *w);

#endif
