/* handover.h - slots leave this node with their keys, or come to it, while both nodes serve.
 *
 * The other node copies the slots' keys and follows what changes (kvstash-cli take-slots). When it has
 * nearly everything it says:
 *
 *     KVSTASH HAND slots id      clients wait from now on. The answer is the end of the stream: all that
 *                                these slots' clients were told stands before it
 *     KVSTASH RELEASE slots id   the same for slots that nobody copies, as they should have no key, and
 *                                also for those that leave key by key. The answer is how many they have
 *     KVSTASH HAND               slots whose clients have waited in vain: their node's agent keeps them
 *     KVSTASH HANDED slots id    the node with this id has them: waiting clients are sent there
 *     KVSTASH KEEP slots         they stay: waiting clients go on
 *     KVSTASH FILL [NOWAIT]      this connection writes into slots that other nodes serve. The answer is
 *                                its number. Its replies wait for the replicas, as 0.7.0's tool expects,
 *                                unless it says NOWAIT, and asks for them itself (shard_acks.h)
 *     KVSTASH CLEAR              the number of the last connection that said so, and how many keys lie
 *                                here in such slots
 *     KVSTASH CLEAR slots n      deletes them, unless another connection than number n fills slots now.
 *                                The answer is how many are left. The server then saves, unless
 *                                NOSAVE follows, or this connection fills slots
 *     KVSTASH STRAYS slots       no migration explains keys in these slots, which may be "". The answer
 *                                is how many lie here, and their slots
 *
 * A connection that fills slots ends the rights of all before it: when FILL has answered, no request is
 * under way any more by which an earlier one writes or deletes. So what is late, because its program or
 * its agent died, cannot touch the new copy.
 *
 * Between HAND and the answer nobody serves the slots. An older map than the one that gives them away
 * may still come (KVSTASH MAP): so what was handed over stays that way until a map says it too, or KEEP.
 * Clients wait for CLUSTER_HANDS_MS at most, and are then told to try again: the slots are served here
 * again only behind KEEP, because until then they may have become the other node's.
 *
 * Process: workers. Locks: CONFIG, to change the map; the slot's shard, to delete keys. Crash: as a
 * change of the map.
 */
#ifndef KVSTASH_CLUSTER_HANDOVER_H
#define KVSTASH_CLUSTER_HANDOVER_H

#include "replication/cluster/cluster_map.h"
#include "runtime/call/command_row.h"

command_fn cmd_kvstash_clear, cmd_kvstash_fill, cmd_kvstash_hand, cmd_kvstash_handed,
    cmd_kvstash_keep, cmd_kvstash_release, cmd_kvstash_strays;

/* A client has gone that had slots handed over: its agent need not wait to keep them. */
struct engine;
struct session;
void handover_session_end(struct engine *e, struct session *s);
/* The slots in argument 2. False: an error was replied. */
struct cmd;
struct slot_set;
bool handover_slots(struct cmd *c, struct slot_set *s);
/* What the agent tells does not bring back slots that were handed over. `new` is to be settled. */
void handover_carry(const struct cluster_map_sh *old, struct cluster_map_sh *new);

#endif
