/* primary_check.h - checks during the handshake whether this server may replicate from a primary:
 * compares groups, tokens and member lists.
 *
 * Where primaries have tokens (replica/votes.h), both servers send theirs before the stream begins.
 * The primary also reports how much of this server's own stream it has.
 *
 * Process: replicator. Locks: none. Crash: the next link repeats the check.
 */
#ifndef KVSTASH_REPLICATOR_PRIMARY_CHECK_H
#define KVSTASH_REPLICATOR_PRIMARY_CHECK_H

#include "replication/replicator/replicator.h"

struct primary_check {
    /* The primary's token, and its offset when this server connected. Once the server has reached
     * that offset, it has everything that it has ever acknowledged. */
    uint64_t token, whole;
    /* The primary has this server's own stream up to this offset; UINT64_MAX: it is not known to
     * have any. */
    uint64_t common, common_db;
    int answers;             /* 1: the primary may serve clients */
    struct member_list list; /* its current members; version 0: it has none */
    uint64_t group_id;       /* as it has stated; 0: none */
    uint64_t ancestry;       /* belongs to `token`; 0: not known */
    char why[120];
};

/* Reads the answer to REPLCONF kvstash-member. False: the other server is in another group. */
bool primary_check_read_group(struct primary_check *t, struct replicator *r, const char *line);
/* Reads the answer to REPLCONF kvstash-token. False: the other server knows no tokens. */
bool primary_check_read(struct primary_check *t, const struct replicator *r, const char *line);

/* Returns why this server rejects the primary now; NULL: it accepts it. The text is valid as long
 * as t is. */
const char *primary_check_refusal(struct primary_check *t, struct replicator *r);
/* Stores the primary's member list, before this server acknowledges anything to it. False: it
 * cannot be stored. */
bool primary_check_take_list(const struct primary_check *t, struct replicator *r);

#endif
