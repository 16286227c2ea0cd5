/* fanout_part.h - computes this node's part of a query over all shards (runtime/exec/fanout.h).
 *
 *     KVSTASH PART head context command arg ...        KVSTASH WRITEPART for one that changes keys
 *
 * Everything is packed with lib/base/pack.h. The head has FANOUT_VERSION, a bitmap of slots, and
 * whether this node imports them key by key; if so, the keys to leave out follow. The reply is one
 * string: the part, and for each slot that leaves key by key its number, the target's ID, and its
 * keys up to an absent string. For importing slots, the milliseconds since a key last went back
 * follow instead. -TRYAGAIN means that the node cannot answer for these slots at the moment.
 *
 * The slots are checked once. A part runs within one turn of its worker, and a new map takes effect
 * only when all older turns have ended (cluster.h).
 *
 * Process: workers. Locks, crash: those of the command.
 */
#ifndef KVSTASH_CLUSTER_FANOUT_PART_H
#define KVSTASH_CLUSTER_FANOUT_PART_H

#include "replication/cluster/fanout_link.h"
#include "runtime/exec/fanout.h"

#define FANOUT_VERSION 1u /* of all that nodes pack for each other */

command_fn cmd_kvstash_part;

/* Runs c as a part, into the empty `reply`. FANOUT_REPLY_NONE: c runs again. */
enum fanout_reply fanout_part_run(
    struct cmd *c, struct unpack head, struct unpack context, struct buf *reply);

/* Members of struct fanout. */
bool fanout_part_covers(const struct fanout_part *part, const char *key, size_t len);
bool fanout_part_has_other_keys(const struct engine *e, const struct fanout_part *part);
void fanout_part_list_leaving(struct cmd *c, struct fanout_part *part);

#endif
