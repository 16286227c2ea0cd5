/* resignation.h - chooses the replica that takes over when a voting group's primary shuts down.
 *
 * The primary serves until a replica could be elected without it, and tries each replica once.
 * elector.h has the replicas' side. Sets of members are bits. The initial state is all zeros.
 *
 * Process: any. Locks, clocks, sockets and files: none.
 */
#ifndef KVSTASH_TOPOLOGY_RESIGNATION_H
#define KVSTASH_TOPOLOGY_RESIGNATION_H

#include "lib/topology/replica_links.h"

#define RESIGNATION_TRY_MS 3000 /* writers wait this long for one successor */

struct resignation {
    unsigned tried, chosen;            /* chosen: an index of `links`, with RESIGNATION_TRY */
    int64_t began_ms, last_primary_ms; /* the first step; the last one as a primary */
};

struct resignation_facts {
    int64_t now_ms;
    bool is_primary, paused; /* paused: writes wait for a successor */
    bool awaits_primary;     /* it has stepped down, and has not found the next primary yet */
    unsigned quorum;         /* servers that must have a write */
    const struct replica_links *links;
};

enum resignation_action {
    RESIGNATION_WAIT,
    RESIGNATION_PROBE,   /* keep serving, and ask the replicas whom they reach */
    RESIGNATION_TRY,     /* pause writes, and promote `chosen` when it has caught up */
    RESIGNATION_GIVE_UP, /* shut down: the replicas do not reach each other */
    RESIGNATION_DONE,    /* shut down */
};
enum resignation_action resignation_step(struct resignation *r, const struct resignation_facts *f);

#endif
