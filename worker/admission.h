/* admission.h - admits or refuses a new client, by maxclients and maxclients-reserved.
 *
 * All clients together have maxclients places. Those without priority have maxclients-reserved
 * fewer. A client gets its priority when it connects, and keeps it through a change of the
 * parameters, a move, its worker's death and an upgrade (CONN_PRIORITY).
 *
 * Each worker counts its own clients, before it sums the counts of all. So two that accept the last
 * place at the same time both refuse.
 *
 * Process: worker. Locks: CONFIG, after a change of parameters. Crash: the successor counts again.
 */
#ifndef KVSTASH_WORKER_ADMISSION_H
#define KVSTASH_WORKER_ADMISSION_H

#include <sys/socket.h>

#include "runtime/server/engine.h"
#include "runtime/server/heritage.h"

/* Has the connection come over the unix socket, or directly from one of priority-subnets? */
bool admission_has_priority(struct engine *e, int fd, const struct sockaddr_storage *peer);
/* The places that are kept for such clients; 0 if none of them can connect. */
uint64_t admission_reserved(const struct engine *e, const struct heritage *h);
/* Counts a new connection among this worker's clients. False: it is counted as refused instead. */
bool admission_enter(struct engine *e, const struct heritage *h, bool has_priority);
/* Marks the session of a client that is counted already. */
void admission_give_priority(struct engine *e, struct session *s);
/* A client leaves this worker. had_priority: its session was marked. */
void admission_leave(struct engine *e, bool had_priority);

#endif
