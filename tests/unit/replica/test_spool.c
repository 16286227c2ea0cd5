/* test_spool.c - the spool keeps the order of bytes and ends, whatever socket and disk do. */
#include <criterion/criterion.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "replication/replicator/spool.h"

#define LIMIT (2u << 20)

static struct spool spool;
static int ends[2];
static uint64_t sent, received;

/* The sender is always faster than the spool. */
static void
fill(void)
{
    while (spool_has_room(&spool)) {
        unsigned char bytes[50000];
        for (size_t i = 0; i < sizeof bytes; i++)
            bytes[i] = (unsigned char)((sent + i) % 251);
        const ssize_t n = send(ends[0], bytes, sizeof bytes, MSG_NOSIGNAL);
        sent += n > 0 ? (uint64_t)n : 0;
        received += spool_receive(&spool, ends[1]);
    }
    cr_assert_leq(spool_bytes(&spool), LIMIT);
}

static void
begin(void)
{
    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
    spool_open(&spool, memfd_create("spool", 0), LIMIT);
    fill();
}

static void
drain(void)
{
    struct buf out;
    size_t same = 0;
    buf_init(&out);
    while (spool.is_open) {
        cr_assert(spool_take(&spool, &out) && out.len <= 8ull * LIMIT);
        fill();
    }
    while (same < out.len && (unsigned char)out.data[same] == same % 251)
        same++;
    cr_assert(out.len == received && same == received);
    buf_destroy(&out);
}

Test(spool, goes_on_receiving_and_still_ends)
{
    begin();
    cr_assert_eq(received, LIMIT);
    drain();
    cr_assert_gt(received, 4ull * LIMIT);
}

Test(spool, keeps_what_came_before_the_end_of_the_socket)
{
    begin();
    shutdown(ends[0], SHUT_WR);
    drain();
    cr_assert_eq(received, sent);
}

Test(spool, loses_nothing_on_a_full_disk)
{
    struct rlimit before;
    signal(SIGXFSZ, SIG_IGN);
    cr_assert_eq(getrlimit(RLIMIT_FSIZE, &before), 0);
    cr_assert_eq(setrlimit(RLIMIT_FSIZE, &(struct rlimit){777777, before.rlim_max}), 0);
    begin();
    cr_assert_eq(setrlimit(RLIMIT_FSIZE, &before), 0);
    cr_assert(received > 777777 && received < LIMIT);
    drain();
}
