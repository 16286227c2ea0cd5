/* resign.h - the primary of a voting group hands its role over to a replica before it shuts down.
 *
 * The master process asks for that (ORDER_AWAY). It needs no sentinel, and the primary opens no
 * connection:
 *
 *   1. Through the stream it asks the replicas which members they reach. It keeps serving.
 *   2. When one of them could serve without it, writes pause until that one has caught up.
 *   3. Through the stream it orders that one to stand for election. It steps down when it is asked
 *      for its vote, and runs until the successor is primary. If it is not asked, it tries the
 *      next replica.
 *
 * The primary shuts down at once if the others are too few to continue without it.
 *
 * Process: replicator. Locks: CONFIG (replica/failover.h). Crash: the next replicator starts the
 * handover again.
 */
#ifndef KVSTASH_REPLICATOR_RESIGN_H
#define KVSTASH_REPLICATOR_RESIGN_H

#include "lib/topology/resignation.h"
#include "replication/replica/failover.h"

struct replicator;

struct resign {
    uint64_t order; /* number of the ORDER_AWAY in progress; 0: none */
    struct resignation state;
    uint64_t told;     /* the request for which the persister was woken last */
    int64_t survey_ms; /* when step 1 began for a client's FAILOVER; 0: none is waiting */
};

/* A client's FAILOVER takes step 1 too, with writes paused. Returns the result so far. */
struct failover_survey resign_survey(struct replicator *r);
/* Advances the handover. Call it before each wait, after failover_look. */
void resign_watch(struct replicator *r);

#endif
