/* replica_links.h - a primary's view of the replicas that get its stream.
 *
 * Process: any. Locks, clocks, sockets and files: none.
 */
#ifndef KVSTASH_TOPOLOGY_REPLICA_LINKS_H
#define KVSTASH_TOPOLOGY_REPLICA_LINKS_H

#include "lib/topology/votes_address.h"

#define REPLICA_LINKS_MOST 64u

/* A server's quorum-members. */
struct desired_members {
    int64_t since_ms; /* when they last changed, by its wall clock; 0: never */
    char text[MEMBER_LIST_TEXT];
};

/* Pointers are borrowed from the connection. */
struct replica_link {
    const char *host; /* as announced */
    uint32_t port;
    unsigned member;                       /* its place in the list in force, from 1 on; 0: none */
    uint64_t acked;                        /* offset; 0: none yet */
    int64_t heard_ms;                      /* when it last sent something */
    const struct desired_members *desired; /* with the text "" until it has sent one */
    uint64_t group_id;                     /* as it has stated; 0: none */
    unsigned reaches;                      /* members, as reported for a handover: bits */
    int64_t reported_ms;                   /* when that report came; 0: never */
    bool votes;                            /* it knows tokens */
    bool declines;                         /* its priority is 0 */
};

struct replica_links {
    unsigned n;
    struct replica_link link[REPLICA_LINKS_MOST];
};

/* Does this replica vote, and acknowledge the stream now? */
bool replica_links_is_active(const struct replica_link *link, int64_t now_ms);
/* The offset that `others` members have acknowledged, as lease_rules_confirmed returns it. */
uint64_t replica_links_confirmed(const struct replica_links *all, unsigned others);
/* The offset that all n servers have acknowledged; 0: one is missing; UINT64_MAX: n is 0. */
uint64_t replica_links_confirmed_by(
    const struct replica_links *all, const struct replica_role at[], unsigned n);

#endif
