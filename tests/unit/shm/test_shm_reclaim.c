/* test_shm_reclaim.c - a transaction frees only the large values that it has made itself. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "fixture.h"

#define FIELDS 600

static struct fixture f;

static void
add_hash(const char *key)
{
    char field[16];
    for (int i = 0; i < FIELDS; i++) {
        snprintf(field, sizeof field, "f%d", i);
        cr_assert(fixture_hset(&f.tx, key, field, "v", 1));
    }
}

/* Returns the top of its tree, which the reclaim list gets. */
static shm_off
delete_hash(const char *key)
{
    struct fixture_value v;
    fixture_value(&f.tx, key, SHM_TYPE_HASH, &v);
    cr_assert(fixture_value_delete(&v));
    return f.region.shards[v.at.shard].reclaim_head;
}

/* One command of a long transaction deletes an own value and then two older ones, which so stand in
 * front of it on the list. They stay there in their order, because an abort needs them. */
static void
recycle_behind_older_values(char keys[3][16])
{
    cr_assert(shm_tx_begin(&f.tx));
    shm_tx_enter_all(&f.tx);
    f.tx.recycles = true;
    add_hash(keys[0]);
    delete_hash(keys[0]);
    const shm_off second = delete_hash(keys[1]), first = delete_hash(keys[2]);
    cr_assert(shm_reclaim_recycle(&f.tx));
    f.tx.recycles = false;
    cr_assert_eq(f.region.shards[fixture_shard(&f.region, keys[0])].reclaim_head, first);
    cr_assert_eq(shm_reclaim_next(shm_at(&f.region, first)), second);
    cr_assert_eq(shm_reclaim_next(shm_at(&f.region, second)), 0);
}

Test(reclaim, older_values_stay_on_the_list)
{
    char keys[3][16];
    fixture_open(&f, 8);
    for (int i = 0, found = 0; found < 3; i++) {
        snprintf(keys[found], sizeof keys[found], "k%d", i);
        found += fixture_shard(&f.region, keys[found]) == 1;
    }
    cr_assert(shm_tx_begin(&f.tx));
    shm_tx_enter_all(&f.tx);
    add_hash(keys[1]);
    add_hash(keys[2]);
    cr_assert(shm_tx_commit(&f.tx));
    const uint64_t digest = fixture_digest(&f.region);

    recycle_behind_older_values(keys);
    shm_tx_abort(&f.tx);
    fixture_check(&f);
    cr_assert_eq(fixture_digest(&f.region), digest);

    recycle_behind_older_values(keys);
    cr_assert(shm_tx_commit(&f.tx));
    fixture_check(&f);
    fixture_clear(&f);
    cr_assert_eq(f.region.shards[1].used_bytes, 0);
    fixture_close(&f);
}
