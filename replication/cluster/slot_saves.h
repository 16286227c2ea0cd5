/* slot_saves.h - a node saves when its shard has got slots, or has deleted the keys of former ones.
 *
 * The agent of a move's target (sentinel/node/slots/moves_saved.h) asks:
 *
 *     KVSTASH RECEIVED slots           a receipt for their keys: "KEYS ID=OFFSET", with the place
 *                                      in the replication stream. Null: no keys, or no data files
 *     KVSTASH RECEIVED slots receipt   the number of the save that will contain them
 *                                      (runtime/server/received.h); -1: keys may have been lost
 *     KVSTASH RECEIVED                 the number up to which all is saved
 *
 * The source of a move key by key does not save: MIGRATE waits for no disk, so the source's last
 * snapshot may be the only one with those keys.
 *
 * Process: workers. Locks: none; only the agent sends maps. Crash: at worst a save too many.
 */
#ifndef KVSTASH_CLUSTER_SLOT_SAVES_H
#define KVSTASH_CLUSTER_SLOT_SAVES_H

#include "replication/cluster/cluster.h"

command_fn cmd_kvstash_received;

/* The agent has sent a map. old: the current one, or NULL. */
void slot_saves_note_map(
    struct engine *e, const struct cluster_map_sh *old, const struct cluster_map_sh *new);
/* Regular work: has a replica received the last deletion of a move? */
void slot_saves_check(struct engine *e);

#endif
