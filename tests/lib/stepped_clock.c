/* stepped_clock.c - a library for LD_PRELOAD: a monotonic clock that only the test advances.
 *
 * STEPPED_CLOCK names a file with a struct page, which stepped_clock.py maps too. The timeouts of
 * poll, epoll_wait, nanosleep and FUTEX_WAIT follow that clock. Other waits and timerfd keep the
 * real time.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <poll.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define MS INT64_C(1000000)
#define SECOND (1000 * MS)
#define SLICE_MS 2 /* of real time between two looks at the clock */
#define THREADS 64
#define FUTEX_WAITV 449 /* older headers lack the number of this call */

struct waiter {
    _Atomic int64_t tid;
    _Atomic int64_t wakeups;
    _Atomic int64_t idle_round; /* the last round in which it waited for a whole slice in vain */
    _Atomic uint64_t futex;     /* the address that it waits at; FUTEX_WAKE clears this */
};

static struct page {
    _Atomic int64_t now_ns, round; /* the test writes both */
    _Atomic int64_t readings;      /* each takes a nanosecond */
    struct waiter waiter[THREADS];
} * page;

static __typeof__(clock_gettime) *real_clock_gettime;
static __typeof__(epoll_wait) *real_epoll_wait;
static __typeof__(poll) *real_poll;
static __typeof__(pthread_mutex_clocklock) *real_clocklock;
static __typeof__(syscall) *real_syscall;

/* The constructor of another library may call a function of this one first. */
static __attribute__((constructor)) void
open_page(void)
{
    if (page)
        return;
    *(void **)&real_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
    *(void **)&real_epoll_wait = dlsym(RTLD_NEXT, "epoll_wait");
    *(void **)&real_poll = dlsym(RTLD_NEXT, "poll");
    *(void **)&real_clocklock = dlsym(RTLD_NEXT, "pthread_mutex_clocklock");
    *(void **)&real_syscall = dlsym(RTLD_NEXT, "syscall");
    const int fd = open(getenv("STEPPED_CLOCK") ?: "", O_RDWR);
    page = mmap(NULL, sizeof *page, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (page == MAP_FAILED)
        abort();
    close(fd);
}

static int64_t
ns_of(const struct timespec *t)
{
    return t->tv_sec * SECOND + t->tv_nsec;
}

static struct timespec
timespec_of(int64_t ns)
{
    return (struct timespec){.tv_sec = ns / SECOND, .tv_nsec = ns % SECOND};
}

static struct timespec
real_deadline(const struct timespec *deadline)
{
    struct timespec now;
    real_clock_gettime(CLOCK_MONOTONIC, &now);
    return timespec_of(ns_of(&now) + ns_of(deadline) - page->now_ns);
}

struct wait {
    struct waiter *waiter;
    int64_t until_ns, round;
};

static struct wait
wait_begin(int64_t timeout_ns)
{
    const int64_t tid = gettid();
    for (struct waiter *w = page->waiter; w < page->waiter + THREADS; w++)
        if (w->tid == tid || __sync_bool_compare_and_swap((int64_t *)&w->tid, 0, tid))
            return (struct wait){w, page->now_ns + timeout_ns, page->round};
    abort();
}

/* After each slice. */
static bool
wait_goes_on(struct wait *w, bool timed_out)
{
    if (!timed_out || page->now_ns >= w->until_ns) {
        w->waiter->wakeups++;
        return false;
    }
    w->waiter->idle_round = w->round;
    w->round = page->round;
    return true;
}

int
clock_gettime(clockid_t clock, struct timespec *now)
{
    open_page();
    if (clock != CLOCK_MONOTONIC)
        return real_clock_gettime(clock, now);
    /* libev would spin while the time equals that of a timer. */
    *now = timespec_of(page->now_ns + page->readings++);
    return 0;
}

int
poll(struct pollfd *fds, nfds_t n, int timeout_ms)
{
    if (timeout_ms <= 0)
        return real_poll(fds, n, timeout_ms);
    for (struct wait w = wait_begin(timeout_ms * MS);;) {
        const int ready = real_poll(fds, n, SLICE_MS);
        if (!wait_goes_on(&w, ready == 0))
            return ready;
    }
}

/* Programs that are built with _FORTIFY_SOURCE call poll by this name. */
int checked_poll(struct pollfd *fds, nfds_t n, int timeout_ms, size_t bytes) __asm__("__poll_chk");

int
checked_poll(struct pollfd *fds, nfds_t n, int timeout_ms, size_t bytes)
{
    (void)bytes;
    return poll(fds, n, timeout_ms);
}

int
epoll_wait(int fd, struct epoll_event *events, int n, int timeout_ms)
{
    if (timeout_ms <= 0)
        return real_epoll_wait(fd, events, n, timeout_ms);
    for (struct wait w = wait_begin(timeout_ms * MS);;) {
        const int ready = real_epoll_wait(fd, events, n, SLICE_MS);
        if (!wait_goes_on(&w, ready == 0))
            return ready;
    }
}

int
nanosleep(const struct timespec *duration, struct timespec *left)
{
    (void)left; /* no signal ends this sleep */
    struct wait w = wait_begin(ns_of(duration));
    do
        real_poll(NULL, 0, SLICE_MS);
    while (wait_goes_on(&w, true));
    return 0;
}

int
pthread_mutex_clocklock(pthread_mutex_t *mutex, clockid_t clock, const struct timespec *deadline)
{
    const struct timespec real = clock == CLOCK_MONOTONIC ? real_deadline(deadline) : *deadline;
    return real_clocklock(mutex, clock, &real);
}

static long
futex_wait(const void *word, const void *value, const struct timespec *timeout)
{
    const struct timespec slice = timespec_of(SLICE_MS * MS);
    struct wait w = wait_begin(ns_of(timeout));
    w.waiter->futex = (uintptr_t)word;
    for (;;) {
        const long result = real_syscall(SYS_futex, word, FUTEX_WAIT, value, &slice);
        const bool woken = !w.waiter->futex;
        if (!wait_goes_on(&w, !woken && result != 0 && errno == ETIMEDOUT))
            return woken ? 0 : result;
    }
}

/* The kernel does not wake a thread that is between two slices. */
static void
futex_note_wake(const void *word)
{
    for (struct waiter *w = page->waiter; w < page->waiter + THREADS; w++)
        if (w->futex == (uintptr_t)word)
            w->futex = 0;
}

long
syscall(long number, ...)
{
    void *a[6];
    struct timespec deadline;
    va_list arguments;
    va_start(arguments, number);
    for (int i = 0; i < 6; i++)
        a[i] = va_arg(arguments, void *);
    va_end(arguments);
    open_page();
    if (number == SYS_futex && (int)(intptr_t)a[1] == FUTEX_WAIT && a[3])
        return futex_wait(a[0], a[2], a[3]);
    if (number == SYS_futex && (int)(intptr_t)a[1] == FUTEX_WAKE)
        futex_note_wake(a[0]);
    if (number == FUTEX_WAITV && a[3]) {
        deadline = real_deadline(a[3]);
        a[3] = &deadline;
    }
    return real_syscall(number, a[0], a[1], a[2], a[3], a[4], a[5]);
}
