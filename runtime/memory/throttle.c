/* throttle.c - see throttle.h. */
#include "runtime/memory/throttle.h"

#include <string.h>
#include <sys/param.h>

#include "runtime/server/wait_event.h"

#define TRICKLE_NS 400        /* for each token, if the snapshot frees less */
#define TOKENS_MAX (1 << 20)  /* that idle writers can save up */
#define DEBT_MAX (16 << 20)   /* more would slow writers long after the cause is gone */
#define HARMLESS_NS 200000000 /* a write may wait for eviction after it has got its tokens */
#define CLIENT_BYTES_PER_MS 128u
#define DEBT_STEP (1 << 20) /* each such debt makes writes wait longer */
#define SMALL_BYTES 8192u   /* of a small write, at most */

static int64_t
sum_of(const int64_t tokens[THROTTLE_BUCKETS])
{
    return tokens[THROTTLE_SMALL] + tokens[THROTTLE_LARGE];
}

/* Slower writes save nothing unless they make old versions. After a FLUSHDB they make none. */
static bool
writes_are_harmless(struct throttle *t, int64_t grown, int64_t spent, int64_t now_ns)
{
    if (grown > 0)
        t->harmless_ns = 0;
    else if (spent > 0 && sum_of(t->tokens) > 0 && t->harmless_ns == 0)
        t->harmless_ns = now_ns;
    return t->harmless_ns != 0 && now_ns - t->harmless_ns > HARMLESS_NS;
}

/* Each bucket gets half of the refill, and pays its share of the unpaid bytes by what it has spent.
 * What exceeds the bounds of one bucket goes to the other. */
static void
refill_buckets(
    const struct throttle *t, int64_t tokens[THROTTLE_BUCKETS], int64_t refill, int64_t unpaid)
{
    const int64_t spent = sum_of(t->tokens) - sum_of(tokens);
    const int64_t small_spent = t->tokens[THROTTLE_SMALL] - tokens[THROTTLE_SMALL];
    const double share = spent > 0 ? (double)small_spent / (double)spent : 0.5;
    const int64_t small = tokens[THROTTLE_SMALL] + refill / 2 - (int64_t)(share * (double)unpaid);
    const int64_t sum = MAX(MIN(sum_of(tokens) + refill - unpaid, TOKENS_MAX), -DEBT_MAX);
    const int64_t least = MAX(sum - TOKENS_MAX / 2, -DEBT_MAX);
    const int64_t most = MIN(sum + DEBT_MAX, TOKENS_MAX / 2);
    tokens[THROTTLE_SMALL] = MIN(MAX(small, least), most);
    tokens[THROTTLE_LARGE] = sum - tokens[THROTTLE_SMALL];
}

void
throttle_turn(struct throttle *t, bool is_behind, uint64_t old_bytes,
    int64_t tokens[THROTTLE_BUCKETS], int64_t now_ns)
{
    const int64_t grown = (int64_t)(old_bytes - t->old_bytes);
    const int64_t spent = sum_of(t->tokens) - sum_of(tokens);
    const bool was_on = t->is_on;
    t->is_on = !writes_are_harmless(t, grown, spent, now_ns) && is_behind;
    if (t->is_on && was_on) {
        /* A short request may make a large old version, which its writer has not paid for. */
        const int64_t unpaid = MAX(grown - spent, 0);
        refill_buckets(t, tokens, MAX(-grown / 4 * 3, (now_ns - t->turn_ns) / TRICKLE_NS), unpaid);
    } else {
        tokens[THROTTLE_SMALL] = tokens[THROTTLE_LARGE] = TOKENS_MAX / 2;
    }
    memcpy(t->tokens, tokens, sizeof t->tokens);
    t->old_bytes = old_bytes;
    t->turn_ns = now_ns;
}

enum throttle_bucket
throttle_bucket_of(uint64_t bytes)
{
    return bytes <= SMALL_BYTES ? THROTTLE_SMALL : THROTTLE_LARGE;
}

int64_t
throttle_wait_ms(int64_t tokens, uint64_t bytes)
{
    if (tokens > 0)
        return 0;
    const uint64_t steps = 1 + (uint64_t)-tokens / DEBT_STEP;
    return (int64_t)MIN(1 + bytes * steps / CLIENT_BYTES_PER_MS, WAIT_SNAPSHOT_LIMIT_MS);
}
