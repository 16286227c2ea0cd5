/* repair.h - starts the repair of a damaged region (shm/shm_damage.h).
 *
 * The master logs the damage, and starts the remedy (replication/replica/remedy.h): a handover, or
 * a load of the append-only file (persist/reread.h). A replica asks for its full sync by itself.
 * The data are replaced in the running server, so connections, users, scripts and parameters stay.
 *
 * Process: master. Locks: none. Fails: it tries again after growing pauses, because clients wait
 * during each try.
 */
#ifndef KVSTASH_MASTER_REPAIR_H
#define KVSTASH_MASTER_REPAIR_H

#include "master/supervise/planned_outage.h"
#include "runtime/server/heritage.h"

/* The caller zeroes it first. */
struct repair {
    bool is_logged;
    int64_t loading_ns;         /* when the last try ordered a load; 0: it did not */
    uint64_t repairs;           /* shm_damage_repairs when the damage was logged */
    struct planned_outage away; /* the handover in progress */
    int64_t next_ns;            /* of the next try */
    int64_t pause_ns;           /* before that one */
    int64_t linked_ns;          /* a replica: when it last had a link to its primary */
};

/* Call it in each round of the master's loop. ends: the server is shutting down. */
void repair_turn(struct repair *r, const struct heritage *h, bool ends);

#endif
