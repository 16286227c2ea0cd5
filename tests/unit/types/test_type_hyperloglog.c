/* test_type_hyperloglog.c - HyperLogLog: the bytes and counts of redis-server, and what must hold of any value. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "lib/base/crc.h"
#include "lib/base/rand.h"
#include "types/hyperloglog/type_hyperloglog.h"

#define SPARSE_MAX 3000 /* hll-sparse-max-bytes */

static struct hyperloglog_mark
mark_of(uint64_t number)
{
    char text[32];
    return type_hyperloglog_mark(
        text, (size_t)snprintf(text, sizeof text, "element %lu", (unsigned long)number));
}

/* As PFADD does. */
static void
add(struct hyperloglog *h, uint64_t number, size_t sparse_max)
{
    enum hyperloglog_change change = type_hyperloglog_raise(h, mark_of(number), sparse_max);
    cr_assert_neq(change, HYPERLOGLOG_DAMAGED);
    if (change == HYPERLOGLOG_RAISED)
        type_hyperloglog_outdate(h);
}

/* What redis-server 7.0.15 made of "element 0" to "element n-1", given to PFADD in order, with PFCOUNT at each of
 * these sizes. */
static const struct {
    unsigned n;
    size_t len;
    uint64_t crc, count;
} made_by_redis[] = {
    {0, 18, 0x9bd91be86807a6dd, 0},
    {1, 21, 0xb8b15af87c93f5c3, 1},
    {10, 48, 0x4cf0593601ec904d, 10},
    {100, 287, 0xd01e5d35c0bc3044, 100},
    {1000, 1910, 0x4002f81ae6bebcb0, 1003},
    {1500, 2709, 0x2811b42d257c5168, 1499},
    {2000, 12304, 0x6f9de2d1ddd6e009, 1988},
    {100000, 12304, 0x79af877350304a93, 99652},
};

Test(hyperloglog, bytes_and_counts_of_redis)
{
    struct hyperloglog h;
    unsigned n = 0;
    type_hyperloglog_init(&h);
    type_hyperloglog_outdate(&h);
    for (size_t i = 0; i < sizeof made_by_redis / sizeof *made_by_redis; i++) {
        uint64_t count;
        for (; n < made_by_redis[i].n; n++)
            add(&h, n, SPARSE_MAX);
        cr_assert_eq(h.len, made_by_redis[i].len);
        cr_assert_eq(crc64(0, h.bytes, h.len), made_by_redis[i].crc, "after %u elements", n);
        cr_assert(type_hyperloglog_count(&h, &count));
        cr_assert_eq(count, made_by_redis[i].count);
        memcpy(h.bytes + TYPE_HYPERLOGLOG_COUNT, &count, sizeof count);
    }
}

Test(hyperloglog, both_forms_say_the_same)
{
    struct hyperloglog sparse, dense;
    uint8_t ranks[TYPE_HYPERLOGLOG_REGISTERS] = {0};
    uint64_t a, b;
    type_hyperloglog_init(&sparse);
    type_hyperloglog_init(&dense);
    cr_assert(type_hyperloglog_make_dense(&dense));
    for (unsigned n = 0; n < 200000; n++) {
        add(&sparse, n, SIZE_MAX);
        add(&dense, n, SIZE_MAX);
        if (n % 20000 != 1234)
            continue;
        cr_assert(type_hyperloglog_count(&sparse, &a) && type_hyperloglog_count(&dense, &b));
        cr_assert_eq(a, b);
        cr_assert_lt(a > n ? a - n : n - a, n / 20 + 1);
    }
    cr_assert(type_hyperloglog_join(&sparse, ranks));
    cr_assert_eq(type_hyperloglog_count_ranks(ranks), b = (type_hyperloglog_count(&dense, &b), b));
    cr_assert(type_hyperloglog_make_dense(&sparse));
    cr_assert_eq(sparse.len, dense.len);
    cr_assert_arr_eq(sparse.bytes + TYPE_HYPERLOGLOG_HEAD, dense.bytes + TYPE_HYPERLOGLOG_HEAD,
        dense.len - TYPE_HYPERLOGLOG_HEAD);
}

Test(hyperloglog, a_group_keeps_its_neighbours)
{
    char group[TYPE_HYPERLOGLOG_GROUP] = {0};
    for (uint8_t at = 0; at < 4; at++)
        cr_assert(
            type_hyperloglog_group_raise(group, (struct hyperloglog_mark){at, (uint8_t)(at + 48)}));
    for (uint8_t at = 0; at < 4; at++) {
        cr_assert_not(
            type_hyperloglog_group_raise(group, (struct hyperloglog_mark){at, (uint8_t)(at + 48)}));
        cr_assert(
            type_hyperloglog_group_raise(group, (struct hyperloglog_mark){at, (uint8_t)(at + 49)}));
    }
}

Test(hyperloglog, what_is_one)
{
    struct hyperloglog h;
    struct string_view v;
    type_hyperloglog_init(&h);
    type_string_view_bytes(&v, h.bytes, h.len);
    cr_assert(type_hyperloglog_is_one(&v));
    v.len = TYPE_HYPERLOGLOG_HEAD - 1;
    cr_assert_not(type_hyperloglog_is_one(&v));
    cr_assert(type_hyperloglog_make_dense(&h));
    v.len = h.len;
    cr_assert(type_hyperloglog_is_one(&v));
    v.len--;
    cr_assert_not(type_hyperloglog_is_one(&v));
    v.len += 2;
    cr_assert_not(type_hyperloglog_is_one(&v));
    h.bytes[4] = 2;
    v.len = h.len;
    cr_assert_not(type_hyperloglog_is_one(&v));
    h.bytes[4] = 0;
    h.bytes[0] = 'h';
    cr_assert_not(type_hyperloglog_is_one(&v));
}

/* Whatever the bytes are, nothing outside of them is touched (sanitizers look on), and too few or too many
 * registers are noticed. */
Test(hyperloglog, damaged_values)
{
    static const char head[TYPE_HYPERLOGLOG_HEAD] = "HYLL\1";
    struct rand r = {{11, 12}};
    struct hyperloglog h;
    struct string_view v;
    uint64_t count;
    unsigned refused = 0;
    char *bytes = malloc(TYPE_HYPERLOGLOG_SPARSE_MAX + 1);
    cr_assert_not_null(bytes);
    memcpy(bytes, head, sizeof head);
    for (int i = 0; i < 5000; i++) {
        uint8_t ranks[TYPE_HYPERLOGLOG_REGISTERS] = {0};
        size_t n = TYPE_HYPERLOGLOG_HEAD + rand_below(&r, i % 50 ? 400 : 32768);
        for (size_t k = TYPE_HYPERLOGLOG_HEAD; k < n; k++)
            bytes[k] = (char)rand_next(&r);
        type_string_view_bytes(&v, bytes, n);
        cr_assert(type_hyperloglog_read(&h, &v));
        refused += !type_hyperloglog_count(&h, &count);
        type_hyperloglog_join(&h, ranks);
        for (int k = 0; k < 100; k++)
            if (type_hyperloglog_raise(&h, mark_of(rand_next(&r)), SIZE_MAX) == HYPERLOGLOG_DAMAGED)
                break;
        cr_assert_leq(h.len, TYPE_HYPERLOGLOG_SPARSE_MAX);
    }
    cr_assert_gt(refused, 4900);
    type_string_view_bytes(&v, bytes, TYPE_HYPERLOGLOG_SPARSE_MAX + 1);
    cr_assert_not(type_hyperloglog_read(&h, &v));
    free(bytes);
}
