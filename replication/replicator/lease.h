/* lease.h - renews a primary's lease, the time until which it may serve clients, from its replicas'
 * acknowledgements.
 *
 * topology/lease_state.h decides; this file gives it the clock and the links, and writes the log.
 *
 * Process: replicator. Locks: CONFIG, for a moment. Crash: the next replicator's lease begins with
 * new acknowledgements.
 */
#ifndef KVSTASH_REPLICATOR_LEASE_H
#define KVSTASH_REPLICATOR_LEASE_H

#include <stdbool.h>
#include <stdint.h>

#include "replication/replica/managed.h"

struct replicator;

struct lease {
    struct lease_state state;
    struct managed_successors others; /* the possible successors; copied when they change */
    uint64_t others_given;
    bool told;       /* the log has reported that this primary has no lease, */
    uint64_t refuse; /* and that these members refuse its login (votes.h) */
};

/* Records the stream's offset with the current time. Call it often, and before the stream grows for
 * long. */
void lease_note(struct replicator *r);
/* Renews the lease after a replica's acknowledgement. */
void lease_renew(struct replicator *r);
/* Reports when the primary of a voting group has long been without a lease. Call it regularly. */
void lease_watch(struct replicator *r);

#endif
