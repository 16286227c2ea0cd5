/* terms.h - may this server follow that leader? Where leaders have tokens (replica/votes.h) both tell
 * theirs before the stream begins, and the leader what it knows of this server's own stream.
 *
 * Process: replicator. Locks: none. Crash: the next link begins anew.
 */
#ifndef KVSTASH_REPLICATOR_PRIMARY_CHECK_H
#define KVSTASH_REPLICATOR_PRIMARY_CHECK_H

#include "replication/replicator/replicator.h"

struct primary_check {
    /* the leader's token, and where its stream ended when this server came: behind that nothing is
     * lacking that this server has ever acknowledged */
    uint64_t token, whole;
    /* what it has of this server's own stream ends there; UINT64_MAX: it is not known to have any */
    uint64_t common, common_db;
    /* what else it says; programs up to 6b70a199 do not, which counts as: */
    int answers;             /* 1: it may answer clients */
    struct member_list list; /* the members in force; version 0: up to 5a9b743c it does not say */
    bool admitted;     /* it has stated its group, which is this server's; 0.5.0 states none */
    uint64_t group_id; /* then: its ID, or 0 */
    uint64_t ancestry; /* that goes with `token`; up to 0.6.0 it does not say, which counts as 0 */
    char why[120];
};

/* Reads the answer to REPLCONF kvstash-member. False: the other server is in another group. */
bool primary_check_read_group(struct primary_check *t, struct replicator *r, const char *line);
/* After terms_read: is it a server of 0.5.0 whose list shows that it is in another group? */
bool primary_check_is_foreign(const struct primary_check *t, struct replicator *r);
/* Reads the answer to REPLCONF kvstash-token. False: the other server knows no tokens. */
bool primary_check_read(struct primary_check *t, const struct replicator *r, const char *line);

/* Why this server does not follow such a leader now; NULL: it does. Valid as long as t is. */
const char *primary_check_refusal(struct primary_check *t, struct replicator *r);
/* Stores the leader's list of members, before this server acknowledges anything to it. False: that
 * cannot be done. */
bool primary_check_take_list(const struct primary_check *t, struct replicator *r);

#endif
