/* slot_usage.c - keeps the counters of key slots (see slot_usage.h). */
#include "runtime/observe/slot_usage.h"

#include <string.h>

#include "runtime/config/config.h"
#include "runtime/server/part.h"
#include "shm/alloc/shm_back.h"
#include "shm/index/shm_table.h"

/* The region may be that of an earlier server. */
static void
clear_at_start(struct control_sh *c)
{
    struct slot_usage_sh *s = part_shared(c, PART_slot_usage);
    if (atomic_load(&s->backed))
        memset(s->slot, 0, sizeof s->slot);
}

static bool
slot_usage_open(struct engine *e)
{
    if (e->cluster)
        atomic_fetch_or(&e->control->measures, CONTROL_MEASURE_SLOTS);
    return true;
}

const struct part part_slot_usage = {.name = "slot_usage",
    .shared = sizeof(struct slot_usage_sh),
    .later = {offsetof(struct slot_usage_sh, slot), sizeof(struct slot_usage[SHM_KEYSLOTS])},
    .start = clear_at_start,
    .open = slot_usage_open};

static struct slot_usage_sh *
usage_shared(const struct engine *e)
{
    return part_shared(e->control, PART_slot_usage);
}

bool
slot_usage_is_on(struct engine *e)
{
    struct slot_usage_sh *s = usage_shared(e);
    if (!e->cluster || !config_yes(e, PARAM_CLUSTER_SLOT_STATS_ENABLED))
        return false;
    if (!atomic_load_explicit(&s->backed, memory_order_relaxed) &&
        shm_back(e->region, s->slot, sizeof s->slot))
        atomic_store_explicit(&s->backed, true, memory_order_relaxed);
    return atomic_load_explicit(&s->backed, memory_order_relaxed);
}

static void
add_relaxed(_Atomic uint64_t *number, uint64_t n)
{
    atomic_fetch_add_explicit(number, n, memory_order_relaxed);
}

void
slot_usage_add(const struct cmd *c, uint64_t ns, size_t bytes_in, size_t bytes_out)
{
    struct slot_usage *u = &usage_shared(c->engine)->slot[shm_table_keyslot(c->keys[0].position)];
    add_relaxed(&u->ns, ns);
    add_relaxed(&u->bytes_in, bytes_in);
    add_relaxed(&u->bytes_out, bytes_out);
}

const struct slot_usage *
slot_usage_of(const struct engine *e, unsigned slot)
{
    return &usage_shared(e)->slot[slot];
}

void
slot_usage_forget(struct engine *e, unsigned slot)
{
    struct slot_usage *u = &usage_shared(e)->slot[slot];
    if (!atomic_load_explicit(&usage_shared(e)->backed, memory_order_relaxed))
        return;
    atomic_store_explicit(&u->ns, 0, memory_order_relaxed);
    atomic_store_explicit(&u->bytes_in, 0, memory_order_relaxed);
    atomic_store_explicit(&u->bytes_out, 0, memory_order_relaxed);
}

void
slot_usage_reset(struct engine *e)
{
    for (unsigned slot = 0; slot < SHM_KEYSLOTS; slot++)
        slot_usage_forget(e, slot);
}
