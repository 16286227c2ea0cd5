/* test_type_elements.c - elements have the bytes that redis-server gives them; random changes of
 * a run against an array. */
#include "runtime/value/type_elements.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/rand.h"
#include "lib/format/rdb_pack.h"
#include "tests/unit/shm/fixture.h"

static void
expect_bytes(const char *string, const char *bytes, size_t n)
{
    uint8_t out[64] = {0};
    struct type_element e;
    type_element_of(&e, string, strlen(string));
    cr_assert_eq(type_element_write(out, &e) - out, n, "%s", string);
    cr_assert_eq(e.size, n);
    cr_assert_eq(memcmp(out, bytes, n), 0, "%s", string);
    cr_assert_eq(type_elements_check(out, n), n);
    cr_assert_eq(type_elements_size_before(out + n), n);
}
#define EXPECT(string, literal) expect_bytes(string, literal, sizeof(literal) - 1)

Test(type_elements, bytes_are_listpacks)
{
    EXPECT("0", "\x00\x01");
    EXPECT("127", "\x7f\x01");
    EXPECT("128", "\xc0\x80\x02");
    EXPECT("-1", "\xdf\xff\x02");
    EXPECT("-4097", "\xf1\xff\xef\x03");
    EXPECT("8388607", "\xf2\xff\xff\x7f\x04");
    EXPECT("-2147483648", "\xf3\x00\x00\x00\x80\x05");
    EXPECT("9223372036854775807", "\xf4\xff\xff\xff\xff\xff\xff\xff\x7f\x09");
    EXPECT("9223372036854775808",
        "\x93"
        "9223372036854775808\x14");
    EXPECT("", "\x80\x01");
    EXPECT("007",
        "\x83"
        "007\x04");
    EXPECT("-0", "\x82-0\x03");
}

/* Strings of all lengths around the places where heads and sizes change, and numbers. */
#define STRINGS 400u
struct text {
    char *bytes;
    size_t len;
};
static struct text texts[STRINGS];
static struct rand rnd = {{7, 7}};

static void
make_texts(void)
{
    static const size_t lengths[] = {
        0, 1, 20, 62, 63, 64, 124, 125, 126, 127, 128, 4094, 4095, 4096, TYPE_ELEMENT_MAX};
    for (unsigned i = 0; i < STRINGS; i++) {
        struct text *t = &texts[i];
        t->bytes = malloc(TYPE_ELEMENT_MAX);
        if (i % 4 == 0) {
            int64_t number = (int64_t)rand_next(&rnd) >> rand_below(&rnd, 64);
            t->len = (size_t)sprintf(t->bytes, "%lld", (long long)number);
            continue;
        }
        t->len = i % 4 == 1 ? lengths[rand_below(&rnd, sizeof lengths / sizeof *lengths)]
                            : rand_below(&rnd, 80);
        for (size_t k = 0; k < t->len; k++)
            t->bytes[k] = (char)(rand_next(&rnd) >> 60);
    }
}

#define RUN_MAX 64u
struct run {
    uint8_t bytes[RUN_MAX * (TYPE_ELEMENT_MAX + 8)];
    size_t used;
    unsigned n, text[RUN_MAX]; /* the model: what each element is */
};
static struct run run, copy;

static bool
same_text(unsigned a, unsigned b)
{
    return texts[a].len == texts[b].len &&
        memcmp(texts[a].bytes, texts[b].bytes, texts[a].len) == 0;
}

/* The run forwards, backwards, by index, by content and as a file's listpack. */
static void
compare_run(void)
{
    size_t at = 0;
    struct buf lp = {0};
    struct rdb_pack pack;
    struct rdb_string s;
    size_t begin = rdb_listpack_begin(&lp);
    buf_append(&lp, run.bytes, run.used);
    rdb_listpack_end(&lp, begin, run.n);
    cr_assert(rdb_pack_open(&pack, RDB_LISTPACK, (uint8_t *)buf_head(&lp), buf_pending(&lp)));
    for (unsigned i = 0; i < run.n; i++) {
        struct string_view v;
        char out[TYPE_ELEMENT_MAX];
        const struct text *t = &texts[run.text[i]];
        type_elements_view(&v, NULL, run.bytes + at);
        cr_assert_eq(v.len, t->len);
        type_string_copy(&v, 0, out, v.len);
        cr_assert_eq(memcmp(out, t->bytes, t->len), 0);
        cr_assert_eq(type_elements_compare(NULL, run.bytes + at, t->bytes, t->len), 0);
        cr_assert_eq(type_elements_seek(run.bytes, run.used, run.n, i), at);
        cr_assert(rdb_pack_next(&pack, &s) == 1 && s.len == t->len);
        cr_assert_eq(memcmp(rdb_string_bytes(&s), t->bytes, t->len), 0);
        size_t size = type_elements_check(run.bytes + at, run.used - at);
        cr_assert_eq(type_elements_size(run.bytes + at), size);
        at += size;
        cr_assert_eq(type_elements_size_before(run.bytes + at), size);
    }
    cr_assert_eq(at, run.used);
    cr_assert_eq(rdb_pack_next(&pack, &s), 0);
    buf_destroy(&lp);
}

static void
compare_find(void)
{
    unsigned wanted = (unsigned)rand_below(&rnd, STRINGS), i = 0;
    struct type_element e;
    type_element_of(&e, texts[wanted].bytes, texts[wanted].len);
    while (i < run.n && !same_text(run.text[i], wanted))
        i++;
    cr_assert_eq(type_elements_find(NULL, run.bytes, run.used, 0, 1, &e),
        type_elements_seek(run.bytes, run.used, run.n, i));
}

/* Replaces some elements by others, in place and in a copy. */
static void
change_run(void)
{
    unsigned from = (unsigned)rand_below(&rnd, run.n + 1),
             gone = (unsigned)rand_below(&rnd, run.n - from + 1) % 4;
    unsigned n = (unsigned)rand_below(&rnd, 4), tail = run.n - from - gone;
    struct type_element e[3];
    if (run.n - gone + n > RUN_MAX)
        return;
    size_t at = type_elements_seek(run.bytes, run.used, run.n, from);
    size_t old = type_elements_seek(run.bytes, run.used, run.n, from + gone) - at;
    memmove(run.text + from + n, run.text + from + gone, tail * sizeof *run.text);
    for (unsigned i = 0; i < n; i++) {
        run.text[from + i] = (unsigned)rand_below(&rnd, STRINGS);
        type_element_of(&e[i], texts[run.text[from + i]].bytes, texts[run.text[from + i]].len);
    }
    copy.used = type_elements_compose(copy.bytes, run.bytes, run.used, at, old, e, n);
    run.used = type_elements_edit(run.bytes, run.used, at, old, e, n);
    run.n += n - gone;
    cr_assert(copy.used == run.used && memcmp(copy.bytes, run.bytes, run.used) == 0);
}

Test(type_elements, random_changes)
{
    make_texts();
    for (unsigned i = 0; i < 5000; i++) {
        change_run();
        compare_run();
        compare_find();
    }
}

Test(type_elements, pairs_are_found_by_their_first)
{
    uint8_t bytes[64] = {0};
    struct type_element e[4];
    const char *text[] = {"b", "a", "a", "b"};
    for (unsigned i = 0; i < 4; i++)
        type_element_of(&e[i], text[i], 1);
    size_t used = type_elements_edit(bytes, 0, 0, 0, e, 4);
    cr_assert_eq(type_elements_find(NULL, bytes, used, 0, 2, &e[1]), 6);
    cr_assert_eq(type_elements_find(NULL, bytes, used, 3, 2, &e[3]), 9);
    cr_assert_eq(type_elements_find(NULL, bytes, used, 6, 2, &e[3]), used);
}

static int
sign(int v)
{
    return (v > 0) - (v < 0);
}

Test(type_elements, order_is_that_of_bytes)
{
    uint8_t out[TYPE_ELEMENT_MAX + 8];
    make_texts();
    for (unsigned i = 0; i < 20000; i++) {
        const struct text *a = &texts[rand_below(&rnd, STRINGS)],
                          *b = &texts[rand_below(&rnd, STRINGS)];
        struct type_element e;
        int order = sign(memcmp(a->bytes, b->bytes, a->len < b->len ? a->len : b->len));
        type_element_of(&e, a->bytes, a->len);
        type_element_write(out, &e);
        order = order ? order : sign((int)a->len - (int)b->len);
        cr_assert_eq(sign(type_elements_compare(NULL, out, b->bytes, b->len)), order);
    }
}

Test(type_elements, other_forms_are_refused)
{
    static const struct {
        const char *bytes;
        size_t n;
    } wrong[] = {{"\x81"
                  "5\x02",
                     3},
        {"\xc0\x05\x02", 3}, {"\xf1\x05\x00\x03", 4}, {"\xe0\x01x\x03", 4}, {"\x81x\x03", 3},
        {"\x81x", 2}, {"\xf6\x01", 2}, {"\xff", 1}, {"\xf0\xff\xff\xff\xff\x01", 6},
        {"\xf4\x01", 2}, {"", 0}};
    for (unsigned i = 0; i < sizeof wrong / sizeof *wrong; i++)
        cr_assert_eq(type_elements_check((const uint8_t *)wrong[i].bytes, wrong[i].n), 0, "%u", i);
}

/* Any bytes at all: what is accepted lies within, and is written the same again. */
Test(type_elements, chance_bytes_are_safe)
{
    unsigned accepted = 0;
    for (unsigned i = 0; i < 2000000; i++) {
        size_t n = rand_below(&rnd, 12), size;
        uint8_t *p = calloc(1, n), out[32] = {0};
        struct string_view v;
        struct type_element e;
        for (size_t k = 0; k < n; k++)
            p[k] = (uint8_t)(k ? rand_below(&rnd, 14) : rand_next(&rnd) >> 56);
        size = type_elements_check(p, n);
        if (size) {
            cr_assert(size <= n && size == type_elements_size(p));
            type_elements_view(&v, NULL, p);
            type_element_of(&e, v.bytes ? v.bytes : v.digits, v.len);
            cr_assert(type_element_write(out, &e) == out + size && memcmp(out, p, size) == 0);
            accepted++;
        }
        free(p);
    }
    cr_assert_gt(accepted, 10000);
}

Test(type_elements, long_strings_are_blobs)
{
    static char bytes[100000];
    uint8_t out[64] = {0};
    struct fixture f;
    struct type_element e, other;
    struct string_view v;
    struct type_element_blob_sh blob;
    fixture_open(&f, 4);
    for (size_t i = 0; i < sizeof bytes; i++)
        bytes[i] = (char)rand_next(&rnd);
    cr_assert(shm_tx_begin(&f.tx));
    shm_tx_enter(&f.tx, (uint16_t[]){0}, 1);
    type_element_of(&e, bytes, sizeof bytes);
    cr_assert(type_element_is_long(&e) && type_element_store(&f.tx, 0, &e));
    uint8_t *end = type_element_write(out, &e);
    cr_assert_eq(type_elements_check(out, (size_t)(end - out)), e.size);
    cr_assert_eq(type_elements_size(out), type_elements_size_before(end));
    type_elements_view(&v, &f.region, out);
    cr_assert_eq(v.len, sizeof bytes);
    cr_assert_eq(type_elements_compare(&f.region, out, bytes, sizeof bytes), 0);
    type_element_of(&other, bytes, sizeof bytes);
    cr_assert(type_elements_equal(&f.region, out, &other));
    bytes[sizeof bytes - 1]++;
    cr_assert_not(type_elements_equal(&f.region, out, &other));
    cr_assert(type_elements_blob(out, &blob) && shm_blob_free(&f.tx, 0, &blob.blob));
    cr_assert(shm_tx_commit(&f.tx));
    fixture_check(&f);
    fixture_close(&f);
}
