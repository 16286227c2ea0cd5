/* shm_waste.h - bounds what a load wastes by putting entries into blocks of a larger class.
 *
 * If an entry's own class has no free block, the allocator may take a larger block instead of a
 * new span. That saves memory only if few entries have that size. A file lists entries of all
 * sizes in mixed order, so a loader would do it often. Without a bound the keys could take an
 * eighth more than they did in the server that saved them, and no longer fit the region.
 *
 * Process: loaders; the counts are the process's. Locks: none.
 */
#ifndef KVSTASH_SHM_WASTE_H
#define KVSTASH_SHM_WASTE_H

#include <stdbool.h>

/* Call it when a load begins. */
void shm_waste_reset(void);
/* May an entry of `class` take a block of the class `larger` in this shard? If so, counts that. */
bool shm_waste_allow(unsigned shard, unsigned class, unsigned larger);

#endif
