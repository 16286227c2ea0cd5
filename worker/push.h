/* push.h - a worker whose replies wait for replicas sends them the writes, and reads their
 * acknowledgements.
 *
 * It borrows the feed and the links for that (replica/loans.h), and has copies of the links'
 * sockets. Writes for which nobody waits stay with the persister, which gathers them.
 *
 * Process: worker. Locks: STREAM. Crash: the successor closes the copies, and asks for new ones.
 */
#ifndef KVSTASH_WORKER_PUSH_H
#define KVSTASH_WORKER_PUSH_H

#include "worker/worker.h"

void push_start(struct worker *w);
/* Call it before each wait. has_held: held replies need records that may not be in the stream yet.
 * True: the stream has all commits so far, so the persister need not wake up for them. */
bool push_turn(struct worker *w, bool has_held);
/* Call it ten times a second. */
void push_cron(struct worker *w);
/* Call it after the loop's last turn, because the table of descriptors outlives the worker. */
void push_end(struct worker *w);

#endif
