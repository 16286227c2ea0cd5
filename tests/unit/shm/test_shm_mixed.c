/* test_shm_mixed.c - blocks of different sizes share spans. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#include "fixture.h"
#include "runtime/value/type_value.h"
#include "shm/alloc/shm_alloc.h"
#include "shm/alloc/shm_mixed.h"
#include "shm/alloc/shm_reclaim.h"
#include "shm/shm_upgrade.h"

#define BLOCKS 2000u

static struct fixture f;
static char value[2 << 20];

static void
set_up(void)
{
    fixture_open(&f, 16);
    shm_mixed_set_limit(&f.region, 1);
}

static void
tear_down(void)
{
    fixture_close(&f);
}

TestSuite(mixed, .init = set_up, .fini = tear_down);

static void
begin(void)
{
    cr_assert(shm_tx_begin(&f.tx));
    shm_tx_enter_all(&f.tx);
}

static void
put(unsigned number, size_t size)
{
    char key[16];
    snprintf(key, sizeof key, "%08u", number);
    begin();
    cr_assert(fixture_put(&f.tx, key, value, size) && shm_tx_commit(&f.tx));
}

static void
put_many_sizes(void)
{
    for (unsigned i = 0; i < 100; i++)
        put(i, 30 + 9 * i);
}

/* How many mixed spans there are; *last gets the meta of one. */
static unsigned
count_mixed(struct shm_span_meta_sh **last)
{
    unsigned n = 0;
    for (uint64_t span = 0; span < f.region.header->spans; span++) {
        const uint64_t word = atomic_load(&f.region.span_words[span]);
        if (shm_span_word_class(word) != SHM_CLASS_MIXED)
            continue;
        n++;
        if (last)
            *last = &f.region.span_metas[span];
    }
    return n;
}

Test(mixed, blocks_keep_size_and_content_through_commits_and_aborts)
{
    static shm_off blocks[BLOCKS];
    static size_t sizes[BLOCKS];
    unsigned seed = 1;
    bool intact = true;
    for (unsigned step = 0; step < 10 * BLOCKS && intact; step++) {
        const unsigned i = step < BLOCKS ? step : (unsigned)rand_r(&seed) % BLOCKS;
        const size_t size = shm_class_size((unsigned)rand_r(&seed) % SHM_CLASS_KEEP);
        begin();
        const shm_off block = shm_tx_alloc(&f.tx, 0, size);
        cr_assert(block != 0 && block % 8 == 0);
        memset(shm_at(&f.region, block), (int)i, size);
        if (blocks[i]) {
            memset(value, (int)i, sizes[i]);
            intact = shm_block_size(&f.region, blocks[i]) == sizes[i] &&
                memcmp(shm_at(&f.region, blocks[i]), value, sizes[i]) == 0;
            shm_tx_free(&f.tx, blocks[i]);
        }
        if (blocks[i] && step % 7 == 0) {
            shm_tx_abort(&f.tx);
            continue;
        }
        cr_assert(shm_tx_commit(&f.tx));
        blocks[i] = block;
        sizes[i] = size;
    }
    cr_assert(intact);
    cr_assert_gt(count_mixed(NULL), 10);
    begin();
    for (unsigned i = 0; i < BLOCKS; i++)
        shm_tx_free(&f.tx, blocks[i]);
    cr_assert(shm_tx_commit(&f.tx));
    shm_alloc_give_all_spare(&f.tx, 1000);
    cr_assert_eq(count_mixed(NULL), 0);
    fixture_check(&f);
}

Test(mixed, a_common_size_gets_its_own_spans)
{
    put_many_sizes();
    for (unsigned i = 100; i < 4000; i++)
        put(i, 1000);
    cr_assert(count_mixed(NULL) > 0 && count_mixed(NULL) <= 3 * f.region.nshards);
    fixture_check(&f);
}

static bool
passes_check(void)
{
    struct shm_check_result result;
    return shm_check_region(&f.region, type_value_check, &result);
}

Test(mixed, the_check_finds_each_wrong_mark_and_count)
{
    struct shm_span_meta_sh *m = NULL;
    put_many_sizes();
    cr_assert_gt(count_mixed(&m), 0);
    for (unsigned unit = 0; unit < SHM_MIXED_UNITS; unit++) {
        m->bitmap[unit / 64] ^= 1ull << (unit % 64);
        cr_assert_not(passes_check(), "unit %u", unit);
        m->bitmap[unit / 64] ^= 1ull << (unit % 64);
    }
    uint32_t *words[] = {&m->used, &m->hint, &m->blocks, &m->listed};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        *words[i] ^= 1;
        cr_assert_not(passes_check(), "word %zu", i);
        *words[i] ^= 1;
    }
    cr_assert(passes_check());
}

/* A write that finds the region full looks without the lock, so also in the middle of a step. */
Test(mixed, a_value_is_unlinked_while_a_step_frees_it)
{
    put(0, sizeof value);
    put(0, 1);
    struct shm_shard_sh *s = &f.region.shards[fixture_shard(&f.region, "00000000")];
    begin();
    cr_assert(s->reclaim_head != 0 && shm_tx_set64(&f.tx, &s->reclaim_head, 0));
    cr_assert(shm_reclaim_has_unlinked(&f.region));
    shm_tx_abort(&f.tx);
}
