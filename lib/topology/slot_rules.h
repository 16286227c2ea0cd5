/* slot_rules.h - when may a slot get a new master?
 *
 * The engine's map names each slot's owner, and a new master serves a slot as soon as it is named
 * there. Before that the old one consents, because it is asked or offers the slot: its server has clients
 * of the slot wait, and no key of it.
 *
 * A consent is void as soon as another master may serve the slot by an older map: when somebody else
 * leads the group that gave it, or a master has struck. A master strikes (it raises a number in the
 * map) before it serves slots again that it had let go, and before the first map by which it leads. One
 * of an earlier version does not do the latter.
 *
 * Process: any. Locks, clocks, sockets and files: none.
 */
#ifndef KVSTASH_TOPOLOGY_SLOT_RULES_H
#define KVSTASH_TOPOLOGY_SLOT_RULES_H

#include <stdbool.h>
#include <stdint.h>

#define SLOT_CONSENT_MS 3000 /* the new owner enters itself within that time */

struct slot_consent {
    bool same_owner,
        same_primary; /* the slot's group is the one that was asked, and nobody else has led it since */
    bool struck;     /* somebody has changed the map since so that earlier consents are void */
    int64_t age_ms;
};

bool slot_consent_counts(const struct slot_consent *c);

/* So many keys are still at the owner, which is to let the slot go: do they go first? */
bool slot_must_drain(int64_t keys);
/* A node leads its group, or does not, and did when its server got the last map: has it to strike
 * before the next one? */
bool slot_must_fence(bool leads, bool led);
/* A server began to lead under this token, and its agent tells a map with the last token that it knew: does it serve
 * by that map? Else the agent may have hung while another server led, which let slots go. */
bool slot_map_counts(uint64_t known, uint64_t began);

#endif
