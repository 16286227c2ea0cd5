/* lag.c - see lag.h. */
#include "replication/replicator/lag.h"

#include <sys/param.h>

#include "lib/base/xassert.h"

#define REPAID_PART 8u /* of the bytes sent */
/* Writes that had committed before writers began to wait may exceed a small limit. The replica
 * survives that unless it reads nothing for so long. */
#define GRACE_NS (4 * LAG_STALL_NS)

void
lag_begin(struct lag *l, uint64_t sent, uint64_t debt_bytes, int64_t now_ns)
{
    *l = (struct lag){sent, debt_bytes, now_ns, now_ns, now_ns};
}

/* Returns the lag without the debt. */
static uint64_t
note_progress(struct lag *l, uint64_t sent, uint64_t end, int64_t now_ns)
{
    const uint64_t unsent = end > sent ? end - sent : 0;
    xassert(sent >= l->sent);
    if (sent > l->sent || unsent == 0)
        l->read_ns = now_ns;
    l->debt_bytes -= MIN(l->debt_bytes, (sent - l->sent) / REPAID_PART);
    l->debt_bytes = MIN(l->debt_bytes, unsent);
    l->sent = sent;
    return unsent - l->debt_bytes;
}

static bool
is_above(uint64_t bytes, uint64_t limit)
{
    return limit != 0 && bytes > limit;
}

static bool
is_above_level(const struct lag_limits *limits, uint64_t bytes)
{
    return is_above(bytes, limits->hard_bytes / 4) || is_above(bytes, limits->soft_bytes / 2) ||
        is_above(bytes, limits->memory_bytes);
}

enum lag_verdict
lag_judge(
    struct lag *l, const struct lag_limits *limits, uint64_t sent, uint64_t end, int64_t now_ns)
{
    const uint64_t bytes = note_progress(l, sent, end, now_ns);
    if (!is_above(bytes, limits->soft_bytes))
        l->soft_ns = now_ns;
    if (!limits->backpressure || !is_above_level(limits, bytes))
        l->level_ns = now_ns;
    else if (now_ns - l->level_ns < limits->timeout_ns && now_ns - l->read_ns < GRACE_NS)
        return now_ns - l->read_ns < LAG_STALL_NS ? LAG_THROTTLE : LAG_FINE;
    const bool beyond = is_above(bytes, limits->hard_bytes) ||
        now_ns - l->soft_ns > limits->soft_ns;
    return beyond ? LAG_DISCONNECT : LAG_FINE;
}
