/* test_type_zset.c - random changes of a sorted set in all its forms, some undone, against a sorted array. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/rand.h"
#include "tests/unit/shm/fixture.h"
#include "types/zset/type_zset.h"

#define MEMBERS 3000u
#define KEY "z"

struct member {
    bool there;
    double score;
};
struct model {
    struct member member[MEMBERS];
    unsigned count;
};

/* Members' names; one in fifty is too long for an entry. */
static size_t
name_of(unsigned i, char name[2600])
{
    size_t n = (size_t)snprintf(name, 2600, "%u-member", i * 7919 % MEMBERS);
    if (i % 50 == 49)
        for (; n < 2100 + i % 400; n++)
            name[n] = 'x';
    return n;
}

/* ---- the value, where a key would have it ---------------------------------------------------------- */

struct test {
    struct fixture f;
    struct shm_tree t;
    struct shm_place place;
    uint64_t position;
    struct type_at z;
    struct type_limits limits;
    struct model m;
    struct rand r;
};

static struct shm_entry_sh *
grow(struct type_at *v, unsigned encoding, size_t vlen)
{
    struct test *t = v->arg;
    shm_off off = shm_tx_alloc(v->tx, v->shard, shm_entry_size_for(1, vlen, false));
    if (!off)
        return NULL;
    shm_entry_build(shm_at(v->region, off), SHM_TYPE_ZSET, encoding, 0, 0, KEY, 1, vlen, -1);
    if (!v->entry ? !shm_table_insert(v->tx, &t->t, t->position, off, &t->place)
                  : !shm_table_replace(v->tx, &t->place, off))
        return NULL;
    if (v->entry)
        shm_tx_free(v->tx, shm_off_of(v->region, v->entry));
    v->entry = t->place.entry = shm_at(v->region, off);
    return v->entry;
}

static void
open_value(struct test *t)
{
    bool there = shm_table_find(&t->t, t->position, KEY, 1, &t->place);
    type_at_open(&t->z, &t->f.region, t->t.shard, there ? t->place.entry : NULL);
    t->z.tx = &t->f.tx;
    t->z.type = SHM_TYPE_ZSET;
    t->z.limits = t->limits;
    t->z.grow = grow;
    t->z.arg = t;
}

static void
test_open(struct test *t, uint64_t seed, int64_t limit)
{
    t->limits = (struct type_limits){limit, limit / 2};
    fixture_open(&t->f, 40);
    t->position = shm_table_position(&t->f.region, KEY, 1, false);
    t->t = shm_tree_of_db(&t->f.region, shm_region_shard(&t->f.region, t->position), 0);
    t->r = (struct rand){{seed, 77}};
    open_value(t);
}

/* ---- the model --------------------------------------------------------------------------------------- */

static const struct model *sorting;

static int
compare(const void *a, const void *b)
{
    unsigned i = *(const unsigned *)a, k = *(const unsigned *)b;
    char x[2600], y[2600];
    size_t nx = name_of(i, x), ny = name_of(k, y);
    double p = sorting->member[i].score, q = sorting->member[k].score;
    if (p != q)
        return p < q ? -1 : 1;
    int order = memcmp(x, y, nx < ny ? nx : ny);
    return order ? order : nx < ny ? -1 : nx > ny;
}

/* The members in order; returns how many. */
static unsigned
in_order(const struct model *m, unsigned sorted[MEMBERS])
{
    unsigned n = 0;
    for (unsigned i = 0; i < MEMBERS; i++)
        if (m->member[i].there)
            sorted[n++] = i;
    sorting = m;
    qsort(sorted, n, sizeof *sorted, compare);
    return n;
}

static void
expect_member(const struct type_zset_walk *w, const struct model *m, unsigned i)
{
    char name[2600], found[2600];
    size_t n = name_of(i, name);
    cr_assert_eq(w->name.len, n);
    type_string_copy(&w->name, 0, found, n);
    cr_assert_eq(memcmp(found, name, n), 0);
    cr_assert_eq(w->score, m->member[i].score);
}

/* Every way of reading shows exactly the model. */
static void
check(struct test *t)
{
    static unsigned sorted[MEMBERS];
    struct type_zset_walk w;
    struct type_zset_spot s;
    char name[2600];
    unsigned n = in_order(&t->m, sorted), i = 0;
    cr_assert_eq(type_zset_length(&t->z), n);
    if (n == 0)
        return;
    type_zset_walk_begin(&w, &t->z, 0, false);
    for (; type_zset_walk_next(&w); i++)
        expect_member(&w, &t->m, sorted[i]);
    cr_assert_eq(i, n);
    unsigned from = (unsigned)rand_below(&t->r, n);
    type_zset_walk_begin(&w, &t->z, from, true);
    for (i = 0; type_zset_walk_next(&w); i++)
        expect_member(&w, &t->m, sorted[from - i]);
    cr_assert_eq(i, from + 1);
    cr_assert(type_zset_find(&t->z, name, name_of(sorted[from], name), &s));
    cr_assert_eq(type_zset_rank(&t->z, &s), from);
    for (i = from; i > 0 && t->m.member[sorted[i - 1]].score == s.score; i--)
        ;
    struct type_zset_scores range = {.min = s.score, .max = s.score};
    struct type_zset_ranks ranks = type_zset_by_score(&t->z, &range);
    cr_assert(ranks.from == i && ranks.from + ranks.count > from);
    range.min_open = true;
    cr_assert_eq(type_zset_by_score(&t->z, &range).count, 0);
}

/* ---- changes ------------------------------------------------------------------------------------------ */

static void
put_or_remove(struct test *t, unsigned i)
{
    struct member *m = &t->m.member[i];
    struct type_zset_spot s;
    char name[2600];
    size_t n = name_of(i, name);
    cr_assert_eq(type_zset_find(&t->z, name, n, &s), m->there);
    cr_assert(!m->there || s.score == m->score);
    if (m->there && t->m.count > 1 && rand_below(&t->r, 3) == 0) {
        cr_assert(type_zset_remove(&t->z, &s));
        m->there = false;
        t->m.count--;
        return;
    }
    double score = (double)rand_below(&t->r, 40) / 4 - 3;
    cr_assert(type_zset_put(&t->z, &s, score));
    t->m.count += !m->there;
    *m = (struct member){true, score};
}

static void
remove_some(struct test *t)
{
    static unsigned sorted[MEMBERS];
    unsigned n = in_order(&t->m, sorted), from = (unsigned)rand_below(&t->r, n);
    unsigned count = (unsigned)rand_below(&t->r, n - from);
    if (count == n)
        return;
    cr_assert(type_zset_remove_ranks(&t->z, (struct type_zset_ranks){from, count}));
    for (unsigned i = from; i < from + count; i++)
        t->m.member[sorted[i]].there = false;
    t->m.count -= count;
}

static void
transaction(struct test *t, unsigned members, unsigned changes)
{
    static struct model before;
    uint16_t shard = (uint16_t)t->t.shard;
    before = t->m;
    cr_assert(shm_tx_begin(&t->f.tx));
    shm_tx_enter(&t->f.tx, &shard, 1);
    for (unsigned i = 0; i < changes; i++)
        put_or_remove(t, (unsigned)rand_below(&t->r, members));
    if (rand_below(&t->r, 20) == 0)
        remove_some(t);
    if (rand_below(&t->r, 4)) {
        cr_assert(shm_tx_commit(&t->f.tx));
        return;
    }
    shm_tx_abort(&t->f.tx);
    t->m = before;
    open_value(t);
}

static void
play(unsigned members, unsigned rounds, unsigned changes, int64_t limit)
{
    static struct test t;
    memset(&t, 0, sizeof t);
    test_open(&t, members, limit);
    for (unsigned i = 0; i < rounds; i++) {
        transaction(&t, members, 1 + (unsigned)rand_below(&t.r, changes));
        if (i % 16 == 0)
            check(&t);
    }
    check(&t);
    fixture_check(&t.f);
    fixture_clear(&t.f);
    fixture_check(&t.f);
    fixture_close(&t.f);
}

Test(type_zset, small)
{
    play(45, 3000, 5, 128);
}

Test(type_zset, large)
{
    play(MEMBERS, 1500, 60, 128);
}

/* Within the limits, but too long for an entry. */
Test(type_zset, long_listpack)
{
    play(400, 1500, 20, 10000);
}
