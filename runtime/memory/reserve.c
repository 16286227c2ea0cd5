/* reserve.c - see reserve.h. */
#include "runtime/memory/reserve.h"

#include <sys/param.h>

#include "runtime/exec/write_hold.h"
#include "runtime/memory/evict_policy.h"
#include "shm/tx/shm_gate.h"

#define MARGIN_BYTES (3u << 20)
#define MARGIN_PART 128u /* of the limit; the kernel's index of the region takes a 450th */
#define CUSHION_MIN (8u << 20)
#define CUSHION_PART 32u
#define SHARE_MIN (4u << 20)
#define YIELD_TIMES 2u   /* the peak, because a measurement may have missed its top */
#define YIELD_EXTENTS 8u /* at a time */

uint64_t
reserve_margin(const struct control_sh *c)
{
    return MARGIN_BYTES + atomic_load(&c->budget.limit) / MARGIN_PART;
}

int64_t
reserve_cushion(const struct control_sh *c)
{
    return (int64_t)MAX(CUSHION_MIN, atomic_load(&c->budget.limit) / CUSHION_PART);
}

int64_t
reserve_spare_at(const struct control_sh *c, const struct usage_memory *m)
{
    const uint64_t counted = m->resident -
        (atomic_load(&c->budget.counts_region) ? 0 : m->committed);
    return (int64_t)atomic_load(&c->budget.limit) - (int64_t)(counted + reserve_margin(c));
}

int64_t
reserve_measure(const struct engine *e)
{
    struct control_budget_sh *b = &e->control->budget;
    struct usage_memory m;
    usage_memory(e, &m);
    atomic_store(&b->spare, reserve_spare_at(e->control, &m));
    const uint64_t outside = m.resident - m.committed + atomic_load(&b->rings);
    uint64_t peak = atomic_load(&b->outside_peak);
    while (outside > peak && !atomic_compare_exchange_weak(&b->outside_peak, &peak, outside))
        ;
    return reserve_spare(e->control);
}

uint64_t
reserve_share(const struct control_sh *c, uint64_t own, unsigned part)
{
    const int64_t share = (reserve_spare(c) + (int64_t)own) / part;
    return (uint64_t)MAX(share, (int64_t)SHARE_MIN);
}

uint64_t
reserve_region_extents(struct engine *e, uint64_t extents)
{
    const struct control_budget_sh *b = &e->control->budget;
    const uint64_t limit = atomic_load(&b->limit), least = atomic_load(&b->least_extents);
    const uint64_t peak = atomic_load(&b->outside_peak), margin = reserve_margin(e->control);
    const uint64_t region = shm_region_bytes(e->region, extents);
    if (limit == 0 || extents <= least || region + peak + margin <= limit ||
        !evict_policy_is_cache(e) || exec_keeps_all(e) || !shm_gate_is_open(e->region))
        return extents;
    const uint64_t wanted = MIN(YIELD_TIMES * peak + margin, limit);
    const uint64_t fewer = shm_region_extents(e->region, limit - wanted);
    return MAX(least, fewer - fewer % YIELD_EXTENTS);
}
