/* resize.h - region-size and workers change while the server runs.
 *
 * The region has addresses for all memory of the machine, so its size is only a limit, which the
 * housekeeper keeps (housekeeper/region_size.h). A load may exceed it (runtime/memory/borrow.h), by
 * half of the reserve and an eighth of region-size at most.
 *
 * Each worker has a place, with sockets that all processes inherit. If there are enough, a change
 * needs nothing of the master: workers beyond the number give their clients to the others
 * (worker/moves.h). More places come with the next program in this process, which may be the same
 * one (upgrade.h): clients wait for a moment. So a place that is there stays until the server is
 * restarted.
 *
 * Process: master. Locks: none. Fails: what cannot be is refused by CONFIG SET, and done as far as
 * it can be where a file says it.
 */
#ifndef KVSTASH_MASTER_RESIZE_H
#define KVSTASH_MASTER_RESIZE_H

#include <stdbool.h>

#include "runtime/server/control.h"
#include "runtime/server/heritage.h"

/* The server starts by these parameters. found: with a region from before. */
void resize_begin(
    const struct heritage *h, struct control_sh *control, const struct config_sh *c, bool found);
/* Could it change to the wish? NULL: good; else why not, in CONFIG SET's words, and which parameter
 * is at fault. */
const char *resize_refusal(const struct heritage *h, const struct control_sh *control,
    const struct config_sh *wish, int *id);
/* Could this program, with these parameters, serve the data of a running server? Only reads the
 * region. False: e names the region-size that they need. */
bool resize_rehearse(const struct shm_region *r, const struct config_sh *c, struct shm_error *e);
/* The parameters are in force. */
void resize_take(
    const struct heritage *h, struct control_sh *control, const struct config_sh *live);

/* Call it regularly. The region shrinks with a lowered memory limit, and grows back with that limit to
 * the size that it had, but no further: tools also raise limits for moments. */
void resize_follow_limit(struct shm_region *r, struct control_sh *control);

/* Makes places for so many workers and offload workers (server/offload.h), and no fewer than the program `before`
 * had; `most`: the region has no slots for more. */
void resize_count(
    struct heritage *h, unsigned workers, unsigned offloads, unsigned before, unsigned most);

/* How many workers serve, */
unsigned resize_workers(const struct heritage *h, const struct control_sh *control);
/* and for how many there are to be places; 0: there are enough. */
unsigned resize_places(const struct heritage *h, const struct control_sh *control);

/* How many workers fit into this region beside the other lasting processes and one indexer. */
unsigned resize_workers_max(const struct heritage *h, const struct shm_region *r);

#endif
