/* slot_rules.h - decides when a cluster slot may get a new owner.
 *
 * The cluster map in etcd names each slot's owner, and a new owner serves a slot as soon as the map
 * names it. Before that the old owner consents, on request or by offering the slot: its server
 * makes the slot's clients wait, and has none of its keys.
 *
 * A consent is void as soon as another primary may serve the slot by an older map: when the
 * consenting shard has another primary, or the map's fencing counter has risen. A primary raises
 * that counter before it serves released slots again, and before it uses its first map as a
 * primary.
 *
 * Process: any. Locks, clocks, sockets and files: none.
 */
#ifndef KVSTASH_TOPOLOGY_SLOT_RULES_H
#define KVSTASH_TOPOLOGY_SLOT_RULES_H

#include <stdbool.h>
#include <stdint.h>

#define SLOT_CONSENT_MS 3000  /* the new owner must update the map within this time */
#define SLOT_HANDOVER_MS 5000 /* clients wait so long for a slot that is being handed over */

struct slot_consent {
    bool same_owner,
        /* the shard that was asked still owns the slot, and has had no other primary */
        same_primary;
    bool struck; /* the fencing counter has risen since the consent */
    int64_t age_ms;
};

bool slot_consent_counts(const struct slot_consent *c);

/* The owner must release a slot, and still has this many of its keys. Must they move first? */
bool slot_must_drain(int64_t keys);
/* Must a node raise the fencing counter before its server gets the next map? is_primary: it is its
 * shard's primary. was_primary: it was when its server got the last map. */
bool slot_must_fence(bool is_primary, bool was_primary);
/* May a server use the map that its agent sends? began: the token of the server's promotion. known:
 * the last token that the agent knew. If that is older, the agent may have hung while another
 * primary released slots. */
bool slot_map_counts(uint64_t known, uint64_t began);

#endif
