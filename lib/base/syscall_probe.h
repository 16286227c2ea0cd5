/* syscall_probe.h - finds out which optional system calls a seccomp filter answers by killing the
 * process.
 *
 * Services run with lists of allowed system calls (SystemCallFilter= of systemd, seccomp profiles
 * of containers). A filter that returns an error does no harm, because each of these calls has a
 * fallback. A filter that kills must be known before the first call. So a child tries the calls,
 * and if it dies, the next child continues with the following call.
 *
 * Process: the first one calls syscall_probe_run, and its forks inherit the result. Locks: none.
 * Fails: if no child can be forked, all calls count as allowed.
 */
#ifndef KVSTASH_BASE_SYSCALL_PROBE_H
#define KVSTASH_BASE_SYSCALL_PROBE_H

#include <stdbool.h>

#define SYSCALL_PROBE_FORBIDDEN "a system call filter forbids it" /* the cause of a fallback */

enum syscall_probe_call {
    SYSCALL_PROBE_SETRLIMIT,     /* setrlimit */
    SYSCALL_PROBE_SCHED_SETATTR, /* sched_setattr */
    SYSCALL_PROBE_SCHED_YIELD,   /* sched_yield */
    SYSCALL_PROBE_IO_URING,      /* io_uring */
    SYSCALL_PROBE_FUTEX_WAITV,   /* futex_waitv */
    SYSCALL_PROBE_SECCOMP,       /* seccomp */
    SYSCALL_PROBE_CALLS
};

void syscall_probe_run(void);
bool syscall_probe_allows(enum syscall_probe_call call);
/* After syscall_probe_run: notes the fallbacks (fallback.h) for sched_yield and futex_waitv. */
void syscall_probe_report(void);

#endif
