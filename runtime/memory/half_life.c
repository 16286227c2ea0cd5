/* half_life.c - see half_life.h.
 *
 * Tried on traces of three kinds (tests/bench/cache_traces.py). Half-lives of 1/2 and 8 turnovers are the
 * ends at which longer or shorter ones gained nothing. The long one has to be clearly worse to be given up:
 * what it remembers is gone then.
 */
#include "runtime/memory/half_life.h"

#include "runtime/server/control.h"
#include "runtime/server/engine.h"
#include "shm/shm_clock.h"

#define SHORT_PER_TURNOVER 2u
#define TURNOVERS_PER_LONG 8u
#define WORSE_PERCENT 15u

uint16_t
half_life_time(const struct engine *e, enum half_life_kind kind)
{
    return (
        uint16_t)(atomic_load_explicit(&e->control->half_life[kind], memory_order_relaxed) >> 32);
}

bool
half_life_judge(const struct engine *e)
{
    const struct shm_region *r = e->region;
    uint64_t keys[HALF_LIFE_KINDS] = {0};
    for (unsigned shard = 3; shard < r->nshards; shard += 4)
        for (unsigned db = 0; db < r->databases; db++)
            keys[half_life_of(shard)] +=
                *(const volatile uint64_t *)&shm_region_dbroot(r, shard, db)->tree.count;
    return keys[HALF_LIFE_SHORT] * 100 < keys[HALF_LIFE_LONG] * (100 - WORSE_PERCENT) &&
        r->nshards >= 8;
}

void
half_life_pass(struct engine *e, uint64_t keys, bool short_is_better)
{
    uint64_t turnover = ((uint64_t)SHM_CLOCK_HALF_LIFE << 32) / keys;
    const uint64_t passed[HALF_LIFE_KINDS] = {
        [HALF_LIFE_SHORT] = turnover * SHORT_PER_TURNOVER,
        [HALF_LIFE_LONG] = turnover / TURNOVERS_PER_LONG,
        [HALF_LIFE_BETTER] = short_is_better ? turnover * SHORT_PER_TURNOVER
                                             : turnover / TURNOVERS_PER_LONG,
    };
    for (unsigned kind = 0; kind < HALF_LIFE_KINDS; kind++)
        atomic_fetch_add_explicit(&e->control->half_life[kind], passed[kind], memory_order_relaxed);
}
