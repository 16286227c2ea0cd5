/* planned_outage.h - lets a cluster or group prepare before this server shuts down or upgrades. A
 * node's agent knows what the cluster needs (sentinel/node/membership/planned_stop.h). The primary
 * of a group that votes hands over before it shuts down (replication/replicator/resign.h).
 *
 * Process: master. Locks: none. Fails: after a time limit the server proceeds anyway.
 */
#ifndef KVSTASH_MASTER_PLANNED_OUTAGE_H
#define KVSTASH_MASTER_PLANNED_OUTAGE_H

#include <stdbool.h>
#include <stdint.h>

#include "runtime/server/control.h"

struct planned_outage {
    uint64_t order; /* 0: none was given */
    int64_t until_ns;
};

/* True: the server may stop now. Call it again until then. patience_ms: the time limit, of which
 * the first call's value counts; 0: stop waiting. */
bool planned_outage_may_begin(struct planned_outage *a, const struct control_sh *c,
    enum control_away why, int64_t patience_ms);
/* Withdraws the request. */
void planned_outage_withdraw(struct planned_outage *a, const struct control_sh *c);

#endif
