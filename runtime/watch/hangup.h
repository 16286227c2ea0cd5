/* hangup.h - detects blocked clients that have closed their connections, even while their workers
 * are busy.
 *
 * A worker that is busy with a long command does not read its sockets, so it cannot tell that a
 * client has gone. The kernel can. Each worker adds the sockets of its blocked clients to an epoll
 * instance, which the master made and all processes inherit. Any process may poll it, even for
 * sockets that it does not have itself. A client that has closed only its sending half counts as
 * gone, as everywhere in the server. The kernel reports each hangup once, so the process that gets
 * it notes it in shared memory (waiting.c).
 *
 * Process: a worker calls hangup_watch, and any process that changes data calls hangup_poll. Locks:
 * as each function says. Crash: a socket leaves the instance with its process. If a process dies
 * before it has noted a hangup, the worker finds it when it sends the data (undelivered.h).
 */
#ifndef KVSTASH_EXEC_HANGUP_H
#define KVSTASH_EXEC_HANGUP_H

#include "runtime/server/engine.h"

/* Watches the client's socket for this wait, instead of any earlier one. No lock is held. */
void hangup_watch(const struct engine *e, int fd, uint64_t wait);
/* Calls gone for each wait of the worker whose client has disconnected since the last call by any
 * process. It does not block. */
typedef void hangup_gone(struct engine *e, unsigned worker, uint64_t wait);
void hangup_poll(struct engine *e, unsigned worker, hangup_gone *gone);

#endif
