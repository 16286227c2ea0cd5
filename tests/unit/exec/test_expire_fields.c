/* test_expire_fields.c - the undo log cannot grow while expired fields are removed: no private memory is lost,
 * and what was broken off is neither counted nor told. */
#include <criterion/criterion.h>
#include <malloc.h>

#include "runtime/exec/own_write.h"
#include "runtime/memory/expire_fields.h"
#include "shm/shm_crash.h"
#include "tests/lib/rig.h"

#ifdef KVSTASH_CRASH_POINTS

#define ALWAYS UINT64_MAX

static struct rig k;

static void
note_pack(struct cmd *c, struct shm_entry_sh *e, uint64_t times, uint64_t *noted)
{
    *noted = 0;
    while (*noted < times && shm_tx_note(c->tx, shm_entry_value(e), shm_entry_vlen(e)))
        ++*noted;
}

/* A transaction that notes the hash's content so many times, and may claim no memory for more. Then a sweep, if
 * the notes fitted. Returns how many did. */
static uint64_t
sweep_behind(uint64_t notes)
{
    struct cmd c;
    struct key_ref ref;
    struct type_hash_sweep at = {0};
    uint64_t noted;
    bool more;
    uint16_t shard = (uint16_t)shm_region_shard(
        &k.region, shm_table_position(&k.region, "h", 1, k.engine.cluster));
    cr_assert(own_write_begin(&c, &k.engine, &shard, 1, SHM_LOCK_PATIENT));
    cr_assert(keyspace_find(&c, 0, "h", 1, true, &ref));
    shm_crash_fail(1);
    note_pack(&c, ref.place.entry, notes, &noted);
    if (noted == notes)
        cr_assert_not(expire_fields_step(&c, &ref, &at, &more));
    cr_assert_not(shm_crash_fail_pending());
    cr_assert_not(own_write_commit(&c));
    return noted;
}

/* The same with a command that removes the fields before it sets them. */
static void
set_behind(uint64_t notes)
{
    struct cmd c;
    struct key_ref ref;
    struct type_at h;
    uint64_t noted;
    struct resp_arg argv[] = {{.data = "f0", .len = 2}, {.data = "f1", .len = 2}};
    uint16_t shard = (uint16_t)shm_region_shard(
        &k.region, shm_table_position(&k.region, "h", 1, k.engine.cluster));
    cr_assert(own_write_begin(&c, &k.engine, &shard, 1, SHM_LOCK_PATIENT));
    c.argc = 2;
    c.argv = argv;
    cr_assert(keyspace_find(&c, 0, "h", 1, true, &ref));
    shm_crash_fail(1);
    note_pack(&c, ref.place.entry, notes, &noted);
    keyspace_value(&c, &ref, SHM_TYPE_HASH, &h);
    cr_assert_not(expire_fields_named_slowly(&c, &ref, &h, 0, 1, 2));
    cr_assert_not(shm_crash_fail_pending());
    cr_assert_not(own_write_commit(&c));
}

Test(expire_fields, a_failed_sweep_leaves_nothing)
{
    size_t used = 0;
    rig_open(&k, 16);
    rig_do(&k, "HSET h @pairs:f:0:90; HPEXPIRE h 5 FIELDS 40 @names:f:0:40; !clock 6000", NULL);
    uint64_t digest = rig_digest(&k), fit = sweep_behind(ALWAYS);
    for (unsigned i = 0; i < 20; i++) {
        if (i == 10)
            used = mallinfo2().uordblks;
        cr_assert_eq(sweep_behind(fit), fit);
        set_behind(fit);
    }
    cr_expect_eq(mallinfo2().uordblks, used);
    cr_expect_eq(k.engine.exec.expired_fields, 0);
    cr_assert_eq(rig_check(&k, "sweep"), digest);
    rig_do(&k, "!expire", NULL);
    cr_assert_eq(k.engine.exec.expired_fields, 40);
    rig_close(&k);
}

#else
Test(expire_fields, needs_crash_points)
{
    cr_skip_test("built without --enable-crash-points, nothing can be refused");
}
#endif
