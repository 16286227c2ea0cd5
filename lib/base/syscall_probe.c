/* syscall_probe.c - a child tries each system call with arguments that do nothing (see
 * syscall_probe.h). Source: seccomp(2), systemd.exec(5). */
#include "lib/base/syscall_probe.h"

#include <errno.h>
#include <linux/seccomp.h>
#include <stdatomic.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/fallback.h"

#ifndef SYS_futex_waitv
#define SYS_futex_waitv 449
#endif

static uint32_t forbidden_calls; /* bits: enum syscall_probe_call */

static void
try_setrlimit(void)
{
    struct rlimit l;
    if (getrlimit(RLIMIT_CORE, &l) == 0)
        setrlimit(RLIMIT_CORE, &l);
}

static void
try_sched_setattr(void)
{
    syscall(SYS_sched_getattr, 0, NULL, 0, 0);
    syscall(SYS_sched_setattr, 0, NULL, 0);
}

static void
try_yield(void)
{
    syscall(SYS_sched_yield);
}

static void
try_io_uring(void)
{
    syscall(SYS_io_uring_setup, 0, NULL);
    syscall(SYS_io_uring_register, -1, 0, NULL, 0);
    syscall(SYS_io_uring_enter, -1, 0, 0, 0, NULL, 0);
}

static void
try_waitv(void)
{
    syscall(SYS_futex_waitv, NULL, 0, 0, NULL, 0);
}

static void
try_seccomp(void)
{
    syscall(SYS_seccomp, SECCOMP_SET_MODE_STRICT, 1, NULL); /* it takes no flags */
}

static void (*const attempts[SYSCALL_PROBE_CALLS])(void) = {
    [SYSCALL_PROBE_SETRLIMIT] = try_setrlimit,
    [SYSCALL_PROBE_SCHED_SETATTR] = try_sched_setattr,
    [SYSCALL_PROBE_SCHED_YIELD] = try_yield,
    [SYSCALL_PROBE_IO_URING] = try_io_uring,
    [SYSCALL_PROBE_FUTEX_WAITV] = try_waitv,
    [SYSCALL_PROBE_SECCOMP] = try_seccomp,
};

/* A child tries the calls from `first` on. Returns the one that killed it; SYSCALL_PROBE_CALLS:
 * none. */
static unsigned
find_fatal_call(_Atomic uint32_t *at, unsigned first)
{
    int status = 0;
    pid_t pid = fork();
    if (pid == 0) {
        prctl(PR_SET_DUMPABLE, 0); /* such a death would leave a core dump */
        for (unsigned i = first; i < SYSCALL_PROBE_CALLS; i++) {
            atomic_store(at, i);
            attempts[i]();
        }
        _exit(0);
    }
    if (pid < 0 || waitpid(pid, &status, 0) != pid || !WIFSIGNALED(status))
        return SYSCALL_PROBE_CALLS;
    return atomic_load(at);
}

void
syscall_probe_run(void)
{
    _Atomic uint32_t *at = mmap(
        NULL, sizeof *at, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (at == MAP_FAILED)
        return;
    for (unsigned i = find_fatal_call(at, 0); i < SYSCALL_PROBE_CALLS;
         i = find_fatal_call(at, i + 1))
        forbidden_calls |= 1u << i;
    munmap(at, sizeof *at);
}

bool
syscall_probe_allows(enum syscall_probe_call call)
{
    return !(forbidden_calls & 1u << call);
}

/* The other calls are reported where they are made. These two are made too often for that. */
void
syscall_probe_report(void)
{
    if (!syscall_probe_allows(SYSCALL_PROBE_SCHED_YIELD) || syscall(SYS_sched_yield) != 0)
        fallback_use(FALLBACK_SCHED_YIELD, SYSCALL_PROBE_FORBIDDEN);
    if (!syscall_probe_allows(SYSCALL_PROBE_FUTEX_WAITV))
        fallback_use(FALLBACK_FUTEX_WAITV, SYSCALL_PROBE_FORBIDDEN);
    else if (syscall(SYS_futex_waitv, NULL, 0, 0, NULL, 0) != 0 && errno != EINVAL)
        fallback_use(FALLBACK_FUTEX_WAITV, "%s", strerror(errno));
}
