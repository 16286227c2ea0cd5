/* drain.h - migrates a slot's remaining keys to the new owner before this node gives the slot up.
 *
 * Usually there are none, because resharding tools reassign a slot when it is empty. But `redis-cli
 * --cluster fix` gives a slot whose migration was interrupted to the node with the most keys. If
 * the other keys stayed here, clients of the new owner would miss them, and would create them
 * again.
 *
 * The slot is marked as migrating, so requests for keys that have left go to the target, which
 * accepts them by its IMPORTING mark. A key on both nodes was being copied when a migration was
 * interrupted. This node has served it since, so its value replaces the target's.
 *
 *     1. mark the slot if necessary, and wait until this shard's servers have the mark
 *     2. on a separate connection, send CLUSTER GETKEYSINSLOT and MIGRATE until no key is left
 *
 * Process: sentinel, as a cluster's node. Crash: the marks stay, and so do the keys, each at one
 * node. Fails: the requester gets the error, and the slot stays.
 */
#ifndef KVSTASH_SENTINEL_DRAIN_H
#define KVSTASH_SENTINEL_DRAIN_H

#include "sentinel/node/tasks/agent_request.h"
#include "sentinel/peer.h"

void drain_open(struct sentinel *s);
void drain_close(struct sentinel *s);
/* Call this until it is done, or refused with *why. It drains one slot at a time, and others
 * wait. */
enum request_result drain_slot(struct sentinel *s, int slot, const char *to, const char **why);

/* One MIGRATE with REPLACE. All fields are borrowed for the call. */
struct drain_migrate {
    const struct stored_node *to;
    const struct resp_value *keys; /* an array of names */
    const char *timeout_ms;
};
/* Sends it to this node's server over `own`. */
void drain_send_migrate(const struct sentinel *s, struct peer *own, peer_answer *answer, void *arg,
    const struct drain_migrate *m);

#endif
