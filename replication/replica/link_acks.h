/* link_acks.h - records what a primary sends to a replica, and what that acknowledges.
 *
 * Process: the one that has the link (loans.h). Locks: none of its own. Crash: an acknowledgement
 * may be taken twice.
 */
#ifndef KVSTASH_REPLICA_LINK_ACKS_H
#define KVSTASH_REPLICA_LINK_ACKS_H

#include "lib/resp/resp_parse.h"
#include "replication/replica/replica.h"
#include "runtime/server/engine.h"
#include "runtime/server/heritage.h"

/* Is the argument this word, in any case? */
bool link_acks_is_word(const struct resp_arg *a, const char *word);
/* Is argument i this word, followed by a non-negative number? Stores that in *number. */
bool link_acks_option(const struct resp_request *q, int i, const char *word, uint64_t *number);

/* Call it before the stream is sent from this offset on. */
void link_acks_sent(const struct engine *e, struct downstream_sh *f, uint64_t from);
/* Any input has come. A replica sends empty lines while it loads its snapshot. */
void link_acks_heard(struct downstream_sh *f);

enum link_ack {
    LINK_ACK_NONE, /* the request is something else */
    LINK_ACK_TAKEN,
    LINK_ACK_BEYOND, /* the stream does not reach its offset; nothing was recorded */
};
/* Records REPLCONF ACK offset, and from Redis 7.2 on FACK offset: what the replica's append-only
 * file has synced. fd: the socket from which it was read. */
enum link_ack link_acks_take(
    const struct replica_sh *r, struct downstream_sh *f, const struct resp_request *q, int fd);
/* Wakes the other workers whose clients wait for replicas (cmd_wait.h, quorum.h). */
void link_acks_wake_workers(const struct heritage *h, const struct engine *e);

#endif
