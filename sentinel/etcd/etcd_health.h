/* members.h - does each member of the engine answer? The engine itself answers as long as most do, so a
 * dead one is seen only here.
 *
 * They are asked every few seconds, and only while somebody wants to know.
 *
 * Process: sentinel. Fails: told as an engine's member that does not answer.
 */
#ifndef KVSTASH_SENTINEL_ETCD_HEALTH_H
#define KVSTASH_SENTINEL_ETCD_HEALTH_H

#include "sentinel/sentinel.h"

#define MEMBERS_MAX 9u
#define MEMBER_URL 128

struct etcd_member_health {
    char url[MEMBER_URL];
    bool known; /* it was asked, and the answer or its absence is known; else it counts as up */
    bool up;
    bool leads;    /* the others */
    char id[24];   /* etcd's number for it */
    int64_t bytes; /* its data; etcd takes no more writes at 2 GB. 0: it does not tell */
};

struct etcd_health {
    unsigned n;
    struct etcd_member_health member[MEMBERS_MAX];
    int64_t asked_ms, wanted_ms;
};

/* Those of the engine now, with what is known of them; asks them from now on. Valid until the next turn
 * of the loop. */
const struct etcd_health *etcd_health_get(struct sentinel *s);
/* Each turn. */
void etcd_health_turn(struct sentinel *s);

#endif
