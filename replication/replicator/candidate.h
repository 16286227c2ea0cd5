/* candidate.h - runs this server's election: asks the other members of its group to vote for it as
 * primary. It also asks them who the primary is, if this server has lost it.
 *
 * topology/elector.h decides each step. This module has the connections to the members and the log
 * messages.
 *
 * Process: replicator. Locks: none. Crash: the next replicator starts the election again.
 */
#ifndef KVSTASH_REPLICATOR_CANDIDATE_H
#define KVSTASH_REPLICATOR_CANDIDATE_H

#include <stdbool.h>
#include <stdint.h>

#include "replication/replica/votes.h"

struct candidate;
struct replicator;

#define CANDIDATE_WHY VOTES_WHY

/* NULL: no private memory. */
struct candidate *candidate_open(struct replicator *r);
void candidate_close(struct candidate *c);

enum candidate_result {
    CANDIDATE_RESTS,  /* nothing to do for now */
    CANDIDATE_RUNS,   /* call again soon */
    CANDIDATE_WINS,   /* it may become primary, with the token that it promised last */
    CANDIDATE_FINDS,  /* it must replicate from another member: candidate_primary */
    CANDIDATE_LEAVES, /* its primary is silent and it could win: it must leave that primary */
};
/* Takes the next step. Call it in each loop turn while this server should be the primary and is
 * not. order: the number of the promotion order, for which another primary must step down; 0: none.
 * With r->looks it only asks who the primary is. */
enum candidate_result candidate_turn(struct candidate *c, uint64_t order);
struct replica_role candidate_primary(const struct candidate *c);
/* Should this server ask the members who the primary is (elector_looks)? */
bool candidate_looks(struct candidate *c);
/* Notes that this server has voted for another candidate. ordered: that one has a promotion
 * order. */
void candidate_vote(struct candidate *c, bool ordered);
/* The primary hands over, and its stream has brought this request (MEMBERSHIP_PROBE). */
void candidate_hear_handover(struct candidate *c, uint64_t request);
/* Ends the election: this server is no longer a candidate, or has become the primary. */
void candidate_end(struct candidate *c);

#endif
