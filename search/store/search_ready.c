/* search_ready.c - see search_ready.h. */
#include "search/store/search_ready.h"

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "search/store/search_catalog.h"
#include "shm/alloc/shm_headroom.h"
#include "shm/tx/shm_gate.h"

/* The gate is closed during a load. Without any index there is nothing to wait for. */
void
search_ready_note_index(const struct engine *e)
{
    if (!shm_gate_is_open(e->region))
        atomic_store(&search_shared(e)->is_ready, false);
    else if (shm_search_count(e->region) == 0)
        atomic_store(&search_shared(e)->is_ready, true);
}

void
search_ready_note_progress(const struct engine *e)
{
    struct search_shared_sh *s = search_shared(e);
    if (!atomic_load_explicit(&s->is_ready, memory_order_relaxed))
        atomic_fetch_add_explicit(&s->build_steps, 1, memory_order_relaxed);
}

/* A load or a rebuild promises memory until its walks have ended, and that outlasts a start. A walk
 * without a promise is that of a client's FT.CREATE, which an upgrade in place has interrupted. */
static bool
is_awaited(const struct engine *e, const struct search_index *index)
{
    const struct shm_search_index_sh *sh = index->sh;
    return sh->format != index->schema->format ||
        (sh->walking && sh->whole_fields == 0 && shm_headroom_promised(e->region) > 0);
}

void
search_ready_update(const struct engine *e)
{
    if (atomic_load(&search_shared(e)->is_ready))
        return;
    for (size_t i = 0; i < e->search->count; i++)
        if (is_awaited(e, e->search->indexes[i]))
            return;
    atomic_store(&search_shared(e)->is_ready, true);
}

static bool
is_waiting(const struct engine *e)
{
    return shm_search_count(e->region) > 0 && !atomic_load(&search_shared(e)->is_ready);
}

static const char *
remedy(const struct engine *e)
{
    return shm_headroom_admits(e->region, SHM_RANK_BORROWER)
        ? "see the log for failures of the indexer"
        : "the region is full: raise region-size, or delete keys";
}

void
search_ready_watch(const struct engine *e)
{
    static uint64_t seen_steps;
    static int64_t moved_ns; /* 0: this process has not looked yet */
    struct search_shared_sh *s = search_shared(e);
    const uint64_t steps = atomic_load_explicit(&s->build_steps, memory_order_relaxed);
    const int64_t now_ns = clock_ns();
    if (moved_ns == 0 || steps != seen_steps || !is_waiting(e) || !shm_gate_is_open(e->region))
        moved_ns = now_ns;
    seen_steps = steps;
    if ((now_ns - moved_ns) / 1000000000 < SEARCH_READY_STALL_S)
        return;
    log_warning("the build of the search indexes has stood still for %d seconds, so /ready no "
                "longer waits for it, and searches fail until it ends; %s",
        SEARCH_READY_STALL_S, remedy(e));
    atomic_store(&s->is_ready, true);
}

bool
search_ready_waits(const struct engine *e, struct buf *why)
{
    if (!is_waiting(e))
        return false;
    buf_printf(why, "building the search indexes: %lu documents so far\n",
        (unsigned long)search_report_read(e)->total.documents);
    return true;
}
