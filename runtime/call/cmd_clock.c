/* cmd_clock.c - see cmd_clock.h. */
#include "runtime/call/cmd_clock.h"

#include <time.h>

int64_t
cmd_clock_ns(struct cmd *c)
{
    /* This process's last reading, and the MULTI or script that took it. */
    static int64_t now_ns;
    static uint64_t block;
    if (!c->inside || block != c->engine->exec.blocks || now_ns / 1000000 < cmd_now(c)) {
        struct timespec t;
        clock_gettime(CLOCK_REALTIME, &t);
        now_ns = (int64_t)t.tv_sec * 1000000000 + t.tv_nsec;
        block = c->engine->exec.blocks;
    }
    return now_ns;
}
