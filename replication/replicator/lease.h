/* lease.h - until when may this server answer clients as its group's leader?
 *
 * Followers acknowledge offsets of the stream. One that has acknowledged a byte still followed when
 * that byte was written. So the leader notes when its stream was how long, and looks up what enough
 * members have acknowledged: the lease counts from the last time at which the stream was shorter.
 * Members promise their votes to nobody else for longer than that (votes.h).
 *
 * Where sentinels give the lease, it goes on in the same way when all who may lead next have
 * acknowledged something; but it does not begin so (managed.h).
 *
 * Process: replicator. Locks: none. Crash: the successor's lease begins with new acknowledgements.
 */
#ifndef KVSTASH_REPLICATOR_LEASE_H
#define KVSTASH_REPLICATOR_LEASE_H

#include <stdbool.h>
#include <stdint.h>

#include "replication/replica/managed.h"

struct replicator;

#define LEASE_TIMES 128u

struct lease {
    struct {
        int64_t ns;   /* clock_boot_ns; taken before */
        uint64_t end; /* the stream's end was read */
    } at[LEASE_TIMES];
    unsigned next;
    struct managed_others others; /* copied when there are new ones */
    uint64_t others_given;
    int64_t answered_ms; /* this server had a lease, or needed none */
    bool told;           /* that it has none, */
    uint64_t refuse;     /* and that these refuse its login (votes.h) */
};

/* Often, and before the stream grows for long. */
void lease_note(struct replicator *r);
/* A follower has acknowledged something. */
void lease_renew(struct replicator *r);
/* Regularly: says so if this leader of a group that votes has no lease for long. */
void lease_watch(struct replicator *r);
/* A sentinel's lease has ended, and never begins again: this server is to step down. */
bool lease_is_over(struct replicator *r);

#endif
