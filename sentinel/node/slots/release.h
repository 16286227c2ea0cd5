/* release.h - a slot leaves a group only after the group's master has released it.
 *
 * That master's agent has its server let clients of the slot wait (cluster/handover.h); then the other side
 * may enter itself as the owner. So nobody writes or reads there by an old map, and no copy of a key comes
 * back. Keys that the server still has go first (drain.h).
 *
 * If the slot still belongs to the group some seconds later, or the agent has died, the agent writes into the
 * roster ("strikes"), which makes a transaction fail that is late, and its server serves the slot again. That
 * holds for slots that move with their keys, too (moves.h).
 *
 *     SENTINEL NODE YIELD slot group     OK; WAIT: ask again at once; or an error
 *
 * Process: sentinel, as a cluster's node.
 */
#ifndef KVSTASH_SENTINEL_RELEASE_H
#define KVSTASH_SENTINEL_RELEASE_H

#include "sentinel/node/tasks/agent_request.h"

/* The own group releases the slot to that group. To be called until it does not wait. REFUSED: *why. */
enum request_result release_slot(struct sentinel *s, int slot, const char *to, const char **why);
/* The same; REFUSED also if it has keys, which stay. */
enum request_result release_empty(struct sentinel *s, int slot, const char *to);
/* The own group releases all slots that are nobody's in the roster `next`. True: not yet; to be called again. */
bool release_dropped(struct sentinel *s, const struct stored_map *next);

/* The roster has changed. Slots that have left the group are done: it may get them back in the next moment. */
void release_forget(struct sentinel *s);
/* The own server is to serve these slots again. */
void release_keep(struct sentinel *s, const struct slot_set *slots);
/* The connection to the own server has ended. */
void release_lost(struct sentinel *s);
/* Each turn. */
void release_turn(struct sentinel *s);

/* What a master has said when it released a slot, and by which roster: see topology/slot_rules.h. */
struct consent {
    int slot;
    char from[SENTINEL_ID + 1]; /* its group; "": nobody had the slot */
    int64_t fence, record;    /* of the roster; of who led that group (node_record_of) */
    int64_t at_ms;              /* when it came */
};
/* To be made before the master is asked. */
void consent_begin(const struct sentinel *s, int slot, struct consent *c);
/* May the slot get another owner in this roster, which is about to be written? */
bool consent_is_valid(const struct sentinel *s, const struct stored_map *r, const struct consent *c);

#endif
