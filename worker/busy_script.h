/* busy_script.h - answers a worker's other clients while a slow script runs.
 *
 * The script runs the worker's event loop again from within, which libev allows. The worker reads
 * sockets and runs requests as usual (turn.h), but exec refuses nearly all of them
 * (exec/exec_during_script.h). Work that needs the region waits until the script ends: mail, timers
 * of blocked clients, and regular work. So does closing a connection, but its client is cut off at
 * once. The worker also answers a connection that comes from another worker: it restores that
 * session without a transaction (takeover.c).
 *
 * Process: worker. Locks: the script's are held. Crash: as conn.h.
 */
#ifndef KVSTASH_WORKER_BUSY_SCRIPT_H
#define KVSTASH_WORKER_BUSY_SCRIPT_H

#include "worker/conn.h"

/* Installs the hook that a slow script calls. */
void busy_script_start(struct worker *w);
/* Is the worker answering other clients from within a script? */
static inline bool
busy_script_runs(const struct worker *w)
{
    return w->engine.exec.busy;
}

#endif
