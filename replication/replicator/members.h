/* members.h - the list of voting members in force, and the leader's steps towards quorum-members.
 *
 * topology/list_change.h decides. The leader tells its list when a link begins (terms.h), so
 * all links begin anew when the list changes. Followers tell their wishes over the link.
 *
 * Process: replicator. Locks: CONFIG. Crash: kvstash.token gets a list before the region does, and
 * the successor reads it there.
 */
#ifndef KVSTASH_REPLICATOR_MEMBERS_H
#define KVSTASH_REPLICATOR_MEMBERS_H

#include "replication/replica/votes.h"
#include "lib/topology/replica_links.h"

struct replicator;

struct members {
    uint64_t config; /* generation of the parameters that was seen last, plus 1; 0: none */
    struct members_wish wish;
    struct member_list list; /* as votes_list tells it */
    uint64_t group;          /* votes_group of that list */
    uint64_t since;          /* the stream ended here when the list came into force */
    int64_t waits_ms;        /* since when a leader's list is not the newest wish; 0: it is */
    bool told;               /* the log says what it waits for */
};

/* After hold_open. */
void members_open(struct replicator *r);
/* Ten times a second: looks at the parameters; a leader takes the next step if it can. */
void members_watch(struct replicator *r);
/* The list is in force from now on, and the disk has it. False: it cannot be stored. */
bool members_adopt(struct replicator *r, const struct member_list *list);
/* The place of the server with this address in the list, from 1 on; 0: it has none, or a name is
 * still being looked up. A server is found by its name as well as by its address. */
unsigned members_find(struct replicator *r, const char *host, uint32_t port);

#endif
