/* region_size.c - applies region-size (see region_size.h). */
#include "worker/housekeeper/region_size.h"

#include <sys/param.h>

#include "lib/base/log/log.h"
#include "runtime/memory/borrow.h"

static unsigned long
extents_to_mb(const struct shm_region *r, uint64_t extents)
{
    return (unsigned long)(shm_region_bytes(r, extents) >> 20);
}

/* If the system has refused memory, the limit for writers stays at what it has granted (pool.c). */
static void
set_allowed_extents(struct shm_region *r, uint64_t extents)
{
    struct shm_header_sh *h = r->header;
    uint64_t before = atomic_load(&h->allowed_extents), told = atomic_load(&h->committed_limit);
    atomic_store(&h->allowed_extents, extents);
    if (told == before || told > extents)
        atomic_store(&h->committed_limit, extents);
}

uint64_t
region_size_turn(struct shm_region *r, const struct control_sh *c)
{
    uint64_t wanted = atomic_load(&c->region_extents);
    uint64_t has = atomic_load(&r->header->committed_extents);
    uint64_t now = wanted > has ? wanted : has;
    const uint64_t allowed = atomic_load(&r->header->allowed_extents);
    if (wanted == 0 || (borrow_is_allowed(r) && wanted <= allowed && allowed <= borrow_ceiling(c)))
        return 0;
    if (now < allowed) { /* a region that cannot shrink enough keeps a part of its headroom */
        const uint64_t needed = borrow_needed_extents(r);
        now = MAX(now, MIN(needed, allowed));
    }
    static uint64_t told;
    if (has > wanted && told != wanted)
        log_notice("the region uses %lu MB, above its limit of %lu MB; memory is released as it "
                   "becomes free",
            extents_to_mb(r, has), extents_to_mb(r, wanted));
    told = has > wanted ? wanted : 0;
    if (now != allowed) {
        set_allowed_extents(r, now);
        if (now == wanted)
            log_notice("the region's size limit is now %lu MB", extents_to_mb(r, now));
    }
    return has > wanted ? has - wanted : 0;
}
