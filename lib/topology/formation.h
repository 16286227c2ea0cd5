/* formation.h - decides how the nodes of cluster-members form a cluster, and how a new node
 * replaces one that has lost its directory.
 *
 *   1. Each node without a cluster asks all listed nodes for their state (formation_next). It joins
 *      a node that has a cluster. If all answer and are empty, the first one creates the cluster.
 *   2. When all have joined (formation_has_joined), one transaction assigns slots and replicas
 *      (formation_assign).
 *   3. A node that joins later replaces the node that had its name (formation_replace). If there
 *      was none, it becomes a replica of a shard that lacks one (formation_shard_for).
 *
 * No step keeps any state, so a node that dies between two steps leaves nothing half done.
 *
 * Process: any. Locks, clocks, sockets and files: none. Fails: asserts its arguments.
 */
#ifndef KVSTASH_TOPOLOGY_FORMATION_H
#define KVSTASH_TOPOLOGY_FORMATION_H

#include <stdbool.h>

/* The state that a listed node has recently reported. */
enum listed_state {
    LISTED_SILENT,
    LISTED_EMPTY,    /* no cluster, no slots, no keys */
    LISTED_HAS_KEYS, /* no cluster and no slots */
    LISTED_IN_CLUSTER,
};

struct formation_step {
    enum { FORMATION_WAIT, FORMATION_FOUND, FORMATION_JOIN } action;
    unsigned node; /* the one to wait for, or to join */
};

/* Returns the next step of the node at index `self` of the list. That node has no cluster. */
struct formation_step formation_next(
    const enum listed_state states[], unsigned count, unsigned self);

/* A listed node in the map of a cluster that has no slots yet. */
struct joiner_facts {
    bool lives;
    bool is_alone;  /* it is the primary of its own shard, without replicas */
    bool has_lease; /* as that primary, so its data have a token */
};

/* May it get slots, or become a replica? */
bool formation_has_joined(const struct joiner_facts *node);

/* Divides the nodes into count / (1 + replicas) shards, at least one, and returns that number. Sets
 * primary_of[i] to the primary of node i, which is i for a primary. Nodes with equal domains can
 * fail together: they get different shards if there are enough, and the primaries are spread over
 * the domains. */
unsigned formation_assign(
    const char *const domains[], unsigned count, unsigned replicas, unsigned master_of[]);

/* A shard, as a node that joins sees it. */
struct formation_shard {
    unsigned nodes;
    bool shares_domain; /* one of them is in the new node's failure domain */
};

/* The shard that gets a new node as its replica. -1: all have enough, and it is a new primary. */
int formation_shard_for(const struct formation_shard shards[], unsigned count, unsigned replicas);

/* The node that had a new node's name, and its shard. */
struct predecessor_facts {
    bool is_silent;         /* it gives no sign of life any more */
    bool etcd_is_weak;      /* etcd still lists its member, or is replacing a member */
    bool has_other_primary; /* another live node is the shard's primary */
    bool all_replaced;      /* each node of the shard has a successor, or is up and has no data */
    bool may_have_lease;    /* the shard's primary may still serve clients */
};

enum succession {
    SUCCESSION_WAIT_FOR_SILENCE,
    SUCCESSION_WAIT_FOR_ETCD, /* the new node first replaces the old one's etcd member */
    SUCCESSION_WAIT_FOR_PRIMARY,
    SUCCESSION_REPLICATE,  /* it replaces the old node, as a replica */
    SUCCESSION_TAKE_SLOTS, /* no node has the shard's keys: it serves the slots without them */
};

enum succession formation_replace(const struct predecessor_facts *old);

#endif
