/* replica_rules.h - which servers a cluster's group must not take for its own.
 *
 * Process: any. Locks, clocks, sockets and files: none.
 */
#ifndef KVSTASH_TOPOLOGY_ADDRESS_REUSE_H
#define KVSTASH_TOPOLOGY_ADDRESS_REUSE_H

#include <stdbool.h>
#include <stdint.h>

/* The server that answers at the address of a node. */
struct address_reuse_facts {
    bool knows_primary;     /* it still has a leader's token, */
    bool is_known;         /* and has told since when it runs */
    int64_t began_ms;      /* then */
    int64_t agent_seen_ms; /* the last sign of the node's agent; 0: there was none */
    int64_t late_ms;       /* signs are heard so much later */
};

/* Is it another one than the node's? Each server starts its agent. If the node's agent has been
 * silent since this server began, another node has the address, whose directory may be new. */
bool address_reuse_detected(const struct address_reuse_facts *s);

#endif
