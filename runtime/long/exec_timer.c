/* exec_timer.c - see exec_timer.h. */
#include "runtime/long/exec_timer.h"

#include <sys/param.h>

static _Thread_local int64_t last_cpu_ns; /* that exec_timer_cpu_ns has returned */

int64_t
exec_timer_cpu_ns(void)
{
    struct timespec t;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return last_cpu_ns = t.tv_sec * 1000000000LL + t.tv_nsec;
}

void
exec_timer_check(struct exec_timer *t)
{
    const uint64_t before_ticks = t->checked_ticks;
    t->checked_ticks = ticks_now(t->ns_per_tick);
    if (t->is_decided)
        return;
    const int64_t earlier_cpu_ns = last_cpu_ns, cpu_ns = exec_timer_cpu_ns();
    if (t->checked_cpu_ns == 0) { /* nobody read the processor time at the start: two bounds */
        int64_t elapsed_ns = (int64_t)ticks_to_ns(t->ns_per_tick, t->checked_ticks - before_ticks);
        t->longest_ns = MIN(elapsed_ns, cpu_ns - earlier_cpu_ns);
    } else {
        t->used_ns += cpu_ns - t->checked_cpu_ns;
        t->longest_ns = MAX(t->longest_ns, cpu_ns - t->checked_cpu_ns);
    }
    t->checked_cpu_ns = cpu_ns;
}
