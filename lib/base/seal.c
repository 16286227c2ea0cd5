/* seal.c - the list of allowed system calls, and the filter for it (see seal.h).
 *
 * Since Linux 5.11 the kernel caches the verdict for calls that are allowed with any arguments, so
 * they cost next to nothing. That is why the frequent ones have no conditions.
 *
 * A refused call raises SIGSYS, whose handler counts it and makes it return EPERM. The C library
 * creates processes with all signals blocked, and SIGSYS would then kill the process. So the kernel
 * itself refuses those calls, and they are not counted. Threads are allowed. A call through the
 * 32-bit interface, which this program never makes, kills the process.
 *
 * Processors differ in two things. libseccomp leaves out the calls that a processor lacks (arm64
 * has only epoll_pwait and ppoll), and each processor has its own register for the result.
 */
#include "lib/base/seal.h"

#include <errno.h>
#include <malloc.h>
#include <stddef.h>

#include "lib/base/syscall_probe.h"

#if !defined(KVSTASH_WITHOUT_SECCOMP) && !defined(__SANITIZE_ADDRESS__) &&                         \
    (defined(__x86_64__) || defined(__aarch64__))

#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <seccomp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <ucontext.h>
#include <unistd.h>

#ifndef SYS_futex_waitv /* Linux 5.16 */
#define SYS_futex_waitv 449
#endif

#define CALLS_MAX 1024 /* calls with lower numbers are reported by name */
#define SOCK_TYPES 0xf /* of socket(2): the rest are flags */
/* Stands in the filter for the pid of the process that loads it. No real pid is so high. */
#define ANY_PID 0x5ea1ed01u

static const int unconditional_calls[] = {
    /* each turn of the loop */
    SCMP_SYS(epoll_wait), SCMP_SYS(epoll_pwait), SCMP_SYS(io_uring_enter), SCMP_SYS(recvfrom),
    SCMP_SYS(sendto), SCMP_SYS(read), SCMP_SYS(write), SCMP_SYS(writev), SCMP_SYS(recvmsg),
    SCMP_SYS(sendmsg), SCMP_SYS(epoll_ctl), SCMP_SYS(futex), SCMP_SYS(clock_gettime),
    /* libev creates a new epoll when the old one reports a closed descriptor */
    SCMP_SYS(epoll_create), SCMP_SYS(epoll_create1),
    /* connections; MIGRATE opens some */
    SCMP_SYS(accept4), SCMP_SYS(close), SCMP_SYS(connect), SCMP_SYS(fcntl), SCMP_SYS(getpeername),
    SCMP_SYS(getsockname), SCMP_SYS(getsockopt), SCMP_SYS(poll), SCMP_SYS(ppoll),
    SCMP_SYS(setsockopt), SCMP_SYS(shutdown),
    /* replication: a socket pair for TLS; creating and sending snapshots */
    SCMP_SYS(socketpair), SCMP_SYS(memfd_create), SCMP_SYS(sendfile),
    /* memory; for PROT_EXEC see below */
    SCMP_SYS(brk), SCMP_SYS(madvise), SCMP_SYS(mremap), SCMP_SYS(munmap),
    /* descriptors that are open already */
    SCMP_SYS(fallocate), SCMP_SYS(fstat), SCMP_SYS(lseek), SCMP_SYS(pread64), SCMP_SYS(pwrite64),
    SCMP_SYS(timerfd_settime),
    /* time (gettimeofday and time: where the vDSO lacks them), locks, random numbers */
    SCMP_SYS(clock_nanosleep), SYS_futex_waitv, SCMP_SYS(get_robust_list), SCMP_SYS(getrandom),
    SCMP_SYS(gettimeofday), SCMP_SYS(nanosleep), SCMP_SYS(restart_syscall), SCMP_SYS(rseq),
    SCMP_SYS(sched_yield), SCMP_SYS(set_robust_list), SCMP_SYS(time),
    /* the process itself */
    SCMP_SYS(exit), SCMP_SYS(exit_group), SCMP_SYS(getpid), SCMP_SYS(getppid), SCMP_SYS(getrusage),
    SCMP_SYS(gettid), SCMP_SYS(rt_sigaction), SCMP_SYS(rt_sigprocmask), SCMP_SYS(rt_sigreturn),
    SCMP_SYS(sigaltstack), SCMP_SYS(sysinfo), SCMP_SYS(uname),
    /* the replicator needs these after the master's death */
    SCMP_SYS(alarm), SCMP_SYS(setitimer)};

static _Atomic uint64_t *counter;
static _Atomic uint64_t refused_calls[CALLS_MAX / 64];
static uint64_t reported_calls[CALLS_MAX / 64];

const char *
seal_missing(void)
{
    return syscall_probe_allows(SYSCALL_PROBE_SECCOMP)
        ? NULL
        : "an existing system call filter does not allow it";
}

static void
set_result(ucontext_t *u, int result)
{
#ifdef __aarch64__
    u->uc_mcontext.regs[0] = (unsigned long long)result;
#else
    u->uc_mcontext.gregs[REG_RAX] = result;
#endif
}

/* The kernel has restored the registers as they were at the call, and continues after it. */
static void
on_refused_call(int number, siginfo_t *info, void *context)
{
    unsigned call = (unsigned)info->si_syscall;
    (void)number;
    set_result(context, -EPERM);
    atomic_fetch_add_explicit(counter, 1, memory_order_relaxed);
    if (call < CALLS_MAX)
        atomic_fetch_or_explicit(
            &refused_calls[call / 64], 1ull << call % 64, memory_order_relaxed);
}

static int
allow_unconditional(scmp_filter_ctx f)
{
    int error = 0;
    for (size_t i = 0; i < sizeof unconditional_calls / sizeof unconditional_calls[0] && !error;
         i++)
        error = seccomp_rule_add(f, SCMP_ACT_ALLOW, unconditional_calls[i], 0);
    return error;
}

/* Adds the calls that are allowed only with certain arguments. */
static int
allow_conditional(scmp_filter_ctx f)
{
    const struct {
        int call;
        struct scmp_arg_cmp when;
    } some[] = {
        {SCMP_SYS(mmap), SCMP_A2(SCMP_CMP_MASKED_EQ, PROT_EXEC, 0)},
        {SCMP_SYS(mprotect), SCMP_A2(SCMP_CMP_MASKED_EQ, PROT_EXEC, 0)},
        /* other ioctls can type into a terminal */
        {SCMP_SYS(ioctl), SCMP_A1(SCMP_CMP_EQ, FIONREAD)},
        {SCMP_SYS(ioctl), SCMP_A1(SCMP_CMP_EQ, TIOCOUTQ)}, /* tcp_count.h */
        {SCMP_SYS(kill), SCMP_A0(SCMP_CMP_EQ, ANY_PID)},
        {SCMP_SYS(tgkill), SCMP_A0(SCMP_CMP_EQ, ANY_PID)},
        {SCMP_SYS(prlimit64), SCMP_A2(SCMP_CMP_EQ, 0)}, /* only to read */
    };
    static const int families[] = {AF_INET, AF_INET6};
    int error = 0;
    for (size_t i = 0; i < sizeof some / sizeof some[0] && !error; i++)
        error = seccomp_rule_add_array(f, SCMP_ACT_ALLOW, some[i].call, 1, &some[i].when);
    for (size_t i = 0; i < sizeof families / sizeof families[0] && !error; i++)
        error = seccomp_rule_add(f, SCMP_ACT_ALLOW, SCMP_SYS(socket), 2,
            SCMP_A0(SCMP_CMP_EQ, (scmp_datum_t)families[i]),
            SCMP_A1(SCMP_CMP_MASKED_EQ, SOCK_TYPES, SOCK_STREAM));
    return error;
}

/* The flags of clone3 lie in memory, which no filter can read. After ENOSYS the C library uses
 * clone. */
static int
refuse_processes(scmp_filter_ctx f)
{
    const struct scmp_arg_cmp thread = SCMP_A0(SCMP_CMP_MASKED_EQ, CLONE_THREAD, CLONE_THREAD),
                              process = SCMP_A0(SCMP_CMP_MASKED_EQ, CLONE_THREAD, 0);
    int error = seccomp_rule_add(f, SCMP_ACT_ERRNO(ENOSYS), SCMP_SYS(clone3), 0);
    if (!error)
        error = seccomp_rule_add_array(f, SCMP_ACT_ALLOW, SCMP_SYS(clone), 1, &thread);
    return error ? error
                 : seccomp_rule_add_array(f, SCMP_ACT_ERRNO(EPERM), SCMP_SYS(clone), 1, &process);
}

/* The filter as the kernel takes it; len 0: it is not made yet. */
static struct sock_fprog filter;

static int
read_filter(int file)
{
    struct stat st;
    if (fstat(file, &st) != 0)
        return -errno;
    size_t n = (size_t)st.st_size;
    struct sock_filter *all = n > 0 ? malloc(n) : NULL;
    if (!all || pread(file, all, n, 0) != (ssize_t)n) {
        free(all);
        return -ENOMEM;
    }
    filter = (struct sock_fprog){.len = (unsigned short)(n / sizeof *all), .filter = all};
    return 0;
}

/* libseccomp exports a filter only into a file. */
static int
export_filter(scmp_filter_ctx f)
{
    int file = memfd_create("kvstash-seal", MFD_CLOEXEC);
    int error = file < 0 ? -errno : seccomp_export_bpf(f, file);
    if (!error)
        error = read_filter(file);
    if (file >= 0)
        close(file);
    return error;
}

bool
seal_prepare(void)
{
    if (filter.len > 0)
        return true;
    scmp_filter_ctx f = seccomp_init(SCMP_ACT_TRAP);
    int error = f ? allow_unconditional(f) : -ENOMEM;
    if (!error)
        error = allow_conditional(f);
    if (!error)
        error = refuse_processes(f);
    if (!error)
        error = seccomp_attr_set(f, SCMP_FLTATR_CTL_OPTIMIZE, 2); /* a tree */
    if (!error)
        error = export_filter(f);
    if (f)
        seccomp_release(f);
    errno = -error;
    return error == 0;
}

/* Changes this process's copy of the filter; a process does this once. */
static void
put_own_pid(void)
{
    for (unsigned i = 0; i < filter.len; i++)
        if (filter.filter[i].code == (BPF_JMP | BPF_JEQ | BPF_K) && filter.filter[i].k == ANY_PID)
            filter.filter[i].k = (uint32_t)getpid();
}

static bool
load_filter(void)
{
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0)
        return false;
    /* Without the flag some kernels slow the whole process down, though it runs no foreign code.
     * Kernels before 4.17 do not know the flag, and another filter may refuse seccomp(2); then
     * prctl does the work. */
    return syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_SPEC_ALLOW, &filter) ==
        0 ||
        prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter, 0, 0) == 0;
}

bool
seal_process(_Atomic uint64_t *refused)
{
    struct sigaction on_refusal = {
        .sa_sigaction = on_refused_call, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    counter = refused;
#ifdef M_ARENA_MAX /* a thread that frees much in a heap of its own would open a file in /proc */
    mallopt(M_ARENA_MAX, 1);
#endif
    if (!seal_prepare() || sigaction(SIGSYS, &on_refusal, NULL) != 0)
        return false;
    put_own_pid();
    return load_filter();
}

bool
seal_next_refused(char name[SEAL_NAME_MAX])
{
    for (unsigned i = 0; i < CALLS_MAX / 64; i++) {
        uint64_t fresh = atomic_load(&refused_calls[i]) & ~reported_calls[i];
        if (!fresh)
            continue;
        int call = (int)(i * 64) + __builtin_ctzll(fresh);
        char *known = seccomp_syscall_resolve_num_arch(SCMP_ARCH_NATIVE, call);
        reported_calls[i] |= fresh & -fresh;
        snprintf(name, SEAL_NAME_MAX, "%s", known ? known : "(unknown)");
        free(known);
        return true;
    }
    return false;
}

#else

const char *
seal_missing(void)
{
#if defined(__x86_64__) || defined(__aarch64__)
    return "this program was built without libseccomp, or with a sanitizer";
#else
    return "system call filtering is supported only on x86-64 and arm64";
#endif
}

bool
seal_prepare(void)
{
    errno = ENOSYS;
    return false;
}

bool
seal_process(_Atomic uint64_t *refused)
{
    (void)refused;
    errno = ENOSYS;
    return false;
}

bool
seal_next_refused(char name[SEAL_NAME_MAX])
{
    (void)name;
    return false;
}

#endif
