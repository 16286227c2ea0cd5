/* ack_times.c - see ack_times.h. */
#include "replication/replica/ack_times.h"

#include <sys/param.h>

#include "lib/base/xassert.h"

#define BUSY_MS 2000 /* for the last part of a large command to arrive, and for it to run */
/* A longer time between two looks is a pause of this process, and no replica's fault. */
#define LOOK_MOST_MS 150

void
ack_times_sent(struct ack_times *t, uint64_t from, int64_t now_ms)
{
    if (t->probe_ms != 0)
        return;
    t->probe_ms = now_ms;
    t->probe_offset = from;
}

void
ack_times_heard(struct ack_times *t, int64_t now_ms)
{
    t->silent_ms = 0;
    t->looked_ms = now_ms;
}

/* The estimate takes a small step towards each sample, so it follows their median. */
void
ack_times_acked(struct ack_times *t, uint64_t offset, int64_t now_ms)
{
    if (offset > t->busy_offset)
        t->busy_until_ms = 0;
    if (t->probe_ms == 0 || offset <= t->probe_offset)
        return;
    const int64_t sample_ms = now_ms - t->probe_ms, step_ms = 1 + t->delay_ms / 4;
    xassert(sample_ms >= 0);
    t->delay_ms = MIN(MAX(sample_ms, t->delay_ms - step_ms), t->delay_ms + step_ms);
    t->probe_ms = 0;
}

void
ack_times_note_busy(struct ack_times *t, uint64_t offset, int64_t now_ms)
{
    t->busy_offset = offset;
    t->busy_until_ms = now_ms + BUSY_MS;
}

bool
ack_times_is_busy(const struct ack_times *t, int64_t now_ms)
{
    return now_ms < t->busy_until_ms;
}

void
ack_times_look(struct ack_times *t, int64_t now_ms)
{
    t->silent_ms += MIN(now_ms - t->looked_ms, LOOK_MOST_MS);
    t->looked_ms = now_ms;
}
