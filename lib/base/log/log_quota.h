/* log_quota.h - limits the rate of one kind of log line, so that a flood of events does not flood
 * the log.
 *
 * The caller may write the first lines of a period. Later ones are counted, and the caller reports
 * the count when the period is over (log_quota_take_suppressed, from a timer).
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
/* The number of lines left out in a period that is over, returned only once; 0: none, or the period
 * is not over. */
uint64_t log_quota_take_suppressed(struct log_quota *q, int64_t period_ms, int64_t now_ms);

#endif
