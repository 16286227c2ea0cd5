/* address_reuse.h - detects that a different server now answers at a cluster node's address.
 *
 * Process: any. Locks, clocks, sockets and files: none.
 */
#ifndef KVSTASH_TOPOLOGY_ADDRESS_REUSE_H
#define KVSTASH_TOPOLOGY_ADDRESS_REUSE_H

#include <stdbool.h>
#include <stdint.h>

/* The server that answers at the address of a node. */
struct address_reuse_facts {
    bool knows_primary;    /* it still has a primary's token */
    bool is_known;         /* it has reported its start time, */
    int64_t began_ms;      /* which is this */
    int64_t agent_seen_ms; /* the last sign of life from the node's agent; 0: none */
    int64_t late_ms;       /* such signs may arrive this much later */
};

/* Does this server belong to another node? Each server starts its agent. If the node's agent has
 * been silent since this server started, another node has the address, whose directory may be
 * new. */
bool address_reuse_detected(const struct address_reuse_facts *s);

#endif
