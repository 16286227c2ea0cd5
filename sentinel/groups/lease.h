/* lease.h - grants and renews the lease without which a primary may not serve clients, for kv-stash
 * servers without quorum-members.
 *
 * Role commands (KVSTASH ROLE) carry a token. Each failover has a higher one, and a server that has
 * promised a token rejects commands with a lower one. The primary serves clients only while it has
 * a lease (KVSTASH LEASE). So two primaries never serve at once, although replication is
 * asynchronous.
 *
 * Renewal: a sentinel reads the primary's clock, writes the key beat/NAME if the group's record is
 * unchanged, and then extends the lease from that clock value. A lease lasts 0.8 of
 * down-after-milliseconds.
 *
 * Failover: once the record shows a failover, no sentinel renews. The sentinel asks all servers to
 * promise the new token. If the old primary does not answer, its lease has expired when beat/NAME
 * has not changed for all of down-after-milliseconds; clock rates may differ by a fifth. Sentinels
 * may differ in that setting, so the key states how long leases last.
 *
 * Successors: while all servers that may be promoted acknowledge the primary's stream, it extends
 * its own lease, and so survives an etcd outage. The record lists them. The primary learns of a new
 * one, under a new token, before that may be promoted. One that is down for long ceases to be a
 * successor before the primary learns that. The primary gets a new token together with a lease, or
 * it would stop serving.
 *
 * Until its first lease, a group fails over as with redis-sentinel.
 *
 * A redis-server may be a replica in such a group, but is never promoted. If one is the primary
 * when the sentinels start, the group has no leases until a kv-stash server is the primary. Nor
 * does it have leases while all replicas are redis-servers, so that one of them can be promoted.
 *
 * Process: sentinel. Source: models of leases and promises, checked for two primaries at once.
 */
#ifndef KVSTASH_SENTINEL_LEASE_H
#define KVSTASH_SENTINEL_LEASE_H

#include "sentinel/etcd/store.h"
#include "sentinel/sentinel.h"

/* Each turn: polls the servers' states, updates the successors, and renews leases. */
void lease_turn(struct sentinel *s);
/* Renews the primary's lease if that is due, as it is right after a promotion. */
void lease_renew(struct group *g);
/* Stores the value of the key beat/NAME from a reply of etcd. */
void lease_take_renewal(
    struct group *g, const struct store_answer *a, const struct store_item *item);

/* Has this etcd given the group a lease, and has a replica received the primary's token since? */
bool lease_has_begun(const struct group *g);

#endif
