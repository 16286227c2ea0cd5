/* test_transfer.c - RENAME plans before its transaction which spans go to the other shard, and
 * others have the locks in between. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "runtime/exec/keyspace.h"
#include "runtime/long/exec_threshold.h"
#include "runtime/value/type_transfer.h"
#include "tests/lib/rig_cut.h"

#define MEMBERS 20000u

static struct rig k;
static struct rig_cut cut;
static char target[16], neighbour[16]; /* names in another shard than "large", and in its own */
static unsigned transfers;
static void (*after_plan)(void); /* runs once, while the command has no locks */

void __real_shm_tx_leave_read(struct shm_tx *tx);
void __wrap_shm_tx_leave_read(struct shm_tx *tx);
bool __real_type_transfer_apply(const struct type_transfer *t, struct shm_tx *tx, unsigned to);
bool __wrap_type_transfer_apply(const struct type_transfer *t, struct shm_tx *tx, unsigned to);

/* A command that stores leaves its shards once: between its plan and its transaction. */
void
__wrap_shm_tx_leave_read(struct shm_tx *tx)
{
    void (*once)(void) = k.engine.exec.stores ? after_plan : NULL;
    __real_shm_tx_leave_read(tx);
    if (!once)
        return;
    after_plan = NULL;
    once();
}

bool
__wrap_type_transfer_apply(const struct type_transfer *t, struct shm_tx *tx, unsigned to)
{
    transfers++;
    return __real_type_transfer_apply(t, tx, to);
}

static unsigned
shard_of(const char *name)
{
    return shm_region_shard(&k.region, shm_table_position(&k.region, name, strlen(name), false));
}

static void
find_name(char name[16], bool beside)
{
    unsigned n = 0;
    do
        snprintf(name, 16, "name%u", n++);
    while ((shard_of(name) == shard_of("large")) != beside);
}

__attribute__((format(printf, 1, 2))) static void
run(const char *format, ...)
{
    char line[256];
    va_list ap;
    va_start(ap, format);
    vsnprintf(line, sizeof line, format, ap);
    va_end(ap);
    rig_do(&k, line, NULL);
}

static void
set_up(void)
{
    rig_open(&k, 24);
    find_name(target, false);
    find_name(neighbour, true);
    run("ZADD large @scored:m:0:%u", MEMBERS);
}

static void
tear_down(void)
{
    rig_close(&k);
}

static void
rename_around(void (*meanwhile)(void))
{
    after_plan = meanwhile;
    k.engine.exec.reads_long = true;
    run("RENAME large %s", target);
    k.engine.exec.reads_long = false;
    cr_assert(after_plan == NULL, "the command has not planned ahead");
    rig_check(&k, "after the RENAME");
}

/* Another process gives the shard a sorted set, whose members have the same size. */
static void
fill_holes(void)
{
    struct rig_line l = {0};
    char line[64];
    snprintf(line, sizeof line, "ZADD %s @scored:n:10000:10300", neighbour);
    rig_line_parse(&k, &l, line);
    cr_assert(!rig_die_at(&k, RIG_BYSTANDER, 0, &l));
    rig_line_free(&l);
}

static void
begin_snapshot(void)
{
    rig_cut_begin(&cut, &k);
}

static unsigned rests_with_writes; /* that are still to come */

/* Stands for region->rest. The neighbour gets members only while the value is listed. */
static void
write_meanwhile(void *transfer)
{
    static unsigned next = 10000;
    if (!((struct type_transfer *)transfer)->lists || rests_with_writes == 0)
        return;
    rests_with_writes--;
    k.region.rest = NULL;
    run("ZADD %s @scored:n:%u:%u", neighbour, next, next + 1);
    next++;
    k.region.rest = write_meanwhile;
}

/* Each span of the value has holes, and a walk over it is more work than the transaction may do. */
static bool
plan_beside_writes(struct type_transfer *t, unsigned rests)
{
    const uint64_t position = shm_table_position(&k.region, "large", 5, false);
    const struct shm_tree tree = shm_tree_of_db(&k.region, shard_of("large"), 0);
    struct shm_place place;
    run("ZADD %s @scored:n:0:200", neighbour);
    for (unsigned i = 10000; i < MEMBERS; i += 200)
        run("ZREM large @names:m:%u:%u", i, i + 8);
    cr_assert(shm_table_find(&tree, position, "large", 5, &place));
    rests_with_writes = rests;
    k.region.rest = write_meanwhile;
    k.region.rest_arg = t;
    const bool planned = type_transfer_plan(t, &k.region, tree.shard, place.entry, MEMBERS / 3);
    k.region.rest = NULL;
    return planned;
}

TestSuite(transfer, .init = set_up, .fini = tear_down);

Test(transfer, others_allocate_in_a_span_that_was_to_go)
{
    run("ZREM large @names:m:15000:15400");
    const uint64_t before = rig_digest(&k);
    rename_around(fill_holes);
    cr_assert_eq(transfers, 1);
    run("DEL %s; RENAME %s large; !reclaim-all", neighbour, target);
    cr_assert_eq(rig_check(&k, "at the end"), before);
}

Test(transfer, a_long_walk_is_repeated_before_the_transaction)
{
    struct type_transfer t;
    cr_assert(plan_beside_writes(&t, 40));
    cr_assert_eq(rests_with_writes, 0);
    cr_assert(shm_transfer_is_current(&t.blocks));
    type_transfer_close(&t);
}

Test(transfer, a_long_walk_is_not_repeated_for_ever)
{
    struct type_transfer t;
    cr_assert_not(plan_beside_writes(&t, UINT32_MAX));
}

Test(transfer, a_snapshot_begins_after_the_plan)
{
    rename_around(begin_snapshot);
    cr_assert_eq(transfers, 0);
    run("ZREM %s @names:m:0:900", target);
    rig_cut_finish(&cut, "the value was copied");
    rig_check(&k, "at the end");
}

Test(transfer, a_value_that_shares_its_spans_is_copied)
{
    run("DEL large; !reclaim-all");
    for (unsigned i = 0; i < MEMBERS; i += 200)
        run("ZADD large @scored:m:%u:%u; ZADD %s @scored:n:%u:%u", i, i + 200, neighbour, i,
            i + 200);
    const uint64_t before = rig_digest(&k);
    run("RENAME large %s", target);
    cr_assert_eq(transfers, 0);
    run("RENAME %s large; !reclaim-all", target);
    cr_assert_eq(transfers, 1); /* the copy has its spans for itself */
    cr_assert_eq(rig_check(&k, "at the end"), before);
}

#ifdef KVSTASH_CRASH_POINTS
static void
do_nothing(void)
{
}

/* Readers of other keys would wait for all that the transaction copies. */
Test(transfer, a_replica_copies_ahead_what_is_too_much_for_the_transaction)
{
    for (unsigned i = MEMBERS; i < MEMBERS + 3000; i += 100)
        run("ZADD large @scored:m:%u:%u; ZADD %s @scored:n:%u:%u", i, i + 100, neighbour, i,
            i + 100);
    exec_threshold_elements = 100; /* 1,000 blocks are too many */
    k.engine.exec.applies = true;
    rename_around(do_nothing);
    cr_assert_eq(transfers, 0);
}
#endif
