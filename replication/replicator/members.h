/* members.h - maintains the current list of voting members, which the primary changes step by step
 * to match quorum-members.
 *
 * topology/list_change.h decides. The primary sends its list in the handshake (primary_check.h), so
 * all replicas must reconnect when the list changes. Each replica sends its own quorum-members,
 * its desired list, over its link.
 *
 * Process: replicator. Locks: CONFIG. Crash: kvstash.token gets a list before the region does, and
 * the next replicator reads it there.
 */
#ifndef KVSTASH_REPLICATOR_MEMBERS_H
#define KVSTASH_REPLICATOR_MEMBERS_H

#include "replication/replica/votes.h"
#include "lib/topology/replica_links.h"

struct replicator;

struct members {
    uint64_t config; /* generation of the parameters that was seen last, plus 1; 0: none */
    struct desired_members desired;
    struct member_list list; /* as votes_list returns it */
    uint64_t group;          /* votes_group of that list */
    uint64_t since;          /* the stream's offset when the list took effect */
    int64_t waits_ms; /* since when a primary's list differs from the newest quorum-members; or 0 */
    bool told;        /* the reason for that wait has been logged */
};

/* After token_store_open. */
void members_open(struct replicator *r);
/* Checks the parameters; a primary takes the next step if it can. Call it ten times a second. */
void members_watch(struct replicator *r);
/* Stores the list on the disk, and makes it the current one. False: it cannot be stored. */
bool members_adopt(struct replicator *r, const struct member_list *list);
/* Returns the position of this server address in the list, from 1 on. 0: it is not listed, or a
 * name is still being resolved. Both host names and IP addresses match. */
unsigned members_find(struct replicator *r, const char *host, uint32_t port);

#endif
