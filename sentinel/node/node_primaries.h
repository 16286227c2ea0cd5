/* node_leaders.h - which node leads each group of the cluster, and which nodes live, as far as
 * this one knows.
 *
 * The engine has a record for each group (sentinel/groups/agree.h), and each living agent writes
 * there once a second or so.
 *
 * Process: sentinel, as a cluster's node.
 */
#ifndef KVSTASH_SENTINEL_NODE_NODE_PRIMARIES_H
#define KVSTASH_SENTINEL_NODE_NODE_PRIMARIES_H

#include "sentinel/node/node.h"

/* Who leads a group, as the engine has it. */
struct shard_primary {
    struct shard_primary *next;
    char group[SENTINEL_ID + 1];
    struct endpoint at;
    uint64_t epoch;
    int64_t revision;
    int64_t renewed_ms, lease_ms; /* when its lease was seen to be renewed, and for how long */
};

/* The group of this node; and by another roster, as an edit has it. */
const char *node_own_group(const struct sentinel *s);
const char *node_group_in(const struct sentinel *s, const struct stored_map *r);
/* The node that leads the group; NULL: there is none. */
const struct stored_node *node_primary(const struct sentinel *s, const char *group);
/* The revision of the engine's record of who leads the group; 0: there is none. As long as it is the same,
 * nobody else has begun to lead. */
int64_t node_record_revision(const struct sentinel *s, const char *group);
uint64_t node_epoch_of(const struct sentinel *s, const char *group);
/* Does this node's server lead its group? */
bool node_is_primary(const struct sentinel *s);
/* Is it another node whose agent is silent (health/down.h)? Without `agent`, a primary also counts
 * whose agent reports its failure, and that has no successor. */
bool node_is_down(const struct sentinel *s, const struct stored_node *n, bool agent);
/* A number that changes with what a map tells beside the roster and the engine's records: who is
 * down, who leads the own group, the newest epoch. */
uint64_t node_status_digest(const struct sentinel *s);
/* May the group's leader still have a lease, whether its agent lives or not? */
bool node_has_lease(const struct sentinel *s, const char *group);
/* Where sentinels reach the server. */
void node_endpoint(const struct sentinel *s, const struct stored_node *n, struct endpoint *at);

/* ---- for node*.c ---- */

/* NULL: the engine has no record. */
struct shard_primary *node_primary_record(const struct node *n, const char *group);
/* Does sentinels' address of this server lead to that node? */
bool node_is_at(const struct sentinel *s, const struct stored_node *n, const struct endpoint *at);
/* The engine's record of the group, and the last renewal of its leader's lease. */
void node_primaries_take(struct sentinel *s, const char *group, const struct store_item *item);
void node_primaries_take_renewal(const struct node *n, const char *group, const json_t *value);
/* The engine has lost what it had, or is another one. */
void node_primaries_restart(struct sentinel *s);

#endif
