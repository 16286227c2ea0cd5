/* reserve.c - see reserve.h. */
#include "runtime/memory/reserve.h"

#include <sys/param.h>

#define MARGIN_BYTES (3u << 20)
#define MARGIN_PART 128u /* of the limit; the kernel's index of the region takes a 450th */
#define CUSHION_MIN (8u << 20)
#define CUSHION_PART 32u
#define SHARE_MIN (4u << 20)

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
    struct usage_memory m;
    usage_memory(e, &m);
    atomic_store(&e->control->budget.spare, reserve_spare_at(e->control, &m));
    return reserve_spare(e->control);
}

uint64_t
reserve_share(const struct control_sh *c, uint64_t own, unsigned part)
{
    const int64_t share = (reserve_spare(c) + (int64_t)own) / part;
    return (uint64_t)MAX(share, (int64_t)SHARE_MIN);
}
