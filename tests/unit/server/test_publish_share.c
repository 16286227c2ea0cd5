/* test_publish_share.c - only the clients that fill the queue wait, and it stays bounded. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <sys/param.h>

#include "runtime/call/publish_share.h"

#define LIMIT (32u << 20)
#define FLOODERS_MAX 2000
#define TURNS 400

struct outcome {
    uint64_t backlog_max, flood_bytes;
    unsigned quiet_waits;
};

static bool
try_publish(struct publish_share *s, struct publish_queue *q, uint64_t bytes)
{
    if (publish_share_is_spent(s, *q))
        return false;
    publish_share_add(s, *q, bytes);
    q->posted += bytes;
    return true;
}

/* In each turn the node reads a little, the flooders publish until they must wait, and then a quiet
 * client publishes: a small message in each turn, a large one seldom. The sums wrap around meanwhile. */
static struct outcome
flood(unsigned seed, unsigned flooders, unsigned bytes_max, unsigned quiet_bytes)
{
    static struct publish_share shares[FLOODERS_MAX];
    struct publish_queue q = {LIMIT, -(uint64_t)LIMIT, -(uint64_t)LIMIT};
    struct publish_share quiet = {0};
    const unsigned quiet_turns = quiet_bytes < LIMIT / 1000 ? 1 : TURNS / 4;
    struct outcome o = {0};
    for (unsigned i = 0; i < flooders; i++)
        shares[i] = (struct publish_share){0};
    for (unsigned turn = 0; turn < TURNS; turn++) {
        const uint64_t read = (unsigned)rand_r(&seed) % (LIMIT / 16);
        q.settled += MIN(read, q.posted - q.settled);
        for (bool progress = true; progress;) {
            progress = false;
            for (unsigned i = 0; i < flooders; i++) {
                const uint64_t bytes = 1 + (unsigned)rand_r(&seed) % bytes_max;
                const bool passed = try_publish(&shares[i], &q, bytes);
                o.flood_bytes += passed ? bytes : 0;
                progress |= passed;
            }
        }
        o.quiet_waits += turn % quiet_turns == 0 && !try_publish(&quiet, &q, quiet_bytes);
        o.backlog_max = MAX(o.backlog_max, q.posted - q.settled);
    }
    return o;
}

Test(publish_share, a_flood_is_bounded_and_keeps_the_node_busy)
{
    for (unsigned flooders = 1; flooders <= FLOODERS_MAX; flooders *= 12)
        for (unsigned bytes_max = 10000; bytes_max <= 10000000; bytes_max *= 10) {
            const struct outcome o = flood(flooders + bytes_max, flooders, bytes_max, 300);
            /* Each client may add one message to the little that it may always have. */
            const uint64_t excess = (uint64_t)flooders * (LIMIT / 512 + bytes_max);
            cr_assert_leq(o.backlog_max, LIMIT / 8 * 7 + excess, "%u of %u", flooders, bytes_max);
            cr_assert_gt(o.flood_bytes, TURNS * (LIMIT / 40), "%u of %u", flooders, bytes_max);
        }
}

Test(publish_share, a_quiet_client_does_not_wait_for_a_flood)
{
    for (unsigned flooders = 1; flooders <= 64; flooders *= 4)
        for (unsigned bytes_max = 1000; bytes_max <= 100000; bytes_max *= 10)
            for (unsigned quiet = 300; quiet <= 3000000; quiet *= 10000)
                cr_assert_eq(flood(flooders + bytes_max, flooders, bytes_max, quiet).quiet_waits, 0,
                    "%u beside %u of %u", quiet, flooders, bytes_max);
}

Test(publish_share, a_quiet_client_does_not_wait_for_an_overfull_queue)
{
    struct publish_queue q = {.limit = LIMIT, .posted = 6 * LIMIT};
    struct publish_share quiet = {0};
    for (int i = 0; i < 200; i++)
        cr_assert(try_publish(&quiet, &q, 300));
}

Test(publish_share, a_new_connection_for_each_message_does_not_overflow_the_queue)
{
    struct publish_queue q = {.limit = LIMIT};
    for (int i = 0; i < 1600; i++)
        try_publish(&(struct publish_share){0}, &q, 500000);
    cr_assert_lt(q.posted, PUBLISH_SHARE_OVERSHOOT * LIMIT);
}

Test(publish_share, an_earlier_flood_does_not_count)
{
    struct publish_queue q = {.limit = LIMIT};
    struct publish_share earlier = {0}, later = {0};
    while (try_publish(&earlier, &q, 1000))
        continue;
    q.settled = q.posted;
    while (try_publish(&later, &q, 1000))
        continue;
    cr_assert(try_publish(&earlier, &q, 1000));
}
