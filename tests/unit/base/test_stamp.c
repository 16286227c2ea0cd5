/* test_stamp.c - the moment when bytes came, whenever they are read. */
#include <criterion/criterion.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/stamp.h"

#define LATE_US 50000

/* Both ends of a connection. */
static void
connect_pair(int ends[2])
{
    struct sockaddr_in a = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof a;
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    ends[0] = socket(AF_INET, SOCK_STREAM, 0);
    cr_assert_eq(bind(listener, (struct sockaddr *)&a, sizeof a), 0);
    cr_assert_eq(listen(listener, 1), 0);
    cr_assert_eq(getsockname(listener, (struct sockaddr *)&a, &len), 0);
    cr_assert_eq(connect(ends[0], (struct sockaddr *)&a, sizeof a), 0);
    ends[1] = accept(listener, NULL, NULL);
    cr_assert_geq(ends[1], 0);
    close(listener);
}

/* Sends, lets them lie, reads, and returns how long they lay by the reader's account. */
static int64_t
lay_us(const int ends[2])
{
    char bytes[8];
    int64_t came_ns, before_ns = clock_ns();
    cr_assert_eq(send(ends[0], "bytes", 5, 0), 5);
    usleep(LATE_US);
    cr_assert_eq(stamp_read(ends[1], bytes, sizeof bytes, &came_ns), 5);
    int64_t now_ns = clock_ns();
    cr_assert_geq(came_ns, before_ns);
    cr_assert_leq(came_ns, now_ns);
    return (now_ns - came_ns) / 1000;
}

Test(stamp, what_is_read_late_came_when_it_came)
{
    int ends[2], reads = 0;
    connect_pair(ends);
    stamp_begin(ends[1]);
    while (lay_us(ends) < LATE_US * 9 / 10)
        cr_assert_lt(++reads, 20, "the kernel begins a moment later, but it does");
    close(ends[0]);
    close(ends[1]);
}

Test(stamp, without_a_stamp_it_came_now)
{
    int ends[2], reads = 0;
    connect_pair(ends);
    while (lay_us(ends) > LATE_US / 2)
        cr_assert_lt(++reads, 20, "a busy machine may add to one, but not to all");
    close(ends[0]);
    char byte;
    int64_t came_ns;
    cr_assert_eq(stamp_read(ends[1], &byte, 1, &came_ns), 0, "the end");
    close(ends[1]);
}
