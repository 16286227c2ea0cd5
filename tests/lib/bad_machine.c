/* bad_machine.c - a library for LD_PRELOAD: a disk with an unreadable page, and a wall clock that
 * somebody sets.
 *
 *   BAD_FILE, BAD_BYTE   in each mapping of the file whose path ends so, the page with this byte
 *                        raises SIGBUS, as after a read error
 *   CLOCK_STEP           a file of 8 bytes: seconds to add to the wall clock, from now on
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

static void *(*real_mmap)(void *, size_t, int, int, int, off_t);
static int (*real_clock_gettime)(clockid_t, struct timespec *);
static const volatile int64_t *step_s;
static char bad_file[256];
static size_t bad_byte;

static __attribute__((constructor)) void
begin(void)
{
    const char *step = getenv("CLOCK_STEP"), *file = getenv("BAD_FILE"), *byte = getenv("BAD_BYTE");
    *(void **)&real_mmap = dlsym(RTLD_NEXT, "mmap");
    *(void **)&real_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
    if (file && byte) {
        snprintf(bad_file, sizeof bad_file, "%s", file);
        bad_byte = strtoul(byte, NULL, 10);
    }
    const int fd = step ? open(step, O_RDONLY) : -1;
    if (fd >= 0) {
        step_s = real_mmap(NULL, sizeof *step_s, PROT_READ, MAP_SHARED, fd, 0);
        close(fd);
    }
}

static int
is_bad(int fd)
{
    char link[32], path[4096];
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    const ssize_t n = readlink(link, path, sizeof path), tail = (ssize_t)strlen(bad_file);
    return n >= tail && memcmp(path + n - tail, bad_file, (size_t)tail) == 0;
}

void *
mmap(void *at, size_t n, int protection, int flags, int fd, off_t offset)
{
    if (!real_mmap)
        begin();
    char *map = real_mmap(at, n, protection, flags, fd, offset);
    if (map == MAP_FAILED || !bad_file[0] || protection != PROT_READ || n <= bad_byte ||
        !is_bad(fd))
        return map;
    const size_t page = (size_t)sysconf(_SC_PAGESIZE);
    const off_t behind_end = (off_t)((n / page + 1) * page);
    real_mmap(map + bad_byte / page * page, page, protection, flags | MAP_FIXED, fd, behind_end);
    return map;
}

void *
mmap64(void *at, size_t n, int protection, int flags, int fd, off64_t offset)
{
    return mmap(at, n, protection, flags, fd, offset);
}

int
clock_gettime(clockid_t clock, struct timespec *now)
{
    if (!real_clock_gettime)
        begin();
    const int result = real_clock_gettime(clock, now);
    if (step_s && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE))
        now->tv_sec += *step_s;
    return result;
}

int
gettimeofday(struct timeval *now, void *zone)
{
    struct timespec exact;
    (void)zone;
    const int result = clock_gettime(CLOCK_REALTIME, &exact);
    *now = (struct timeval){.tv_sec = exact.tv_sec, .tv_usec = exact.tv_nsec / 1000};
    return result;
}
