/* barrier.h - stops all workers for an upgrade, in steps that they take together.
 *
 * A worker that is killed in the middle of a turn loses some clients (worker/takeover.h); one that has
 * stopped keeps them (worker/quiesce.h). The steps are enum quiesce_step. No worker begins a step
 * before all have completed the last one, because they need each other: ACL SETUSER waits for all
 * workers, and a push serves the blocked clients of any.
 *
 * If a worker misses a step's time limit, in a long command for example, the master does not wait
 * for it again until it has caught up. Its clients are treated as after its death. During the first
 * step the other workers still serve, so such a command does not lengthen their clients' pause.
 *
 * After the upgrade, the master may keep the new workers from reading requests until all blocked
 * clients wait again, so that these keep their order.
 *
 * Process: master. Locks: none. It uses nothing of the region. Fails: never.
 */
#ifndef KVSTASH_MASTER_BARRIER_H
#define KVSTASH_MASTER_BARRIER_H

#include "master/supervise/children.h"

/* Call it in each round of the master's loop, which must keep running for commands such as CONFIG
 * SET. True: the workers run no more commands. */
bool barrier_advance(struct children *c);
/* The workers serve again. */
void barrier_cancel(struct children *c);
/* Goes through all steps that are left, and waits for them. The caller must then kill the workers.
 * Safe in a signal handler. */
void barrier_finish(struct children *c);

/* Call it before the first child of the next program. If several clients are blocked, no worker
 * reads a request until all of these wait again: else a push could serve them out of order. */
void barrier_hold_start(struct children *c);
/* Call it in each round of the master's loop: it ends that wait when it is due. */
void barrier_release_start(struct children *c);

#endif
