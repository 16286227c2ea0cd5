/* test_rdb_write.c - a step of a snapshot that is undone leaves no trace in the file.
 *
 * A step fails when the region lacks memory for a moment, perhaps after it has ended one value and
 * begun the next. Here each beginning and each end of a large value or field fails once. */
#include "persist/rdb_write.h"

#include <criterion/criterion.h>
#include <stdio.h>

#include "lib/format/rdb_in.h"
#include "shm/shm_cut_abort.h"
#include "tests/lib/rig.h"

#define COPIES 4u /* of each value, so that many kinds meet in a shard */

static const char *const values[] = {
    "HSET v @pairs:f:0:600",
    "HSET v @pairs:f:0:600; HPEXPIRE v 900000 FIELDS 300 @names:f:0:300",
    "HSET v @pairs:f:0:600; HPEXPIRE v 500000 FIELDS 600 @names:f:0:600",
    "HSET v a @bytes:a:9000 b @bytes:b:70000 c 1; HPEXPIRE v 700000 FIELDS 2 a c",
    "SET v @bytes:s:70000",
    "SET v small",
    "RPUSH v @names:e:0:2000 @bytes:l:9000",
    "SADD v @names:m:0:900",
    "SADD v @names:m:0:900; SPEXPIRE v 800000 MEMBERS 450 @names:m:0:450",
    "ZADD v @scored:m:0:300",
    "XADD v 1 f @bytes:x:9000; XADD v 2 f 1; XGROUP CREATE v g 0",
    "JSON.SET v $ @object:1:900",
    "TS.CREATE v CHUNK_SIZE 128; TS.MADD @samples:v:1:600",
    "VADD v FP32 @bytes:A:12000 a NOQUANT; VADD v FP32 @bytes:B:12000 b NOQUANT",
    "BF.RESERVE v 0.01 20000",
    "TOPK.RESERVE v 10 2000 7 0.9",
};
#define KEYS (COPIES * sizeof values / sizeof values[0])

static struct rig k;
static struct type_walk_sink writer;
static struct {
    bool is_on;
    unsigned stood, passed, refused; /* beginnings and ends: in committed steps, in all, refused */
} failures;

static void
set_up(void)
{
    char line[64];
    rig_open(&k, 20);
    for (unsigned i = 0; i < KEYS; i++) {
        rig_do(&k, values[i / COPIES], NULL);
        snprintf(line, sizeof line, "RENAME v key:%u", i);
        rig_do(&k, line, NULL);
    }
}

static void
tear_down(void)
{
    rig_close(&k);
}

TestSuite(rdb_write, .init = set_up, .fini = tear_down, .timeout = 600);

static bool
goes_on(void)
{
    if (!failures.is_on || ++failures.passed <= failures.refused)
        return true;
    failures.refused++;
    return false;
}

static bool
begin_and_fail(void *arg, unsigned db, const struct shm_entry_sh *e, uint64_t count)
{
    return writer.begin(arg, db, e, count) && goes_on();
}

static bool
begin_field_and_fail(void *arg, const struct shm_entry_sh *field, uint64_t bytes)
{
    return writer.field_begin(arg, field, bytes) && goes_on();
}

static bool
end_and_fail(void *arg)
{
    return writer.end(arg) && goes_on();
}

static void
walk(struct rdb_write *w, const struct shm_cut *cut, size_t budget)
{
    static struct type_walk walk;
    struct type_walk_sink sink = writer = rdb_write_sink(w);
    enum type_walk_result got;
    sink.begin = begin_and_fail;
    sink.field_begin = begin_field_and_fail;
    sink.end = end_and_fail;
    type_walk_begin(&walk, &k.engine.tx, cut);
    while ((got = type_walk_step(&walk, &sink, budget)) != TYPE_WALK_DONE) {
        if (got == TYPE_WALK_MORE) {
            rdb_write_settle(w);
            failures.stood = failures.passed;
        } else {
            cr_assert(got == TYPE_WALK_FAILED && failures.passed == failures.refused);
            rdb_write_undo(w);
            failures.passed = failures.stood;
        }
    }
}

static struct buf
snapshot(const struct slot_set *slots, size_t budget, bool fails)
{
    static struct shm_cut cut;
    struct rdb_write w;
    struct buf out = {0};
    failures = (typeof(failures)){.is_on = fails};
    cr_assert_eq(shm_cut_begin(&k.engine.tx, 1000000, &cut), SHM_CUT_DONE);
    const enum rdb_dialect dialect = rdb_write_version(&out, &cut, RDB_DIALECT_REDIS);
    rdb_write_begin(&w, &out, &k.region, &cut, RDB_COMPRESS_FAST);
    w.dialect = dialect;
    w.slots = slots;
    walk(&w, &cut, budget);
    rdb_out_end(&out);
    rdb_out_sum(&out, 0);
    cr_assert(!rdb_write_failed(&w));
    rdb_write_end(&w);
    return out;
}

static unsigned
count_keys(const struct buf *file)
{
    struct rdb_in in;
    unsigned keys = 0;
    cr_assert(rdb_in_open(&in, file->data, file->len));
    for (enum rdb_in_item item; (item = rdb_in_next(&in)) != RDB_IN_END;) {
        cr_assert_neq(item, RDB_IN_WRONG, "byte %zu: %s", in.r.wrong_at, in.r.wrong);
        keys += item == RDB_IN_KEY;
    }
    rdb_in_close(&in);
    return keys;
}

/* Returns how many keys the file has. */
static unsigned
compare_with_failing_steps(const struct slot_set *slots, size_t budget)
{
    struct buf calm = snapshot(slots, budget, false), failing = snapshot(slots, budget, true);
    const unsigned keys = count_keys(&calm);
    cr_assert_gt(failures.refused, KEYS);
    cr_assert_eq(count_keys(&failing), keys);
    cr_assert(calm.len == failing.len && memcmp(calm.data, failing.data, calm.len) == 0);
    buf_destroy(&calm);
    buf_destroy(&failing);
    return keys;
}

Test(rdb_write, undone_steps_leave_no_trace)
{
    cr_assert_eq(compare_with_failing_steps(NULL, TYPE_WALK_BUDGET), KEYS);
    cr_assert_eq(compare_with_failing_steps(NULL, TYPE_WALK_BUDGET / 3), KEYS);
}

Test(rdb_write, each_key_is_in_the_copy_of_its_slot_alone)
{
    struct slot_set halves[2] = {0};
    for (unsigned slot = 0; slot < SLOT_SET_SLOTS; slot++)
        slot_set_add(&halves[slot % 2], slot);
    rig_do(&k, "FUNCTION LOAD @library:l:f:g", NULL);
    const unsigned even = compare_with_failing_steps(&halves[0], TYPE_WALK_BUDGET);
    const unsigned odd = compare_with_failing_steps(&halves[1], TYPE_WALK_BUDGET);
    cr_assert(even > 0 && odd > 0 && even + odd == KEYS, "%u and %u", even, odd);
}

/* Saves the one large string of the region, and finds no private memory to compress it. */
static bool
fails_without_memory(void)
{
    static struct shm_cut cut;
    static struct type_walk walk;
    struct rdb_write w;
    struct buf out = {0};
    cr_assert_eq(shm_cut_begin(&k.engine.tx, 1000000, &cut), SHM_CUT_DONE);
    rdb_write_begin(&w, &out, &k.region, &cut, RDB_COMPRESS_FAST);
    w.packed.failed = true;
    const struct type_walk_sink sink = rdb_write_sink(&w);
    type_walk_begin(&walk, &k.engine.tx, &cut);
    while (type_walk_step(&walk, &sink, TYPE_WALK_BUDGET) == TYPE_WALK_MORE)
        rdb_write_settle(&w);
    const bool has_failed = rdb_write_failed(&w);
    shm_cut_abort_any(&k.region);
    for (unsigned shard = 0; shard < k.region.nshards; shard++)
        while (shm_cut_clean_step(&k.engine.tx, (uint16_t)shard, 1000)) {
        }
    rdb_write_end(&w);
    buf_destroy(&out);
    return has_failed;
}

/* At some of these lengths the last piece is too short to be compressed. */
Test(rdb_write, a_string_that_lacks_private_memory_fails_the_file)
{
    char line[64];
    rig_do(&k, "FLUSHALL", NULL);
    for (unsigned length = 65000; length < 75000; length += 16) {
        snprintf(line, sizeof line, "SET v @bytes:s:%u", length);
        rig_do(&k, line, NULL);
        cr_assert(fails_without_memory(), "%u bytes", length);
    }
}
