/* allowed.h - finds out which optional system calls a seccomp filter answers by killing the
 * process.
 *
 * Services run with lists of allowed system calls (SystemCallFilter= of systemd, seccomp profiles
 * of containers). A filter that returns an error does no harm, because each of these calls has a
 * fallback. A filter that kills must be known before the first call. So a child tries the calls,
 * and if it dies, the next child continues with the following call.
 *
 * Process: the first one calls allowed_find, and its forks inherit the result. Locks: none. Fails:
 * if no child can be forked, all calls count as allowed.
 */
#ifndef KVSTASH_BASE_ALLOWED_H
#define KVSTASH_BASE_ALLOWED_H

#include <stdbool.h>

#define ALLOWED_FORBIDDEN "a system call filter forbids it" /* the cause of a fallback */

enum allowed_call {
    ALLOWED_LIMITS,   /* setrlimit */
    ALLOWED_SLICES,   /* sched_setattr */
    ALLOWED_YIELD,    /* sched_yield */
    ALLOWED_TOGETHER, /* io_uring */
    ALLOWED_WAITV,    /* futex_waitv */
    ALLOWED_SEAL,     /* seccomp */
    ALLOWED_CALLS
};

void allowed_find(void);
bool allowed(enum allowed_call call);
/* After allowed_find: notes the fallbacks (fallback.h) for sched_yield and futex_waitv. */
void allowed_report(void);

#endif
