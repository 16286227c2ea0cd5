/* test_seal.c - what a sealed process can still do, and what not. Each test is a process. */
#include "lib/base/seal.h"

#include <criterion/criterion.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <pthread.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

static _Atomic uint64_t refused;

static void
be_sealed(void)
{
    if (seal_missing())
        cr_skip_test("%s", seal_missing());
    cr_assert(seal_process(&refused), "%s", strerror(errno));
}

#define IS_REFUSED(call) cr_assert((call) == -1 && errno == EPERM, "errno %d", errno)

Test(seal, refuses_files_programs_and_processes)
{
    char *const none[] = {NULL};
    char name[SEAL_NAME_MAX];
    pid_t pid;
    be_sealed();
    IS_REFUSED(open("/dev/null", O_RDONLY));
    IS_REFUSED(execve("/bin/true", none, none));
    IS_REFUSED(socket(AF_UNIX, SOCK_STREAM, 0));
    IS_REFUSED(socket(AF_INET, SOCK_DGRAM, 0));
    IS_REFUSED(kill(getppid(), 0));
    cr_assert_eq(refused, 5);
    IS_REFUSED(fork());
    cr_assert_eq(posix_spawn(&pid, "/bin/true", NULL, NULL, none, none), EPERM);
    cr_assert_eq(
        mmap(NULL, 4096, PROT_READ | PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0), MAP_FAILED);
    unsigned told = 0;
    for (; seal_next_refused(name); told++)
        cr_assert(name[0]);
    cr_assert_eq(told, 5, "each call once: %u", told);
}

static void *
take_memory(void *arg)
{
    for (size_t n = 1; n < 64u << 20; n *= 3) {
        char *p = malloc(n);
        memset(p, 1, n);
        p = realloc(p, 2 * n);
        free(p);
    }
    return arg;
}

Test(seal, leaves_memory_threads_and_connections)
{
    struct timeval now;
    pthread_t other;
    void *result = NULL, *token = &result;
    be_sealed();
    cr_assert_geq(epoll_create1(EPOLL_CLOEXEC), 0, "libev makes one anew now and then");
    cr_assert_eq(syscall(SYS_gettimeofday, &now, NULL), 0, "where the vDSO cannot tell the time");
    take_memory(NULL);
    cr_assert_eq(pthread_create(&other, NULL, take_memory, token), 0);
    cr_assert_eq(pthread_join(other, &result), 0);
    cr_assert_eq(result, token);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    cr_assert_geq(fd, 0);
    cr_assert_eq(close(fd), 0);
    cr_assert_eq(refused, 0);
}

static int
see_who_may_be_killed(pid_t other)
{
    if (!seal_process(&refused) || kill(getpid(), 0) != 0)
        return 1;
    return kill(other, 0) == -1 && errno == EPERM && refused == 1 ? 0 : 2;
}

Test(seal, one_filter_serves_all_children_each_with_its_own_number)
{
    int status;
    if (seal_missing())
        cr_skip_test("%s", seal_missing());
    cr_assert(seal_prepare(), "%s", strerror(errno));
    for (int i = 0; i < 2; i++) {
        pid_t child = fork();
        if (child == 0)
            _exit(see_who_may_be_killed(getppid()));
        cr_assert_eq(waitpid(child, &status, 0), child);
        cr_assert_eq(status, 0, "child %d: status %d", i, status);
    }
}
