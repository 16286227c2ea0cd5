/* greet.h - a server makes its group known to sentinels that have lost it.
 *
 * Sentinels that have lost their directories know one address, that of their file. If that server never returns they
 * find no other one; nor do any sentinels find servers that have got new addresses. So a server that no sentinel has
 * asked for its state for some seconds, or that has had no leader for so long, tells the sentinels that it knows
 * (replica/managed.h) where it is, what they call the group, and which servers there are: SENTINEL GREET, about once a
 * second to one of them, with the login of the link to a leader, and over TLS if that link is (tls-replication). It
 * looks for them at its own address, too: a sentinel on the same machine has moved with it.
 *
 * Process: replicator. Locks: CONFIG, for a moment. Crash: the successor goes on. Fails: the next one is tried.
 */
#ifndef KVSTASH_REPLICATOR_GREET_H
#define KVSTASH_REPLICATOR_GREET_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

#include "replication/replicator/connect.h"

struct replicator;

struct greet {
    struct connection link;
    bool up, heard; /* it is connected; the sentinel has answered */
    int64_t began_ms;
    unsigned next;             /* of the sentinels */
    char own[INET_ADDRSTRLEN]; /* this machine's, as the last connection had it; "": not known */
};

void greet_open(struct replicator *r);

/* Ten times a second. */
void greet_turn(struct replicator *r);

#endif
