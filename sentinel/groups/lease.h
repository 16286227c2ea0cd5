/* lease.h - a leader that may answer clients only for a while: kv-stash servers without
 * quorum-members.
 *
 * The servers obey tokens (KVSTASH ROLE): each change of leaders has a higher one, and who has
 * promised one follows no order with a lower one any more. The leader answers clients only as long as
 * it has a lease (KVSTASH LEASE). So two never answer at once, though followers copy late.
 *
 *     renewal     a sentinel reads the leader's clock, writes the group's key beat/NAME, provided that
 *                 the group's record is as it was, and then extends the lease from that clock value on.
 *                 It lasts 0.8 of down-after-milliseconds
 *     failover    once the record says that the leader is changed, nobody renews. All servers are told
 *                 to hold for the new token. If the old leader does not answer, its lease is over when
 *                 the beat has not changed for all of down-after; clocks may differ by a fifth in speed.
 *                 Sentinels may have different down-afters: the beat tells how long leases last
 *     others      while all servers that may lead next acknowledge the leader's stream, its lease goes
 *                 on by itself: the engine may pause. The record has them; a new one is told to the
 *                 leader, under a new token, before it may lead; one that is gone for long may lead no
 *                 more, before the leader hears that. The leader gets a new token together with
 *                 a lease, without which it would answer nobody
 *
 * Until a group has its first lease its leader is replaced as redis-sentinel does it.
 *
 * A redis-server may follow in such a group, and never leads it. If one leads when the sentinels
 * begin, the group has no leases until a kv-stash server leads; nor has it any while all followers are
 * redis-servers, so that one of them can lead.
 *
 * Process: sentinel. Source: the models of leases and promises that were searched for two leaders.
 */
#ifndef KVSTASH_SENTINEL_LEASE_H
#define KVSTASH_SENTINEL_LEASE_H

#include "sentinel/etcd/store.h"
#include "sentinel/sentinel.h"

/* Each turn: takes groups over, and renews leases. */
void lease_turn(struct sentinel *s);
/* Renews the leader's lease, if that is due: a new leader's as soon as it leads. */
void lease_renew(struct group *g);
/* An answer has this item for the key beat/NAME. */
void lease_take_renewal(struct group *g, const struct store_answer *a, const struct store_item *item);

/* Has this engine given the group a lease, and a follower heard the leader's token since? */
bool lease_has_begun(const struct group *g);

#endif
