/* test_link_acks.c - a replica's delay ends when its acknowledgement arrives, not when somebody
 * reads it. */
#include <criterion/criterion.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "replication/replica/link_acks.h"

#define USUAL_MS 1000 /* from this estimate one sample can lead to any from 749 to 1251 */
#define AGO_MS 900
#define PAUSE_MS 300

static struct replica_sh replica;

/* ends[0] is the primary's. */
static void
connect_ends(int ends[2])
{
    struct sockaddr_in a = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int listener = socket(AF_INET, SOCK_STREAM, 0);
    cr_assert_eq(bind(listener, (struct sockaddr *)&a, sizeof a), 0);
    cr_assert_eq(listen(listener, 1), 0);
    cr_assert_eq(getsockname(listener, (struct sockaddr *)&a, &(socklen_t){sizeof a}), 0);
    ends[1] = socket(AF_INET, SOCK_STREAM, 0);
    cr_assert_eq(connect(ends[1], (struct sockaddr *)&a, sizeof a), 0);
    ends[0] = accept(listener, NULL, NULL);
    close(listener);
}

/* The write left AGO_MS ago. The replica and then the reader take these further times. Returns by
 * how much the new estimate exceeds the time until the replica had answered. */
static int64_t
excess_ms(unsigned replica_ms, unsigned reader_ms)
{
    struct resp_arg words[] = {
        {.data = "REPLCONF", .len = 8}, {.data = "ACK", .len = 3}, {.data = "9", .len = 1}};
    const struct resp_request ack = {.argc = 3, .argv = words};
    struct downstream_sh link = {.times.delay_ms = USUAL_MS};
    int ends[2];
    connect_ends(ends);
    shm_stream_begin(&replica.stream, 9, 0);
    const int64_t sent_ms = clock_ms() - AGO_MS;
    ack_times_sent(&link.times, 0, sent_ms);
    usleep(replica_ms * 1000);
    cr_assert_eq(send(ends[1], "*", 1, 0), 1);
    const int64_t answered_ms = clock_ms() - sent_ms;
    usleep(reader_ms * 1000);
    cr_assert_eq(link_acks_take(&replica, &link, &ack, ends[0]), LINK_ACK_TAKEN);
    cr_assert_eq(link.acked, 9);
    cr_assert_geq(link.times.delay_ms, AGO_MS + replica_ms - PAUSE_MS / 2);
    close(ends[0]);
    close(ends[1]);
    return link.times.delay_ms - answered_ms;
}

Test(link_acks, a_late_reader_is_no_delay_of_the_replica)
{
    cr_expect_lt(excess_ms(0, PAUSE_MS), PAUSE_MS / 2);
}

Test(link_acks, a_late_replica_is_one)
{
    cr_expect_lt(excess_ms(PAUSE_MS, 0), PAUSE_MS / 2);
}
