/* remedy.h - chooses how a server recovers from damaged shared memory (shm/shm_damage.h).
 *
 * The master process carries the remedy out (master/supervise/repair.h). The log, INFO, /ready and
 * the status page describe it in the same words.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_REPLICA_REMEDY_H
#define KVSTASH_REPLICA_REMEDY_H

#include "runtime/server/control.h"

enum remedy {
    REMEDY_FULL_SYNC, /* a replica copies its primary */
    REMEDY_HAND_OVER, /* the primary of a group or a cluster's shard becomes a replica first */
    REMEDY_RELOAD,    /* the server loads its append-only file */
    REMEDY_FAILOVER,  /* the operator promotes a replica */
    REMEDY_RESTART,   /* the operator restarts the server (master/start/damaged_region.h) */
    REMEDY_RESTORE,   /* the same with an incomplete append-only file: no snapshot is loaded */
};

#define REMEDY_TEXT 384u

enum remedy remedy_choose(const struct control_sh *c);
/* Do the append-only file and the log's rings together contain every write? */
bool remedy_has_log(const struct control_sh *c);
/* Is the region damaged? Then `text` gets one line with the damage and its remedy. */
bool remedy_describe(const struct shm_region *r, char text[REMEDY_TEXT]);

#endif
