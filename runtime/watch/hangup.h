/* hangup.h - which of the clients that wait for data have closed their connections, whatever their workers are at.
 *
 * A worker that is busy with a long command does not read its sockets, so it cannot tell that a client has gone. The kernel can: each
 * worker has an epoll instance, which the master made and all processes inherit, and puts the sockets of its waiting clients there. Any
 * process may ask it, also for sockets that it has not got itself. A client that has closed only its sending half counts as gone, as
 * everywhere in the server. Each end is told once; who is told notes it where all look (waiting.c).
 *
 * Process: hangup_watch a worker; hangup_look who changes data. Locks: as told. Crash: a socket leaves the instance with its process.
 * What a process was told and had not noted yet when it died is found out when the data are to be sent (unserved.h).
 */
#ifndef KVSTASH_EXEC_HANGUP_H
#define KVSTASH_EXEC_HANGUP_H

#include "runtime/server/engine.h"

/* The client's socket is watched from now on, as that of this wait (the last one's, if there was one before). No lock is held. */
void hangup_watch(const struct engine *e, int fd, uint64_t wait);
/* Calls gone for each wait of the worker whose client has left since the last call by any process. It does not block. */
typedef void hangup_gone(struct engine *e, unsigned worker, uint64_t wait);
void hangup_look(struct engine *e, unsigned worker, hangup_gone *gone);

#endif
