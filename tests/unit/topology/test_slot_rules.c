/* test_slot_rules.c - the rules of clusters: who gets a slot, and which servers may lead.
 * tests/play/test_slots has them all together, while nodes die. */
#include <criterion/criterion.h>

#include "lib/topology/address_reuse.h"
#include "lib/topology/slot_rules.h"

Test(slot_rules, a_master_lets_no_slot_with_keys_go)
{
    cr_assert(!slot_must_drain(0));
    cr_assert(slot_must_drain(1));
}

Test(slot_rules, a_new_master_strikes_before_its_first_map)
{
    cr_assert(slot_must_fence(true, false));
    cr_assert(!slot_must_fence(true, true));
    cr_assert(!slot_must_fence(false, false));
    cr_assert(!slot_must_fence(false, true));
}

Test(slot_rules, a_server_that_leads_again_needs_a_new_map)
{
    cr_assert(slot_map_counts(7, 7));
    cr_assert(slot_map_counts(8, 7)); /* another replica came since */
    cr_assert(!slot_map_counts(5, 7));
}

Test(slot_rules, a_consent_counts_for_a_moment_and_for_who_gave_it)
{
    const struct slot_consent good = {.same_owner = true, .same_primary = true, .age_ms = 100};
    struct slot_consent c = good;
    cr_assert(slot_consent_counts(&c));
    c.same_primary = false; /* a replica leads, which still serves the slot */
    cr_assert(!slot_consent_counts(&c));
    c = good;
    c.same_owner = false;
    cr_assert(!slot_consent_counts(&c));
    c = good;
    c.struck = true; /* the owner's agent was restarted, and knows nothing of it */
    cr_assert(!slot_consent_counts(&c));
    c = good;
    c.age_ms = SLOT_CONSENT_MS + 1;
    cr_assert(!slot_consent_counts(&c));
}

/* ---- replicas -------------------------------------------------------------------------------- */

Test(replica_rules, a_server_without_its_node_s_agent_is_a_stranger)
{
    struct address_reuse_facts s = {
        .is_known = true, .began_ms = 50000, .agent_seen_ms = 49000, .late_ms = 2000};
    cr_assert(address_reuse_detected(&s));
    s.agent_seen_ms = 53000;
    cr_assert(!address_reuse_detected(&s));
    s.agent_seen_ms = 0;
    cr_assert(address_reuse_detected(&s));
    s.knows_primary = true;
    cr_assert(!address_reuse_detected(&s));
}
