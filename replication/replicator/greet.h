/* greet.h - announces this server and its group to sentinels that have lost track of them (SENTINEL
 * GREET).
 *
 * Sentinels that have lost their data directories know only the address in their configuration
 * file. If that server never returns, they find no other one. Nor can any sentinel find servers
 * whose addresses have changed. So if no sentinel has polled a server for some seconds, or it has
 * had no primary for some seconds, the server contacts the sentinels that it remembers
 * (replica/managed.h). It sends its address, their name for the group, and the list of servers.
 *
 * It greets about one sentinel a second, with the login and the TLS setting (tls-replication) of
 * the link to a primary. It also tries their ports at its own address, because a sentinel on the
 * same machine has moved with it.
 *
 * Process: replicator. Locks: CONFIG, for a moment. Crash: the next replicator continues. Fails:
 * the server tries the next sentinel.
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
    unsigned next;             /* selects the next address to try */
    char own[INET_ADDRSTRLEN]; /* local address of the last connection; "": not known */
};

void greet_open(struct replicator *r);

/* Starts or ends a greeting when that is due. Call it ten times a second. */
void greet_turn(struct replicator *r);

#endif
