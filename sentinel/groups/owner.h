/* owner.h - ensures that only one etcd cluster manages a group of kv-stash servers.
 *
 * Two etcd clusters can arise: sentinels that could not reach each other founded one each, or their
 * files name different ones. Tokens cannot prevent two primaries then, because each etcd issues its
 * own. So each etcd has an identity, a text that the first sentinel writes into it, and each server
 * stores the identity of its owner (KVSTASH ENGINE, a compare-and-set).
 *
 * Claim: a sentinel claims the primary before that gets a token or a lease, and then the replicas.
 * If the primary is dead, it claims the replicas one by one in address order, so the etcd that gets
 * the first gets all.
 *
 * Compare: a sentinel changes nothing in a group whose primary has another identity, and promotes
 * only servers that have its own. They report it with their promise.
 *
 * Switch: a sentinel whose etcd owns no group leaves it for one that does (etcd_cluster.c). If the
 * old etcd has no majority without this sentinel's member, its servers pass to the new one. So does
 * a server that replicates a primary of the new etcd.
 *
 * Loss: stored_group.h detects when an etcd is gone for good. Otherwise it may only be unreachable,
 * and an administrator must decide: KVSTASH ROLE token free.
 *
 * Servers without KVSTASH have no owner, and the sentinel manages them as redis-sentinel does.
 *
 * Process: sentinel. Fails: logged; the group keeps its primary meanwhile.
 */
#ifndef KVSTASH_SENTINEL_OWNER_H
#define KVSTASH_SENTINEL_OWNER_H

#include "sentinel/sentinel.h"

/* Each turn: reads or creates etcd's identity, and claims groups for it. */
void owner_turn(struct sentinel *s);
/* Call it when etcd was replaced or, if `same`, has lost data. */
void owner_restart(struct sentinel *s, bool same);
/* This sentinel leaves its etcd. ends: that etcd becomes unusable. */
void owner_leave(struct sentinel *s, bool ends);

/* May this sentinel run failovers and grant leases for the group? */
bool owner_allows(const struct group *g);
/* Does the server belong to this sentinel's etcd? */
bool owner_has(const struct member *m);
/* Returns a server that keeps this sentinel from managing the group, because it belongs to another
 * etcd. NULL: there is none. */
const struct member *owner_rival(const struct group *g);
/* Releases the server from this etcd. */
void owner_free(struct member *m);

#endif
