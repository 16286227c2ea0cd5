/* elections.h - the failovers that a group's servers made by themselves, for the status page.
 *
 * Servers that vote need no sentinel to replace their primary, as while etcd is down. No sentinel
 * writes such a failover to the history in etcd (groups/failover_history.h). So each one notes the
 * changes of the primary that it sees, and forgets those that the history reports.
 *
 * Process: sentinel, while it serves its page. Crash: the list is in private memory. Fails: never;
 * it follows ELECTIONS_GROUPS groups, and keeps the last ELECTIONS_KEPT elections.
 */
#ifndef KVSTASH_SENTINEL_FRONT_ELECTIONS_H
#define KVSTASH_SENTINEL_FRONT_ELECTIONS_H

#include "sentinel/sentinel.h"

#define ELECTIONS_GROUPS 50u
#define ELECTIONS_KEPT 12u

struct seen_election {
    char group[GROUP_NAME_MAX + 1];
    char from[ENDPOINT_TEXT], to[ENDPOINT_TEXT];
    int64_t at_ms;  /* wall clock, when this sentinel saw it */
    uint64_t epoch; /* the group's, while it still had the old primary */
};

/* All zero at first. */
struct elections {
    unsigned groups, count;
    struct seen_election present[ELECTIONS_GROUPS]; /* of each group: `to` is its primary */
    struct seen_election past[ELECTIONS_KEPT];      /* the newest first */
};

/* The primary that the servers have elected, although etcd may not know it yet; else the group's.
 * Never NULL. */
const struct member *elections_primary(const struct group *g);
/* Call it about once a second. */
void elections_look(struct elections *all, const struct sentinel *s);

#endif
