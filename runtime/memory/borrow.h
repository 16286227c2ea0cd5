/* borrow.h - lets a load that fills the region borrow memory from the reserve.
 *
 * The same data need more room in another layout, and the region is smaller with more workers or a
 * lower limit. So a loader that finds no span asks the housekeeper, which raises the region's limit.
 * It does the same for the commands of a restore, on replicas too.
 *
 * 1. The region's limit rises on demand, in small steps. Clients never get that room: the data then exceed
 *    their limit (server/limit.h), clients claim no span (shm_headroom.h), and the moves that shrink
 *    the region leave the last spans too (shm_move.h).
 * 2. It stays below the master's ceiling (master/supervise/resize.h), and takes only memory that the
 *    housekeeper has just measured as spare (reserve.h).
 * 3. The data leave the last spans, so that the server can save and delete after the load.
 * 4. The size that the master wants does not change. So after the load the region shrinks as it does
 *    after a lowered limit (worker/housekeeper/region_size.h).
 *
 * Process: as each function says. Locks: none. Crash: the housekeeper's successor finds the
 * request.
 */
#ifndef KVSTASH_MEMORY_BORROW_H
#define KVSTASH_MEMORY_BORROW_H

#include "runtime/server/engine.h"

/* The master sets the number of extents beyond which no load may enlarge the region. */
void borrow_set_ceiling(struct control_sh *c, uint64_t extents);
uint64_t borrow_ceiling(const struct control_sh *c);

/* Does a load or a restore run? */
bool borrow_is_allowed(const struct shm_region *r);
/* A loader that has found the region full asks for more, and waits for the answer. False: there is
 * no more. */
bool borrow_for_data(struct engine *e);
/* The last loader calls this when all data are loaded. It asks for borrow_needed_extents, and
 * waits. */
void borrow_for_headroom(struct engine *e);

/* The extents for the present data, and for the part of the headroom that lets the server save,
 * delete, accept clients and follow a primary. Clients' writes find such a region full. */
uint64_t borrow_needed_extents(const struct shm_region *r);
/* The housekeeper answers a request, if there is one. copy_fd is the in-memory file that may hold a
 * full sync, which the budget does not count. */
void borrow_turn(struct engine *e, int copy_fd);

#endif
