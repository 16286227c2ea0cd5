/* test_ack_times.c - a replica's silence and usual delay, as its primary measures them. */
#include <criterion/criterion.h>

#include "replication/replica/ack_times.h"

static struct ack_times times;
static int64_t now_ms = 1000;
static uint64_t offset;

static void
acknowledge_after(int64_t delay_ms, unsigned writes)
{
    while (writes-- > 0) {
        ack_times_sent(&times, offset, now_ms);
        ack_times_acked(&times, offset, now_ms); /* an earlier write */
        now_ms += delay_ms;
        ack_times_acked(&times, ++offset, now_ms);
    }
}

Test(ack_times, one_late_acknowledgement_hardly_changes_the_delay)
{
    acknowledge_after(0, 10);
    acknowledge_after(5000, 1);
    cr_expect_eq(times.delay_ms, 1);
    acknowledge_after(80, 20);
    cr_expect_eq(times.delay_ms, 80);
    acknowledge_after(0, 20);
    cr_expect_eq(times.delay_ms, 0);
}

Test(ack_times, a_pause_of_the_primary_is_no_silence_of_the_replica)
{
    ack_times_heard(&times, 1000);
    ack_times_look(&times, 1040);
    ack_times_look(&times, 1140);
    cr_expect_eq(times.silent_ms, 140);
    ack_times_look(&times, 60000);
    cr_expect_lt(times.silent_ms, 300);
    ack_times_heard(&times, 60001);
    cr_expect_eq(times.silent_ms, 0);
}

Test(ack_times, a_replica_that_dies_with_a_large_command_is_not_busy_for_ever)
{
    ack_times_note_busy(&times, 50, 1000);
    cr_expect(ack_times_is_busy(&times, 2000) && !ack_times_is_busy(&times, 3000));
}

Test(ack_times, a_replica_is_busy_only_until_it_has_acknowledged_the_large_command)
{
    ack_times_note_busy(&times, 50, 1000);
    ack_times_acked(&times, 50, 1010);
    cr_expect(ack_times_is_busy(&times, 1010));
    ack_times_acked(&times, 400050, 1020);
    cr_expect(!ack_times_is_busy(&times, 1020));
}
