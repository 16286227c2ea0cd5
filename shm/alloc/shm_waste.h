/* shm_waste.h - bounds what a load wastes by putting entries into blocks of a larger class.
 *
 * That saves a shard one partly filled span, so it pays for a rare size only. A file mixes sizes
 * that the server stored one after the other. Without a bound its keys could take an eighth more
 * than they did there, and no longer fit the region.
 *
 * Process: loaders; the counts are the process's. Locks: none.
 */
#ifndef KVSTASH_SHM_WASTE_H
#define KVSTASH_SHM_WASTE_H

#include <stdbool.h>

/* A load begins. */
void shm_waste_reset(void);
/* May an entry of `class` take a block of the class `larger` in this shard? If so, counts that. */
bool shm_waste_allow(unsigned shard, unsigned class, unsigned larger);

#endif
