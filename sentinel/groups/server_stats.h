/* told.h - what servers have said last, for people: why one is of no use though it answers, how far a
 * follower is behind, and what a server lost when it was deposed.
 *
 * The leader is asked for the lag: offsets that two servers tell one after the other would be of
 * different moments.
 *
 * Process: sentinel.
 */
#ifndef KVSTASH_SENTINEL_GROUPS_SERVER_STATS_H
#define KVSTASH_SENTINEL_GROUPS_SERVER_STATS_H

#include "sentinel/sentinel.h"

#define FAULT_TEXT 512

struct lag {
    bool copies;    /* it gets a full copy, */
    uint64_t bytes; /* or lacks so many of the leader's stream */
};

/* Its masterauth is out of date: the group's other servers would not vote for it. */
bool server_stats_lacks_login(const struct member *m);
/* It answers, and is of no use to this sentinel: why. False: it is of use, or does not answer. */
bool server_stats_fault(const struct member *m, char text[FAULT_TEXT]);
/* Why it does not answer, in brackets behind a blank; "": nobody knows. */
void server_stats_silence(const struct member *m, char text[FAULT_TEXT]);
/* False: the leader does not know the follower, or has told nothing of late. */
bool server_stats_lag(const struct member *replica, struct lag *lag);
/* Commands that only this server had when another one took its place (lost-TOKEN.aof). */
uint64_t server_stats_lost_writes(const struct member *m);

#endif
