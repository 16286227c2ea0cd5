/* lease_state.h - begins a primary's term, and renews the lease under which it serves clients.
 *
 * A server that has acknowledged a byte was still a replica when that byte was written. So the
 * primary notes the length of its stream over time, and the lease counts from the last note at
 * which the stream was shorter than the confirmed offset. Under sentinels (`managed`)
 * acknowledgements only extend a lease that a sentinel has granted. lease_rules.h has the
 * arithmetic.
 *
 * Process: the replicator; workers grant a sentinel's lease. Locks, clocks, sockets: none. Crash:
 * struct lease_state may be lost; new acknowledgements then extend the lease.
 */
#ifndef KVSTASH_TOPOLOGY_LEASE_STATE_H
#define KVSTASH_TOPOLOGY_LEASE_STATE_H

#include "lib/topology/votes_state.h"

#define LEASE_STATE_NOTES 128u

/* The initial state is all zeros. */
struct lease_state {
    struct {
        int64_t ns;
        uint64_t end;
    } note[LEASE_STATE_NOTES];
    unsigned next;
    int64_t served_ns; /* the server last had a lease, or needed none */
};

static inline bool
lease_state_lasts(const struct votes_sh *v, int64_t now_ns)
{
    return now_ns < atomic_load(&v->lease_ns);
}

/* The server becomes the primary with the token that it has promised. It has no lease yet. */
void lease_state_begin(const struct votes_store *s);
/* The stream ends at `end`, which was read after now_ns. False: the last note is recent enough. */
bool lease_state_note(struct lease_state *l, int64_t now_ns, uint64_t end);
/* Enough replicas have acknowledged `confirmed`. had_ns: lease_ns, read before the caller looked
 * which replicas count, because a sentinel may name others meanwhile. True: the lease is longer. */
bool lease_state_renew(const struct lease_state *l, const struct votes_store *s, int64_t had_ns,
    uint64_t confirmed, bool managed, int64_t now_ns);
/* Call it regularly. Has this primary had no lease for so long that it should look for another? */
bool lease_state_lacks_majority(struct lease_state *l, const struct votes_sh *v, int64_t now_ns);

/* ---- under sentinels ---- */

/* As lease_state_begin, but the data keep their token until lease_state_own_data. If etcd never
 * records this promotion, they then do not outrank newer data of the former primary. */
void lease_state_begin_unrecorded(const struct votes_store *s);
/* Call it regularly. True: the first lease has come, and the data have just got its token. */
bool lease_state_own_data(const struct votes_store *s);

enum lease_grant { LEASE_GRANTED, LEASE_NOT_PRIMARY, LEASE_LATE };
/* Would the server take this lease? Changes nothing. */
enum lease_grant lease_state_check(
    const struct votes_sh *v, uint64_t token, int64_t until_ns, int64_t now_ns);
/* Takes it. lease_ns always changes, so that a concurrent lease_state_renew fails. */
enum lease_grant lease_state_grant(
    struct votes_sh *v, uint64_t token, int64_t until_ns, int64_t now_ns);
/* True: the lease has ended for good, and the primary must step down. */
bool lease_state_expire(struct votes_sh *v, int64_t now_ns);

#endif
