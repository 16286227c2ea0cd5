/* lease_rules.h - computes a primary's lease: the time until which it may serve clients.
 *
 * Two sources extend a lease:
 *
 *     quorum-members     Members acknowledge the stream. A member that has acknowledged a byte was
 *                        still a replica when the primary wrote it. Its vote lets no other primary
 *                        begin for lease_rules_promise from then on.
 *     under sentinels    A sentinel writes the renewal to etcd, and then sends it to the primary.
 *                        An expired lease is never renewed: there may be another primary by then.
 *
 * Each time comes from the clock of the server that compares it. Clocks may differ by a fifth in
 * speed. The caller chooses the unit, the same for all arguments. Process: any. Locks: none.
 */
#ifndef KVSTASH_TOPOLOGY_LEASE_RULES_H
#define KVSTASH_TOPOLOGY_LEASE_RULES_H

#include <stdbool.h>
#include <stdint.h>

/* How long an acknowledgement binds a member to its primary, if a lease has the length `lasts`. */
int64_t lease_rules_promise(int64_t lasts);

/* The number of other members that must have a write before the primary replies. listed: the
 * primary is in its own member list; an operator may have removed it. */
unsigned lease_rules_others(unsigned quorum, bool listed);

/* The highest offset that at least `others` replicas have acknowledged. acked: one offset for each
 * member; 0: none. Returns 0 if there are too few, and UINT64_MAX if `others` is 0. */
uint64_t lease_rules_confirmed(const uint64_t acked[], unsigned n, unsigned others);

/* Returns the new end of a lease. since: enough members were replicas at that time; 0: not known.
 * had: its end so far; 0 or below: there is no lease. for_good: an expired lease stays expired. */
int64_t lease_rules_end(int64_t had, int64_t since, int64_t lasts, int64_t now, bool for_good);

/* May a member that has promised the token `promised` replicate a primary with this token? */
bool lease_rules_may_replicate(uint64_t promised, uint64_t token);

/* May this member's acknowledgements extend the lease? forgets: it has lost its promises, and made
 * none since, so it may have voted for a newer primary. answers: the primary has a lease without
 * it. */
bool lease_rules_counts(bool forgets, bool answers);

/* Does a member report its primary as alive after this much silence? If so, no server stands for
 * election without an order. copies: it is in a full sync, and the primary may still be writing the
 * snapshot. */
bool lease_rules_is_alive(bool copies, int64_t silent_ms);

#endif
