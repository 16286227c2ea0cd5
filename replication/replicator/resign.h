/* resign.h - the leader of a group that votes is about to end: another member is to lead before.
 *
 * The master asks for that (ORDER_AWAY). It needs no sentinel, and the primary dials no address:
 *
 *   1. Its stream asks the replicas which members they reach. It keeps serving meanwhile.
 *   2. When one of them could serve without it, writes pause until that one has caught up.
 *   3. Its stream tells that one to stand for election. It steps down when it is asked for its vote,
 *      and stays until the successor leads. Without such a request it tries the next replica.
 *
 * A successor that runs 0.5.0 is told as FAILOVER does it. The primary ends at once if the others
 * are too few to go on without it.
 *
 * Process: replicator. Locks: CONFIG (replica/failover.h). Crash: the successor begins again.
 */
#ifndef KVSTASH_REPLICATOR_RESIGN_H
#define KVSTASH_REPLICATOR_RESIGN_H

#include "lib/topology/resignation.h"
#include "replication/replica/failover.h"

struct replicator;

struct resign {
    uint64_t order; /* the master's, which is being carried out; 0: none */
    struct resignation state;
    uint64_t told;     /* the request for which the persister was woken last */
    int64_t survey_ms; /* when step 1 began for a client's FAILOVER; 0: none is waiting */
};

/* A client's FAILOVER takes step 1 too, with writes paused. Returns the result so far. */
struct failover_survey resign_survey(struct replicator *r);
/* Before each wait, after failover_look. */
void resign_watch(struct replicator *r);

#endif
