/* descriptors.c - forks with a shared table of descriptors, and leaves it (see descriptors.h).
 * Sources: clone(2), close_range(2), set_robust_list(2).
 */
#include "runtime/connections/descriptors.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <gnu/libc-version.h>
#include <linux/close_range.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/fallback.h"
#include "lib/base/log/log.h"
#include "lib/base/xassert.h"
#include "runtime/connections/conn_table.h"

#ifndef SYS_close_range
#define SYS_close_range 436
#endif

#define MOST (1u << 20) /* a table takes memory for each number up to its highest */
#define OWN_MOST 4096   /* the server's own numbers are below, or among those of clients */
#define POLLED 256      /* numbers in one call */

static bool shared;

/* How many descriptors there can be. */
static unsigned
descriptor_limit(void)
{
    struct rlimit l;
    return getrlimit(RLIMIT_NOFILE, &l) != 0 || l.rlim_cur > MOST ? MOST : (unsigned)l.rlim_cur;
}

/* Where the C library keeps this thread's id; NULL if that is unknown. Since 2.34 glibc describes
 * the field for debuggers. Before 2.43 it is also the word that the kernel clears at an exit. */
static int *
find_thread_id(void)
{
    const struct {
        uint32_t bits, count, offset;
    } *field = dlsym(RTLD_DEFAULT, "_thread_db_pthread_tid");
    int *word = NULL;
    if (field && field->bits == 32 && field->count == 1)
        word = (int *)(pthread_self() + field->offset);
    else
        prctl(PR_GET_TID_ADDRESS, &word);
    return word && *word == gettid() ? word : NULL;
}

/* The C library does not know this way to fork. It keeps the thread's number for robust locks, and
 * has told the kernel where their list is: the child must set both again. -1: errno. */
static pid_t
clone_sharing(void)
{
    int *tid = find_thread_id();
    void *locks;
    size_t size;
    if (!tid || syscall(SYS_get_robust_list, 0, &locks, &size) != 0)
        return -1;
    const unsigned long flags = CLONE_FILES | CLONE_CHILD_SETTID | SIGCHLD;
    /* processors differ in which of the last two is the place of the child's number */
    long pid = syscall(SYS_clone, flags, 0, NULL, tid, tid);
    if (pid != 0)
        return (pid_t)pid;
    syscall(SYS_set_robust_list, locks, size);
    xassert(*tid == gettid());
    return 0;
}

/* Filters of containers refuse one of the two calls or the other. */
static bool
unshare_table(void)
{
    return syscall(SYS_close_range, ~0u, ~0u, CLOSE_RANGE_UNSHARE) == 0 ||
        unshare(CLONE_FILES) == 0;
}

/* A child tries it, because a filter may kill the caller. */
static bool
can_share(void)
{
    int status = 1;
    pid_t pid = clone_sharing();
    if (pid == 0) {
        prctl(PR_SET_DUMPABLE, 0);
        _exit(unshare_table() ? 0 : 1);
    }
    return pid > 0 && waitpid(pid, &status, 0) == pid && status == 0;
}

/* A shared table that grows waits for all processors, up to 30 ms each time: so it is made large
 * while it is the master's alone. */
static void
grow_table(void)
{
    int last = fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, (int)descriptor_limit() - 1);
    if (last >= 0)
        close(last);
}

void
descriptors_share(unsigned workers, int left)
{
    if (!find_thread_id()) {
        fallback_use(FALLBACK_SHARING_LIBRARY, "glibc %s", gnu_get_libc_version());
    } else if (!can_share()) {
        fallback_use(FALLBACK_SHARING_CALLS, "a trial has failed");
    } else if (!conn_table_attach(left) && !conn_table_make(descriptor_limit(), workers)) {
        fallback_use(FALLBACK_SHARING_TABLE, "%s", strerror(errno));
    } else {
        grow_table();
        shared = true;
    }
}

bool
descriptors_are_shared(void)
{
    return shared;
}

pid_t
descriptors_fork(void)
{
    return shared ? clone_sharing() : fork();
}

/* A copy of a listener would keep its port when the server has left that (master/ports.c). A socket
 * also holds its port before the master lets it listen, and after the master has shut it down. */
static bool
is_listener(int fd)
{
    int type = 0;
    struct sockaddr_storage peer;
    socklen_t type_len = sizeof type, peer_len = sizeof peer;
    return getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &type_len) == 0 && type == SOCK_STREAM &&
        getpeername(fd, (struct sockaddr *)&peer, &peer_len) != 0 && errno == ENOTCONN;
}

static void
close_sockets(int listener, bool looks_on)
{
    if (!shared)
        return;
    int end = conn_table_highest() + OWN_MOST;
    for (int first = STDERR_FILENO + 1; first < end; first += POLLED) {
        struct pollfd numbers[POLLED];
        for (int i = 0; i < POLLED; i++)
            numbers[i] = (struct pollfd){.fd = first + i};
        /* poll marks the unused numbers. If it fails, the loop checks each one. */
        poll(numbers, POLLED, 0);
        for (const struct pollfd *p = numbers; p < numbers + POLLED; p++)
            if (!(p->revents & POLLNVAL) &&
                (conn_table_is_workers(p->fd) || conn_table_is_client(p->fd) ||
                    (p->fd != listener && is_listener(p->fd))))
                close(p->fd);
    }
    log_leave();
    conn_table_leave(looks_on);
    shared = false;
}

void
descriptors_close_clients(void)
{
    close_sockets(-1, false);
}

bool
descriptors_leave(int listener, bool looks_on)
{
    if (!shared)
        return true;
    if (!unshare_table())
        return false;
    close_sockets(listener, looks_on);
    return true;
}
