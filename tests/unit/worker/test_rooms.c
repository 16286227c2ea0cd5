/* test_rooms.c - memory that was given back is lent again, the last first, and what nobody needs goes. */
#include "worker/rooms.h"

#include <criterion/criterion.h>
#include <sys/mman.h>

static struct buf
with_memory(size_t n)
{
    struct buf b;
    buf_init(&b);
    cr_assert(buf_reserve(&b, n));
    return b;
}

/* Two looks find unused what was in use before the first. */
static void
free_all(struct rooms *r)
{
    rooms_trim(r);
    rooms_trim(r);
    cr_assert(r->n == 0 && r->bytes == 0);
}

Test(rooms, the_last_one_is_lent_first)
{
    struct rooms r = {0};
    struct buf a = with_memory(1000), b = with_memory(2000), c;
    const char *first = a.data, *last = b.data;
    rooms_give(&r, &a);
    rooms_give(&r, &b);
    cr_assert(a.cap == 0 && b.cap == 0);
    buf_init(&c);
    rooms_take(&r, &c);
    cr_assert_eq(c.data, last);
    rooms_take(&r, &a);
    cr_assert_eq(a.data, first);
    cr_assert_eq(r.bytes, 0);
    rooms_take(&r, &b);
    cr_assert_eq(b.cap, 0, "there is no third");
    buf_destroy(&a);
    buf_destroy(&c);
}

Test(rooms, what_was_not_lent_between_two_looks_is_freed)
{
    struct rooms r = {0};
    for (unsigned i = 0; i < 5; i++) {
        struct buf b = with_memory(100);
        rooms_give(&r, &b);
    }
    rooms_trim(&r); /* nothing was unused all the time */
    cr_assert_eq(r.n, 5);
    for (unsigned i = 0; i < 3; i++) {
        struct buf b, c;
        buf_init(&b);
        buf_init(&c);
        rooms_take(&r, &b);
        rooms_take(&r, &c);
        rooms_give(&r, &c);
        rooms_give(&r, &b);
    }
    rooms_trim(&r);
    cr_assert_eq(r.n, 2);
    free_all(&r);
}

Test(rooms, what_many_large_requests_took_is_lent_again)
{
    struct rooms r = {0};
    for (unsigned i = 0; i < 50; i++) {
        struct buf b = with_memory(2u << 20);
        rooms_give(&r, &b);
    }
    cr_assert_eq(r.n, 50);
    free_all(&r);
}

Test(rooms, no_more_is_kept_than_has_a_place)
{
    struct rooms r = {0};
    for (unsigned i = 0; i < ROOMS_MAX + 3; i++) {
        struct buf b = with_memory(100);
        rooms_give(&r, &b);
    }
    cr_assert_eq(r.n, ROOMS_MAX);
    struct buf taken, large = with_memory(200u << 20);
    buf_init(&taken);
    rooms_take(&r, &taken);
    buf_destroy(&taken);
    rooms_give(&r, &large);
    cr_assert(r.n == ROOMS_MAX - 1 && large.cap == 0, "what is too large is freed");
    free_all(&r);
}

Test(rooms, what_outgrows_its_piece_uses_a_room_again)
{
    static struct shared_buffers pieces;
    static const bool taken[CONN_BUFFERS];
    struct rooms r = {0};
    char *memory = mmap(NULL, (size_t)CONN_BUFFERS * CONN_BUFFER_BYTES, PROT_READ | PROT_WRITE,
        MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    cr_assert_neq(memory, MAP_FAILED);
    shared_buffers_begin(&pieces, memory, taken);
    rooms_begin(&r, &pieces);
    const char *last = NULL;
    const size_t megabytes[] = {3, 3, 9, 3, 9, 100, 3, 3};
    const bool fits[] = {false, true, false, true, true, false, false, true};
    for (unsigned i = 0; i < sizeof fits; i++) {
        struct buf b = {0};
        rooms_take(&r, &b);
        buf_append_str(&b, "head");
        cr_assert(b.lent && buf_reserve(&b, megabytes[i] << 20) && !b.lent);
        cr_assert(memcmp(b.data, "head", 4) == 0 && b.cap >= megabytes[i] << 20);
        cr_assert(b.cap < megabytes[i] << 24 && (!fits[i] || b.data == last));
        last = b.data;
        buf_consume(&b, 4);
        rooms_give(&r, &b);
        cr_assert_eq(r.n, 1, "one client needs one room");
    }
    free_all(&r);
}

Test(rooms, a_limit_frees_rooms_and_refuses_more)
{
    struct rooms r = {0};
    for (unsigned i = 0; i < 8; i++) {
        struct buf b = with_memory(1u << 20);
        rooms_give(&r, &b);
        if (i == 5)
            rooms_limit(&r, 2u << 20);
        cr_assert_eq(r.n, i < 5 ? i + 1 : 2);
    }
    free_all(&r);
}
