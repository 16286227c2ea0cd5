/* sealed.h - a process that reads what anybody sends gives up what it does not need of the system
 * (base/seal.h). What it wants of files and names, others do for it: the master for workers
 * (server/errand.h), a helper process for the replicator (replicator/helper.h).
 *
 * What is open already stays in reach. For a worker that is all that the master and other workers
 * have open, clients' sockets above all (connections/descriptors.h).
 *
 * Process: worker, replicator. Locks: none.
 */
#ifndef KVSTASH_SERVER_SEALED_H
#define KVSTASH_SERVER_SEALED_H

#include "runtime/server/engine.h"

/* The last step before the process serves; never, if seal-workers says no. */
void sealed_start(struct engine *e);
/* Tells the log what was refused, each call once. */
void sealed_look(void);

#endif
