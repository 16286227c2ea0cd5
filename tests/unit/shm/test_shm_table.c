/* test_shm_table.c - the index under growth and shrinking, reads without locks, memory that is short, the check itself. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#include "fixture.h"
#include "shm/alloc/shm_alloc.h"
#include "shm/alloc/shm_class.h"
#include "shm/tx/shm_gate.h"
#include "shm/index/shm_read.h"
#include "shm/alloc/shm_reclaim.h"
#include "shm/alloc/shm_span.h"
#include "runtime/value/type_value.h"

#define KEYS 30000

static void
put(struct fixture *f, const char *key, const char *value)
{
    uint16_t shard = fixture_shard(&f->region, key);
    cr_assert(shm_tx_begin(&f->tx));
    shm_tx_enter(&f->tx, &shard, 1);
    cr_assert(fixture_put(&f->tx, key, value, value ? strlen(value) : 0));
    cr_assert(shm_tx_commit(&f->tx));
}

/* Looking ahead ends, and at a bucket that has an entry with the key's tag, if one from its home to the segment's end has the key. */
static struct shm_ahead
look_ahead(struct fixture *f, const struct shm_tree *t, uint64_t position, const struct shm_bucket_sh *home, const struct shm_place *found)
{
    struct shm_ahead a = {0};
    const struct shm_bucket_sh *last = NULL, *has = found ? (const void *)((uintptr_t)found->slot & ~(uintptr_t)63) : NULL;
    shm_ahead_begin(t, position, &a);
    unsigned steps = 0;
    do {
        cr_assert(steps++ < 64 / SHM_NODE_BITS + SHM_SEGMENT_BUCKETS_MAX, "looking ahead does not end");
        if (a.level == SHM_AHEAD_HOME || a.level == SHM_AHEAD_BEHIND)
            last = a.next;
    } while (shm_ahead_step(&f->region, &a));
    cr_assert(!has || has < home || (last && shm_table_match(last, position)));
    return a;
}

static bool
present(struct fixture *f, const char *key)
{
    struct shm_place p;
    uint64_t position = shm_table_position(&f->region, key, strlen(key), false);
    struct shm_tree t = shm_tree_of_db(&f->region, shm_region_shard(&f->region, position), 0);
    struct shm_clock clock = {.now = 5};
    uint64_t copy[1024];
    bool found = shm_table_find(&t, position, key, strlen(key), &p);
    enum shm_read_result read = shm_read_entry(&t, position, key, strlen(key), copy, sizeof copy, &clock, NULL);
    cr_assert_eq(read, found ? SHM_READ_COPIED : SHM_READ_ABSENT);
    shm_table_fetch_node(&t, position);
    const struct shm_bucket_sh *home = shm_table_fetch_home(&t, position);
    cr_assert(!found || (home >= p.segment->bucket && home < p.segment->bucket + p.segment->buckets), "the home is in the key's segment");
    if (home)
        shm_table_fetch_behind(home);
    struct shm_ahead a = look_ahead(f, &t, position, home, found ? &p : NULL);
    cr_assert_eq(shm_read_entry(&t, position, key, strlen(key), copy, sizeof copy, &clock, &a), read, "what was found ahead changes nothing");
    return found;
}

/* Looks ahead for a key of database 0 to the end. */
static struct shm_ahead
ahead_of(struct fixture *f, const char *key, struct shm_tree *t)
{
    struct shm_ahead a = {0};
    uint64_t position = shm_table_position(&f->region, key, strlen(key), false);
    *t = shm_tree_of_db(&f->region, shm_region_shard(&f->region, position), 0);
    shm_ahead_begin(t, position, &a);
    while (shm_ahead_step(&f->region, &a))
        ;
    return a;
}

/* Empties the region, which has then nothing left, and closes it. */
static void
give_all_back(struct fixture *f)
{
    fixture_check(f);
    fixture_clear(f);
    for (unsigned s = 0; s < f->region.nshards; s++)
        cr_assert_eq(f->region.shards[s].used_bytes, 0, "everything was given back");
    fixture_check(f);
    fixture_close(f);
}

Test(class, sizes_fit)
{
    for (uint32_t n = 1; n <= SHM_BLOCK_MAX; n++) {
        unsigned class = shm_class_of(n);
        cr_assert(shm_class_size(class) >= n, "size %u in class %u of %u", n, class, shm_class_size(class));
        cr_assert(class == 0 || shm_class_size(class - 1) < n);
        cr_assert(shm_class_size(class) * shm_class_blocks(class) <= SHM_SPAN_BYTES);
    }
}

Test(table, a_bucket_tells_the_slots_of_a_tag)
{
    static const uint64_t tags[] = {0, 1, 0x7FFF, 0x8000, 0xFFFF};
    _Alignas(64) struct shm_bucket_sh b = {0};
    for (unsigned filled = 0; filled < 64; filled++) {
        for (unsigned t = 0; t < 5; t++) {
            unsigned seen = 0, expected = 0;
            for (unsigned i = 0; i < SHM_BUCKET_SLOTS; i++) {
                uint64_t tag = tags[(i + filled) % 5];
                atomic_store(&b.slot[i], filled >> i & 1 ? tag << 48 | (tags[t] + 1) << 3 : 0);
                expected |= (unsigned)((filled >> i & 1) && tag == tags[t]) << i;
            }
            for (unsigned match = shm_table_match(&b, tags[t] | 0xABCDull << 48); match; match &= match - 1)
                seen |= 1u << shm_table_match_slot(match);
            cr_assert_eq(seen, expected, "%x instead of %x", seen, expected);
        }
    }
}

Test(table, what_was_found_ahead_counts_only_while_it_is_true)
{
    struct fixture f;
    struct shm_tree t;
    uint64_t copy[1024];
    const struct shm_entry_sh *e = (const void *)copy;
    fixture_open(&f, 4);
    put(&f, "a", "old");
    struct shm_ahead a = ahead_of(&f, "a", &t);
    cr_assert_eq(a.level, SHM_AHEAD_FOUND);
    cr_assert_eq(shm_read_entry(&t, a.position, "a", 1, copy, sizeof copy, SHM_READ_NO_TOUCH, &a), SHM_READ_COPIED);

    struct shm_tree other = shm_tree_of_db(&f.region, t.shard, 1);
    cr_assert_eq(shm_read_entry(&other, a.position, "a", 1, copy, sizeof copy, SHM_READ_NO_TOUCH, &a), SHM_READ_ABSENT,
        "a key of another database");

    put(&f, "a", "new");
    cr_assert_eq(shm_read_entry(&t, a.position, "a", 1, copy, sizeof copy, SHM_READ_NO_TOUCH, &a), SHM_READ_COPIED);
    cr_assert_arr_eq(shm_entry_value(e), "new", 3);
    put(&f, "a", NULL);
    cr_assert_eq(shm_read_entry(&t, a.position, "a", 1, copy, sizeof copy, SHM_READ_NO_TOUCH, &a), SHM_READ_ABSENT);
    give_all_back(&f);
}

/* One transaction on the key's entry: a value changed in place, or that and more. */
enum change { VALUE, VALUE_AND_MORE, ROLLED_BACK, ABORTED };

static void
change_entry(struct fixture *f, const struct shm_tree *t, uint64_t position, const char *key, const struct shm_ahead *a, enum change change)
{
    struct shm_place p;
    struct shm_savepoint sp;
    uint16_t shard = (uint16_t)t->shard;
    cr_assert(shm_tx_begin(&f->tx));
    shm_tx_enter(&f->tx, &shard, 1);
    cr_assert(shm_ahead_find(t, position, key, strlen(key), a, &p));
    cr_assert(shm_tx_note_value(&f->tx, shm_entry_value(p.entry), 1) && shm_tx_moved_nothing(&f->tx));
    *shm_entry_value(p.entry) += 1;
    if (change == VALUE_AND_MORE || change == ABORTED)
        cr_assert(shm_tx_set64(&f->tx, &t->sh->count, t->sh->count) && !shm_tx_moved_nothing(&f->tx));
    if (change == ROLLED_BACK) { /* the log gets as long as it was by something else */
        shm_tx_savepoint(&f->tx, &sp);
        cr_assert(shm_tx_note_value(&f->tx, shm_entry_value(p.entry), 8));
        shm_tx_rollback_to(&f->tx, &sp);
        cr_assert(shm_tx_set64(&f->tx, &t->sh->count, t->sh->count) && !shm_tx_moved_nothing(&f->tx));
    }
    if (change == ABORTED)
        shm_tx_abort(&f->tx);
    else
        cr_assert(shm_tx_commit(&f->tx));
}

static bool
is_known(const struct shm_tree *t, const struct shm_ahead *a)
{
    return shm_ahead_bucket(a, t, a->position, atomic_load(&t->region->locks[t->shard].seq)) != NULL;
}

Test(table, a_bucket_found_ahead_stays_known_while_only_values_change)
{
    struct fixture f;
    struct shm_tree t;
    fixture_open(&f, 4);
    put(&f, "a", "a value");
    struct shm_ahead a = ahead_of(&f, "a", &t);
    cr_assert(is_known(&t, &a));
    cr_assert(!shm_ahead_bucket(&a, &t, a.position + 1, a.seen), "another key's");
    change_entry(&f, &t, a.position, "a", &a, VALUE);
    cr_assert(is_known(&t, &a));
    for (enum change change = VALUE_AND_MORE; change <= ABORTED; change++) {
        change_entry(&f, &t, a.position, "a", &a, change);
        cr_assert(!is_known(&t, &a), "%d", change);
        change_entry(&f, &t, a.position, "a", &a, VALUE); /* found all the same */
        a = ahead_of(&f, "a", &t);
        cr_assert(is_known(&t, &a));
    }
    shm_gate_close(&f.tx);
    cr_assert(!is_known(&t, &a));
    a = ahead_of(&f, "a", &t);
    shm_gate_open(&f.region);
    cr_assert(!is_known(&t, &a), "nothing is known by who looked while the gate was closed");
    f.tx.gate = SHM_TX_WAITS;

    uint16_t shard = (uint16_t)t.shard;
    cr_assert(shm_tx_begin(&f.tx));
    shm_tx_enter(&f.tx, &shard, 1);
    a = ahead_of(&f, "a", &t);
    cr_assert(shm_tx_commit(&f.tx));
    cr_assert(!is_known(&t, &a), "nor by who looked while the shard changed");
    give_all_back(&f);
}

/* A word that was read without a lock may be of memory that has a client's bytes by now. */
Test(table, looking_ahead_survives_any_word)
{
    struct fixture f;
    struct shm_tree t;
    fixture_open(&f, 4);
    put(&f, "a", "value");
    (void)ahead_of(&f, "a", &t);
    shm_off begin = f.region.header->off_extents, end = begin + f.region.header->committed_extents * SHM_EXTENT_BYTES;
    const shm_off places[] = {0, 8, begin - 8, begin, begin + 8, begin + 24, begin + 64, end - 64, end - 8, end, f.region.bytes, 1ull << 46};
    uint64_t root = t.sh->root;
    for (unsigned i = 0; i < sizeof places / sizeof places[0]; i++) {
        const uint64_t words[] = {places[i], shm_table_segment_word(places[i], 63, 0), shm_table_segment_word(places[i], 255, 255)};
        for (unsigned w = 0; w < 3; w++) {
            t.sh->root = words[w];
            (void)ahead_of(&f, "a", &t);
        }
    }
    t.sh->root = root;
    give_all_back(&f);
}

Test(table, grows_and_shrinks, .timeout = 600)
{
    struct fixture f;
    char key[32];
    fixture_open(&f, 24);
    for (int i = 0; i < KEYS; i++) {
        snprintf(key, sizeof key, "key:%d", i);
        put(&f, key, key);
    }
    fixture_check(&f);
    for (int i = 0; i < KEYS; i++) {
        snprintf(key, sizeof key, "key:%d", i);
        cr_assert(present(&f, key));
        if (i % 10)
            put(&f, key, NULL);
        cr_assert_eq(present(&f, key), i % 10 == 0);
    }
    give_all_back(&f);
}

static unsigned
spans_in_use(const struct shm_region *r)
{
    unsigned n = 0;
    for (uint64_t s = 0; s < r->header->spans; s++)
        n += shm_span_word_state(atomic_load(&r->span_words[s])) == SHM_SPAN_USED;
    return n;
}

/* A value that grows leaves a span of each class on its way: kept as the class's only room, until somebody asks for them. */
Test(table, empty_spans_are_kept_and_given_back)
{
    struct fixture f;
    char value[2000];
    memset(value, 'v', sizeof value);
    fixture_open(&f, 24);
    uint16_t shard = fixture_shard(&f.region, "key");
    for (size_t n = 20; n < sizeof value; n += n / 2) {
        value[n] = '\0';
        put(&f, "key", value);
        value[n] = 'v';
    }
    unsigned before = spans_in_use(&f.region);
    cr_assert_geq(before, 10);
    cr_assert(shm_alloc_has_spare(&f.region, shard));
    cr_assert(shm_tx_begin(&f.tx));
    shm_tx_enter(&f.tx, &shard, 1);
    cr_assert(shm_alloc_give_spare(&f.tx, shard));
    cr_assert(shm_tx_commit(&f.tx));
    cr_assert_eq(spans_in_use(&f.region), 2, "the key's and its segment's of %u", before);
    cr_assert_not(shm_alloc_has_spare(&f.region, shard));
    fixture_check(&f);
    cr_assert(present(&f, "key"));
    put(&f, "key", "small again");
    fixture_check(&f);
    fixture_close(&f);
}

/* Stores a hash whose values are too long to be packed, and deletes it. */
static void
hash_comes_and_goes(struct fixture *f, unsigned fields)
{
    char name[16], value[200] = {0};
    uint16_t shard = fixture_shard(&f->region, "job");
    cr_assert(shm_tx_begin(&f->tx));
    shm_tx_enter(&f->tx, &shard, 1);
    for (unsigned i = 0; i < fields; i++) {
        snprintf(name, sizeof name, "f%u", i);
        cr_assert(fixture_hset(&f->tx, "job", name, value, sizeof value));
    }
    cr_assert(shm_tx_commit(&f->tx));
    put(f, "job", NULL);
    fixture_check(f);
}

Test(table, the_jobs_of_a_queue_leave_no_work_for_the_housekeeper)
{
    struct fixture f;
    fixture_open(&f, 24);
    hash_comes_and_goes(&f, 20);
    uint64_t free_spans = shm_span_count_free(&f.region);
    for (unsigned i = 0; i < 10; i++)
        hash_comes_and_goes(&f, 20);
    cr_assert_not(shm_reclaim_is_under_way(&f.region));
    cr_assert_eq(shm_span_count_free(&f.region), free_spans);
    hash_comes_and_goes(&f, 100);
    cr_assert(shm_reclaim_has_unlinked(&f.region), "a larger hash is freed in steps");
    fixture_close(&f);
}

static unsigned
spans_of_class(const struct shm_region *r, unsigned class)
{
    unsigned n = 0;
    for (uint64_t s = 0; s < r->header->spans; s++) {
        uint64_t word = atomic_load(&r->span_words[s]);
        n += shm_span_word_state(word) == SHM_SPAN_USED && shm_span_word_class(word) == class;
    }
    return n;
}

/* The node that a shard has one of lies among the entries, whatever their size; further ones have spans of their own. So has one that is
 * made just when the entries' last span has no room for it. Where each shard stands then follows from the seed, so that is a fixed one. */
Test(table, first_node_needs_no_span, .timeout = 600)
{
    static const size_t values[] = {1, 30, 100, 300, 500, 1000, 3000};
    char key[32], value[4000];
    memset(value, 'v', sizeof value);
    for (unsigned v = 0; v < sizeof values / sizeof values[0]; v++) {
        struct fixture f;
        fixture_open(&f, 64);
        f.region.hash_seed = 1;
        value[values[v]] = '\0';
        for (int i = 0; i < KEYS / 3; i++) {
            snprintf(key, sizeof key, "key:%d", i);
            put(&f, key, value);
        }
        value[values[v]] = 'v';
        for (unsigned s = 0; s < f.region.nshards; s++)
            cr_assert(!shm_table_is_segment(shm_region_dbroot(&f.region, s, 0)->tree.root), "its root is a node");
        unsigned own = spans_of_class(&f.region, shm_class_of(sizeof(struct shm_node_sh)));
        cr_assert_eq(own, values[v] == 3000 ? f.region.nshards : 0, "%u spans beside values of %zu", own, values[v]);
        give_all_back(&f);
    }
}

/* Per cent of the memory lent to the index that holds segments. */
static unsigned
index_filled(const struct shm_region *r)
{
    uint64_t lent = 0, in_use = 0;
    for (uint64_t s = 0; s < r->header->spans; s++) {
        uint64_t word = atomic_load(&r->span_words[s]);
        unsigned class = shm_span_word_class(word);
        if (shm_span_word_state(word) != SHM_SPAN_USED || class < SHM_CLASS_TABLE || class >= SHM_CLASSES)
            continue;
        lent += SHM_SPAN_BYTES;
        in_use += r->span_metas[s].used * shm_class_size(class);
    }
    return lent ? (unsigned)(in_use * 100 / lent) : 0;
}

Test(table, spans_of_a_large_index_stay_filled, .timeout = 600)
{
    struct fixture f;
    char key[32];
    fixture_open(&f, 64);
    for (int i = 0; i < 90000; i++) {
        snprintf(key, sizeof key, "key:%d", i);
        put(&f, key, "v");
        if (i == 1000) /* as the housekeeper does: the first, small segments have left their spans */
            shm_alloc_give_all_spare(&f.tx, SHM_LOCK_PATIENT);
        if (i >= 30000 && i % 1000 == 0)
            cr_assert_geq(index_filled(&f.region), 80, "%u %% with %d keys", index_filled(&f.region), i);
    }
    fixture_close(&f);
}

/* Spans of the index behind the first extent. */
static unsigned
index_spans_behind(const struct shm_region *r)
{
    unsigned n = 0;
    for (uint64_t s = SHM_SPANS_PER_EXTENT; s < r->header->spans; s++) {
        uint64_t word = atomic_load(&r->span_words[s]);
        n += shm_span_word_state(word) == SHM_SPAN_USED && shm_span_word_class(word) >= SHM_CLASS_TABLE;
    }
    return n;
}

/* Segments and nodes leave extents that are to fall empty; what is new goes elsewhere. */
Test(table, index_moves_where_it_is_asked_to)
{
    struct fixture f;
    char key[32];
    uint64_t rover = 0, span[SHM_SPANS_PER_EXTENT], word[SHM_SPANS_PER_EXTENT];
    fixture_open(&f, 24);
    for (unsigned i = 0; i < SHM_SPANS_PER_EXTENT; i++)
        span[i] = shm_span_claim(&f.region, 0, 0, &rover, &word[i]);
    for (int i = 0; i < 5000; i++) {
        snprintf(key, sizeof key, "key:%d", i);
        put(&f, key, key);
    }
    for (unsigned i = 0; i < SHM_SPANS_PER_EXTENT; i++)
        shm_span_unclaim(&f.region, span[i], word[i]);
    shm_alloc_give_all_spare(&f.tx, SHM_LOCK_PATIENT);
    cr_assert_geq(index_spans_behind(&f.region), f.region.nshards);
    atomic_store(&f.region.header->vacate_from, 1);
    for (int i = 0; i < 5000; i++) {
        snprintf(key, sizeof key, "key:%d", i);
        uint64_t position = shm_table_position(&f.region, key, strlen(key), false);
        uint16_t shard = fixture_shard(&f.region, key);
        struct shm_tree t = shm_tree_of_db(&f.region, shard, 0);
        cr_assert(shm_tx_begin(&f.tx));
        shm_tx_enter(&f.tx, &shard, 1);
        cr_assert(shm_table_gather(&f.tx, &t, position));
        cr_assert(shm_tx_commit(&f.tx));
    }
    cr_assert_eq(index_spans_behind(&f.region), 0);
    cr_assert_eq(atomic_load(&f.region.header->vacate_from), 1, "there was room elsewhere");
    fixture_check(&f);
    for (int i = 0; i < 5000; i++) {
        snprintf(key, sizeof key, "key:%d", i);
        cr_assert(present(&f, key));
    }
    give_all_back(&f);
}

/* Gives every shard's tree the form for so many entries. */
static void
presize(struct fixture *f, uint64_t entries)
{
    for (uint16_t s = 0; s < f->region.nshards; s++) {
        struct shm_tree t = shm_tree_of_db(&f->region, s, 0);
        cr_assert(shm_tx_begin(&f->tx));
        shm_tx_enter(&f->tx, &s, 1);
        cr_assert(shm_table_presize(&f->tx, &t, entries));
        cr_assert(shm_tx_commit(&f->tx));
    }
}

static uint64_t
index_spans(const struct fixture *f)
{
    uint64_t n = 0;
    for (uint64_t s = 0; s < atomic_load(&f->region.header->committed_extents) * SHM_SPANS_PER_EXTENT; s++) {
        uint64_t word = atomic_load(&f->region.span_words[s]);
        n += shm_span_word_state(word) == SHM_SPAN_USED && shm_span_word_class(word) >= SHM_CLASS_TABLE;
    }
    return n;
}

/* Made for none, too few, just so many, and too many: what is put in is found again, and goes again. */
Test(table, is_made_at_once, .timeout = 600)
{
    static const uint64_t shares[] = {0, 1, 50, 100, 400, 10000};
    for (unsigned i = 0; i < sizeof shares / sizeof shares[0]; i++) {
        struct fixture f;
        char key[32];
        fixture_open(&f, 32);
        presize(&f, KEYS * shares[i] / 100 / f.region.nshards);
        fixture_check(&f);
        uint64_t before = index_spans(&f);
        cr_assert_not(present(&f, "key:0"));
        for (int k = 0; k < KEYS; k++) {
            snprintf(key, sizeof key, "key:%d", k);
            put(&f, key, key);
        }
        fixture_check(&f);
        if (shares[i] >= 100)
            cr_assert(index_spans(&f) <= before + before / 4 + f.region.nshards, "it hardly grew: %lu, was %lu", (unsigned long)index_spans(&f), (unsigned long)before);
        for (int k = 0; k < KEYS; k++) {
            snprintf(key, sizeof key, "key:%d", k);
            cr_assert(present(&f, key));
            put(&f, key, NULL);
        }
        fixture_check(&f);
        fixture_clear(&f);
        fixture_check(&f);
        fixture_close(&f);
    }
}

static void
count_one(void *arg, uint64_t position, struct shm_place *p)
{
    (void)position;
    (void)p;
    ++*(unsigned *)arg;
}

/* As with one hash tag in a cluster, all keys have nearly the same position, so no random position meets their segment. */
static uint64_t
crowded_position(const struct shm_region *r, const struct shm_entry_sh *e)
{
    return 0x5A5A5Aull << 40 | shm_table_entry_field_position(r, e) >> 24;
}

Test(table, gives_random_entries_that_crowd_at_one_place)
{
    enum { ENTRIES = 1000 };
    struct fixture f;
    struct shm_place p;
    bool drawn[ENTRIES] = {0};
    unsigned different = 0;
    fixture_open(&f, 2);
    struct shm_tree t = shm_tree_of_fields(&f.region, 0, &shm_region_dbroot(&f.region, 0, 0)->tree);
    t.position_of = crowded_position;
    cr_assert(shm_tx_begin(&f.tx));
    shm_tx_enter_all(&f.tx);
    cr_assert_not(shm_table_random(&t, (uint64_t[]){1, 2}, &p));
    for (uint32_t i = 0; i < ENTRIES; i++) {
        const shm_off off = shm_tx_alloc(&f.tx, 0, shm_entry_size_for(sizeof i, 0, false));
        cr_assert(off);
        shm_entry_build(shm_at(&f.region, off), SHM_TYPE_FIELD, 0, 0, 0, (const char *)&i, sizeof i, 0, -1);
        cr_assert(shm_table_insert(&f.tx, &t, crowded_position(&f.region, shm_at(&f.region, off)), off, &p));
    }
    for (uint64_t n = 1; n <= 500; n++) {
        uint32_t i;
        cr_assert(shm_table_random(&t, (uint64_t[]){n * 0x9E3779B97F4A7C15u, n}, &p));
        memcpy(&i, shm_entry_key(p.entry), sizeof i);
        cr_assert_lt(i, ENTRIES);
        different += !drawn[i];
        drawn[i] = true;
    }
    cr_assert_gt(different, 50);
    shm_tx_abort(&f.tx);
    fixture_close(&f);
}

Test(table, scan_sees_each_key_once_while_nothing_changes)
{
    struct fixture f;
    char key[32];
    unsigned seen = 0;
    fixture_open(&f, 24);
    for (int i = 0; i < 5000; i++) {
        snprintf(key, sizeof key, "%d", i);
        put(&f, key, "x");
    }
    for (unsigned shard = 0; shard < f.region.nshards; shard++) {
        struct shm_tree t = shm_tree_of_db(&f.region, shard, 0);
        uint64_t cursor = (uint64_t)shard << (64 - f.region.shard_bits);
        while (shm_table_scan(&t, &cursor, count_one, &seen))
            ;
        cr_assert_eq(cursor, (uint64_t)(shard + 1) << (64 - f.region.shard_bits), "ends where the next shard begins");
    }
    cr_assert_eq(seen, 5000);
    fixture_close(&f);
}

/* Every allocation of a long change fails in turn: the pool is exactly too small by one more span each time. */
/* Data that were unlinked while others, an ended snapshot's, are freed from the same list. */
Test(reclaim, sums_fall_by_what_is_freed)
{
    struct fixture f;
    char key[32];
    uint16_t shard = 0;
    fixture_open(&f, 8);
    struct shm_shard_sh *s = &f.region.shards[shard];
    struct shm_tree_sh *t = &shm_region_dbroot(&f.region, shard, 0)->tree;
    cr_assert(shm_tx_begin(&f.tx));
    shm_tx_enter(&f.tx, &shard, 1);
    for (unsigned i = 0; i < 4000; i++) {
        snprintf(key, sizeof key, "key:%u", i);
        if (fixture_shard(&f.region, key) == shard)
            cr_assert(fixture_put(&f.tx, key, key, strlen(key)));
    }
    cr_assert(shm_tx_commit(&f.tx) && shm_tx_begin(&f.tx));
    shm_tx_enter(&f.tx, &shard, 1);
    uint64_t half = s->used_bytes / 2;
    cr_assert(shm_reclaim_push(&f.tx, shard, shm_table_off(t->root)) && shm_reclaim_expect(&f.tx, shard, half));
    cr_assert(shm_tx_set64(&f.tx, &s->kept_bytes, half) && shm_tx_set64(&f.tx, &t->root, 0) && shm_tx_set64(&f.tx, &t->count, 0));
    cr_assert(shm_tx_commit(&f.tx));
    for (unsigned steps = 0; s->reclaim_head; steps++) {
        uint64_t data = s->used_bytes - s->kept_bytes - s->unlinked_bytes;
        cr_assert(shm_tx_begin(&f.tx));
        shm_tx_enter(&f.tx, &shard, 1);
        shm_reclaim_step(&f.tx, shard, 20);
        cr_assert(shm_tx_commit(&f.tx));
        if (s->reclaim_head)
            cr_assert_eq(s->used_bytes - s->kept_bytes - s->unlinked_bytes, data, "step %u", steps);
    }
    cr_assert(s->kept_bytes == 0 && s->unlinked_bytes == 0);
    fixture_check(&f);
    fixture_close(&f);
}

Test(alloc, short_memory_changes_nothing, .timeout = 600)
{
    static char big[1 << 20];
    struct fixture f;
    fixture_open(&f, 1);
    put(&f, "a", "before");
    uint64_t old = fixture_digest(&f.region);
    unsigned failures = 0;
    for (size_t n = 10000; n <= sizeof big * 2; n *= 2) {
        size_t size = n < sizeof big ? n : sizeof big;
        for (int round = 0; round < 4; round++) {
            cr_assert(shm_tx_begin(&f.tx));
            shm_tx_enter_all(&f.tx);
            bool ok = fixture_put(&f.tx, "a", big, size) && fixture_hset(&f.tx, "a2", "f", big, size);
            enum shm_want want = f.tx.want;
            shm_tx_abort(&f.tx);
            failures += !ok;
            cr_assert(ok || want == SHM_WANT_LIMIT);
            cr_assert_eq(fixture_digest(&f.region), old);
            fixture_check(&f);
        }
    }
    cr_assert(failures > 0, "the pool of 2 MiB was too small for some");
    put(&f, "a", "after");
    fixture_close(&f);
}
