/* membership.h - which servers of a group vote, and how that list changes.
 *
 * quorum-members is a server's wish. The list in force is the leader's: each follower stores it
 * before it acknowledges anything. The leader adds or removes one member at a time until the list
 * is the newest wish, so the majorities of two consecutive lists always share a member. A candidate
 * stands with the newest list that a voter has, and the winner gives that list its token. Lists are
 * ordered as in MongoDB's reconfiguration without a log.
 *
 * Sets of servers are bits of an unsigned. Process: any. Locks, clocks, sockets and files: none.
 */
#ifndef KVSTASH_TOPOLOGY_MEMBERSHIP_H
#define KVSTASH_TOPOLOGY_MEMBERSHIP_H

#include <stdbool.h>
#include <stdint.h>

struct membership_version {
    uint64_t token; /* of the leader that made the list; 0: no leader has, and the wish counts */
    uint64_t step;  /* that leader counts its lists from 1 on; see also MEMBERSHIP_GROWS */
};

/* A bit of `step`: the next list may have a new member. All members that stay store this first. So
 * one that misses the next list knows that its own may be outdated, even if the others then lose
 * their disks. The leader sets and clears the bit by adding it, so versions keep their order, also
 * for servers up to 0.6.0. */
#define MEMBERSHIP_GROWS (UINT64_C(1) << 32)

bool membership_is_newer(struct membership_version a, struct membership_version b);

/* Do two lists of these sizes, with so many members in common, belong to one group? */
bool membership_is_related(unsigned size_a, unsigned size_b, unsigned common);

/* ---- the leader ---- */

/* Does a follower's wish replace the newest one so far? A wish has the time at which its server's
 * quorum-members last changed, or 0 if they never did. is_member: of the list in force; a server
 * that was removed, and still has its old file, must not add itself again. */
bool membership_wish_wins(bool is_member, int64_t since_ms, int64_t newest_ms);

/* The next list, or `in_force` if the leader has to wait. caught_up: the leader, and the followers
 * that have stored `in_force` and have acknowledged all that was written before it. most: the size
 * of the largest list. */
unsigned membership_next(unsigned in_force, unsigned wish, unsigned caught_up, unsigned most);

/* A primary that hands over repeats a request in its stream. This one asks each replica which
 * members it reaches. MEMBERSHIP_PROBE + n also tells member n, counted from 1, to lead. */
#define MEMBERSHIP_PROBE 1u
/* Those of `staying` that could serve without the primary: they reach their own address, and a
 * quorum of `staying` in both directions. reaches[i]: the members that member i reaches. */
unsigned membership_successors(unsigned staying, const unsigned reaches[], unsigned quorum);

/* ---- a candidate ---- */

/* How the list of a server that has answered compares with the candidate's. */
struct membership_voter {
    bool same_list; /* it is the one with which the candidate stands */
    bool same_wish; /* it is the candidate's wish */
    bool related;   /* membership_is_related, and write-quorum is the same */
    bool in_force;  /* a leader gave it; else the server is new, empty or of an earlier version */
};

enum membership_vote {
    MEMBERSHIP_NO_VOTE,
    MEMBERSHIP_VOTE_IF_ALL, /* it may have forgotten a newer list: all members have to hold */
    MEMBERSHIP_VOTE,
};
enum membership_vote membership_vote(const struct membership_voter *v);

/* May a candidate stand with its wish instead of a list of this size? moved: so many members of
 * that list hold for it at addresses that the list does not have. The old addresses then have no
 * majority any more. */
bool membership_has_moved(unsigned size, unsigned moved);

#endif
