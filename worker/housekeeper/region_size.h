/* region_size.h - keeps the region within region-size, also when the setting changes.
 *
 * A larger size counts at once. For a smaller one, data move out of the last extents (compact.h),
 * and these go back to the system (pool.h); until then the limit is what the region has, and a part
 * of its headroom. A load keeps what it has borrowed (runtime/memory/borrow.h) until its end.
 *
 * Process: housekeeper. Locks: none. Crash: its successor goes on.
 */
#ifndef KVSTASH_HOUSEKEEPER_REGION_SIZE_H
#define KVSTASH_HOUSEKEEPER_REGION_SIZE_H

#include "runtime/server/control.h"
#include "shm/shm_region.h"

/* Returns by how many extents the region exceeds its size. */
uint64_t region_size_turn(struct shm_region *r, const struct control_sh *c);

#endif
