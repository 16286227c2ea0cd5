/* test_shm_blob.c - a blob changes its length between any two shapes, and an abort restores it. */
#include <criterion/criterion.h>

#include "fixture.h"
#include "shm/index/shm_blob.h"

#define LEAF ((size_t)SHM_BLOB_LEAF)
#define LEVEL_2 (LEAF * SHM_BLOB_FANOUT) /* longer ones have two levels of indexes */
#define LONGEST (LEVEL_2 + 3 * LEAF + 7)

static struct fixture f;
static uint16_t shard;
static char *stored; /* the descriptor in the entry of a key, where the region check finds it */
static struct shm_blob_sh blob;
static char noise[LONGEST];

static void
begin(void)
{
    cr_assert(shm_tx_begin(&f.tx));
    shm_tx_enter(&f.tx, &shard, 1);
    if (stored)
        memcpy(&blob, stored, sizeof blob);
}

static void
commit(void)
{
    cr_assert(shm_tx_write(&f.tx, stored, &blob, sizeof blob) && shm_tx_commit(&f.tx));
}

static void
open_blob(void)
{
    struct fixture_value v;
    for (size_t i = 0; i < sizeof noise; i++)
        noise[i] = (char)(1 + i % 251);
    fixture_open(&f, 8);
    shard = fixture_shard(&f.region, "k");
    begin();
    cr_assert(fixture_put(&f.tx, "k", noise, 3 * LEAF));
    fixture_value(&f.tx, "k", SHM_TYPE_STRING, &v);
    cr_assert(shm_tx_commit(&f.tx));
    stored = shm_entry_value(v.at.entry);
}

static void
close_blob(void)
{
    fixture_close(&f);
}

TestSuite(blob, .init = open_blob, .fini = close_blob, .timeout = 600);

/* The blob has `len` bytes: noise in [from, to), and zeros elsewhere. */
static void
expect_bytes(size_t len, size_t from, size_t to)
{
    static char has[LONGEST], zeros[LONGEST];
    to = to < len ? to : len;
    from = from < to ? from : to;
    cr_assert_eq(blob.len, len);
    shm_blob_read(&f.region, &blob, 0, has, len);
    cr_assert(memcmp(has, zeros, from) == 0 && memcmp(has + to, zeros, len - to) == 0 &&
            memcmp(has + from, noise + from, to - from) == 0,
        "%zu bytes should have noise from %zu to %zu", len, from, to);
}

/* The blob has `len` bytes, with a hole before `from`. It shrinks to `shorter`. */
static void
shrink_and_grow(size_t len, size_t from, size_t shorter)
{
    begin();
    cr_assert(shm_blob_resize(&f.tx, shard, &blob, 0));
    cr_assert(shm_blob_write(&f.tx, shard, &blob, from, noise + from, len - from));
    commit();

    begin();
    cr_assert(shm_blob_resize(&f.tx, shard, &blob, shorter));
    cr_assert(shm_blob_resize(&f.tx, shard, &blob, len));
    expect_bytes(len, from, shorter);
    shm_tx_abort(&f.tx);

    begin();
    expect_bytes(len, from, len);
    cr_assert(shm_blob_resize(&f.tx, shard, &blob, shorter));
    expect_bytes(shorter, from, shorter);
    while (shm_reclaim_step(&f.tx, shard, 1000))
        ;
    commit();
    fixture_check(&f);
}

Test(blob, shrinks_to_any_shape_and_grows_back_with_zeros)
{
    static const size_t lengths[] = {
        LEAF - 100, LEAF, LEAF + 1, 3 * LEAF + 7, LEVEL_2, LEVEL_2 + LEAF + 1, LONGEST};
    for (size_t i = 1; i < sizeof lengths / sizeof lengths[0]; i++)
        for (size_t k = 0; k < i; k++) {
            shrink_and_grow(lengths[i], 0, lengths[k]);
            shrink_and_grow(lengths[i], lengths[i] - 3, lengths[k]);
        }
}

/* The blob is a hole of `len` bytes, and gets noise in [from, to). */
static void
write_into_hole(size_t len, size_t from, size_t to)
{
    const size_t longer = to > len ? to : len;
    begin(); /* leaves noise in the blocks that the write gets */
    cr_assert(shm_blob_create(&f.tx, shard, &blob, noise, longer));
    shm_tx_abort(&f.tx);

    begin();
    cr_assert(shm_blob_resize(&f.tx, shard, &blob, len));
    cr_assert(shm_blob_write(&f.tx, shard, &blob, from, noise + from, to - from));
    expect_bytes(longer, from, to);
    shm_tx_abort(&f.tx);
}

Test(blob, the_rest_of_a_hole_stays_zero)
{
    static const size_t places[] = {0, 1, 2, 100, 300, LEAF - 1, LEAF, LEAF + 5};
    const size_t count = sizeof places / sizeof places[0];
    begin();
    cr_assert(shm_blob_resize(&f.tx, shard, &blob, 0));
    commit();
    for (size_t base = 0; base <= 2 * LEAF; base += 2 * LEAF)
        for (size_t len = 0; len < count; len++)
            for (size_t from = 0; from < count; from++)
                for (size_t to = from + 1; to < count; to++)
                    write_into_hole(base + places[len], base + places[from], base + places[to]);
}

static void
expect_limit(bool done)
{
    cr_assert(!done && f.tx.want == SHM_WANT_LIMIT);
    shm_tx_abort(&f.tx);
    begin();
}

Test(blob, has_a_greatest_length)
{
    begin();
    expect_limit(shm_blob_write(&f.tx, shard, &blob, SHM_BLOB_MAX, "x", 1));
    expect_limit(shm_blob_write(&f.tx, shard, &blob, SIZE_MAX, "xx", 2));
    expect_limit(shm_blob_resize(&f.tx, shard, &blob, SHM_BLOB_MAX + 1));
    expect_limit(shm_blob_create(&f.tx, shard, &blob, noise, SHM_BLOB_MAX + 1));
    expect_bytes(3 * LEAF, 0, 3 * LEAF);
    cr_assert(shm_blob_write(&f.tx, shard, &blob, SHM_BLOB_MAX - 1, "x", 1));
    cr_assert_eq(blob.len, SHM_BLOB_MAX);
    commit();
    fixture_check(&f);
}
