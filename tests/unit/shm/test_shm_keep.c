/* test_shm_keep.c - snapshots in trouble: damage in what they keep or walk, and shards that are
 * not on. */
#include <criterion/criterion.h>

#include "runtime/value/type_root.h"
#include "runtime/value/type_value.h"
#include "shm/index/shm_delta.h"
#include "shm/shm_cut_abort.h"
#include "shm/shm_damage.h"
#include "tests/lib/rig_cut.h"
#include "types/set/type_set_leaf.h"

#define NO_BLOCK 8u /* an offset in the region's header */

static struct rig k;
static struct rig_cut snapshot;

static void
open_rig(void)
{
    rig_open(&k, 8);
}

static void
close_rig(void)
{
    rig_close(&k);
}

TestSuite(keep, .init = open_rig, .fini = close_rig, .timeout = 600);

static unsigned
shard_of(const char *key)
{
    return shm_region_shard(&k.region, shm_table_position(&k.region, key, strlen(key), false));
}

static struct shm_entry_sh *
entry_of(const char *key)
{
    struct shm_place p;
    const struct shm_tree t = shm_tree_of_db(&k.region, shard_of(key), 0);
    const uint64_t position = shm_table_position(&k.region, key, strlen(key), false);
    cr_assert(shm_table_find(&t, position, key, strlen(key), &p));
    return p.entry;
}

/* The only keep of a database, in whichever shard. */
static struct shm_keep_sh *
database_keep(void)
{
    unsigned shard = 0;
    while (k.region.shards[shard].keeps == 0)
        cr_assert_lt(++shard, k.region.nshards);
    return shm_at(&k.region, k.region.shards[shard].keeps);
}

static void
change_during_a_snapshot(const char *before, const char *change)
{
    rig_do(&k, before, NULL);
    rig_cut_begin(&snapshot, &k);
    rig_do(&k, change, NULL);
}

/* ---- damage ---- */

static void
expect_in_check(const char *fault)
{
    struct shm_check_result result;
    cr_assert_not(shm_check_region(&k.region, type_value_check, &result), "not found: %s", fault);
    cr_assert(strstr(result.first, fault), "'%s' is not: %s", result.first, fault);
}

/* The walk ends with the fault, and asks for a check of the shard. */
static void
expect_in_walk(const char *fault)
{
    const struct type_walk_sink sink = image_sink(&snapshot.image);
    enum type_walk_result result = TYPE_WALK_MORE;
    while (result == TYPE_WALK_MORE)
        result = type_walk_step(&snapshot.walk, &sink, TYPE_WALK_BUDGET);
    const char *first = snapshot.walk.check.result.first;
    cr_assert_eq(result, TYPE_WALK_DAMAGED, "not found: %s", fault);
    cr_assert(strstr(first, fault), "'%s' is not: %s", first, fault);
    cr_assert_eq(shm_damage_suspicion(&k.region, shard_of("k")), SHM_SUSPECT_EVIDENCE);
    shm_damage_checked(&k.region, shard_of("k"));
}

static void
with_damage(void *p, uint64_t value, size_t n, void (*expect)(const char *), const char *fault)
{
    uint64_t was = 0;
    memcpy(&was, p, n);
    memcpy(p, &value, n);
    expect(fault);
    memcpy(p, &was, n);
}

static void
walk_with_damage(void *p, uint64_t value, size_t n, const char *fault)
{
    rig_cut_begin(&snapshot, &k);
    with_damage(p, value, n, expect_in_walk, fault);
    rig_cut_drop(&snapshot, 100, fault);
}

#define CHECK_WITH(word, value, fault)                                                             \
    with_damage(&(word), value, sizeof(word), expect_in_check, fault)
#define WALK_WITH(word, value, fault) walk_with_damage(&(word), value, sizeof(word), fault)

Test(keep, the_check_finds_damage_in_old_versions)
{
    change_during_a_snapshot("SET k @bytes:x:300", "DEL k");
    struct shm_keep_sh *keep = database_keep();
    struct shm_limbo_sh *list = shm_at(&k.region, keep->limbo);
    struct shm_entry_sh *old = shm_keep_last_old(&k.region, keep);
    CHECK_WITH(keep->kind, SHM_KEEP_HASH, "is damaged");
    CHECK_WITH(keep->next, NO_BLOCK, "keep at 8 lies outside");
    CHECK_WITH(keep->account, 2, "there is no account 2");
    CHECK_WITH(keep->limbo, NO_BLOCK, "list of old versions at 8 lies outside");
    CHECK_WITH(list->count, 0, "invalid count");
    CHECK_WITH(list->next, keep->limbo, "reached twice");
    const struct shm_entry_sh was = *old;
    old->vlen = 4000;
    expect_in_check("old version at");
    *old = was;
    rig_cut_finish(&snapshot, "after the repair");
}

Test(keep, the_check_finds_damage_in_a_shell)
{
    change_during_a_snapshot("HSET @bytes:K:5000 @pairs:f:0:600", "HDEL @bytes:K:5000 f1");
    struct shm_keep_sh *keep = shm_at(&k.region, database_keep()->large);
    struct shm_entry_sh *shell = shm_at(&k.region, keep->shell), was = *shell;
    shell->klen = 3;
    expect_in_check("shell at");
    *shell = was;
    rig_cut_finish(&snapshot, "after the repair");
}

Test(keep, the_check_finds_damage_in_frozen_sequences)
{
    change_during_a_snapshot("RPUSH k @names:element:0:3000", "LSET k 1500 new");
    struct shm_keep_sh *keep = shm_at(&k.region, database_keep()->large);
    struct shm_seq_node_sh *frozen = shm_at(&k.region, shm_seq_root(&keep->frozen[0]));
    struct shm_tree_sh *home = shm_at(&k.region, keep->home);
    CHECK_WITH(shm_seq_children(frozen)[0], NO_BLOCK, "has lost its leaf");
    CHECK_WITH(keep->frozen[0].root, NO_BLOCK | 1ull << 56, "has lost its node");
    CHECK_WITH(keep->frozen[0].root, keep->frozen[0].root | 64ull << 56, "has 65 levels");
    CHECK_WITH(frozen->level, 2, "damaged or out of place");
    CHECK_WITH(home->keep, 0, "do not refer to each other");
    rig_cut_finish(&snapshot, "after the repair");
}

Test(keep, the_walk_saves_no_damaged_sequence)
{
    rig_do(&k, "RPUSH k @names:element:0:3000", NULL);
    struct shm_seq_sh *list = type_root_sequences(type_root(&k.region, entry_of("k")));
    struct shm_seq_node_sh *node = shm_at(&k.region, shm_seq_root(list));
    struct shm_leaf_sh *leaf = shm_at(&k.region, shm_seq_children(node)[1]);
    WALK_WITH(node->magic, 0, "damaged or out of place");
    WALK_WITH(shm_seq_counts(node)[1], shm_seq_counts(node)[1] - 1, "damaged or out of place");
    WALK_WITH(shm_seq_children(node)[1], NO_BLOCK, "leaf at 8 lies outside");
    WALK_WITH(list->root, NO_BLOCK | 1ull << 56, "node at 8 lies outside");
    WALK_WITH(leaf->count, 0, "it has no elements");
}

/* Returns the root node of the set k or of its delta, in the middle of the walk. */
static struct shm_seq_node_sh *
change_set_in_walk(bool of_delta)
{
    rig_clear(&k);
    change_during_a_snapshot("SADD k @names:m:0:2000", "SADD k @names:n:0:200");
    const struct shm_keep_sh *keep = shm_at(&k.region, database_keep()->large);
    while (keep->saved_to == 0)
        rig_cut_step(&snapshot, 1);
    rig_do(&k, "SREM k @names:m:0:200", NULL);
    return shm_at(
        &k.region, shm_seq_root(of_delta ? shm_delta_of(keep) : shm_delta_set(&k.region, keep)));
}

Test(keep, the_walk_checks_each_leaf_of_a_set_that_changes)
{
    for (unsigned of_delta = 0; of_delta < 2; of_delta++)
        for (unsigned i = 1, n = 2; i < n; i++) {
            const struct shm_seq_node_sh *node = change_set_in_walk(of_delta);
            struct set_leaf_sh *leaf = shm_at(&k.region, shm_seq_children(node)[i]);
            uint8_t *tag = &leaf->tag[leaf->slots - 1];
            n = node->n;
            with_damage(tag, *tag == 2 ? 3 : 2, 1, expect_in_walk, "of a set");
            rig_cut_drop(&snapshot, 100, "a wrong tag");
        }
}

Test(keep, the_walk_saves_no_damaged_set)
{
    rig_do(&k, "SADD k @names:m:0:2500", NULL);
    struct shm_seq_sh *set = type_root_sequences(type_root(&k.region, entry_of("k")));
    struct shm_seq_node_sh *node = shm_at(&k.region, shm_seq_root(set));
    uint64_t *child = shm_seq_children(node), *count = shm_seq_counts(node), twin = 0;
    WALK_WITH(*shm_seq_key(node, 2), 1, "has wrong keys");
    WALK_WITH(*shm_seq_key(node, 2), *shm_seq_key(node, 3), "other members than it counts");
    WALK_WITH(child[1], NO_BLOCK, "leaf at 8 lies outside");
    WALK_WITH(((struct shm_leaf_sh *)shm_at(&k.region, child[1]))->kind, 0, "of another type");
    for (unsigned i = 0; i < node->n && !twin; i++)
        for (unsigned j = 0; j < i && !twin; j++)
            if (count[i] == count[j])
                WALK_WITH(child[i], twin = child[j], "reached twice");
    cr_assert(twin, "no two leaves have the same count");
}

Test(keep, the_walk_saves_no_damaged_tree)
{
    rig_do(&k, "HSET k @pairs:f:0:1000", NULL);
    struct shm_node_sh *node = shm_at(&k.region, type_root(&k.region, entry_of("k"))->members.root);
    struct shm_segment_sh *last = shm_at(&k.region, shm_table_off(node->child[63]));
    WALK_WITH(node->level, 6, "is out of place");
    WALK_WITH(last->prefix, 0, "is damaged, or out of place");
    WALK_WITH(last->buckets, 0, "is damaged, or out of place");
}

/* ---- shards that are not on ---- */

Test(keep, a_read_only_shard_is_saved)
{
    rig_do(&k, "MSET @pairs:k:0:100", NULL);
    atomic_store(&k.region.locks[shard_of("k1")].state, SHM_SHARD_READONLY);
    rig_cut_begin(&snapshot, &k);
    rig_cut_finish(&snapshot, "a read-only shard");
    cr_assert_eq(snapshot.walk.keys, 100);
}

Test(keep, nothing_is_freed_in_a_shard_that_is_off)
{
    change_during_a_snapshot("SET k old", "DEL k");
    const uint16_t shard = (uint16_t)shard_of("k");
    shm_cut_abort_any(&k.region);
    atomic_store(&k.region.locks[shard].state, SHM_SHARD_OFF);
    cr_assert_not(shm_cut_clean_step(&k.engine.tx, shard, 100));
    cr_assert(!k.engine.tx.active && database_keep()->limbo != 0);
    atomic_store(&k.region.locks[shard].state, SHM_SHARD_ON);
    rig_cut_drop(&snapshot, 100, "on again");
}
