/* etcd_health.h - polls each etcd member for its health and database size.
 *
 * etcd answers as long as a majority does, so only these polls reveal a dead member. They run every
 * few seconds, and only while some caller uses the results.
 *
 * Process: sentinel. Fails: reported as a member that does not answer.
 */
#ifndef KVSTASH_SENTINEL_ETCD_HEALTH_H
#define KVSTASH_SENTINEL_ETCD_HEALTH_H

#include "sentinel/sentinel.h"

#define MEMBERS_MAX 9u
#define MEMBER_URL 128

struct etcd_member_health {
    char url[MEMBER_URL];
    bool known; /* a poll has finished; until then the member counts as up */
    bool up;
    bool is_raft_leader; /* it is the Raft leader */
    char id[24];         /* etcd's member ID */
    int64_t bytes;       /* database size; etcd refuses writes at 2 GB. 0: unknown */
};

struct etcd_health {
    unsigned n;
    struct etcd_member_health member[MEMBERS_MAX];
    int64_t asked_ms, wanted_ms;
};

/* Returns the current members with their last known state, and starts polling them. Valid until the
 * next turn of the loop. */
const struct etcd_health *etcd_health_get(struct sentinel *s);
/* Call it on each turn of the loop. */
void etcd_health_turn(struct sentinel *s);

#endif
