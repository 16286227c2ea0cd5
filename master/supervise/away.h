/* away.h - a cluster's node is about to be away, because it ends or gets another program: first the
 * cluster is to bear that. What that takes, its agent knows
 * (sentinel/node/membership/planned_stop.h). The leader of a group that votes hands over before it
 * ends (replication/replicator/resign.h).
 *
 * Process: master. Locks: none. Fails: after some time the node is away all the same.
 */
#ifndef KVSTASH_MASTER_AWAY_H
#define KVSTASH_MASTER_AWAY_H

#include <stdbool.h>
#include <stdint.h>

#include "runtime/server/control.h"

struct away {
    uint64_t order; /* 0: none was given */
    int64_t until_ns;
};

/* True: it may. To be asked again until then. patience_ms: as it is at the first call; 0: no longer. */
bool away_may(
    struct away *a, const struct control_sh *c, enum control_away why, int64_t patience_ms);
/* It stays after all. */
void away_end(struct away *a, const struct control_sh *c);

#endif
