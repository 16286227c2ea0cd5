/* in_doubt.h - with write-quorum in-sync, no client changes a key that may have a copy at the
 * target of a move key by key.
 *
 * If MIGRATE is interrupted, its copies stay at the target. The owner redirects clients there once
 * it no longer has the key, so a copy would undo an acknowledged deletion or expiry. Writes to a
 * key therefore wait while MIGRATE sends it. If MIGRATE gets no answer, its slot is in doubt. So is
 * each migrating slot after a start or a promotion: nobody knows which keys were in transit.
 *
 * Writes to the owner's keys of such a slot wait until its agent has migrated those keys that the
 * target has too (sentinel/node/slots/in_doubt_slots.h). The agent sends:
 *
 *     KVSTASH IN-DOUBT              a slot and a stamp for each slot in doubt that has keys here
 *     KVSTASH IMPORTED slot cursor  to the target: a scan of the slot, which replies as SCAN does
 *     KVSTASH IN-DOUBT slot stamp   1: the doubt has ended. 0: another MIGRATE has failed since
 *
 * Process: workers; the master at an upgrade. Locks: the slot's shard, for the scan. Crash: a slot
 * may stay in doubt.
 */
#ifndef KVSTASH_CLUSTER_IN_DOUBT_H
#define KVSTASH_CLUSTER_IN_DOUBT_H

#include "replication/cluster/cluster.h"

command_fn cmd_kvstash_in_doubt, cmd_kvstash_imported;

/* Call this before `new` becomes the current map. old: the current one, or NULL. */
void in_doubt_note_map(
    struct control_sh *c, const struct cluster_map_sh *old, const struct cluster_map_sh *new);
/* The target may have a copy of the key at this position. Call it before the key's departure
 * ends. */
void in_doubt_note_key(const struct engine *e, uint64_t position);

/* Must this RESTORE-ASKING fail? MIGRATE resets its connection when it gives up. A source that
 * hangs cannot do that, so its failover ends the copies of all older connections. The key may have
 * come on another connection since, and clients may have changed it. Needs the key's lock. */
bool in_doubt_is_late_copy(const struct cmd *c);

enum in_doubt_write {
    IN_DOUBT_RUNS,
    IN_DOUBT_WAITS,
    IN_DOUBT_FAILS, /* the latest doubt is older than SLOT_HANDOVER_MS */
};
/* Decides about a write to keys that this node has in an open slot. Needs their locks. departs:
 * MIGRATE is sending one of them. */
enum in_doubt_write in_doubt_judge(const struct engine *e, unsigned slot, bool departs);

#endif
