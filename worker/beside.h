/* beside.h - clients that are answered in the midst of a script that runs for long.
 *
 * The worker's loop is run once more inside the script (libev allows that): sockets are read and requests
 * run as ever (turn.h), only that exec refuses nearly all of them (exec/exec_beside.h). What needs the
 * region waits for the script's end: mail, timers of clients that wait for data, regular work. So does
 * the closing of a connection, whose client is cut off at once all the same. A connection that comes from
 * another worker is taken and answered: its session is made anew without a transaction (takeover.c).
 *
 * Process: worker. Locks: the script's are held. Crash: as conn.h.
 */
#ifndef KVSTASH_WORKER_BESIDE_H
#define KVSTASH_WORKER_BESIDE_H

#include "worker/conn.h"

/* Lets the engine use it. */
void beside_start(struct worker *w);
/* Does a script run that others are answered beside? */
static inline bool
beside_runs(const struct worker *w)
{
    return w->engine.exec.busy;
}

#endif
