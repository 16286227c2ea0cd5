/* lease.h - until when may this server answer clients as its group's leader?
 *
 * topology/lease_state.h decides; this file gives it the clock and the links, and writes the log.
 *
 * Process: replicator. Locks: none. Crash: the successor's lease begins with new acknowledgements.
 */
#ifndef KVSTASH_REPLICATOR_LEASE_H
#define KVSTASH_REPLICATOR_LEASE_H

#include <stdbool.h>
#include <stdint.h>

#include "replication/replica/managed.h"

struct replicator;

struct lease {
    struct lease_state state;
    struct managed_successors others; /* copied when there are new ones */
    uint64_t others_given;
    bool told;       /* that this primary has no lease, */
    uint64_t refuse; /* and that these refuse its login (votes.h) */
};

/* Often, and before the stream grows for long. */
void lease_note(struct replicator *r);
/* A follower has acknowledged something. */
void lease_renew(struct replicator *r);
/* Regularly: says so if this leader of a group that votes has no lease for long. */
void lease_watch(struct replicator *r);

#endif
