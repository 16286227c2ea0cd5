/* test_shared_buffers.c - pieces are lent and come back, outgrown ones too, and a successor finds their bytes. */
#include "worker/shared_buffers.h"

#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

static struct shared_buffers p;
static bool taken[CONN_BUFFERS];

static void
begin(void)
{
    size_t bytes = (size_t)CONN_BUFFERS * CONN_BUFFER_BYTES;
    char *memory = mmap(
        NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    cr_assert(memory != MAP_FAILED);
    shared_buffers_begin(&p, memory, taken);
}

Test(pieces, the_last_one_is_lent_first, .init = begin)
{
    struct buf a = {0}, b = {0};
    cr_assert(shared_buffers_lend(&p, &a) && shared_buffers_lend(&p, &b));
    const char *first = a.data;
    buf_destroy(&a);
    cr_assert(shared_buffers_lend(&p, &a));
    cr_assert_eq(a.data, first);
}

Test(pieces, what_outgrows_one_moves_out, .init = begin)
{
    struct buf b = {0};
    unsigned before = p.free;
    cr_assert(shared_buffers_lend(&p, &b));
    buf_append(&b, "begun", 5);
    cr_assert_neq(shared_buffers_word(&p, &b, 7), 0);
    cr_assert(buf_reserve(&b, CONN_BUFFER_BYTES));
    cr_assert(!b.lent && p.free == before && memcmp(b.data, "begun", 5) == 0);
    cr_assert_eq(shared_buffers_word(&p, &b, 7), 0);
    buf_destroy(&b);
}

Test(pieces, replies_that_outgrow_one_are_forgotten_before_others_have_it, .init = begin)
{
    static struct conn_sh record;
    struct buf replies = {0};
    cr_assert(shared_buffers_lend(&p, &replies));
    buf_append(&replies, "begun", 5);
    atomic_store(&record.out, shared_buffers_word(&p, &replies, 0));
    conn_mark.conn = &record;
    conn_mark.out = &replies;
    cr_assert(buf_reserve(&replies, CONN_BUFFER_BYTES));
    cr_assert_eq(atomic_load(&record.out), 0);
    conn_mark.out = NULL;
    buf_destroy(&replies);
}

Test(places, the_later_one_counts_though_positions_wrap)
{
    const uint64_t made = 1ull << 32;
    cr_assert_eq(conn_newest(10, 20, 30), 20);
    cr_assert_eq(conn_newest(20, 10, 30), 20);
    cr_assert_eq(conn_newest(20, 20 + made, 30), 20 + made);
    cr_assert_eq(conn_newest(UINT32_MAX, 5, 5), 5);
    cr_assert_eq(conn_newest(5, UINT32_MAX, 5), 5);
    cr_assert_eq(conn_newest(3000000000u, 0, 3000000000u), 3000000000u, "the other one is old");
}

Test(pieces, a_successor_finds_the_bytes, .init = begin)
{
    struct buf b = {0}, found;
    const uint32_t first = UINT32_MAX - 1; /* positions wrap */
    cr_assert(shared_buffers_lend(&p, &b));
    buf_append(&b, "0123456789", 10);
    uint64_t word = shared_buffers_word(&p, &b, first);
    cr_assert(shared_buffers_find(&p, word, first + 4, first + 9, &found));
    cr_assert(buf_pending(&found) == 5 && memcmp(buf_head(&found), "45678", 5) == 0);
    cr_assert(
        !shared_buffers_find(&p, word, first - 1, first + 9, &found), "it was before the piece");
    cr_assert(
        !shared_buffers_find(&p, word, first, first + CONN_BUFFER_BYTES, &found), "it is too long");
    cr_assert(!shared_buffers_find(&p, 0, first, first + 1, &found), "it lay in private memory");
}

Test(pieces, what_is_somebodys_is_not_lent)
{
    taken[0] = taken[5] = true;
    begin();
    cr_assert_eq(p.free, CONN_BUFFERS - 2);
    for (struct buf b = {0}; shared_buffers_lend(&p, &b); b = (struct buf){0})
        cr_assert(b.data >= p.memory + CONN_BUFFER_BYTES);
}
