/* test_type_set_snapshot.c - a snapshot has a set as it was at its point, however the set changes,
 * and takes memory only for the changed members (shm_delta.h). */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/rand.h"
#include "shm/index/shm_delta.h"
#include "shm/shm_cut_abort.h"
#include "tests/lib/rig_cut.h"

static struct rig k;
static struct rig_cut snapshot;
static struct rand chance;

static void
open_rig(void)
{
    const char *seed = getenv("KVTEST_SEED");
    rig_open(&k, 30);
    chance = (struct rand){{seed ? strtoull(seed, NULL, 10) : 1, 0x9E3779B97F4A7C15ull}};
}

static void
close_rig(void)
{
    rig_close(&k);
}

TestSuite(set_snapshot, .init = open_rig, .fini = close_rig, .timeout = 600);

static unsigned
below(unsigned n)
{
    return (unsigned)rand_below(&chance, n);
}

/* Runs commands, which may fail. The format has up to two numbers. */
static void
run(const char *format, unsigned a, unsigned b)
{
    char line[256];
    struct buf reply = {0};
    snprintf(line, sizeof line, format, a, b);
    rig_do(&k, line, &reply);
    buf_destroy(&reply);
}

static void
run_in_parts(const char *format, unsigned count)
{
    for (unsigned i = 0; i < count; i += 500)
        run(format, i, i + 500);
}

static uint64_t
used_bytes(void)
{
    uint64_t sum = 0;
    rig_do(&k, "!reclaim-all", NULL);
    for (unsigned shard = 0; shard < k.region.nshards; shard++)
        sum += k.region.shards[shard].used_bytes;
    return sum;
}

static struct shm_keep_sh *
set_keep(void)
{
    const unsigned shard = shm_region_shard(
        &k.region, shm_table_position(&k.region, "k", 1, false));
    struct shm_keep_sh *keep = shm_keep_work(&k.region, shard).keep;
    cr_assert(keep && keep->kind == SHM_KEEP_SEQ);
    return keep;
}

static void
change_at_random(unsigned size)
{
    static const char *const usual[] = {"SADD k @names:m:%u:%u", "SREM k @names:m:%u:%u",
        "SADD k @names:n:%u:%u", "SADD k @names:o:%u:%u", "SMOVE k other m%u"};
    static const char *const rare[] = {"DEL k", "SPOP k %u", "RENAME k l; RENAME l k", "FLUSHDB",
        "SUNIONSTORE k k other", "SADDEX k EX 100 MEMBERS 1 x", "MOVE k 1; SWAPDB 0 1", "!gather 1",
        "SADD k @empty", "SREM k @empty", "COPY k other REPLACE"};
    const unsigned from = below(2 * size), how = below(30);
    if (how == 0)
        run(rare[below(sizeof rare / sizeof rare[0])], from, 0);
    else if (how < 9)
        run(how % 2 ? "SADD k @bytes:x:%u" : "SREM k @bytes:x:%u", 200u << below(8), 0);
    else
        run(usual[below(sizeof usual / sizeof usual[0])], from, from + 1 + below(below(size) + 1));
}

Test(set_snapshot, random_changes_between_steps)
{
    for (unsigned round = 0; round < 120; round++) {
        const unsigned size = round % 40 ? 150u << below(4) : 6000;
        rig_clear(&k);
        run("SADD k @names:m:0:%u; SADD k @bytes:x:200 @bytes:x:1600 @bytes:x:12800", size, 0);
        if (below(4) == 0) /* one leaf is left */
            run("SREM k @names:m:5:%u", size, 0);
        rig_cut_begin(&snapshot, &k);
        for (unsigned n = below(60), pace = 2 + below(size / 100); n > 0; n--) {
            for (unsigned steps = below(pace); steps > 0; steps--)
                rig_cut_step(&snapshot, 1);
            change_at_random(size);
            if (below(10) == 0)
                rig_check(&k, "between steps");
        }
        if (round % 5 != 4) {
            rig_cut_finish(&snapshot, "random changes");
            continue;
        }
        shm_cut_abort_any(&k.region);
        change_at_random(size);
        rig_cut_drop(&snapshot, 1, "given up");
    }
}

Test(set_snapshot, it_takes_memory_for_the_changes_and_frees_it_behind_the_walk)
{
    run_in_parts("SADD k @names:m:%u:%u", 40000);
    const uint64_t before = used_bytes();
    rig_cut_begin(&snapshot, &k);
    run_in_parts("SADD k @names:n:%u:%u", 2000);
    run_in_parts("SREM k @names:m:%u:%u", 2000);
    const uint64_t peak = used_bytes(), kept = shm_keep_bytes(&k.region);
    cr_assert_lt(peak, before + before / 4);
    while (set_keep()->saved_to < 3ull << 51) /* three quarters */
        rig_cut_step(&snapshot, 1);
    cr_assert_lt(shm_keep_bytes(&k.region), kept / 2);
    cr_assert_eq(peak - used_bytes(), kept - shm_keep_bytes(&k.region));
    rig_cut_finish(&snapshot, "few changes");
    cr_assert_leq(peak - used_bytes() - kept, 1024, "only keeps and the shell are not counted");
}

Test(set_snapshot, a_change_that_is_taken_back_leaves_nothing)
{
    run("SADD k @names:m:0:1000", 0, 0);
    rig_cut_begin(&snapshot, &k);
    run("SADD k m1 @names:n:0:300 @bytes:x:9000; SREM k absent m2; SADD k m2", 0, 0);
    run("SREM k @names:n:0:300 @bytes:x:9000", 0, 0);
    cr_assert_eq(set_keep()->limbo, 0);
    rig_cut_finish(&snapshot, "no change");
}

Test(set_snapshot, a_set_that_grows_a_lot_costs_its_former_size)
{
    run_in_parts("SADD k @names:m:%u:%u", 2000);
    rig_cut_begin(&snapshot, &k);
    for (unsigned i = 0; i < 20000; i += 100) {
        run("SADD k @names:n:%u:%u", i, i + 100);
        cr_assert_lt(shm_delta_of(set_keep())->count, 3000);
    }
    cr_assert_lt(shm_delta_of(set_keep())->count, 2200);
    rig_cut_finish(&snapshot, "ten times the size");
}

Test(set_snapshot, a_step_has_one_long_member)
{
    run("SADD k @names:m:0:200", 0, 0);
    for (unsigned i = 0; i < 40; i++)
        run("SADD k @bytes:x:%u", 20000 + i, 0);
    rig_cut_begin(&snapshot, &k);
    rig_cut_finish(&snapshot, "long members");
    cr_assert_geq(snapshot.walk.steps, 40);
}

/* A block that the walk meets twice makes it check the whole shard under its lock. */
Test(set_snapshot, blocks_that_are_used_again_raise_no_doubt)
{
    run("SADD k @names:m:0:4000", 0, 0);
    for (unsigned i = 0; i < 200; i++)
        run("SADD k @bytes:x:%u", 300 + i, 0);
    rig_cut_begin(&snapshot, &k);
    for (unsigned i = 0; i < 200 && rig_cut_step(&snapshot, 1); i++) {
        run("SREM k @bytes:x:%u; SADD k @bytes:y:%u", 300 + i, 300 + i);
        run("SADD k @names:n:%u:%u", 5 * i, 5 * i + 5);
    }
    rig_cut_finish(&snapshot, "reused blocks");
    cr_assert_eq(snapshot.walk.busy, 0);
}

Test(set_snapshot, a_set_that_an_earlier_release_froze_ends_its_snapshot)
{
    run("SADD k @names:m:0:1000", 0, 0);
    rig_cut_begin(&snapshot, &k);
    run("SADD k m0", 0, 0);
    set_keep()->frozen[0] = *shm_delta_set(&k.region, set_keep());
    run("SADD k @names:n:0:300", 0, 0);
    cr_assert(shm_cut_is_broken(&k.region, snapshot.cut.epoch));
    rig_check(&k, "after the upgrade");
    rig_cut_drop(&snapshot, 100, "after the upgrade");
}
