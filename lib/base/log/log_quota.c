/* log_quota.c - see log_quota.h. */
#include "lib/base/log/log_quota.h"

bool
log_quota_take(struct log_quota *q, unsigned lines, int64_t period_ms, int64_t now_ms)
{
    bool over = q->since_ms == 0 || now_ms - q->since_ms >= period_ms || now_ms < q->since_ms;
    if (over && q->left_out == 0) { /* else the caller must first report the lines left out */
        q->since_ms = now_ms;
        q->lines = 0;
    }
    if (q->lines < lines) {
        q->lines++;
        return true;
    }
    q->left_out++;
    return false;
}

uint64_t
log_quota_take_suppressed(struct log_quota *q, int64_t period_ms, int64_t now_ms)
{
    uint64_t rest = q->left_out;
    if (rest == 0 || (now_ms - q->since_ms < period_ms && now_ms >= q->since_ms))
        return 0;
    *q = (struct log_quota){0};
    return rest;
}
