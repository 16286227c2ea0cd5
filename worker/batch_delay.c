/* batch_delay.c - computes the pause between two turns (see batch_delay.h). */
#include "worker/batch_delay.h"

#include <sys/param.h>

#define WINDOW_READS 16u
#define QUIET_PART 4
#define SLACK_S 50e-6 /* the kernel adds this to every sleep: PR_SET_TIMERSLACK in prctl(2) */

void
batch_delay_note(struct batch_delay *c, double now_s, double quiet_s)
{
    c->allowed_s = MIN(c->allowed_s, quiet_s / QUIET_PART);
    c->pause_s = MIN(c->pause_s, c->allowed_s);
    if (++c->reads < WINDOW_READS)
        return;
    c->pause_s = now_s - c->since_s < WINDOW_READS * c->allowed_s ? c->allowed_s : 0;
    c->since_s = now_s;
    c->allowed_s = c->most_s;
    c->reads = 0;
}

double
batch_delay_interval(const struct batch_delay *c, double now_s)
{
    if (c->pause_s <= SLACK_S || now_s - c->since_s > WINDOW_READS * c->pause_s)
        return 0;
    return c->pause_s - SLACK_S;
}
