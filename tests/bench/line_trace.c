/* line_trace.c - a library for LD_PRELOAD that lists a worker's accesses to the region. x86-64.
 *
 * Virtual machines seldom have hardware counters. So the chosen worker runs each turn of its loop
 * with the region protected: an access faults, the handler lists it and opens the page, and a trap
 * after that one instruction protects the region again. shared_lines.py is the other side.
 */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <ucontext.h>
#include <unistd.h>

#ifdef __x86_64__

#define ACCESSES_MAX 100000u
#define PAGE_BYTES 4096u
#define TRAP_FLAG 0x100  /* of EFLAGS */
#define FAULT_BY_WRITE 2 /* of a page fault's error code */

/* The file that LINE_TRACE names. The benchmark writes the first three words. */
struct trace {
    int64_t worker; /* its pid; 0: none */
    char *region;
    size_t region_bytes;
    int64_t in_turn, count;
    int64_t offset[ACCESSES_MAX]; /* of a write: the complement */
};

static volatile struct trace *trace;
static bool traces;

static void
protect(bool on)
{
    mprotect(trace->region, trace->region_bytes, on ? PROT_NONE : PROT_READ | PROT_WRITE);
}

static void
on_signal(int number, siginfo_t *info, void *context)
{
    mcontext_t *cpu = &((ucontext_t *)context)->uc_mcontext;
    if (number == SIGTRAP) {
        cpu->gregs[REG_EFL] &= ~TRAP_FLAG;
        protect(true);
        return;
    }
    const int64_t offset = (char *)info->si_addr - trace->region;
    if ((size_t)offset >= trace->region_bytes || trace->count == ACCESSES_MAX)
        abort();
    trace->offset[trace->count++] = cpu->gregs[REG_ERR] & FAULT_BY_WRITE ? ~offset : offset;
    mprotect(trace->region + offset - offset % PAGE_BYTES, PAGE_BYTES, PROT_READ | PROT_WRITE);
    cpu->gregs[REG_EFL] |= TRAP_FLAG;
}

int
epoll_wait(int epoll, struct epoll_event *events, int most, int timeout_ms)
{
    if (traces) {
        protect(false);
        trace->in_turn = 0;
    }
    const int ready = epoll_pwait(epoll, events, most, timeout_ms, NULL);
    traces = ready > 0 && trace->worker == getpid();
    if (traces) {
        const struct sigaction action = {.sa_sigaction = on_signal, .sa_flags = SA_SIGINFO};
        sigaction(SIGSEGV, &action, NULL);
        sigaction(SIGTRAP, &action, NULL);
        trace->in_turn = 1;
        protect(true);
    }
    return ready;
}

/* futex(2) fails on a protected page. */
int
pthread_mutex_clocklock(pthread_mutex_t *mutex, clockid_t clock, const struct timespec *until)
{
    int (*next)(pthread_mutex_t *, clockid_t, const struct timespec *);
    *(void **)&next = dlsym(RTLD_NEXT, "pthread_mutex_clocklock");
    if (traces)
        protect(false);
    const int error = next(mutex, clock, until);
    if (traces)
        protect(true);
    return error;
}

static __attribute__((constructor)) void
map_trace(void)
{
    const char *path = getenv("LINE_TRACE");
    const int fd = path ? open(path, O_RDWR) : -1;
    trace = mmap(NULL, sizeof *trace, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (trace == MAP_FAILED)
        abort();
    close(fd);
}

#endif
