/* allowed.h - system calls that this program can do without, and that a filter may answer with
 * death.
 *
 * Services are run with lists of system calls (SystemCallFilter= of systemd, seccomp profiles of
 * containers). One that refuses with an error costs nothing: each of these calls has another way
 * behind it. One that kills must be known before the first call, so a child tries them, and where
 * it dies the next one goes on behind that.
 *
 * Process: the first calls allowed_find, all that it forks know. Locks: none. Fails: without a
 * process to try, all count as allowed.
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
