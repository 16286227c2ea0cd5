/* release.h - makes a primary stop serving a slot before another shard may become its owner.
 *
 * The primary's agent has its server pause the slot's clients (cluster/handover.h); then the target
 * may record itself as the owner. So no client reads or writes at the source under an old map, and
 * no old copy of a key comes back. Keys that the server still has are migrated first (drain.h).
 *
 * If the group still owns the slot some seconds later, or after its agent has died, the agent
 * raises the cluster map's fencing counter ("strikes" in etcd). That makes a late transaction fail,
 * and the server serves the slot again. The same applies to atomic slot migration (moves.h).
 *
 *     SENTINEL NODE YIELD slot group     OK; WAIT: ask again at once; or an error
 *
 * Process: sentinel, as a cluster's node.
 */
#ifndef KVSTASH_SENTINEL_RELEASE_H
#define KVSTASH_SENTINEL_RELEASE_H

#include "sentinel/node/tasks/agent_request.h"

/* Releases the slot to the group `to`. Call it again while it returns REQUEST_WAITS. With
 * REQUEST_REFUSED, *why is the reason. */
enum request_result release_slot(struct sentinel *s, int slot, const char *to, const char **why);
/* The same, but it refuses a slot that has keys, and leaves them here. */
enum request_result release_empty(struct sentinel *s, int slot, const char *to);
/* Releases this group's slots that are unassigned in the map `next`. True: not done yet, call
 * again. */
bool release_dropped(struct sentinel *s, const struct stored_map *next);

/* Forgets the releases of slots that have left the group. Call it for each new cluster map, because
 * they may come back at once. */
void release_forget(struct sentinel *s);
/* Makes this node's server serve these slots again. */
void release_keep(struct sentinel *s, const struct slot_set *slots);
/* The connection to this node's server was lost. */
void release_lost(struct sentinel *s);
/* Each turn. */
void release_turn(struct sentinel *s);

/* A primary's release of a slot, with the cluster's state at that time: see
 * topology/slot_rules.h. */
struct consent {
    int slot;
    char from[SENTINEL_ID + 1]; /* the owning group; "": the slot was unassigned */
    int64_t fence, record;      /* the fencing counter; that group's node_record_revision */
    int64_t at_ms;              /* when it came */
};
/* Call this before asking the primary. */
void consent_begin(const struct sentinel *s, int slot, struct consent *c);
/* May the slot get another owner in this cluster map, which is about to be written? */
bool consent_is_valid(
    const struct sentinel *s, const struct stored_map *r, const struct consent *c);

#endif
