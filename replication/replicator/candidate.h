/* candidate.h - this server asks the other members of its group whether it may lead.
 *
 * topology/elector.h decides each step; here are the connections to the members, and the words for the
 * log.
 *
 * Process: replicator. Locks: none. Crash: the successor begins again.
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
    CANDIDATE_RUNS,   /* it wants to be called again soon */
    CANDIDATE_WINS,   /* it may lead with the token that it has promised last */
    CANDIDATE_FINDS,  /* another member leads, which this server is to follow: candidate_leader */
    CANDIDATE_LEAVES, /* its leader is overdue, and it could win: it is to follow nobody */
};
/* Each turn, as long as this server is to lead, and does not. order: the number of the order to lead,
 * for which others that lead are to stop; 0: there is none. With r->looks it only asks who leads. */
enum candidate_result candidate_turn(struct candidate *c, uint64_t order);
struct replica_role candidate_primary(const struct candidate *c);
/* Should this server ask the members who leads (elector_looks)? */
bool candidate_looks(struct candidate *c);
/* It has voted for another candidate. ordered: that one was told to lead. */
void candidate_vote(struct candidate *c, bool ordered);
/* The primary hands over, and its stream has brought this request (MEMBERSHIP_PROBE). */
void candidate_hear_handover(struct candidate *c, uint64_t request);
/* It is not to lead any more, or does now. */
void candidate_end(struct candidate *c);

#endif
