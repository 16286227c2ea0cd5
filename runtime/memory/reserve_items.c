/* reserve_items.c - see reserve_items.h. */
#include "runtime/memory/reserve_items.h"

#include <string.h>
#include <sys/param.h>

#include "runtime/memory/reserve.h"

struct heaps {
    uint64_t of_kind[SHM_PROC_KINDS];
    uint64_t page_tables, lua;
};

static struct heaps
sum_heaps(const struct engine *e)
{
    const struct control_sh *c = e->control;
    struct heaps h = {0};
    for (unsigned i = 0; i < e->region->nslots; i++) {
        const uint64_t all = usage_of_process(e, i);
        const uint64_t tables = atomic_load(&c->budget.page_tables[i]);
        const uint64_t vms = atomic_load(&c->slot[i].script_vm) +
            atomic_load(&c->slot[i].function_vm);
        const uint64_t heap = all - MIN(all, tables), lua = MIN(heap, vms);
        const unsigned kind = atomic_load(&e->region->slots[i].kind);
        h.page_tables += all - heap;
        h.lua += lua;
        if (kind < SHM_PROC_KINDS)
            h.of_kind[kind] += heap - lua;
    }
    return h;
}

/* Counters are read at different moments. No item may take more than is left of its whole. */
static int64_t
take_item_bytes(uint64_t *whole, uint64_t bytes)
{
    bytes = MIN(bytes, *whole);
    *whole -= bytes;
    return (int64_t)bytes;
}

void
reserve_items(
    const struct engine *e, const struct usage_memory *m, struct reserve_item items[RESERVE_ITEMS])
{
    const struct control_sh *c = e->control;
    const struct heaps h = sum_heaps(e);
    uint64_t extents = m->extents, fixed = m->fixed, outside = m->resident - m->committed;
    const int64_t old = take_item_bytes(&extents, m->kept),
                  backlog = take_item_bytes(&extents, m->stream);
    const int64_t data = take_item_bytes(
        &extents, m->allocated - MIN(m->allocated, m->kept + m->stream));
    const int64_t idle = take_item_bytes(&extents, m->lent - m->allocated);
    const int64_t rings = take_item_bytes(&fixed, atomic_load(&c->budget.rings));
    const int64_t workers = take_item_bytes(
        &outside, h.of_kind[SHM_PROC_WORKER] + atomic_load(&c->budget.connections));
    const int64_t persister = take_item_bytes(&outside, h.of_kind[SHM_PROC_PERSISTER]);
    const int64_t cooler = take_item_bytes(&outside, h.of_kind[SHM_PROC_COOLER]);
    const int64_t lua = take_item_bytes(&outside, h.lua),
                  tables = take_item_bytes(&outside, h.page_tables);
    const struct reserve_item all[] = {
        {"data", "keys, values and indexes", data},
        {"old_versions", "old versions for a snapshot", old},
        {"backlog", "replication backlog", backlog},
        {"fragmentation", "fragmentation", idle},
        {"ready", "ready for new data", (int64_t)extents},
        {"tables", "the region's tables", (int64_t)fixed},
        {"log_rings", "log rings", rings},
        {"persister", "buffers of the log and of snapshots", persister},
        {"workers", "workers and clients' buffers", workers},
        {"lua", "Lua", lua},
        {"cooler", "compression", cooler},
        {"other_processes", "other processes", (int64_t)outside},
        {"page_tables", "page tables", tables},
        {"margin", "margin for the kernel", (int64_t)reserve_margin(c)},
        {"spare", "spare", reserve_spare_at(c, m)},
    };
    _Static_assert(sizeof all == RESERVE_ITEMS * sizeof *items, "the header counts them");
    memcpy(items, all, sizeof all);
}
