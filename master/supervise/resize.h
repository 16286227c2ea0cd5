/* resize.h - changes region-size and workers while the server runs.
 *
 * The region has addresses for all memory of the machine, so its size is only a limit, which the
 * housekeeper enforces (housekeeper/region_size.h). Data that are being loaded may exceed it
 * (runtime/memory/borrow.h), by half of the memory reserved for the processes
 * (master/start/budget.h) and an eighth of region-size at most. The region also shrinks when the
 * server's memory limit falls, and grows back with it.
 *
 * Each worker has a slot, with sockets that all processes inherit. If there are enough slots, the
 * master has nothing to do: workers beyond the new number give their clients to the others
 * (worker/moves.h). More slots need an upgrade in place, perhaps to the same program (upgrade.h),
 * during which clients wait for a moment. So a slot stays until the server is restarted.
 *
 * Process: master. Locks: none. Fails: CONFIG SET refuses an impossible value; a value from a file
 * is applied as far as possible.
 */
#ifndef KVSTASH_MASTER_RESIZE_H
#define KVSTASH_MASTER_RESIZE_H

#include <stdbool.h>

#include "runtime/server/control.h"
#include "runtime/server/heritage.h"

/* Applies the parameters of the start. found: the region existed before. */
void resize_begin(
    const struct heritage *h, struct control_sh *control, const struct config_sh *c, bool found);
/* Checks the proposed values. Returns NULL, or the reason in CONFIG SET's words; then *id is the
 * parameter at fault. */
const char *resize_refusal(const struct heritage *h, const struct control_sh *control,
    const struct config_sh *wish, int *id);
/* Could this program, with these parameters, serve the data of a running server? Only reads the
 * region. False: e names the region-size that they need. */
bool resize_rehearse(const struct shm_region *r, const struct config_sh *c, struct shm_error *e);
/* Applies region-size, once the parameters are in force. */
void resize_apply(
    const struct heritage *h, struct control_sh *control, const struct config_sh *live);

/* Call it regularly. The region shrinks with a lowered memory limit, and grows back with that limit to
 * the size that it had, but no further: tools also raise limits for moments. */
void resize_follow_limit(struct shm_region *r, struct control_sh *control);

/* Sets the number of slots for these workers and offload workers (server/offload.h): at least
 * `before`, which the previous program had, and at most `most`, which the region has. */
void resize_set_worker_slots(
    struct heritage *h, unsigned workers, unsigned offloads, unsigned before, unsigned most);

/* How many workers serve. */
unsigned resize_workers(const struct heritage *h, const struct control_sh *control);
/* How many worker slots the parameter needs; 0: there are enough. */
unsigned resize_slots_needed(const struct heritage *h, const struct control_sh *control);

/* How many workers fit into this region beside the other lasting processes and one indexer. */
unsigned resize_workers_max(const struct heritage *h, const struct shm_region *r);

#endif
