/* test_half_life.c - allkeys-lrfu forgets as fast as those shards do that miss less. */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "runtime/memory/half_life.h"
#include "runtime/server/control.h"
#include "runtime/server/engine.h"
#include "shm/shm_clock.h"

#define SHARDS 16

static struct shm_dbroot_sh roots[SHARDS];
static struct shm_region region = {.nshards = SHARDS, .databases = 1, .trees = 1, .dbroots = roots};
static struct engine engine = {.region = &region};

static void
set_up(void)
{
    engine.control = calloc(1, sizeof *engine.control);
    cr_assert(engine.control);
}

static void
tear_down(void)
{
    free(engine.control);
}

/* So many keys in each shard of this kind. */
static void
fill(enum half_life_kind kind, uint64_t keys)
{
    for (unsigned shard = 0; shard < SHARDS; shard++)
        if (half_life_of(shard) == kind)
            roots[shard].tree.count = keys;
}

Test(half_life, the_better_one_is_where_fewer_keys_gather)
{
    fill(HALF_LIFE_BETTER, 50);
    fill(HALF_LIFE_LONG, 100);
    fill(HALF_LIFE_SHORT, 120);
    cr_assert(!half_life_judge(&engine));
    fill(HALF_LIFE_SHORT, 95);
    cr_assert(!half_life_judge(&engine), "that may be chance");
    fill(HALF_LIFE_SHORT, 80);
    cr_assert(half_life_judge(&engine));
    region.nshards = 4; /* nobody to compare the long one with */
    cr_assert(!half_life_judge(&engine));
}

Test(half_life, time_goes_by_turnovers, .init = set_up, .fini = tear_down)
{
    static const unsigned half_lives[HALF_LIFE_KINDS] = {
        [HALF_LIFE_SHORT] = 16, [HALF_LIFE_LONG] = 1, [HALF_LIFE_BETTER] = 8};
    for (unsigned i = 0; i < 8000;
         i++) /* eight turnovers, in half of them the short one is better */
        half_life_pass(&engine, 1000, i % 2);
    for (unsigned kind = 0; kind < HALF_LIFE_KINDS; kind++) {
        unsigned passed = half_life_time(&engine, kind) + 1u;
        cr_assert_eq(passed / SHM_CLOCK_HALF_LIFE, half_lives[kind]);
    }
}
