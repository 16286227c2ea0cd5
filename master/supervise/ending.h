/* ending.h - the way to the orderly end: whether the server may end yet, and whether it may end at all.
 *
 * SHUTDOWN and signals ask for the end (ORDER_SHUTDOWN). A cluster's master, or the leader of a group that votes, first hands
 * over to a replica. If there are followers, or a last save is due, writers are held back
 * first. Then followers get everything that was ever acknowledged, until shutdown-timeout is over for both steps; then the persister saves it. If
 * that fails, the end is refused, as in Redis, and everybody goes on. The master's loop calls ending_look until the end has come; nothing here waits.
 *
 * Process: master. Locks: none.
 */
#ifndef KVSTASH_MASTER_ENDING_H
#define KVSTASH_MASTER_ENDING_H

#include <stdbool.h>
#include <stdint.h>

#include "master/supervise/planned_outage.h"
#include "runtime/server/control.h"
#include "runtime/server/heritage.h"

enum ending_step { ENDING_NOT, ENDING_LEAVES, ENDING_HOLDS, ENDING_FOLLOWED, ENDING_SAVES };

struct ending {
    enum ending_step step;
    uint64_t number;  /* of the end in progress */
    int64_t began_ns; /* when it began */
    struct planned_outage away; /* LEAVES */
    uint64_t epoch;   /* HOLDS: when it has passed, no writer is under way any more */
    bool saves;       /* a last save is due */
    bool is_nosave;   /* the last order is SHUTDOWN NOSAVE */
    bool keeps_data;  /* files are to have the data: by that save, or by the append-only file */
    uint64_t offset;  /* FOLLOWED: what followers are to have; UINT64_MAX: not known yet */
    int64_t until_ns; /* and by when */
    uint64_t save;    /* SAVES: number of the save that is waited for */
    uint64_t moved;   /* what was seen of its progress, and when that changed last */
    int64_t moved_ns;
    bool stuck;       /* nothing moved for so long that the server ends without a save; the region has the data */
    bool has_successor; /* when it began, a replica was linked that sentinels may promote */
};

/* Has somebody been in the way of the last save for so long? Everything in a batch that began before e->epoch. */
bool ending_is_held_up(const struct ending *e, int64_t timeout_ms);
/* After the end was decided: has the last save succeeded? */
bool ending_is_saved(const struct ending *e, const struct control_sh *c);
/* Or has the operator declined it, with NOSAVE or `save ""`? */
bool ending_gives_changes_up(const struct ending *e, const struct control_sh *c);
/* True: the server ends now. Call it in each round of the loop. */
bool ending_look(struct ending *e, const struct heritage *h, struct control_sh *c);

#endif
