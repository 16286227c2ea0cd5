/* limit.c - see limit.h. */
#include "runtime/server/limit.h"

#include <sys/param.h>

#include "shm/alloc/shm_headroom.h"

/* The limit's share of what clients could fill. The rest is about as much as the headroom, and less
 * than 7 %. */
#define FILL_PER_MILLE 931u

/* usage_stored counts the region's first bytes too, which lie before the extents. */
static uint64_t
stored_in(const struct shm_region *r, uint64_t extent_bytes)
{
    return r->header->off_journals + extent_bytes;
}

uint64_t
limit_of_region(const struct config_sh *c, const struct shm_region *r, uint64_t extents)
{
    const uint64_t space = shm_headroom_client_spans(r, extents) * SHM_SPAN_BYTES;
    return config_value(c, PARAM_AUTO_MAXMEMORY) && extents > 0
        ? stored_in(r, space / 1000 * FILL_PER_MILLE)
        : shm_region_room(r);
}

uint64_t
limit_for(const struct config_sh *c, const struct shm_region *r, uint64_t extents)
{
    const uint64_t maxmemory = (uint64_t)config_value(c, PARAM_MAXMEMORY);
    const uint64_t most = limit_of_region(c, r, extents);
    return maxmemory != 0 && maxmemory < most ? maxmemory : most;
}

/* It ignores the extents that a load has borrowed, because clients do not get them. Tools have no
 * master, and so 0 extents. */
uint64_t
limit_bytes(const struct engine *e)
{
    return limit_for(&e->control->config.live, e->region,
        atomic_load_explicit(&e->control->region_extents, memory_order_relaxed));
}

bool
limit_is_from_region(const struct engine *e)
{
    return limit_bytes(e) != (uint64_t)config_number(e, PARAM_MAXMEMORY);
}

uint64_t
limit_counted_buffers(const struct engine *e, uint64_t bytes)
{
    const uint64_t maxmemory = (uint64_t)config_number(e, PARAM_MAXMEMORY);
    const uint64_t above = maxmemory - MIN(limit_bytes(e), maxmemory);
    return maxmemory != 0 ? bytes - MIN(above, bytes) : 0;
}

bool
limit_may_be_reached(const struct engine *e)
{
    const struct shm_region *r = e->region;
    const uint64_t extents = atomic_load_explicit(
        &r->header->committed_extents, memory_order_relaxed);
    return config_number(e, PARAM_MAXMEMORY) != 0 ||
        stored_in(r, extents * SHM_EXTENT_BYTES) > limit_bytes(e);
}
