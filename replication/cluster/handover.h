/* handover.h - the server's internal commands for atomic slot migration: pause slots, hand them
 * over, import and clear their keys.
 *
 * The target copies the slots' keys and replicates later writes (kvstash-cli take-slots). When it
 * has nearly caught up, it sends HAND to the source.
 *
 *     KVSTASH HAND slots id      pauses the slots' clients. Replies a replication offset that
 *                                covers all acknowledged writes to these slots
 *     KVSTASH RELEASE slots id   the same for slots that nobody copies, because they should be
 *                                empty or migrate key by key. Replies their number of keys
 *     KVSTASH HAND               replies the slots of stuck handovers, for the agent to resume
 *     KVSTASH HANDED slots id    the node with this ID owns them: redirects the paused clients
 *     KVSTASH KEEP slots         the slots stay here: resumes the paused clients
 *     KVSTASH FILL NOWAIT        lets this connection write to other nodes' slots, and replies
 *                                its client id. Later replies do not wait for the replicas: the
 *                                client checks that they have the writes (shard_acks.h)
 *     KVSTASH FILL REVOKE        takes that right from all current connections
 *     KVSTASH FILL FLUSHES       replies a count of flushes. They also delete keys that are on
 *                                their way here, so a move fails if the count has changed
 *     KVSTASH CLEAR              replies the id of the last client that sent FILL, and the number
 *                                of local keys in other nodes' slots
 *     KVSTASH CLEAR slots n      deletes such keys, if client n is still the last that sent FILL.
 *                                Replies how many are left. When none are, the server saves,
 *                                unless this connection has sent FILL
 *     KVSTASH STRAYS slots       the agent lists the slots where no migration explains local
 *                                keys, or "". Counts the keys in those that other nodes own,
 *                                stores the count, and replies it with the slots that have any
 *
 * FILL revokes the rights of all earlier connections: once it has replied, none of their writes or
 * deletions is still running. So a late request of a dead program or agent cannot touch the new
 * copy.
 *
 * No node serves the slots between HAND and its outcome. The agent may still send a map that is
 * older than the handover (KVSTASH MAP), so the slots stay in handover until a map gives them away,
 * or until KEEP. Clients wait for SLOT_HANDOVER_MS at most, and then get TRYAGAIN. This node
 * serves the slots again only after KEEP, because until then the target may have become their
 * owner. Only this node's agent sends KEEP, which names no handover: a second sender could end one
 * handover, and the agent's KEEP for it would then end the next.
 *
 * Process: workers. Locks: CONFIG, to change the map; the slot's shard, to delete keys. Crash: as
 * for any update of the map.
 */
#ifndef KVSTASH_CLUSTER_HANDOVER_H
#define KVSTASH_CLUSTER_HANDOVER_H

#include "replication/cluster/cluster_map.h"
#include "runtime/call/command_row.h"

command_fn cmd_kvstash_clear, cmd_kvstash_fill, cmd_kvstash_hand, cmd_kvstash_handed,
    cmd_kvstash_keep, cmd_kvstash_release, cmd_kvstash_strays;

/* If the client that began a handover disconnects, the agent may resume the slots without waiting
 * for the time-out. */
struct engine;
struct session;
void handover_session_end(struct engine *e, struct session *s);
/* Counts a flush, before its commit. Takes no lock. */
void handover_note_flush(const struct engine *e);
/* The slots in argument 2. False: an error was replied. */
struct cmd;
struct slot_set;
bool handover_slots(struct cmd *c, struct slot_set *s);
/* Copies open handovers into the agent's new map, so that it does not bring those slots back. `new`
 * then needs cluster_map_derive. */
void handover_carry(const struct cluster_map_sh *old, struct cluster_map_sh *new);

#endif
