/* test_shm_seq.c - sequences against an array: random changes, one in ten transactions aborted, frozen trees compared.
 *
 * The sequence hangs where values' sequences hang: a key's entry refers to a root block. So the region check goes through
 * it, and snapshots keep it, as for any value. All through records (shm_records.h), whose leaves are small.
 */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "lib/base/rand.h"
#include "fixture.h"
#include "shm/shm_cut.h"
#include "shm/shm_cut_abort.h"
#include "shm/tx/shm_lock.h"
#include "shm/index/shm_records.h"

#define WIDTH 2u
#define RECORDS_MAX 60000u

struct root_sh {
    struct shm_tree_sh members;
    struct shm_seq_sh order;
};

struct record {
    uint64_t key, id;
};

struct model {
    struct fixture f;
    uint16_t shard;
    unsigned words; /* 0: found by index; 1: key, and the id tells records of the same key apart */
    shm_off root;
    struct rand rand;
    struct record *now, *saved, *frozen;
    uint64_t n, nsaved, nfrozen, ids;
    struct shm_cut cut;
    bool cut_open;
};

static struct shm_tree
keys_of(struct model *m)
{
    return shm_tree_of_db(&m->f.region, m->shard, 0);
}

static struct root_sh *
root_of(struct model *m)
{
    return shm_at(&m->f.region, m->root);
}

static int
compare_ids(const struct shm_region *r, const uint64_t *record, const void *sought)
{
    uint64_t id = *(const uint64_t *)sought;
    (void)r;
    return record[1] < id ? -1 : record[1] > id;
}

static struct shm_records
records_of(struct model *m, struct shm_seq_sh *sh)
{
    struct shm_region *r = &m->f.region;
    return (struct shm_records){
        .seq = {r, &m->f.tx, m->shard, sh, shm_keep_of(r, &root_of(m)->members), m->words},
        .width = WIDTH,
        .tie = compare_ids};
}

/* ---- the key that has it ---------------------------------------------------------------------------------- */

static const char *
check_entry(const struct shm_region *r, const struct shm_entry_sh *e, size_t room, shm_ref_fn *fn,
    void *arg)
{
    shm_off off;
    if (room < shm_entry_bytes(e) || shm_entry_vlen(e) != sizeof off)
        return "not the test's";
    memcpy(&off, shm_entry_value(e), sizeof off);
    const struct root_sh *root = shm_at(r, off);
    if (fn(arg, SHM_REF_BLOCK, off, NULL) && fn(arg, SHM_REF_TREE, 0, &root->members))
        fn(arg, SHM_REF_SEQ, 0, &root->order);
    return NULL;
}

static void
check(struct model *m)
{
    struct shm_check_result result;
    bool ok = shm_check_region(&m->f.region, check_entry, &result);
    cr_assert(ok, "%lu faults: %s", (unsigned long)result.faults, result.first);
}

static void
begin(struct model *m)
{
    cr_assert(shm_tx_begin(&m->f.tx));
    shm_tx_enter(&m->f.tx, &m->shard, 1);
}

static void
open_model(struct model *m, unsigned words, uint64_t seed)
{
    struct shm_place place;
    *m = (struct model){.words = words, .rand = {{seed, 7}}};
    fixture_open(&m->f, 60);
    m->shard = fixture_shard(&m->f.region, "seq");
    m->now = malloc(3 * RECORDS_MAX * sizeof *m->now);
    m->saved = m->now + RECORDS_MAX;
    m->frozen = m->saved + RECORDS_MAX;
    begin(m);
    m->root = shm_tx_alloc(&m->f.tx, m->shard, sizeof(struct root_sh));
    memset(root_of(m), 0, sizeof(struct root_sh));
    shm_off off = shm_tx_alloc(&m->f.tx, m->shard, shm_entry_size_for(3, 8, false));
    memcpy(shm_entry_build(shm_at(&m->f.region, off), SHM_TYPE_LIST, 2, 0, 0, "seq", 3, 8, -1),
        &m->root, 8);
    struct shm_tree t = keys_of(m);
    cr_assert(shm_table_insert(
        &m->f.tx, &t, shm_table_position(&m->f.region, "seq", 3, false), off, &place));
    cr_assert(shm_tx_commit(&m->f.tx));
}

static void
reclaim(struct model *m)
{
    bool more = true;
    while (more) {
        begin(m);
        more = shm_reclaim_step(&m->f.tx, m->shard, 50);
        cr_assert(shm_tx_commit(&m->f.tx));
    }
}

/* Nothing is left over when all is let go. */
static void
close_model(struct model *m)
{
    struct shm_records t = records_of(m, &root_of(m)->order);
    begin(m);
    cr_assert(shm_seq_free(&t.seq));
    cr_assert(shm_tx_commit(&m->f.tx));
    reclaim(m);
    check(m);
    uint64_t root = shm_block_size(&m->f.region, m->root),
             entry = shm_class_size_for(shm_entry_size_for(3, 8, false));
    cr_assert_lt(
        m->f.region.shards[m->shard].used_bytes, root + entry + 1000, "blocks are left over");
    free(m->now);
    fixture_close(&m->f);
}

/* ---- comparing ---------------------------------------------------------------------------------------------- */

static void
compare(
    struct model *m, struct shm_seq_sh *sh, const struct record *want, uint64_t n, const char *what)
{
    struct shm_records t = records_of(m, sh);
    struct shm_record_place p;
    cr_assert_eq(sh->count, n, "%s: %lu for %lu", what, (unsigned long)sh->count, (unsigned long)n);
    if (n == 0)
        return;
    shm_records_at(&t, 0, &p);
    for (uint64_t i = 0; i < n; i++) {
        cr_assert(memcmp(p.record, &want[i], sizeof *want) == 0, "%s: record %lu of %lu is another",
            what, (unsigned long)i, (unsigned long)n);
        cr_assert_eq(shm_records_next(&t, &p), i + 1 < n);
    }
    cr_assert_null(p.record);
    for (unsigned i = 0; i < 20; i++) { /* anywhere, and back */
        uint64_t at = rand_below(&m->rand, n);
        shm_records_at(&t, at, &p);
        cr_assert(memcmp(p.record, &want[at], sizeof *want) == 0 && shm_records_rank(&t, &p) == at);
        cr_assert_eq(shm_records_prev(&t, &p), at > 0);
        cr_assert(at == 0 || memcmp(p.record, &want[at - 1], sizeof *want) == 0);
    }
}

/* ---- snapshots ------------------------------------------------------------------------------------------------- */

static struct shm_keep_sh *
keep_of(struct model *m)
{
    return shm_keep_of(&m->f.region, &root_of(m)->members);
}

static void
freeze(struct model *m)
{
    cr_assert_eq(shm_cut_begin(&m->f.tx, SHM_LOCK_PATIENT, &m->cut), SHM_CUT_DONE);
    begin(m);
    struct shm_tree t = keys_of(m);
    struct shm_keep_sh *k = shm_keep_add(
        &m->f.tx, m->shard, shm_keep_of(&m->f.region, t.sh), SHM_KEEP_SEQ);
    cr_assert(k && shm_keep_freeze(&m->f.tx, k, &root_of(m)->members, &root_of(m)->order, 1));
    cr_assert(shm_tx_commit(&m->f.tx));
    memcpy(m->frozen, m->now, m->n * sizeof *m->now);
    m->nfrozen = m->n;
    m->cut_open = true;
}

/* The walker's end, or the housekeeper's. */
static void
thaw(struct model *m)
{
    struct shm_keep_work w;
    compare(m, &keep_of(m)->frozen[0], m->frozen, m->nfrozen, "frozen at its end");
    if (rand_below(&m->rand, 2)) {
        shm_cut_abort(&m->f.region, m->cut.epoch);
        while (shm_cut_clean_step(&m->f.tx, m->shard, 7))
            check(m);
    } else {
        static const uint8_t walked = 1;
        while ((w = shm_keep_work(&m->f.region, m->shard)).keep) {
            begin(m);
            cr_assert(shm_tx_write(&m->f.tx, &w.keep->walked, &walked, 1));
            cr_assert(w.keep->limbo ? shm_keep_drop_part(&m->f.tx, m->shard, w.keep)
                                    : shm_keep_end(&m->f.tx, m->shard, &w));
            cr_assert(shm_tx_commit(&m->f.tx));
        }
    }
    cr_assert_null(keep_of(m));
    m->cut_open = false;
    reclaim(m);
}

/* ---- random changes ---------------------------------------------------------------------------------------------- */

static void
insert_model(struct model *m, uint64_t at, struct record r)
{
    memmove(&m->now[at + 1], &m->now[at], (m->n++ - at) * sizeof r);
    m->now[at] = r;
}

static void
remove_model(struct model *m, uint64_t at, uint64_t n)
{
    memmove(&m->now[at], &m->now[at + n], (m->n - at - n) * sizeof *m->now);
    m->n -= n;
}

/* Where (key, id) stands, or belongs. */
static uint64_t
model_find(const struct model *m, struct record r)
{
    uint64_t low = 0, high = m->n;
    while (low < high) {
        uint64_t middle = (low + high) / 2;
        const struct record *x = &m->now[middle];
        if (x->key < r.key || (x->key == r.key && x->id < r.id))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static uint64_t
somewhere(struct model *m, uint64_t end)
{
    uint64_t how = rand_below(&m->rand, 6);
    return how == 0 ? 0 : how < 3 ? end : rand_below(&m->rand, end + 1);
}

static void
add(struct model *m, struct shm_records *t)
{
    struct record r = {rand_below(&m->rand, 12), rand_next(&m->rand) >> 8};
    struct shm_record_place p = {0};
    uint64_t at;
    if (m->words) {
        at = model_find(m, r);
        cr_assert_not(shm_records_find(t, &r.key, &r.id, &p));
        cr_assert_eq(shm_records_rank(t, &p), at);
    } else {
        at = somewhere(m, m->n);
        if (m->n)
            shm_records_at(t, at < m->n ? at : at - 1, &p);
        p.at += at == m->n && at > 0;
    }
    cr_assert(shm_records_insert(t, &p, (uint64_t *)&r), "want %d", m->f.tx.want);
    insert_model(m, at, r);
}

static void
take(struct model *m, struct shm_records *t)
{
    struct shm_record_place p;
    uint64_t at = somewhere(m, m->n - 1);
    const struct record *r = &m->now[at];
    if (m->words) {
        cr_assert(shm_records_find(t, &r->key, &r->id, &p));
        cr_assert(memcmp(p.record, r, sizeof *r) == 0);
    } else {
        shm_records_at(t, at, &p);
    }
    cr_assert(shm_records_remove(t, &p));
    remove_model(m, at, 1);
}

static void
cut(struct model *m, struct shm_records *t)
{
    uint64_t at = rand_below(&m->rand, m->n + 1), all = m->n - at,
             n = rand_below(&m->rand, (rand_below(&m->rand, 3) ? all / 10 : all) + 1);
    cr_assert(shm_records_cut(t, at, n));
    remove_model(m, at, n);
}

static void
change(struct model *m, struct shm_records *t, bool grow)
{
    uint64_t how = rand_below(&m->rand, 1000);
    if (how == 0)
        cut(m, t);
    else if (m->n == 0 || (how % 10 < (grow ? 7 : 4) && m->n < RECORDS_MAX))
        add(m, t);
    else
        take(m, t);
}

static void
transaction(struct model *m, bool grow)
{
    struct shm_records t = records_of(m, &root_of(m)->order);
    bool undo = rand_below(&m->rand, 10) == 0;
    if (undo)
        memcpy(m->saved, m->now, (m->nsaved = m->n) * sizeof *m->now);
    begin(m);
    for (uint64_t i = rand_below(&m->rand, 30) + 1; i > 0; i--)
        change(m, &t, grow);
    cr_assert_eq(t.seq.sh->count, m->n);
    if (!undo) {
        cr_assert(shm_tx_commit(&m->f.tx));
        return;
    }
    shm_tx_abort(&m->f.tx);
    memcpy(m->now, m->saved, (m->n = m->nsaved) * sizeof *m->now);
}

static void
random_changes(unsigned words, uint64_t seed)
{
    struct model m;
    open_model(&m, words, seed);
    for (unsigned i = 0; i < 12000; i++) {
        transaction(&m, i / 3000 % 2 == 0);
        if (i % 250 == 0) {
            compare(&m, &root_of(&m)->order, m.now, m.n, "living");
            if (m.cut_open)
                compare(&m, &keep_of(&m)->frozen[0], m.frozen, m.nfrozen, "frozen");
            check(&m);
        }
        if (rand_below(&m.rand, 300) == 0)
            (m.cut_open ? thaw : freeze)(&m);
    }
    if (m.cut_open)
        thaw(&m);
    close_model(&m);
}

Test(seq, by_index_as_an_array)
{
    random_changes(0, 11);
}

Test(seq, by_key_as_a_sorted_array)
{
    random_changes(1, 12);
}

/* ---- forms ----------------------------------------------------------------------------------------------------------- */

/* Appends so many records in one transaction for each hundred. */
static void
append(struct model *m, uint64_t n)
{
    struct shm_records t = records_of(m, &root_of(m)->order);
    for (uint64_t i = 0; i < n; i++) {
        struct shm_record_place p = {0};
        struct record r = {m->ids++, 0};
        if (i % 100 == 0)
            begin(m);
        if (t.seq.sh->count)
            shm_records_at(&t, t.seq.sh->count - 1, &p), p.at++;
        cr_assert(shm_records_insert(&t, &p, (uint64_t *)&r));
        if (i % 100 == 99 || i + 1 == n)
            cr_assert(shm_tx_commit(&m->f.tx));
    }
}

Test(seq, what_comes_in_a_row_fills_leaves)
{
    struct model m;
    open_model(&m, 0, 1);
    append(&m, 600000);
    struct shm_seq_sh *sh = &root_of(&m)->order;
    uint64_t full = (SHM_RECORDS_BYTES - sizeof(struct shm_records_leaf_sh)) / 16;
    cr_assert_eq(shm_seq_leaves(&m.f.region, sh), (600000 + full - 1) / full);
    cr_assert_leq(shm_seq_levels(sh), SHM_SEQ_NODE_BYTES == 2048 ? 2 : 4);
    check(&m);
    close_model(&m);
}

Test(seq, a_range_goes_in_few_changes)
{
    struct model m;
    open_model(&m, 0, 1);
    append(&m, 400000);
    struct shm_records t = records_of(&m, &root_of(&m)->order);
    struct shm_record_place p;
    begin(&m);
    cr_assert(shm_records_cut(&t, 100, 399800));
    cr_assert_lt(
        m.f.tx.undo_end, 100000, "the journal has %lu bytes", (unsigned long)m.f.tx.undo_end);
    cr_assert(shm_tx_commit(&m.f.tx));
    cr_assert(t.seq.sh->count == 200 && shm_seq_levels(t.seq.sh) <= 2);
    shm_records_at(&t, 100, &p);
    cr_assert_eq(p.record[0], 399900);
    check(&m);
    reclaim(&m);
    close_model(&m);
}

Test(seq, the_check_finds_what_is_wrong)
{
    struct model m;
    struct shm_check_result result;
    open_model(&m, 0, 1);
    append(&m, 20000);
    struct shm_seq_sh *sh = &root_of(&m)->order;
    struct shm_seq_node_sh *n = shm_at(&m.f.region, shm_seq_root(sh));
    shm_seq_counts(n)[1]++;
    cr_assert_not(shm_check_region(&m.f.region, check_entry, &result));
    shm_seq_counts(n)[1]--;
    uint64_t child = shm_seq_children(n)[1];
    shm_seq_children(n)[1] = shm_seq_children(n)[0]; /* one block twice, another never */
    cr_assert_not(shm_check_region(&m.f.region, check_entry, &result));
    cr_assert_geq(result.faults, 2);
    shm_seq_children(n)[1] = child;
    n->leaves--;
    cr_assert_not(shm_check_region(&m.f.region, check_entry, &result));
    n->leaves++;
    check(&m);
    close_model(&m);
}
