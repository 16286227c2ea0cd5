/* server_stats.h - derives statistics and diagnostics from servers' latest replies: replication
 * lag, writes lost in a failover, and why a server is unusable.
 *
 * The lag comes from the primary's INFO alone, because two servers would report their offsets at
 * different moments.
 *
 * Process: sentinel.
 */
#ifndef KVSTASH_SENTINEL_GROUPS_SERVER_STATS_H
#define KVSTASH_SENTINEL_GROUPS_SERVER_STATS_H

#include "sentinel/sentinel.h"

#define FAULT_TEXT 512

struct lag {
    bool copies;    /* it is in a full sync, */
    uint64_t bytes; /* or lacks this much of the primary's stream */
};

/* Its masterauth is out of date: the group's other servers would not vote for it. */
bool server_stats_lacks_login(const struct member *m);
/* Explains why a server that answers is unusable for this sentinel. False: it is usable, or does
 * not answer. */
bool server_stats_fault(const struct member *m, char text[FAULT_TEXT]);
/* Writes why it does not answer, as " (reason)"; "": the reason is unknown. */
void server_stats_silence(const struct member *m, char text[FAULT_TEXT]);
/* False: the primary does not list the replica, or has sent no INFO recently. */
bool server_stats_lag(const struct member *replica, struct lag *lag);
/* Commands that only this server had when another one took its place (lost-TOKEN.aof). */
uint64_t server_stats_lost_writes(const struct member *m);

#endif
