/* reserve.c - see reserve.h. */
#include "runtime/memory/reserve.h"

#include <stdio.h>
#include <sys/param.h>

#define MARGIN_BYTES (3u << 20)
#define MARGIN_PART 128u /* of the limit; the kernel's index of the region takes a 450th */
#define CUSHION_MIN (8u << 20)
#define CUSHION_PART 32u
#define TIGHT_BYTES (32 << 20)
#define SHORT_BYTES (8 << 20)
#define WORKER_BYTES (4 << 20) /* that each may take at once, for the log and for compression */
#define BUFFER_MIN (1u << 20)
#define BUFFER_MAX (4u << 20)
#define BUFFER_PART 32u /* of the reserve */

/* The least memory that each step up of a parameter takes, as measured in a server without clients.
 * The replication backlog needs no row: it lies in the region, and a full region keeps less of
 * it. */
static const struct {
    enum param_id id;
    uint64_t bytes;
} needs[] = {
    {PARAM_APPENDONLY, 2u << 20},
    {PARAM_COLD_COMPRESSION, 2u << 20},
    {PARAM_WORKERS, 512u << 10},
};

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

bool
reserve_is_tight(const struct control_sh *c)
{
    return reserve_spare(c) < TIGHT_BYTES;
}

bool
reserve_is_short(const struct control_sh *c)
{
    return reserve_spare(c) <
        SHORT_BYTES + WORKER_BYTES * config_value(&c->config.live, PARAM_WORKERS);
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
reserve_buffer_bytes(const struct control_sh *c)
{
    return MIN(MAX(c->private_limit / BUFFER_PART, BUFFER_MIN), BUFFER_MAX);
}

uint64_t
reserve_share(const struct control_sh *c, uint64_t own, unsigned part)
{
    const int64_t share = (reserve_spare(c) + (int64_t)own) / part;
    return (uint64_t)MAX(share, (int64_t)reserve_buffer_bytes(c));
}

/* It counts the bytes first and measures then, so of two processes at least one sees the other. */
bool
reserve_claim(struct engine *e, uint64_t bytes, int64_t left)
{
    _Atomic uint64_t *own = &e->control->slot[e->slot].private_resident;
    struct usage_memory m;
    if (atomic_load(&e->control->budget.limit) == 0)
        return true;
    usage_publish_memory(e);
    bytes = MIN(bytes, (uint64_t)RESERVE_UNLIMITED);
    usage_memory(e, &m);
    /* checked first, so that no other process counts a hopeless claim */
    if (reserve_spare_at(e->control, &m) < (int64_t)bytes + left)
        return false;
    atomic_fetch_add(own, bytes);
    usage_memory(e, &m);
    if (reserve_spare_at(e->control, &m) >= left)
        return true;
    atomic_fetch_sub(own, bytes);
    return false;
}

/* The default log pauses if it lacks memory, so only `appendonly yes` needs some. */
static int64_t
steps_of(const struct config_sh *c, enum param_id id)
{
    return id == PARAM_APPENDONLY ? config_requires_log(c) : config_value(c, id);
}

bool
reserve_admits(struct engine *e, const struct config_sh *wish, int *id, char why[PARAM_ERROR_MAX])
{
    int64_t bytes = 0;
    for (size_t i = 0; i < sizeof needs / sizeof *needs; i++) {
        const int64_t steps = steps_of(wish, needs[i].id) -
            steps_of(&e->control->config.live, needs[i].id);
        if (steps <= 0)
            continue;
        bytes += steps * (int64_t)needs[i].bytes;
        *id = (int)needs[i].id;
    }
    const int64_t spare = bytes > 0 ? reserve_measure(e) : 0;
    if (bytes <= spare)
        return true;
    snprintf(why, PARAM_ERROR_MAX,
        "it needs %ldkb of memory, and %ldkb of the limit of %lumb are spare: raise the memory "
        "limit, or delete keys",
        (long)(bytes >> 10), (long)(MAX(spare, 0) >> 10),
        (unsigned long)(atomic_load(&e->control->budget.limit) >> 20));
    return false;
}
