/* test_shm_tx.c - long transactions: what needs no note, savepoints behind fresh memory, the undo log's length. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "fixture.h"
#include "shm/alloc/shm_alloc.h"
#include "shm/alloc/shm_span.h"
#include "shm/shm_check_slots.h"
#include "shm/tx/shm_apart.h"
#include "shm/tx/shm_lock.h"
#include "shm/log/shm_ring.h"

static bool
put_keys(struct shm_tx *tx, int from, int to, const char *value)
{
    char key[24];
    for (int i = from; i < to; i++) {
        snprintf(key, sizeof key, "key:%d", i);
        if (!fixture_put(tx, key, value, value ? strlen(value) : 0))
            return false;
    }
    return true;
}

static void
begin(struct fixture *f)
{
    cr_assert(shm_tx_begin(&f->tx));
    shm_tx_enter_all(&f->tx);
}

/* Rolling back to a savepoint that lies behind claimed spans restores what those held then. */
Test(tx, savepoint_behind_fresh_spans)
{
    struct fixture f;
    struct shm_savepoint sp;
    fixture_open(&f, 24);
    begin(&f);
    cr_assert(put_keys(&f.tx, 0, 3000, "first"));
    cr_assert_gt(f.tx.nclaims, 0);
    uint64_t before = fixture_digest(&f.region);
    shm_tx_savepoint(&f.tx, &sp);
    cr_assert(put_keys(&f.tx, 1000, 6000, "other"));
    cr_assert(put_keys(&f.tx, 0, 500, NULL));
    cr_assert_neq(fixture_digest(&f.region), before);
    shm_tx_rollback_to(&f.tx, &sp);
    cr_assert_eq(fixture_digest(&f.region), before);
    cr_assert(put_keys(&f.tx, 3000, 3100, "last"));
    uint64_t after = fixture_digest(&f.region);
    cr_assert(shm_tx_commit(&f.tx));
    cr_assert_eq(fixture_digest(&f.region), after);
    fixture_check(&f);
    fixture_close(&f);
}

static bool
is_in_pool(const struct shm_region *r, shm_off block)
{
    return shm_span_word_state(r->span_words[shm_span_of(r, block)]) == SHM_SPAN_FREE;
}

/* Spans stay while a savepoint needs them. Then they go back, and the abort leaves them alone. */
Test(tx, released_spans_belong_to_others)
{
    struct fixture f;
    struct shm_savepoint sp;
    shm_off block[16];
    const uint64_t foreign = 77;
    unsigned given = 0;
    fixture_open(&f, 24);
    begin(&f);
    for (unsigned i = 0; i < 16; i++)
        cr_assert(block[i] = shm_tx_alloc(&f.tx, 0, SHM_BLOCK_MAX));
    shm_tx_savepoint(&f.tx, &sp);
    for (unsigned i = 0; i < 16; i++) {
        cr_assert(shm_tx_set64(&f.tx, shm_at(&f.region, block[i]), i));
        shm_tx_free(&f.tx, block[i]);
    }
    cr_assert(shm_alloc_reuse_fresh(&f.tx, 0) && f.tx.nfreed == 16);
    shm_tx_release(&f.tx, &sp);
    cr_assert(shm_alloc_reuse_fresh(&f.tx, 0) && f.tx.nfreed == 0);
    for (unsigned i = 0; i < 16; i++) {
        given += is_in_pool(&f.region, block[i]);
        if (is_in_pool(&f.region, block[i]))
            memcpy(shm_at(&f.region, block[i]), &foreign, sizeof foreign);
    }
    shm_tx_abort(&f.tx);
    cr_assert_geq(given, 12);
    for (unsigned i = 0; i < 16; i++)
        given -= memcmp(shm_at(&f.region, block[i]), &foreign, sizeof foreign) == 0;
    cr_assert_eq(given, 0);
    fixture_check(&f);
    fixture_close(&f);
}

/* A lock out of rank moves the others in the list; a savepoint must still know each shard's bytes. */
Test(tx, savepoint_before_locks_out_of_rank)
{
    struct fixture f;
    struct shm_savepoint sp;
    fixture_open(&f, 24);
    uint16_t last = (uint16_t)(f.region.nshards - 1);
    cr_assert(shm_tx_begin(&f.tx));
    shm_tx_enter(&f.tx, &last, 1);
    f.tx.used_delta[last] = 64;
    shm_tx_savepoint(&f.tx, &sp);
    for (unsigned shard = last; shard-- > 0;)
        cr_assert(shm_tx_try_enter(&f.tx, shard));
    cr_assert(put_keys(&f.tx, 0, 500, "undone"));
    shm_tx_rollback_to(&f.tx, &sp);
    for (unsigned shard = 0; shard <= last; shard++) {
        cr_assert_eq(f.tx.locked[shard], shard);
        cr_assert_eq(f.tx.used_delta[shard], shard == last ? 64 : 0);
    }
    shm_tx_abort(&f.tx);
    fixture_check(&f);
    fixture_close(&f);
}

Test(tx, no_lock_out_of_rank_if_it_is_held_or_the_mode_has_changed)
{
    struct fixture f;
    fixture_open(&f, 24);
    cr_assert(shm_tx_begin(&f.tx));
    shm_tx_enter(&f.tx, &(uint16_t){1}, 1);
    shm_lock_take(&f.region, f.tx.slot, 0);
    cr_assert_not(shm_tx_try_enter(&f.tx, 0));
    shm_lock_drop(&f.region, 0);
    atomic_fetch_xor(&f.region.header->mode, SHM_MODE_LOG_MASK);
    cr_assert_not(shm_tx_try_enter(&f.tx, 0));
    atomic_fetch_xor(&f.region.header->mode, SHM_MODE_LOG_MASK);
    cr_assert(shm_tx_try_enter(&f.tx, 0));
    cr_assert(shm_tx_commit(&f.tx));
    fixture_check(&f);
    fixture_close(&f);
}

/* A transaction of a hundred thousand keys can be taken back, and done. */
Test(tx, long_ones, .timeout = 600)
{
    struct fixture f;
    fixture_open(&f, 60);
    begin(&f);
    cr_assert(put_keys(&f.tx, 0, 20000, "old"));
    cr_assert(shm_tx_commit(&f.tx));
    uint64_t old = fixture_digest(&f.region);
    for (int round = 0; round < 2; round++) {
        begin(&f);
        cr_assert(put_keys(&f.tx, 0, 10000, NULL), "want %d", (int)f.tx.want);
        cr_assert(put_keys(&f.tx, 10000, 120000, "new"), "want %d", (int)f.tx.want);
        if (round == 0) {
            shm_tx_abort(&f.tx);
            cr_assert_eq(fixture_digest(&f.region), old);
        } else {
            cr_assert(shm_tx_commit(&f.tx));
            cr_assert_neq(fixture_digest(&f.region), old);
        }
        fixture_check(&f);
    }
    fixture_clear(&f);
    fixture_check(&f);
    fixture_close(&f);
}

/* A longer undo log than the journal itself has names for; what it held goes back. */
Test(tx, an_undo_log_of_many_spans, .timeout = 600)
{
    enum { WRITES = 36000, BYTES = 4000 };
    struct fixture f;
    char now[BYTES], first[BYTES];
    fixture_open(&f, 100);
    for (int round = 0; round < 2; round++) {
        begin(&f);
        shm_off off = shm_tx_alloc(&f.tx, 0, BYTES);
        char *block = shm_at(&f.region, off);
        memset(first, 'a' + round, BYTES);
        memcpy(block, first, BYTES);
        cr_assert(off && shm_tx_commit(&f.tx));
        begin(&f);
        for (int i = 0; i < WRITES; i++) {
            memset(now, i, BYTES);
            cr_assert(shm_tx_write(&f.tx, block, now, BYTES), "write %d: want %d", i, (int)f.tx.want);
        }
        cr_assert_gt(f.tx.undo_end, (uint64_t)SHM_UNDO_CHAIN_MAX * SHM_SPAN_BYTES + SHM_UNDO_FIXED);
        struct shm_check_result claims = {0};
        if (round == 0) /* the check finds each span in the journal or in its lists */
            shm_check_slots_spans(&f.region, false, &claims);
        cr_assert_eq(claims.faults, 0, "%s", claims.first);
        if (round == 0)
            shm_tx_abort(&f.tx);
        else
            cr_assert(shm_tx_commit(&f.tx));
        cr_assert_arr_eq(block, round == 0 ? first : now, BYTES);
        begin(&f);
        shm_tx_free(&f.tx, off);
        cr_assert(shm_tx_commit(&f.tx));
        fixture_check(&f);
    }
    fixture_close(&f);
}

/* Copying into fresh memory writes next to nothing into the undo log. */
Test(tx, fresh_memory_needs_no_notes, .timeout = 600)
{
    struct fixture f;
    fixture_open(&f, 60);
    begin(&f);
    for (int i = 0; i < 50000; i++) {
        char field[24];
        snprintf(field, sizeof field, "field:%d", i);
        cr_assert(fixture_hset(&f.tx, "h", field, "some value", 10));
    }
    cr_assert_lt(f.tx.undo_end, 2u << 20);
    cr_assert(shm_tx_commit(&f.tx));
    fixture_check(&f);
    fixture_close(&f);
}

/* The master kills a process that holds up others and does not move for long. A value that was built apart
 * brings all blocks that were freed meanwhile. */
Test(tx, tells_that_it_goes_on_while_it_frees)
{
    enum { BLOCKS = 1000 };
    static const uint16_t shard = 0;
    struct fixture f;
    struct shm_apart apart;
    shm_off block[BLOCKS];
    _Atomic uint64_t steps = 0;
    fixture_open(&f, 24);
    f.region.progress = &steps;
    cr_assert(shm_apart_open(&apart, &f.region, 0, shard, NULL, NULL));
    for (unsigned i = 0; i < BLOCKS; i++)
        cr_assert(block[i] = shm_tx_alloc(&apart.tx, shard, 64));
    for (unsigned i = 0; i < BLOCKS; i++)
        shm_tx_free(&apart.tx, block[i]);
    cr_assert(shm_tx_begin(&f.tx));
    shm_tx_enter(&f.tx, &shard, 1);
    atomic_store(&steps, 0);
    cr_assert(shm_apart_join(&apart, &f.tx));
    cr_expect(atomic_load(&steps) >= BLOCKS, "%lu steps", (unsigned long)atomic_load(&steps));
    cr_assert(shm_tx_commit(&f.tx));
    shm_apart_close(&apart);
    f.region.progress = NULL;
    fixture_check(&f);
    fixture_close(&f);
}

/* A commit lists more claimed spans than the journal's fixed part holds, and the pool has none left for that list. */
Test(tx, no_commit_without_room_for_its_redo_items)
{
    struct fixture f;
    uint64_t word, rover = 0;
    fixture_open(&f, 10);
    begin(&f);
    cr_assert(put_keys(&f.tx, 0, 10, "value") && shm_tx_commit(&f.tx));
    const uint64_t digest = fixture_digest(&f.region), spans = shm_span_available(&f.region);
    begin(&f);
    cr_assert(put_keys(&f.tx, 0, 10, "other"));
    for (uint64_t span; (span = shm_span_claim(&f.region, 0, SHM_CLASS_WHOLE, &rover, &word)) != UINT64_MAX;)
        cr_assert(shm_alloc_claimed(&f.tx, span, word, 0, SHM_CLASS_WHOLE));
    cr_assert_gt(f.tx.nclaims, SHM_REDO_FIXED);
    cr_assert(!shm_tx_commit(&f.tx) && f.tx.want == SHM_WANT_LIMIT);
    cr_assert_eq(fixture_digest(&f.region), digest);
    cr_assert_eq(shm_span_available(&f.region), spans);
    fixture_check(&f);
    fixture_close(&f);
}

/* The journal's fixed part is full, and the pool is empty. A caller that overlooks the failure commits nothing. */
Test(tx, no_change_without_its_note)
{
    struct fixture f;
    uint64_t word, rover = 0;
    fixture_open(&f, 2);
    begin(&f);
    cr_assert(put_keys(&f.tx, 0, 10, "value") && shm_tx_commit(&f.tx));
    const uint64_t digest = fixture_digest(&f.region);
    while (shm_span_claim(&f.region, 1, SHM_CLASS_WHOLE, &rover, &word) != UINT64_MAX)
        ;
    begin(&f);
    cr_assert(put_keys(&f.tx, 0, 10, "other"));
    uint64_t *count = &f.region.shards[0].unlinked_bytes, changes = 0;
    while (shm_tx_set64(&f.tx, count, changes + 1))
        changes++;
    cr_assert(changes > 0 && *count == changes);
    cr_assert(!shm_tx_commit(&f.tx) && f.tx.want == SHM_WANT_LIMIT);
    cr_assert(*count == 0 && fixture_digest(&f.region) == digest);
    shm_span_sweep(&f.region, 1);
    fixture_check(&f);
    fixture_close(&f);
}
