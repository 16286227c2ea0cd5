/* test_shm_check.c - the region check finds every word that is changed behind its back, and nothing once it is as it was. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "fixture.h"
#include "shm/alloc/shm_account.h"
#include "shm/index/shm_blob.h"
#include "shm/index/shm_observe.h"
#include "shm/index/shm_timed.h"
#include "shm/log/shm_ring.h"
#include "runtime/value/type_hash.h"
#include "runtime/value/type_value.h"

#define KEYS 4000

static void
put(struct fixture *f, const char *key, const char *value, size_t n)
{
    cr_assert(shm_tx_begin(&f->tx));
    shm_tx_enter_all(&f->tx);
    cr_assert(fixture_put(&f->tx, key, value, n));
    cr_assert(shm_tx_commit(&f->tx));
}

/* So many keys that each shard has nodes, and several spans of one class; then some less, so that all of these have room. */
static void
open_filled(struct fixture *f)
{
    char key[16], value[100] = "v";
    fixture_open(f, 8);
    for (int i = 0; i < KEYS; i++) {
        snprintf(key, sizeof key, "k%d", i);
        put(f, key, value, sizeof value);
    }
    for (int i = 0; i < KEYS; i += 10) {
        snprintf(key, sizeof key, "k%d", i);
        put(f, key, NULL, 0);
    }
    fixture_check(f);
}

static void
expect(struct fixture *f, const char *fault)
{
    struct shm_check_result result;
    cr_assert_not(shm_check_region(&f->region, type_value_check, &result), "not found: %s", fault);
    cr_assert(strstr(result.first, fault), "'%s' is not: %s", result.first, fault);
}

/* What the check says while the n bytes at p are others. */
static void
expect_with(struct fixture *f, void *p, uint64_t value, size_t n, const char *fault)
{
    char was[8];
    memcpy(was, p, n);
    memcpy(p, &value, n);
    expect(f, fault);
    memcpy(p, was, n);
    fixture_check(f);
}
#define EXPECT_WITH(f, word, value, fault) expect_with(f, (void *)(uintptr_t)&(word), value, sizeof(word), fault)

static struct shm_place
find(struct fixture *f, const char *key)
{
    struct shm_place p;
    uint64_t position = shm_table_position(&f->region, key, strlen(key), false);
    struct shm_tree t = shm_tree_of_db(&f->region, shm_region_shard(&f->region, position), 0);
    cr_assert(shm_table_find(&t, position, key, strlen(key), &p));
    return p;
}

Test(check, finds_blocks_that_are_lost_or_counted_wrongly)
{
    struct fixture f;
    open_filled(&f);
    struct shm_shard_sh *s = &f.region.shards[fixture_shard(&f.region, "k1")];
    EXPECT_WITH(&f, s->used_bytes, s->used_bytes + 8, "used_bytes");
    struct shm_span_meta_sh *m = &f.region.span_metas[shm_span_of(&f.region, shm_off_of(&f.region, find(&f, "k1").entry))];
    unsigned last = m->blocks - 1;
    cr_assert_lt(m->used, m->blocks, "some key of the span was removed");
    while (m->bitmap[last / 64] >> (last % 64) & 1)
        last--;
    m->bitmap[last / 64] |= 1ull << (last % 64);
    m->used++;
    expect(&f, "nothing refers to it");
    m->bitmap[last / 64] &= ~(1ull << (last % 64));
    m->used--;
    fixture_check(&f);
    fixture_close(&f);
}

Test(check, compares_a_spans_meta_with_its_class)
{
    struct fixture f;
    open_filled(&f);
    struct shm_span_meta_sh *m = &f.region.span_metas[shm_span_of(&f.region, shm_off_of(&f.region, find(&f, "k1").entry))];
    EXPECT_WITH(&f, m->blocks, 1u << 31, "metadata of span");
    EXPECT_WITH(&f, m->hint, 16, "metadata of span");
    EXPECT_WITH(&f, m->owner, m->owner ^ 1, "metadata of span");
    EXPECT_WITH(&f, m->class, m->class + 1, "not its own");
    EXPECT_WITH(&f, m->used, m->used - 1, "used");
    EXPECT_WITH(&f, m->bitmap[15], 0, "past its last");
    fixture_close(&f);
}

Test(check, walks_the_lists_of_spans_with_room)
{
    struct fixture f;
    open_filled(&f);
    struct shm_shard_sh *s = &f.region.shards[fixture_shard(&f.region, "k1001")];
    unsigned class = f.region.span_metas[shm_span_of(&f.region, shm_off_of(&f.region, find(&f, "k1001").entry))].class;
    uint32_t first = s->room[class];
    struct shm_span_meta_sh *m = &f.region.span_metas[first - 1], *next = &f.region.span_metas[m->next - 1];
    cr_assert(m->next != 0 && next->next != 0, "three spans are on the list");
    EXPECT_WITH(&f, s->room[class], 0, "is 0");
    EXPECT_WITH(&f, s->room[class], INT32_MAX, "is broken");
    EXPECT_WITH(&f, s->room[class], m->next, "is broken");
    EXPECT_WITH(&f, m->next, next->next, "is broken");
    EXPECT_WITH(&f, m->next, first, "is broken");
    EXPECT_WITH(&f, next->next, first, "is broken");
    EXPECT_WITH(&f, next->next, 0, "is 0");
    EXPECT_WITH(&f, next->prev, 0, "is broken");
    EXPECT_WITH(&f, next->listed, 0, "is broken");
    fixture_close(&f);
}

Test(check, looks_for_each_key_where_a_lookup_does)
{
    struct fixture f;
    open_filled(&f);
    struct shm_place p = find(&f, "k1");
    const char *lost = "wrong bucket for its key";
    EXPECT_WITH(&f, *shm_entry_key(p.entry), 'K', lost);
    EXPECT_WITH(&f, *p.slot, *p.slot ^ 1ull << 60, lost);
    f.region.hash_seed++;
    expect(&f, lost);
    f.region.hash_seed--;
    struct shm_node_sh *root = shm_at(&f.region, shm_region_dbroot(&f.region, fixture_shard(&f.region, "k1"), 0)->tree.root);
    cr_assert_eq(root->magic, SHM_NODE_MAGIC);
    EXPECT_WITH(&f, root->level, root->level + 1, "out of place");
    EXPECT_WITH(&f, root->child[0], root->child[SHM_NODE_CHILDREN - 1], "out of place");
    struct shm_entry_sh *e = p.entry, was = *e;
    e->type = SHM_TYPE_FIELD;
    expect(&f, "does not belong here");
    *e = was;
    fixture_check(&f);
    fixture_close(&f);
}

Test(check, measures_blobs_by_their_length)
{
    static char value[100000];
    struct fixture f;
    fixture_open(&f, 8);
    put(&f, "a", value, sizeof value);
    fixture_check(&f);
    char *b = shm_entry_value(find(&f, "a").entry); /* its length, then its root */
    expect_with(&f, b, sizeof value + 4000, 8, "longer than its block");
    expect_with(&f, b, SHM_BLOB_MAX, 8, "blob index");
    fixture_close(&f);
}

Test(check, follows_the_blocks_of_a_hash, .timeout = 600)
{
    char field[16], value[60] = "v";
    struct fixture f;
    struct hash_chain_sh chain;
    fixture_open(&f, 8);
    cr_assert(shm_tx_begin(&f.tx));
    shm_tx_enter_all(&f.tx);
    for (int i = 0; i < 300; i++) {
        snprintf(field, sizeof field, "f%d", i);
        cr_assert(fixture_hset(&f.tx, "h", field, value, sizeof value));
    }
    cr_assert(shm_tx_commit(&f.tx));
    struct shm_entry_sh *e = find(&f, "h").entry;
    cr_assert_eq(shm_entry_encoding(e), TYPE_HASH_CHAIN);
    memcpy(&chain, shm_entry_value(e), sizeof chain);
    struct hash_block_sh *first = shm_at(&f.region, chain.head);
    EXPECT_WITH(&f, first->used, SHM_BLOCK_MAX, "a chain's block is damaged");
    EXPECT_WITH(&f, first->prev, chain.tail, "a chain's block is damaged");
    expect_with(&f, shm_entry_value(e) + offsetof(struct hash_chain_sh, tail), chain.head, 8, "a wrong tail");
    chain.blocks = UINT32_MAX;
    memcpy(shm_entry_value(e), &chain, sizeof chain);
    first->next = chain.head;
    expect(&f, "reached twice");
    fixture_close(&f);
}

Test(check, looks_at_journals_and_rings)
{
    struct fixture f;
    struct shm_error e;
    fixture_open(&f, 8);
    EXPECT_WITH(&f, f.region.header->mode, 1ull << SHM_MODE_LOG_SHIFT, "has no ring buffers");
    cr_assert(shm_ring_commit(&f.region, f.region.nslots, &e), "%s", e.text);
    EXPECT_WITH(&f, shm_region_journal(&f.region, 1)->state, 77, "journal of slot 1");
    EXPECT_WITH(&f, f.region.rings[1].head, 1ull << 60, "log ring of slot 1");
    EXPECT_WITH(&f, f.region.locks[1].state, 99, "shard 1 is switched off");
    fixture_close(&f);
}

Test(check, compares_a_tree_with_what_it_says_of_itself)
{
    struct fixture f;
    open_filled(&f);
    struct shm_place p = find(&f, "k1");
    const unsigned shard = fixture_shard(&f.region, "k1");
    struct shm_dbroot_sh *db = shm_region_dbroot(&f.region, shard, 0);
    EXPECT_WITH(&f, p.segment->count, p.segment->count + 1, "segment counts");
    EXPECT_WITH(&f, p.segment->bucket[0].reach, p.segment->buckets, "reaches beyond it");
    EXPECT_WITH(&f, p.segment->magic, SHM_INDEX_MAGIC, "has magic");
    EXPECT_WITH(&f, p.segment->depth, p.segment->depth + 1, "does not match its reference");
    EXPECT_WITH(&f, db->tree.root, db->tree.root | 1ull << 60, "does not match its reference");
    EXPECT_WITH(&f, db->expires, 1, "keys with expiry");
    EXPECT_WITH(&f, db->expiry_sum, 1, "keys with expiry");
    EXPECT_WITH(&f, f.region.locks[shard].seq, 1, "its sequence is odd");
    p.entry->birth = 1;
    expect(&f, "snapshots would leave it out");
    fixture_close(&f);
}

/* They come before the keys in the walk, or beside them, and none may be followed unchecked. */
Test(check, follows_no_damaged_table_of_a_shard)
{
    struct fixture f;
    fixture_open(&f, 8);
    struct shm_shard_sh *s = &f.region.shards[1];
    struct shm_cold_sh *cold = &f.region.header->cold;
    EXPECT_WITH(&f, s->db_bytes, 8, "accounts of databases at 8 lies outside");
    EXPECT_WITH(&f, s->timed, 8, "whose members expire at 8 lies outside");
    EXPECT_WITH(&f, s->series_labels, 8, "indexes of labels at 8 lies outside");
    EXPECT_WITH(&f, s->search, 8, "index marker does not match");
    EXPECT_WITH(&f, cold->table, 8, "dictionaries lies outside");
    EXPECT_WITH(&f, f.region.span_words[100], 77, "invalid state word");
    fixture_close(&f);
}

Test(check, compares_the_counts_of_databases_with_their_keys)
{
    static const uint64_t no_bytes[2];
    struct fixture f;
    fixture_open(&f, 8);
    const uint16_t shard = fixture_shard(&f.region, "k");
    cr_assert(shm_tx_begin(&f.tx));
    shm_tx_enter(&f.tx, &shard, 1);
    cr_assert(shm_account_open(&f.tx, shard, no_bytes) && shm_tx_commit(&f.tx));
    struct shm_account_sh *account = shm_account_row(&f.region, shard, 1);
    EXPECT_WITH(&f, account->bytes, 32, "account 2 has 32 bytes");
    EXPECT_WITH(&f, account->live, 32, "32 of them live");

    cr_assert(shm_tx_begin(&f.tx));
    shm_tx_enter(&f.tx, &shard, 1);
    cr_assert(shm_timed_set(&f.tx, shard, 1, 1) && shm_tx_commit(&f.tx));
    expect(&f, "counts 1 keys whose members expire, has 0");
    fixture_close(&f);
}

Test(check, walks_the_chains_of_observers)
{
    const struct shm_observer_sh like = {.kind = SHM_OBSERVER_WAITS};
    struct fixture f;
    fixture_open(&f, 8);
    cr_assert(shm_tx_begin(&f.tx));
    shm_tx_enter_all(&f.tx);
    struct shm_observer_sh *first = shm_observe_add(&f.tx, 0, &like, "what", 4);
    struct shm_observer_sh *second = shm_observe_add(&f.tx, 0, &like, NULL, 0);
    cr_assert(first && second && shm_tx_commit(&f.tx));
    EXPECT_WITH(&f, first->next, 8, "observer at 8 lies outside");
    EXPECT_WITH(&f, first->next, 0, "ends at the wrong entry");
    EXPECT_WITH(&f, first->what.root, 8, "blob at 8 lies outside");
    EXPECT_WITH(&f, second->prev, 0, "is out of place");
    EXPECT_WITH(&f, second->position, 1ull << 63, "is out of place");
    EXPECT_WITH(&f, f.region.locks[0].observers, 1, "counts 1 observers, it has 2");
    fixture_close(&f);
}
