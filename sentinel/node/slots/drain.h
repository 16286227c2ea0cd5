/* drain.h - before a slot leaves this node, the keys that it still has there go to the new master.
 *
 * Mostly it has none: who moves a slot key by key gives it away when it is empty. But `redis-cli
 * --cluster fix` gives a slot whose move was broken off to the node with the most keys. If the
 * others were left here, clients of the new master would not see them, and would write them anew.
 *
 * The slot is marked as migrating, so clients of keys that have gone are sent to the new master,
 * which takes them by a mark of its own. A key that both nodes have was being copied when a move
 * broke off. It was served here since, so this node's value replaces the other one.
 *
 *     1. the mark, unless it is there; the own server knows it
 *     2. over a connection of their own, CLUSTER GETKEYSINSLOT and MIGRATE, until none is left
 *
 * Process: sentinel, as a cluster's node. Crash: the marks stay, and so do the keys, each at one
 * node.
 * Fails: told to who wanted the slot, which stays.
 */
#ifndef KVSTASH_SENTINEL_DRAIN_H
#define KVSTASH_SENTINEL_DRAIN_H

#include "sentinel/node/tasks/agent_request.h"

void drain_open(struct sentinel *s);
void drain_close(struct sentinel *s);
/* To be called until it is done, or refused: *why. One slot at a time: others wait. knows_tls:
 * the own server's MIGRATE does; that of 6b70a199 does not. */
enum request_result drain_slot(
    struct sentinel *s, int slot, const char *to, bool knows_tls, const char **why);

#endif
