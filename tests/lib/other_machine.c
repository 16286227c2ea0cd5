/* other_machine.c - a library for LD_PRELOAD that imitates another machine (other_machine.py).
 *
 *     OTHER_PROCESSORS=N    the process may run on N processors
 *     OTHER_PAGE_BYTES=N    files are mapped, and lose their memory, only in pages of this size
 *     OTHER_LACKS=WORDS     what the machine refuses: see the calls of `lacks`
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#define COLLAPSE 25 /* MADV_COLLAPSE of Linux 6.1 */
#define REAL(name) ((__typeof__(name) *)dlsym(RTLD_NEXT, #name))

/* A description of glibc's thread id that the server cannot use. */
#ifdef UNKNOWN_LIBC
const unsigned thread_id_field[3] __asm__("_thread_db_pthread_tid") = {0};
#endif

static long processors, page_bytes;
static char lacking[256];

static long
number_in(const char *variable)
{
    const char *text = getenv(variable);
    return text ? strtol(text, NULL, 10) : 0;
}

static bool
lacks(const char *word)
{
    return strstr(lacking, word) != NULL;
}

static int
refuse(int error)
{
    errno = error;
    return -1;
}

__attribute__((constructor)) static void
read_environment(void)
{
    static int join_state = 2;
    const char *words = getenv("OTHER_LACKS");
    snprintf(lacking, sizeof lacking, "%s", words ? words : "");
    processors = number_in("OTHER_PROCESSORS");
    page_bytes = number_in("OTHER_PAGE_BYTES");
    if (lacks("tid_address")) /* as glibc 2.43, which gives the kernel another word to clear */
        syscall(SYS_set_tid_address, &join_state);
}

int
sched_getaffinity(pid_t pid, size_t size, cpu_set_t *set)
{
    if (processors == 0)
        return REAL(sched_getaffinity)(pid, size, set);
    CPU_ZERO_S(size, set);
    for (long i = 0; i < processors; i++)
        CPU_SET_S(i, size, set);
    return 0;
}

long
sysconf(int name)
{
    if (page_bytes && name == _SC_PAGESIZE)
        return page_bytes;
    const long value = REAL(sysconf)(name);
    return page_bytes && name == _SC_PHYS_PAGES ? value * getpagesize() / page_bytes : value;
}

void *
mmap(void *at, size_t n, int protection, int flags, int fd, off_t offset)
{
    struct stat st;
    if (page_bytes && offset % page_bytes != 0) {
        errno = EINVAL;
        return MAP_FAILED;
    }
    if (offset != 0 && lacks("addresses") && syscall(SYS_fstat, fd, &st) == 0 && st.st_size > 0) {
        errno = ENOMEM;
        return MAP_FAILED;
    }
    return (void *)syscall(SYS_mmap, at, n, protection, flags, fd, offset);
}

/* The kernel clears a part of a page, which keeps its memory. */
static void
clear(int fd, off_t from, off_t to)
{
    static const char zeros[1 << 16];
    const off_t data = from < to ? lseek(fd, from, SEEK_DATA) : -1;
    if (data >= 0 && data < to && pwrite(fd, zeros, (size_t)(to - data), data) < 0)
        abort();
}

int
fallocate(int fd, int mode, off_t at, off_t n)
{
    const bool punches = mode & FALLOC_FL_PUNCH_HOLE;
    if ((mode != 0 && lacks("keep_size")) || (punches && lacks("holes")))
        return refuse(EOPNOTSUPP);
    if (!punches || page_bytes == 0)
        return (int)syscall(SYS_fallocate, fd, mode, at, n);
    const off_t first = MIN(roundup(at, page_bytes), at + n);
    const off_t end = MAX((at + n) / page_bytes * page_bytes, first);
    clear(fd, at, first);
    clear(fd, end, at + n);
    return first < end ? (int)syscall(SYS_fallocate, fd, mode, first, end - first) : 0;
}

int
madvise(void *at, size_t n, int advice)
{
    if ((advice == MADV_HUGEPAGE || advice == COLLAPSE) && lacks("huge_pages"))
        return refuse(EINVAL);
    return (int)syscall(SYS_madvise, at, n, advice);
}

/* gVisor accepts SO_REUSEPORT on a bound socket, and ignores it. */
int
setsockopt(int fd, int level, int name, const void *value, socklen_t n)
{
    if (level == SOL_SOCKET && name == SO_REUSEPORT && lacks("reuseport"))
        return 0;
    return (int)syscall(SYS_setsockopt, fd, level, name, value, n);
}

int
fcntl(int fd, int command, ...)
{
    va_list ap;
    va_start(ap, command);
    const long argument = va_arg(ap, long);
    va_end(ap);
    if (command == F_SETPIPE_SZ && lacks("large_pipes"))
        return refuse(EPERM);
    if (command == F_NOTIFY && lacks("file_notices"))
        return refuse(EINVAL);
    if (command == F_SETFL && (argument & O_DIRECT) && lacks("direct_io"))
        return refuse(EINVAL);
    return (int)syscall(SYS_fcntl, fd, command, argument);
}

int
fsync(int fd)
{
    struct stat st;
    if (lacks("directory_sync") && fstat(fd, &st) == 0 && S_ISDIR(st.st_mode))
        return refuse(EINVAL);
    return (int)syscall(SYS_fsync, fd);
}

/* The lock files are small, and the region is not. */
int
flock(int fd, int operation)
{
    struct stat st;
    if (lacks("file_locks") && fstat(fd, &st) == 0 && st.st_size < 1000)
        return refuse(ENOLCK);
    return (int)syscall(SYS_flock, fd, operation);
}

int
statvfs(const char *path, struct statvfs *v)
{
    return lacks("dev_shm") && strcmp(path, "/dev/shm") == 0 ? refuse(ENOENT)
                                                             : REAL(statvfs)(path, v);
}

FILE *
fopen(const char *path, const char *mode)
{
    if ((lacks("oom_score") && strstr(path, "/oom_score_adj")) ||
        (lacks("cgroups") && strcmp(path, "/proc/self/cgroup") == 0)) {
        errno = EACCES;
        return NULL;
    }
    return REAL(fopen)(path, mode);
}

int
setrlimit(__rlimit_resource_t resource, const struct rlimit *limit)
{
    return lacks("setrlimit") ? refuse(EPERM) : REAL(setrlimit)(resource, limit);
}

int
prctl(int option, ...)
{
    long a[4];
    va_list ap;
    va_start(ap, option);
    for (int i = 0; i < 4; i++)
        a[i] = va_arg(ap, long);
    va_end(ap);
    if (option == PR_SET_SECCOMP && lacks("prctl_seccomp"))
        return refuse(EINVAL);
    return (int)syscall(SYS_prctl, option, a[0], a[1], a[2], a[3]);
}
