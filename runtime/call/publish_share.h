/* publish_share.h - decides which publishers of a cluster's node wait for a slow node.
 *
 * Nobody waits until the backlog fills half of the queue. From then on a client may have a quarter
 * as many bytes in the queue as are still free; network switches call that a dynamic threshold. So
 * the clients that fill the queue wait. The last eighth of the queue does not count as free, so that
 * a node misses nothing at once if it stops reading for a moment.
 *
 * A client with next to nothing in the queue goes on, because scripts and large requests can overfill
 * it for many seconds. But many such clients make a burst too, so all wait once only the size of one
 * limit is left of PUBLISH_SHARE_OVERSHOOT.
 *
 * Pure code; pubsub/publish.h supplies the numbers. All amounts are bytes.
 */
#ifndef KVSTASH_CALL_PUBLISH_SHARE_H
#define KVSTASH_CALL_PUBLISH_SHARE_H

#include <stdbool.h>
#include <stdint.h>

/* A node that still reads misses messages at this many times the limit (replicator/broadcast.h). */
#define PUBLISH_SHARE_OVERSHOOT 8u

/* The backlog is posted - settled. Both sums may wrap around. */
struct publish_queue {
    uint64_t limit, posted, settled;
};

/* A client's part of the backlog. It starts as zeros. */
struct publish_share {
    uint64_t bytes;
    uint64_t end;  /* `posted` after the client's last message */
    uint64_t span; /* of the queue before `end`, in which those bytes lie */
};

/* Returns what is still queued. It assumes that the bytes are spread evenly over their span. */
static inline struct publish_share
publish_share_left(struct publish_share s, struct publish_queue q)
{
    const int64_t span = (int64_t)(s.end - q.settled);
    if (span <= 0 || s.bytes == 0)
        return (struct publish_share){.end = q.posted};
    if ((uint64_t)span < s.span) {
        s.bytes = (uint64_t)((double)s.bytes * (double)span / (double)s.span);
        s.span = (uint64_t)span;
    }
    return s;
}

/* Must the client wait? The size of its next message does not count, or a large message would wait
 * for as long as small ones take each byte that becomes free. */
static inline bool
publish_share_is_spent(const struct publish_share *s, struct publish_queue q)
{
    const int64_t backlog = (int64_t)(q.posted - q.settled);
    if (backlog <= (int64_t)(q.limit / 2))
        return false;
    if ((uint64_t)backlog / (PUBLISH_SHARE_OVERSHOOT - 1) > q.limit)
        return true;
    const uint64_t own = publish_share_left(*s, q).bytes;
    return own > q.limit / 512 && (uint64_t)backlog + 4 * own > q.limit / 8 * 7;
}

/* Counts a message of the client. `q` is the queue without that message. */
static inline void
publish_share_add(struct publish_share *s, struct publish_queue q, uint64_t bytes)
{
    const struct publish_share left = publish_share_left(*s, q);
    s->bytes = left.bytes + bytes;
    s->end = q.posted + bytes;
    s->span = left.span + (s->end - left.end);
}

#endif
