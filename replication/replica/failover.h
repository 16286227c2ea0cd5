/* failover.h - the FAILOVER command: the primary swaps roles with a replica, and loses no write.
 *
 *     WAITS        Clients' writes are paused. As soon as the target has caught up, this server
 *                  becomes its replica (REPLICAOF).
 *     REPLICATES   Its PSYNC asks the target to become the primary; the reply ends the failover.
 *
 * After a timeout, or if the target refuses, this server stays the primary. If the target does not
 * answer, this server retries until FAILOVER ABORT, or until REPLICAOF names another primary.
 *
 * Process: workers begin and abort; the replicator does the rest (replicator/role.h). Locks:
 * CONFIG, for each change of the state. Crash: the next replicator continues.
 */
#ifndef KVSTASH_REPLICA_FAILOVER_H
#define KVSTASH_REPLICA_FAILOVER_H

#include "replication/replica/replica.h"
#include "runtime/call/command_row.h"
#include "runtime/server/engine.h"

command_fn cmd_failover;

static inline enum failover_state
failover_state(const struct replica_sh *r)
{
    return (enum failover_state)atomic_load(&r->failover.state);
}
/* As FAILOVER TO host port TIMEOUT. False: the command would reply with an error. */
bool failover_begin(struct engine *e, const struct replica_role *to, int64_t timeout_ms);
/* Voting members that must not take over now: bits, by their place in the list. */
struct failover_survey {
    unsigned pending; /* they have not reported yet whom they reach */
    unsigned unable;  /* they could not be elected */
};
/* The replicator calls this often, to check whether a replica has caught up or the timeout has
 * passed. */
void failover_look(struct engine *e, struct failover_survey survey);
/* May REPLICAOF name this primary, or NO ONE? Not while writes are paused, as in Redis. Once this
 * server replicates its successor, which may be dead, naming another primary ends the failover. */
bool failover_yields(struct engine *e, const struct replica_role *to);
/* Ends the failover and its pause of writes. resumes_as_primary: this server becomes the primary
 * again. */
void failover_end(struct engine *e, bool resumes_as_primary, const char *why);

#endif
