/* sealed.h - applies the seccomp filter (base/seal.h) to the processes that read untrusted input.
 * Other processes open files and look up host names for them: the master for workers
 * (server/master_request.h), and a helper process for the replicator (replicator/helper.h).
 *
 * Descriptors that are open already stay usable. For a worker that is all that the master and other
 * workers have open, clients' sockets above all (connections/descriptors.h).
 *
 * Process: worker, replicator. Locks: none.
 */
#ifndef KVSTASH_SERVER_SEALED_H
#define KVSTASH_SERVER_SEALED_H

#include "runtime/server/engine.h"

/* Applies the filter, as the last step before the process serves. It does nothing with
 * `seal-workers no`. */
void sealed_start(struct engine *e);
/* Logs each blocked system call once. */
void sealed_log_blocked(void);

#endif
