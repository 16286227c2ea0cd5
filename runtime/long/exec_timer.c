/* exec_timer.c - see exec_timer.h. */
#include "runtime/long/exec_timer.h"

#include "runtime/long/exec_threshold.h"

int64_t
exec_timer_cpu_ns(void)
{
    struct timespec t;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return t.tv_sec * 1000000000LL + t.tv_nsec;
}

bool
exec_timer_check(struct exec_timer *t)
{
    t->checked_ticks = ticks_now(t->ns_per_tick);
    if (t->slow)
        return false;
    int64_t cpu_ns = exec_timer_cpu_ns();
    if (t->first_cpu_ns == 0)
        t->first_cpu_ns = cpu_ns;
    t->slow = cpu_ns - t->first_cpu_ns > EXEC_LONG_MS * 1000000LL;
    return t->slow;
}
