/* test_lag.c - writers and a replica of given speeds, played in steps of a millisecond. */
#include <criterion/criterion.h>
#include <sys/param.h>

#include "lib/base/rand.h"
#include "lib/base/test_record.h"
#include "replication/replicator/lag.h"

#define MS 1000000LL
#define MB (1ull << 20)

struct play {
    bool backpressure;
    uint64_t debt, writes, reads; /* bytes; the last two in a millisecond, on average */
    bool disconnected;
    uint64_t lag;
    int64_t longest_wait_ms;
};

static struct play
play(struct play p)
{
    const struct lag_limits limits = {
        256 * MB, 64 * MB, 60000 * MS, p.backpressure, 1024 * MB, 60000 * MS};
    struct rand random = {{test_record_seed() + 1, 0x9E3779B97F4A7C15ull}};
    struct lag l;
    uint64_t sent = 0, end = p.debt;
    lag_begin(&l, sent, p.debt, 0);
    for (int64_t ms = 0, waited = 0; ms < 200000 && !p.disconnected; ms++) {
        const enum lag_verdict verdict = lag_judge(&l, &limits, sent, end, ms * MS);
        const uint64_t read = rand_below(&random, 2 * p.reads + 1);
        p.disconnected = verdict == LAG_DISCONNECT;
        waited = verdict == LAG_THROTTLE ? waited + 1 : 0;
        p.longest_wait_ms = MAX(p.longest_wait_ms, waited);
        end += waited ? 0 : rand_below(&random, 2 * p.writes + 1);
        sent = MIN(end, sent + read);
    }
    p.lag = end - sent;
    return p;
}

Test(lag, a_slow_replica_is_dropped_and_nobody_waits)
{
    const struct play p = play((struct play){.debt = 4096 * MB, .writes = MB, .reads = MB / 4});
    cr_assert(p.disconnected && p.longest_wait_ms == 0 && p.lag < (4096 + 260) * MB);
}

Test(lag, the_soft_limit_counts_after_its_time)
{
    const struct play p = play((struct play){.writes = 3000, .reads = 2000});
    cr_assert(p.disconnected && p.lag > 100 * MB && p.lag < 140 * MB);
}

Test(lag, a_fast_replica_catches_up_from_far_beyond_the_limit)
{
    const struct play p = play((struct play){.debt = 4096 * MB, .writes = MB / 8, .reads = MB / 4});
    cr_assert(!p.disconnected && p.lag < 4 * MB);
}

Test(lag, with_backpressure_a_slow_replica_catches_up_and_pauses_are_short)
{
    const struct play p = play(
        (struct play){.backpressure = true, .debt = 4096 * MB, .writes = MB, .reads = MB / 4});
    cr_assert(!p.disconnected && p.lag < 36 * MB && p.longest_wait_ms < 50);
}

Test(lag, a_stopped_replica_holds_nobody_up)
{
    const struct play p = play((struct play){.backpressure = true, .writes = MB});
    cr_assert(p.disconnected && p.longest_wait_ms * MS < LAG_STALL_NS);
}

Test(lag, a_replica_that_hardly_reads_is_given_up)
{
    const struct play p = play((struct play){.backpressure = true, .writes = 8 * MB, .reads = 1});
    cr_assert(p.disconnected && p.longest_wait_ms <= 60000);
}
