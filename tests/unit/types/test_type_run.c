/* test_type_run.c - random edits of a run in an entry, some of them undone, against a plain copy. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "lib/base/rand.h"
#include "tests/unit/shm/fixture.h"
#include "runtime/value/type_run.h"

#define ENCODING 1u

/* An entry that hangs nowhere. */
static struct shm_entry_sh *
grow(struct type_at *v, unsigned encoding, size_t vlen)
{
    shm_off off = shm_tx_alloc(v->tx, v->shard, shm_entry_size_for(1, vlen, false));
    if (!off)
        return NULL;
    if (v->entry)
        shm_tx_free(v->tx, shm_off_of(v->region, v->entry));
    v->entry = shm_at(v->region, off);
    shm_entry_build(v->entry, SHM_TYPE_SET, encoding, 0, 0, "k", 1, vlen, -1);
    return v->entry;
}

struct copy {
    uint8_t run[TYPE_ELEMENTS_ENTRY_MAX];
    size_t used;
    uint32_t count;
};

/* Exchanges some elements for others, in the entry and in the copy. */
static void
edit(struct type_at *v, struct copy *c, struct rand *r)
{
    char text[2][64];
    struct type_element e[2];
    unsigned n = (unsigned)rand_below(r, 3), gone = 0;
    size_t at = type_elements_seek(c->run, c->used, c->count, rand_below(r, c->count + 1)),
           end = at;
    for (; gone < rand_below(r, 4) && end < c->used; gone++)
        end += type_elements_size(c->run + end);
    for (unsigned i = 0; i < n; i++)
        type_element_of(&e[i], text[i],
            (size_t)snprintf(text[i], 64, "%.*s%u", (int)rand_below(r, 40),
                "a long name that is cut somewhere, and then", (unsigned)rand_below(r, 99999)));
    if (c->used + 2 * 64 > TYPE_ELEMENTS_ENTRY_MAX)
        n = 0;
    uint32_t count = c->count - gone + n;
    cr_assert(type_run_edit(v, ENCODING, count, at, end - at, e, n));
    c->used = type_elements_edit(c->run, c->used, at, end - at, e, n);
    c->count = count;
}

static void
compare(const struct type_at *v, const struct copy *c)
{
    cr_assert_eq(type_run_count(v->entry), c->count);
    cr_assert_eq(type_run_used(v->entry), c->used);
    cr_assert_eq(memcmp(type_run_bytes(v->entry), c->run, c->used), 0);
    cr_assert_null(type_run_check(v->entry, 1));
}

Test(type_run, random_edits)
{
    struct fixture f;
    struct rand r = {{3, 4}};
    static struct copy c, before;
    uint16_t shard = 0;
    fixture_open(&f, 8);
    struct type_at v = {.region = &f.region, .tx = &f.tx, .grow = grow};
    for (unsigned round = 0; round < 20000; round++) {
        struct shm_entry_sh *entry = v.entry;
        before = c;
        cr_assert(shm_tx_begin(&f.tx));
        shm_tx_enter(&f.tx, &shard, 1);
        for (uint64_t i = rand_below(&r, 4); i > 0 || !v.entry; i -= i > 0)
            edit(&v, &c, &r);
        if (!entry || rand_below(&r, 4)) {
            cr_assert(shm_tx_commit(&f.tx));
        } else {
            shm_tx_abort(&f.tx);
            c = before;
            v.entry = entry;
        }
        compare(&v, &c);
    }
    fixture_close(&f);
}

Test(type_run, check_finds_damage)
{
    struct fixture f;
    struct type_element e;
    uint16_t shard = 0;
    fixture_open(&f, 8);
    struct type_at v = {.region = &f.region, .tx = &f.tx, .grow = grow};
    cr_assert(shm_tx_begin(&f.tx));
    shm_tx_enter(&f.tx, &shard, 1);
    type_element_of(&e, "member", 6);
    cr_assert(type_run_edit(&v, ENCODING, 1, 0, 0, &e, 1));
    cr_assert_null(type_run_check(v.entry, 1));
    cr_assert_not_null(type_run_check(v.entry, 2));
    type_run_bytes(v.entry)[0]++;
    cr_assert_not_null(type_run_check(v.entry, 1));
    shm_tx_abort(&f.tx);
    fixture_close(&f);
}
