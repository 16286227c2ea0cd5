/* shm_waste.c - see shm_waste.h. */
#include "shm/alloc/shm_waste.h"

#include <string.h>

#include "lib/base/xassert.h"
#include "shm/alloc/shm_class.h"

#define WASTE_MAX (SHM_SPAN_BYTES / 4) /* bytes, for one class of one shard */

static uint16_t wasted[SHM_SHARDS_MAX + 1][SHM_CLASS_KEEP];

void
shm_waste_reset(void)
{
    memset(wasted, 0, sizeof wasted);
}

bool
shm_waste_allow(unsigned shard, unsigned class, unsigned larger)
{
    xassert(shard <= SHM_SHARDS_MAX && class <= larger && larger < SHM_CLASS_KEEP);
    const uint32_t sum = wasted[shard][class] + shm_class_size(larger) - shm_class_size(class);
    if (sum <= WASTE_MAX)
        wasted[shard][class] = (uint16_t)sum;
    return sum <= WASTE_MAX;
}
