/* node_primaries.h - tracks which node is the primary of each shard, and which nodes are down.
 *
 * etcd has a record for each shard (sentinel/groups/consensus.h), and each running agent writes a
 * heartbeat about once a second. These functions answer from this node's last read.
 *
 * Process: sentinel, as a cluster's node.
 */
#ifndef KVSTASH_SENTINEL_NODE_NODE_PRIMARIES_H
#define KVSTASH_SENTINEL_NODE_NODE_PRIMARIES_H

#include "sentinel/node/node.h"

/* A shard's primary, according to etcd. */
struct shard_primary {
    struct shard_primary *next;
    char group[SENTINEL_ID + 1];
    struct endpoint at;
    char id[SENTINEL_ID + 1]; /* etcd has it only with write-quorum in-sync; else "" */
    uint64_t epoch;
    int64_t revision;
    int64_t renewed_ms, lease_ms; /* when this node saw a lease renewal; the lease's length */
};

/* This node's shard: in the current map, and in another one, such as an edit's copy. */
const char *node_own_group(const struct sentinel *s);
const char *node_group_in(const struct sentinel *s, const struct stored_map *r);
/* The shard's primary; NULL: the shard has no nodes. */
const struct stored_node *node_primary(const struct sentinel *s, const char *group);
/* The revision of etcd's record of the shard's primary; 0: there is none. As long as it stays the
 * same, no other node has become the primary. */
int64_t node_record_revision(const struct sentinel *s, const char *group);
uint64_t node_epoch_of(const struct sentinel *s, const char *group);
/* Is this node's server the primary of its shard? */
bool node_is_primary(const struct sentinel *s);
/* Is it another node whose agent is silent (health/down.h)? Without `agent`, a primary also counts
 * whose agent reports its failure, and that has no successor. */
bool node_is_down(const struct sentinel *s, const struct stored_node *n, bool agent);
/* A checksum of the parts of the server's map that come neither from the stored map nor from etcd's
 * records: which nodes are down, the primary of this node's shard, and the newest epoch. */
uint64_t node_status_digest(const struct sentinel *s);
/* May the shard's primary still have a lease, whether its agent runs or not? */
bool node_has_lease(const struct sentinel *s, const char *group);
/* The address at which agents reach the node's server. */
void node_endpoint(const struct sentinel *s, const struct stored_node *n, struct endpoint *at);

/* ---- for node*.c ---- */

/* NULL: etcd has no record of the shard. */
struct shard_primary *node_primary_record(const struct node *n, const char *group);
/* Do agents reach this node's server at that address? */
bool node_is_at(const struct sentinel *s, const struct stored_node *n, const struct endpoint *at);
/* These take etcd's record of a shard, and a renewal of its primary's lease. */
void node_primaries_take(struct sentinel *s, const char *group, const struct store_item *item);
void node_primaries_take_renewal(const struct node *n, const char *group, const json_t *value);
/* Forgets the revisions, because etcd was replaced or has lost its data. */
void node_primaries_restart(struct sentinel *s);

#endif
