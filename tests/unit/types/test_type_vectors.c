/* test_type_vectors.c - vector sets below their commands: products of bytes, how wide a new member's
 * neighbours are looked for, and words that are wrong by the time a search without a lock follows them. */
#include <criterion/criterion.h>
#include <math.h>
#include <stdio.h>

#include "tests/unit/shm/fixture.h"
#include "types/vector/type_vectors_parts.h"

#define MEMBERS 2300u /* more than a plan looks at */
#define AT_ONCE 100u  /* members in a transaction */

struct play {
    struct fixture f;
    struct fixture_value v;
    struct rand r;
    struct type_vectors_search search;
    struct type_vectors_plan plan;
    struct type_vectors_sought sought;
};

static void
open_set(struct play *p, struct type_vectors *s)
{
    static const struct type_vectors_sh words = {
        .dims = 2, .m = TYPE_VECTORS_M, .code = TYPE_VECTORS_BYTES};
    uint16_t shard = fixture_shard(&p->f.region, "v");
    cr_assert(shm_tx_begin(&p->f.tx));
    shm_tx_enter(&p->f.tx, &shard, 1);
    fixture_value(&p->f.tx, "v", SHM_TYPE_VECTORS, &p->v);
    if (p->v.at.entry)
        type_vectors_open(s, &p->v.at);
    else
        cr_assert(type_vectors_make(&p->v.at, &words, s));
}

static void
plan(struct play *p, const struct type_vectors *s, float angle, uint32_t effort)
{
    float v[2] = {cosf(angle), sinf(angle)};
    type_vectors_seek(s, v, 1, &p->sought);
    cr_assert(type_vectors_plan(&p->plan, &p->search, s, &p->sought, effort, &p->r));
}

Test(type_vectors, plans_look_at_a_bounded_number_of_members)
{
    static struct play p = {.r = {{5, 5}}};
    struct type_vectors s;
    fixture_open(&p.f, 8);
    for (uint32_t i = 0; i < MEMBERS;) {
        open_set(&p, &s);
        for (uint32_t end = i + AT_ONCE; i < end; i++) {
            char name[16];
            size_t len = (size_t)snprintf(name, sizeof name, "%u", i);
            plan(&p, &s, (float)i, 20);
            cr_assert(type_vectors_add(&s, &p.search, name, len, &p.sought, "", 0, &p.plan));
        }
        cr_assert(shm_tx_commit(&p.f.tx));
    }
    open_set(&p, &s);
    plan(&p, &s, 1, 1000000);
    cr_assert_eq(p.search.n, SORTED_MAX);
    cr_assert(shm_tx_commit(&p.f.tx));
    fixture_check(&p.f);
    fixture_close(&p.f);
}

Test(type_vectors, offsets_lead_into_spans_alone)
{
    struct fixture f;
    fixture_open(&f, 4);
    const struct shm_region *r = &f.region;
    uint64_t last = r->header->spans - 1, end = shm_span_off(r, last + 1);
    uint64_t word = r->span_words[last];
    cr_assert_null(memory_at(r, 0, WORD));
    r->span_words[last] = shm_span_word(0, 0, 0, SHM_SPAN_USED);
    cr_assert_eq(memory_at(r, end - WORD, WORD), r->base + end - WORD);
    cr_assert_null(memory_at(r, end - WORD, 2 * WORD)); /* the next one may have no memory */
    r->span_words[last] = word;
    cr_assert_null(memory_at(r, end, WORD));
    for (uint64_t below = WORD; below <= 2 * SHM_SPAN_BYTES; below += WORD)
        cr_assert_null(memory_at(r, 0 - below, WORD)); /* a sum with it would wrap around */
    fixture_close(&f);
}

/* In each way that this processor can run: also for sums that are as large as can be, and bytes from
 * files. */
Test(type_vectors, products_of_bytes_are_exact)
{
    static _Alignas(64) char sought[1024];
    static int8_t stored[1024 + 1];
    type_vectors_dot_fn *dot;
    for (unsigned way = 0; (dot = type_vectors_dot_way(way)); way++) {
        struct rand r = {{7, 7}};
        for (uint32_t turn = 0; turn < 2000; turn++) {
            uint32_t n = TYPE_VECTORS_ROW * (uint32_t)(1 + rand_below(&r, 16));
            int8_t *at = stored + turn % 2; /* rows lie anywhere */
            int32_t expected = 0;
            for (uint32_t i = 0; i < n; i++) {
                int a = turn < 4 ? (turn < 2 ? -128 : 127) : (int)rand_below(&r, 256) - 128;
                int b = turn < 4 ? (turn % 2 ? -127 : 127) : (int)rand_below(&r, 255) - 127;
                at[i] = (int8_t)a;
                sought[i] = (char)b;
                expected += a * b;
            }
            cr_assert_eq(dot(at, sought, n), expected, "way %u", way);
        }
    }
}
