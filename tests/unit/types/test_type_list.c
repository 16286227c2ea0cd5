/* test_type_list.c - random changes of one list in both its forms, against an array; some transactions are aborted. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/rand.h"
#include "tests/unit/shm/fixture.h"
#include "types/list/type_list.h"
#include "runtime/value/type_value.h"

#define ELEMENTS_MAX 4000u
#define STRING_MAX 20000u

/* What an element is: so many bytes of one letter; 0 and above in `len` with letter 0: a number's text. */
struct string {
    uint32_t len;
    uint32_t letter;
};

struct model {
    struct fixture f;
    uint16_t shard;
    struct rand rand;
    struct string now[ELEMENTS_MAX + 1], saved[ELEMENTS_MAX + 1];
    uint64_t n, nsaved;
    uint32_t usual; /* nearly all strings have this length; 0: there is none */
    char text[STRING_MAX];
};

static size_t
text_of(struct model *m, struct string s)
{
    if (!s.letter)
        return (size_t)snprintf(m->text, sizeof m->text, "%d", (int32_t)s.len);
    memset(m->text, (int)s.letter, s.len);
    return s.len;
}

/* Most are short, few letters, so that some are the same; some are numbers, a few long. */
static struct string
any(struct model *m)
{
    uint64_t how = rand_below(&m->rand, 1000);
    uint32_t letter = 'a' + (uint32_t)rand_below(&m->rand, 3);
    if (m->usual && rand_below(&m->rand, 300) > 0) /* length 1: the shortest numbers */
        return m->usual == 1 ? (struct string){(uint32_t)how % 128, 0}
                             : (struct string){m->usual, 'A' + (uint32_t)how % 128};
    if (how < 300)
        return (struct string){
            (uint32_t)(rand_next(&m->rand) >> (40 + rand_below(&m->rand, 24))), 0};
    if (how < 990)
        return (struct string){(uint32_t)rand_below(&m->rand, how < 900 ? 4 : 300), letter};
    return (struct string){(uint32_t)rand_below(&m->rand, how < 997 ? 8100 : STRING_MAX), letter};
}

static bool
is_same(const struct string *a, const struct string *b)
{
    return (a->len == 0 && b->len == 0 && a->letter && b->letter) ||
        (a->len == b->len && a->letter == b->letter);
}

/* ---- comparing --------------------------------------------------------------------------------------- */

static void
compare_element(struct model *m, const uint8_t *p, struct string want)
{
    struct string_view v;
    struct type_element e;
    cr_assert_not_null(p);
    size_t n = text_of(m, want);
    type_element_of(&e, m->text, n);
    cr_assert(type_elements_equal(&m->f.region, p, &e));
    type_elements_view(&v, &m->f.region, p);
    cr_assert_eq(v.len, n);
}

static void
compare(struct model *m)
{
    struct fixture_value v;
    struct type_list_walk w;
    fixture_value(&m->f.tx, "l", SHM_TYPE_LIST, &v);
    cr_assert_eq(v.at.entry != NULL, m->n > 0);
    if (m->n == 0)
        return;
    cr_assert_eq(type_list_length(&v.at), m->n);
    type_list_walk_begin(&w, &v.at, 0, false);
    for (uint64_t i = 0; i < m->n; i++)
        compare_element(m, type_list_walk_next(&w), m->now[i]);
    cr_assert_null(type_list_walk_next(&w));
    uint64_t from = rand_below(&m->rand, m->n);
    type_list_walk_begin(&w, &v.at, from, true);
    for (uint64_t i = from + 1; i-- > 0;)
        compare_element(m, type_list_walk_next(&w), m->now[i]);
    cr_assert_null(type_list_walk_next(&w));
}

/* ---- changing ------------------------------------------------------------------------------------------- */

static void
model_cut(struct model *m, uint64_t at, uint64_t n)
{
    memmove(&m->now[at], &m->now[at + n], (m->n - at - n) * sizeof *m->now);
    m->n -= n;
}

static void
insert(struct model *m, struct type_at *v)
{
    uint64_t how = rand_below(&m->rand, 5),
             at = how < 2 ? 0
        : how < 4         ? m->n
                          : rand_below(&m->rand, m->n + 1);
    struct string s = any(m);
    cr_assert(type_list_insert(v, at, m->text, text_of(m, s)), "want %d", m->f.tx.want);
    memmove(&m->now[at + 1], &m->now[at], (m->n++ - at) * sizeof s);
    m->now[at] = s;
}

static void
cut(struct model *m, struct type_at *v)
{
    uint64_t how = rand_below(&m->rand, 2000), n = how ? 1 : 1 + rand_below(&m->rand, m->n);
    uint64_t at = how % 3 == 0 ? 0 : how % 3 == 1 ? m->n - n : rand_below(&m->rand, m->n - n + 1);
    cr_assert(type_list_cut(v, at, n));
    model_cut(m, at, n);
}

static void
set(struct model *m, struct type_at *v)
{
    uint64_t at = rand_below(&m->rand, m->n);
    m->now[at] = any(m);
    cr_assert(type_list_set(v, at, m->text, text_of(m, m->now[at])));
}

static void
remove_equal(struct model *m, struct type_at *v)
{
    uint64_t from = rand_below(&m->rand, m->n), to = from + 1 + rand_below(&m->rand, m->n - from);
    struct string what = m->now[rand_below(&m->rand, m->n)];
    struct type_element e;
    type_element_of(&e, m->text, text_of(m, what));
    cr_assert(type_list_remove(v, &e, from, to));
    for (uint64_t i = from; i < to;) {
        if (is_same(&m->now[i], &what)) {
            model_cut(m, i, 1);
            to--;
        } else {
            i++;
        }
    }
}

static void
change(struct model *m, bool grow)
{
    struct fixture_value v;
    uint64_t how = rand_below(&m->rand, 100);
    fixture_value(&m->f.tx, "l", SHM_TYPE_LIST, &v);
    if (m->n == 0 || (how < (grow ? 60 : 35) && m->n < ELEMENTS_MAX))
        insert(m, &v.at);
    else if (how < 85)
        cut(m, &v.at);
    else if (how < 98)
        set(m, &v.at);
    else
        remove_equal(m, &v.at);
    if (m->n == 0)
        cr_assert(fixture_value_delete(&v));
}

static void
transaction(struct model *m, bool grow)
{
    bool undo = rand_below(&m->rand, 10) == 0;
    memcpy(m->saved, m->now, m->n * sizeof *m->now);
    m->nsaved = m->n;
    cr_assert(shm_tx_begin(&m->f.tx));
    shm_tx_enter(&m->f.tx, &m->shard, 1);
    for (uint64_t i = rand_below(&m->rand, 8) + 1; i > 0; i--)
        change(m, grow);
    if (!undo) {
        cr_assert(shm_tx_commit(&m->f.tx));
        return;
    }
    shm_tx_abort(&m->f.tx);
    memcpy(m->now, m->saved, m->nsaved * sizeof *m->now);
    m->n = m->nsaved;
}

static void
random_changes(uint64_t seed)
{
    struct model *m = calloc(1, sizeof *m);
    uint64_t most = 0;
    m->rand = (struct rand){{seed, 3}};
    fixture_open(&m->f, 60);
    m->shard = fixture_shard(&m->f.region, "l");
    for (unsigned i = 0; i < 20000; i++) {
        transaction(m, i / 2500 % 2 == 0);
        most = m->n > most ? m->n : most;
        if (i % 50 == 0)
            compare(m);
        if (i % 1000 == 0)
            fixture_check(&m->f);
    }
    compare(m);
    cr_assert_gt(most, ELEMENTS_MAX / 4, "only %lu elements", (unsigned long)most);
    fixture_clear(&m->f);
    fixture_check(&m->f);
    cr_assert_eq(m->f.region.shards[m->shard].used_bytes, 0);
    fixture_close(&m->f);
    free(m);
}

Test(type_list, as_an_array)
{
    random_changes(1);
}

Test(type_list, as_an_array_again)
{
    random_changes(2);
}

static void
mostly_alike(uint32_t usual)
{
    struct model *m = calloc(1, sizeof *m);
    m->rand = (struct rand){{usual, 3}};
    m->usual = usual;
    fixture_open(&m->f, 60);
    m->shard = fixture_shard(&m->f.region, "l");
    for (unsigned i = 0; i < 4000; i++) {
        transaction(m, i < 3000);
        if (i % 100 == 0)
            compare(m);
        if (i % 250 == 0)
            fixture_check(&m->f);
    }
    fixture_clear(&m->f);
    cr_assert_eq(m->f.region.shards[m->shard].used_bytes, 0);
    fixture_close(&m->f);
    free(m);
}

Test(type_list, uniform_and_wide_leaves)
{
    static const uint32_t lengths[] = {1, 8, 31, 125, 126, 1000};
    for (size_t i = 0; i < sizeof lengths / sizeof *lengths; i++)
        mostly_alike(lengths[i]);
}

/* ---- forms --------------------------------------------------------------------------------------------------- */

Test(type_list, what_is_pushed_fills_leaves)
{
    struct fixture f;
    struct fixture_value v;
    char text[32];
    fixture_open(&f, 30);
    uint16_t shard = fixture_shard(&f.region, "l");
    for (unsigned i = 0; i < 100000; i++) {
        cr_assert(shm_tx_begin(&f.tx));
        shm_tx_enter(&f.tx, &shard, 1);
        fixture_value(&f.tx, "l", SHM_TYPE_LIST, &v);
        size_t n = (size_t)snprintf(text, sizeof text, "element:%08u", i);
        cr_assert(type_list_insert(&v.at, i % 2 ? 0 : i, text, n));
        cr_assert(shm_tx_commit(&f.tx));
    }
    cr_assert_eq(shm_entry_encoding(v.at.entry), TYPE_LIST_SEQ);
    cr_assert_lt(f.region.shards[shard].used_bytes, 100000 * 18, "%lu",
        (unsigned long)f.region.shards[shard].used_bytes);
    fixture_check(&f);
    fixture_close(&f);
}
