/* log_quota.h - at most so many lines of one kind in some time, so that a flood of events is no
 * flood of lines.
 *
 * Who asks is allowed the first lines of a period; what comes behind them is counted, and the count
 * is told when the period is over (log_quota_rest, from a timer).
 *
 * Process: any. Locks: none; one thread. Fails: never.
 */
#ifndef KVSTASH_BASE_LOG_QUOTA_H
#define KVSTASH_BASE_LOG_QUOTA_H

#include <stdbool.h>
#include <stdint.h>

struct log_quota {
    int64_t since_ms; /* beginning of the period; 0: there was none yet */
    unsigned lines;   /* written in it */
    uint64_t left_out;
};

/* May another line be written? If not, it is counted. */
bool log_quota_take(struct log_quota *q, unsigned lines, int64_t period_ms, int64_t now_ms);
/* How many were left out in a period that is over; 0: none, or it is not over. Tells them once. */
uint64_t log_quota_rest(struct log_quota *q, int64_t period_ms, int64_t now_ms);

#endif
