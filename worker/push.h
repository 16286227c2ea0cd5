/* push.h - a worker whose replies wait for replicas sends them the writes, and reads their
 * acknowledgements.
 *
 * It borrows the feed and the links for that (replica/loans.h), and has copies of the links'
 * sockets. Writes for which nobody waits stay with the persister, which gathers them.
 *
 * Process: worker. Locks: STREAM. Crash: the successor closes the copies, and takes new ones. A
 * death in the instant before they are recorded leaves their numbers taken, but no connection open.
 */
#ifndef KVSTASH_WORKER_PUSH_H
#define KVSTASH_WORKER_PUSH_H

#include <ev.h>

#include "runtime/server/engine.h"
#include "runtime/server/heritage.h"

void push_start(struct ev_loop *loop, const struct heritage *h, struct engine *e);
/* Call it before each wait. holds: the worker holds replies. has_news: these may need records that
 * the stream lacks. True: the persister need not wake up for the commits so far. */
bool push_turn(bool holds, bool has_news);
/* Call it in push_turn's place while a script runs, since no held reply leaves then. */
void push_pause(void);
/* Call it ten times a second. */
void push_cron(void);
/* Call it after the loop's last turn, because the table of descriptors outlives the worker. */
void push_end(void);

#endif
