/* lease_rules.h - until when a leader may answer clients.
 *
 * A leader answers only while it has a lease. Two sources prolong it:
 *
 *     quorum-members     members acknowledge the stream. A member that has acknowledged a byte still
 *                        followed when the leader wrote that byte, and holds for no other leader for
 *                        lease_rules_promise from then on
 *     under sentinels    a sentinel writes the renewal into its store, and then tells the leader. Once
 *                        such a lease is over it never goes on: another server may lead by then
 *
 * Each time comes from the clock of the server that compares it. Clocks may differ by a fifth in speed.
 * The unit is the caller's, the same for all arguments. Process: any. Locks: none.
 */
#ifndef KVSTASH_TOPOLOGY_LEASE_RULES_H
#define KVSTASH_TOPOLOGY_LEASE_RULES_H

#include <stdbool.h>
#include <stdint.h>

/* So long a member that has acknowledged something holds for its leader, whose lease lasts so long. */
int64_t lease_rules_promise(int64_t lasts);

/* So many others must have what a leader tells clients. listed: it is in its own list of members; somebody may
 * take out the server that leads. */
unsigned lease_rules_others(unsigned quorum, bool listed);

/* What so many members other than the leader have: the largest offset that stands there so often, or a
 * larger one does. acked: of each member; 0: nothing. Returns 0 if there are too few, and UINT64_MAX if
 * nobody else has to have anything. */
uint64_t lease_rules_confirmed(const uint64_t acked[], unsigned n, unsigned others);

/* The end of a lease. since: enough members followed then; 0: that is not known. had: its end so far; 0 or
 * below: it has none. for_good: a lease that is over stays so. */
int64_t lease_rules_end(int64_t had, int64_t since, int64_t lasts, int64_t now, bool for_good);

/* Does a member that holds for `promised` follow a leader with this token? */
bool lease_rules_may_replicate(uint64_t promised, uint64_t token);

/* Does its following prolong the lease? forgets: the member has lost its promises, and made none since, so it
 * may have held for a newer leader. answers: the leader has a lease without it. */
bool lease_rules_counts(bool forgets, bool answers);

/* Does a member say that its leader lives, which has said nothing for so long? Then nobody stands for election
 * without an order. copies: it gets a full copy, and the leader may be making that yet. */
bool lease_rules_is_alive(bool copies, int64_t silent_ms);

#endif
