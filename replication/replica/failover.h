/* failover.h - FAILOVER: this server and one of its followers change places, and nothing is lost.
 *
 *     WAITS      clients' writes are held back; as soon as the follower has all that there is, this server begins
 *                to follow it (REPLICAOF)
 *     FOLLOWS    its PSYNC asks the other one to lead; the answer ends the failover
 *
 * If the time is over, or the follower refuses, this server leads on. If it does not answer, it is asked again
 * until FAILOVER ABORT, or until REPLICAOF names another leader.
 *
 * Process: workers begin and break off; the replicator does the rest (replicator/role.h). Locks:
 * CONFIG, for each change of the state. Crash: the replicator's successor goes on.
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
/* The replicator: looks whether a follower has everything, or whether the time is over. Often. */
void failover_look(struct engine *e, struct failover_survey survey);
/* May REPLICAOF name this leader, or none? Not while clients' writes wait, as in Redis. Once this server
 * follows its successor, which may be dead, another leader's name ends the failover. */
bool failover_yields(struct engine *e, const struct replica_role *to);
/* It is over; clients write on, where they may. leads: this server is to lead again. */
void failover_end(struct engine *e, bool leads, const char *why);

#endif
