/* test_type_set.c - random changes of a set in all its encodings, against a plain list of members; chance that is fair; an
 * index that joins again.
 */
#include <criterion/criterion.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/rand.h"
#include "shm/index/shm_seq.h"
#include "tests/unit/shm/fixture.h"
#include "types/set/type_set.h"
#include "runtime/value/type_value.h"

#define NAMES 3000u

/* Which members the set should have. Those of number i are integers or not by the test's choice. */
struct model {
    struct fixture f;
    uint16_t shard;
    bool strings;
    int64_t limit; /* set-max-intset-entries */
    bool there[NAMES];
    unsigned count;
};

static size_t
name_of(const struct model *m, unsigned i, char name[64])
{
    if (m->strings && i % 3 == 0)
        return (size_t)snprintf(name, 64, "member-%u", i);
    return (size_t)snprintf(name, 64, "%ld", ((long)i - 700) * (i % 50 ? 1 : 100000000000));
}

static void
begin(struct model *m, struct fixture_value *v)
{
    cr_assert(shm_tx_begin(&m->f.tx));
    shm_tx_enter(&m->f.tx, &m->shard, 1);
    fixture_value(&m->f.tx, "s", SHM_TYPE_SET, v);
    v->at.limits = (struct type_limits){m->limit, m->limit};
}

static void
change(struct model *m, unsigned i, bool add)
{
    struct fixture_value v;
    char name[64];
    size_t n = name_of(m, i, name);
    begin(m, &v);
    int done = add ? type_set_add(&v.at, name, n) : type_set_remove(&v.at, name, n);
    cr_assert_eq(done, m->there[i] != add);
    m->count += add && done ? 1u : 0u;
    m->count -= !add && done ? 1u : 0u;
    m->there[i] = add;
    if (v.at.entry && m->count == 0)
        cr_assert(fixture_value_delete(&v));
    cr_assert(shm_tx_commit(&m->f.tx));
}

struct seen {
    unsigned n;
    int64_t last;
    bool ascending;
};

static bool
see(void *arg, const struct string_view *member)
{
    struct seen *s = arg;
    int64_t number;
    s->n++;
    if (type_string_view_int(member, &number)) {
        s->ascending &= s->n == 1 || number > s->last;
        s->last = number;
    }
    return true;
}

/* Every way of reading shows the model; returns the encoding's name. */
static const char *
compare(struct model *m)
{
    struct fixture_value v;
    struct seen each = {.ascending = true}, scan = {0};
    char name[64];
    uint64_t cursor = 0;
    begin(m, &v);
    cr_assert_eq(type_set_length(&v.at), m->count);
    for (unsigned i = 0; i < NAMES; i++)
        cr_assert_eq(type_set_has(&v.at, name, name_of(m, i, name)), m->there[i]);
    type_set_each(&v.at, see, &each);
    do
        cursor = type_set_scan(&v.at, cursor, see, &scan);
    while (cursor);
    cr_assert(each.n == m->count && scan.n == m->count);
    const char *encoding = v.at.entry ? type_value_encoding_name(v.at.entry) : "";
    bool in_entry = v.at.entry && shm_entry_encoding(v.at.entry) == TYPE_SET_INTS;
    cr_assert(each.ascending || !in_entry);
    cr_assert(shm_tx_commit(&m->f.tx));
    return encoding;
}

static void
open_model(struct model *m, bool strings, int64_t limit)
{
    memset(m, 0, sizeof *m);
    m->strings = strings;
    m->limit = limit;
    fixture_open(&m->f, 24);
    m->shard = fixture_shard(&m->f.region, "s");
}

static void
run(bool strings, int64_t limit, unsigned names, const char *end)
{
    static struct model m;
    struct rand r = {{names, (uint64_t)limit}};
    open_model(&m, strings, limit);
    for (unsigned i = 0; i < 4 * names; i++) {
        change(&m, (unsigned)rand_below(&r, names), rand_below(&r, 4) > 0);
        if (i % (names / 2) == 0)
            compare(&m);
    }
    cr_assert_str_eq(compare(&m), end);
    fixture_check(&m.f);
    for (unsigned i = 0; i < names; i++)
        if (m.there[i])
            change(&m, i, false);
    compare(&m);
    fixture_check(&m.f);
    fixture_close(&m.f);
}

Test(set, integers, .timeout = 600)
{
    run(false, 512, 300, "intset");
    run(false, 512, 900, "hashtable");
}

Test(set, integers_beyond_the_entry_stay_an_intset, .timeout = 600)
{
    run(false, 100000, 2000, "intset");
}

Test(set, strings, .timeout = 600)
{
    run(true, 512, 60, "hashtable");
    run(true, 512, 2500, "hashtable");
}

Test(set, no_integers_where_the_limit_is_none)
{
    run(false, 0, 20, "hashtable");
}

/* Chi square per member, which is 1 for fair draws; +- 5 standard deviations. */
static void
is_fair(struct model *m, unsigned members)
{
    static unsigned hits[NAMES];
    const unsigned each = 200;
    struct rand r = {{5, members}};
    struct fixture_value v;
    double sum = 0;
    memset(hits, 0, sizeof hits);
    begin(m, &v);
    for (unsigned i = 0; i < each * members; i++) {
        struct string_view member;
        char name[64];
        type_set_random(&v.at, &r, &member);
        type_string_copy(&member, 0, name, member.len);
        name[member.len] = '\0';
        hits[atoi(name + 1)]++;
    }
    cr_assert(shm_tx_commit(&m->f.tx));
    for (unsigned i = 0; i < members; i++)
        sum += ((double)hits[i] - each) * ((double)hits[i] - each) / each;
    double per_member = sum / members, wide = 5 * 1.4142 / sqrt(members);
    cr_assert(per_member < 1 + wide && per_member > 1 - wide, "%.3f with %u", per_member, members);
}

struct segments {
    unsigned n;
};

static void
count_segment(void *arg, struct shm_segment_sh *s)
{
    struct segments *c = arg;
    (void)s;
    c->n++;
}

/* Or leaves. */
static unsigned
segments_of(struct model *m)
{
    struct fixture_value v;
    struct segments c = {0};
    uint64_t cursor = 0;
    begin(m, &v);
    struct type_root_sh *root = type_root(&m->f.region, v.at.entry);
    struct shm_tree t = shm_tree_of_fields(&m->f.region, m->shard, &root->members);
    while (shm_table_walk(&t, &cursor, count_segment, &c))
        ;
    if (shm_entry_encoding(v.at.entry) == TYPE_SET_SEQ)
        c.n = (unsigned)shm_seq_leaves(&m->f.region, type_root_sequences(root));
    cr_assert(shm_tx_commit(&m->f.tx));
    return c.n;
}

static void
fill_and_drain(unsigned encoding, unsigned most_left)
{
    static struct model m;
    struct fixture_value v;
    char name[64];
    const unsigned many = 40000;
    open_model(&m, true, 512);
    static const char long_member[SHM_BLOCK_MAX]; /* it makes the set a tree, which stays one */
    for (unsigned i = 0; i < many; i++) {
        begin(&m, &v);
        if (encoding == TYPE_SET_TREE && i == 0)
            cr_assert_eq(type_set_add(&v.at, long_member, sizeof long_member), 1);
        cr_assert_eq(type_set_add(&v.at, name, (size_t)snprintf(name, sizeof name, "m%u", i)), 1);
        if (encoding == TYPE_SET_TREE && i == 0)
            cr_assert_eq(type_set_remove(&v.at, long_member, sizeof long_member), 1);
        cr_assert(i < TYPE_SET_RUN_MAX || shm_entry_encoding(v.at.entry) == encoding);
        cr_assert(shm_tx_commit(&m.f.tx));
        if (i + 1 == 100 || i + 1 == NAMES)
            is_fair(&m, i + 1);
    }
    unsigned before = segments_of(&m);
    for (unsigned i = many; i-- > 100;) {
        begin(&m, &v);
        cr_assert_eq(
            type_set_remove(&v.at, name, (size_t)snprintf(name, sizeof name, "m%u", i)), 1);
        cr_assert(shm_tx_commit(&m.f.tx));
        if (i == 2000)
            is_fair(&m, i);
    }
    cr_assert(before > 100 && segments_of(&m) <= most_left, "%u segments, then %u", before,
        segments_of(&m));
    is_fair(&m, 100);
    fixture_check(&m.f);
    fixture_close(&m.f);
}

Test(set, random_members_are_fair_and_a_drained_set_is_small_again, .timeout = 600)
{
    fill_and_drain(TYPE_SET_TREE, 4);
    fill_and_drain(TYPE_SET_SEQ, 16);
}
