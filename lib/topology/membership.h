/* membership.h - the rules for which servers of a group vote, and for changing that list.
 *
 * A server's quorum-members is only the `desired` list. The primary sets the list in force,
 * and each replica stores it before it acknowledges anything. The primary adds or removes one
 * member at a time until the list equals the newest quorum-members, so the majorities of two
 * consecutive lists always share a member. A candidate uses the newest list that a voter has, and
 * the winner gives that list its token. Lists are ordered as in MongoDB's logless reconfiguration.
 *
 * Sets of servers are bits of an unsigned. Process: any. Locks, clocks, sockets and files: none.
 */
#ifndef KVSTASH_TOPOLOGY_MEMBERSHIP_H
#define KVSTASH_TOPOLOGY_MEMBERSHIP_H

#include <stdbool.h>
#include <stdint.h>

struct membership_version {
    uint64_t token; /* of the primary that made the list; 0: none, so quorum-members counts */
    uint64_t step;  /* that primary numbers its lists from 1; see also MEMBERSHIP_GROWS */
};

/* A bit of `step`: the next list may have a new member. All members that stay store this first. So
 * one that misses the next list knows that its own may be outdated, even if the others then lose
 * their disks. The primary sets and clears the bit by adding it, so versions keep their order. */
#define MEMBERSHIP_GROWS (UINT64_C(1) << 32)

bool membership_is_newer(struct membership_version a, struct membership_version b);

/* Do two lists of these sizes, with so many members in common, belong to one group? */
bool membership_is_related(unsigned size_a, unsigned size_b, unsigned common);

/* ---- the primary ---- */

/* Does a replica's quorum-members replace the newest one so far? Each has the time of its last
 * change, or 0 if it never changed. is_member: the replica is in the list in force; a server that
 * was removed, and still has its old file, must not add itself again. */
bool membership_desired_wins(bool is_member, int64_t since_ms, int64_t newest_ms);

/* The next list, or `in_force` if the primary has to wait. caught_up: the primary, and the replicas
 * that have stored `in_force` and have acknowledged all that was written before it. most: the
 * maximum size of a list. */
unsigned membership_next(unsigned in_force, unsigned desired, unsigned caught_up, unsigned most);

/* A primary that hands over repeats a request in its stream. This one asks each replica which
 * members it reaches. MEMBERSHIP_PROBE + n also orders member n, counted from 1, to take over. */
#define MEMBERSHIP_PROBE 1u
/* Those of `staying` that could serve without the primary: they reach their own address, and a
 * quorum of `staying` in both directions. reaches[i]: the members that member i reaches. */
unsigned membership_successors(unsigned staying, const unsigned reaches[], unsigned quorum);

/* ---- a candidate ---- */

/* How the list of a server that has answered compares with the candidate's. */
struct membership_voter {
    bool same_list;    /* it is the one with which the candidate stands */
    bool same_desired; /* it is the candidate's quorum-members */
    bool related;      /* membership_is_related, and write-quorum is the same */
    bool in_force;     /* a primary sent it; else the server is new or empty */
};

enum membership_vote {
    MEMBERSHIP_NO_VOTE,
    MEMBERSHIP_VOTE_IF_ALL, /* it may have lost a newer list: all members must vote */
    MEMBERSHIP_VOTE,
};
enum membership_vote membership_vote(const struct membership_voter *v);

/* May a candidate use its quorum-members instead of a list of this size? moved: this many members
 * of that list vote for it at addresses that are not in the list. The old addresses then have no
 * majority any more. */
bool membership_has_moved(unsigned size, unsigned moved);

#endif
