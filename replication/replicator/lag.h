/* lag.h - decides whether a primary tolerates a lagging replica, makes writers wait for it, or
 * disconnects it.
 *
 * The lag is the part of the stream that the primary has not sent. A replica comes online lagging
 * by all that was written during its full sync. That debt does not count against the limits, or a
 * large, busy primary would never get a replica. Each byte sent lowers the debt a little, so a
 * replica must be faster than the writers until it has caught up.
 *
 * Process: replicator. Pure: times are arguments, in monotonic nanoseconds.
 */
#ifndef KVSTASH_REPLICATOR_LAG_H
#define KVSTASH_REPLICATOR_LAG_H

#include <stdbool.h>
#include <stdint.h>

#define LAG_STALL_NS 500000000LL /* writers stop waiting for a replica that stalls this long */

struct lag_limits {
    uint64_t hard_bytes, soft_bytes; /* client-output-buffer-limit replica; 0: none */
    int64_t soft_ns;
    bool backpressure;
    uint64_t memory_bytes; /* with backpressure: the lag that a full region has room for */
    int64_t timeout_ns;    /* with backpressure: the longest time for which writers wait */
};

struct lag {
    uint64_t sent; /* offset */
    uint64_t debt_bytes;
    int64_t read_ns;  /* when `sent` last moved, or the replica lacked nothing */
    int64_t soft_ns;  /* when the lag was last within the soft limit, */
    int64_t level_ns; /* and within the level from which writers wait */
};

enum lag_verdict { LAG_FINE, LAG_THROTTLE, LAG_DISCONNECT };

/* The replica gets the stream from the offset `sent` on. */
void lag_begin(struct lag *l, uint64_t sent, uint64_t debt_bytes, int64_t now_ns);
/* sent, end: offsets up to which the stream is sent and written. */
enum lag_verdict lag_judge(
    struct lag *l, const struct lag_limits *limits, uint64_t sent, uint64_t end, int64_t now_ns);

#endif
