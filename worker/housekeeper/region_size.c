/* region_size.c - see region_size.h. */
#include "worker/housekeeper/region_size.h"

#include <sys/param.h>

#include "lib/base/log/log.h"
#include "runtime/config/config.h"
#include "runtime/memory/evict_rule.h"
#include "shm/alloc/shm_headroom.h"
#include "shm/alloc/shm_span.h"

static unsigned long
mb(const struct shm_region *r, uint64_t extents)
{
    return (unsigned long)(shm_region_bytes(r, extents) >> 20);
}

/* Where the system had refused memory, the limit for writers stays what it had given (pool.c). */
static void
limit(struct shm_region *r, uint64_t extents)
{
    struct shm_header_sh *h = r->header;
    uint64_t before = atomic_load(&h->allowed_extents), told = atomic_load(&h->committed_limit);
    atomic_store(&h->allowed_extents, extents);
    if (told == before || told > extents)
        atomic_store(&h->committed_limit, extents);
}

/* A region that cannot shrink enough keeps the part of its headroom that lets it save, delete and
 * accept clients. Clients' writes still find it full. A cache makes that room by itself. */
static uint64_t
extents_with_headroom(const struct shm_region *r)
{
    const uint64_t all = shm_headroom_region_spans(r), unused = shm_span_available(r);
    const uint64_t spans = all - MIN(unused, all) + shm_headroom_floor(r, SHM_RANK_INDEX);
    return MIN(howmany(spans, SHM_SPANS_PER_EXTENT), atomic_load(&r->header->allowed_extents));
}

uint64_t
region_size_turn(struct shm_region *r, const struct control_sh *c)
{
    uint64_t wanted = atomic_load(&c->region_extents);
    uint64_t has = atomic_load(&r->header->committed_extents);
    uint64_t now = wanted > has ? wanted : has;
    if (wanted == 0)
        return 0;
    const unsigned policy = (unsigned)config_value(&c->config.live, PARAM_MAXMEMORY_POLICY);
    if (now < atomic_load(&r->header->allowed_extents) && !evict_rule_takes_any_key(policy))
        now = MAX(now, extents_with_headroom(r));
    static uint64_t told;
    if (has > wanted && told != wanted)
        log_notice("the region uses %lu MB, above its limit of %lu MB; memory is released as it "
                   "becomes free",
            mb(r, has), mb(r, wanted));
    told = has > wanted ? wanted : 0;
    if (now != atomic_load(&r->header->allowed_extents)) {
        limit(r, now);
        if (now == wanted)
            log_notice("the region's size limit is now %lu MB", mb(r, now));
    }
    return has > wanted ? has - wanted : 0;
}
