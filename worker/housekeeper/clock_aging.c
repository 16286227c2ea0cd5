/* clock_aging.c - walks all keys to age their access clocks (see clock_aging.h). */
#include "worker/housekeeper/clock_aging.h"

#include "runtime/memory/lrfu.h"
#include "shm/index/shm_table.h"

#define PASS_NS 3600000000000LL
#define PASS_TICKS (4 * SHM_CLOCK_TURNOVER)
#define SEGMENTS 16u /* under one lock */
#define TREES 4096u  /* empty ones skipped in one turn */

static void
age_segment(void *arg, struct shm_segment_sh *s)
{
    const struct shm_clock *now = arg;
    for (unsigned b = 0; b < s->buckets; b++) {
        for (unsigned i = 0; i < SHM_BUCKET_SLOTS; i++) {
            uint16_t clock = atomic_load_explicit(&s->bucket[b].clock[i], memory_order_relaxed);
            uint16_t aged = shm_clock_aged(now, clock);
            if (aged != clock) /* a concurrent access wins */
                atomic_compare_exchange_strong(&s->bucket[b].clock[i], &clock, aged);
        }
    }
}

/* Ages some segments of the tree. True: it has more. */
static bool
age_some(struct clock_aging *a, struct engine *e, uint16_t shard, unsigned db)
{
    struct shm_tree t = shm_tree_of_db(e->region, shard, db);
    uint64_t cursor = a->cursor ? a->cursor : (uint64_t)shard << 1 << (63 - t.skip_bits);
    bool more = true;
    shm_tx_enter_read(&e->tx, &shard, 1);
    bool ok = e->tx.want == SHM_WANT_NOTHING;
    for (unsigned i = 0; i < SEGMENTS && ok && more; i++)
        more = shm_table_walk(&t, &cursor, age_segment, exec_clock(&e->exec, db));
    shm_tx_leave_read(&e->tx);
    a->cursor = ok ? cursor : a->cursor;
    return more;
}

void
clock_aging_turn(struct clock_aging *a, struct engine *e, int64_t now_ns)
{
    struct shm_region *r = e->region;
    unsigned trees = r->nshards * r->databases;
    if (now_ns < a->rests_ns && (unsigned)(lrfu_tick(e) - a->tick) % SHM_CLOCK_TICKS < PASS_TICKS)
        return;
    for (unsigned i = 0; i < TREES && a->tree < trees; i++) {
        uint16_t shard = (uint16_t)(a->tree / r->databases);
        unsigned db = a->tree % r->databases;
        bool any = *(volatile uint64_t *)&shm_region_dbroot(r, shard, db)->tree.count > 0;
        if (any && age_some(a, e, shard, db))
            return;
        a->cursor = 0;
        a->tree++;
        if (any)
            return;
    }
    if (a->tree < trees)
        return;
    a->tree = 0;
    a->rests_ns = now_ns + PASS_NS;
    a->tick = lrfu_tick(e);
}
