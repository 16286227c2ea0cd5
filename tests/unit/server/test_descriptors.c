/* test_descriptors.c - a process that leaves the shared table keeps none of the server's ports. */
#include <criterion/criterion.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <sys/wait.h>
#include <unistd.h>

#include "runtime/connections/conn_table.h"
#include "runtime/connections/descriptors.h"

static int
bound_socket(void)
{
    const struct sockaddr_in any_port = {
        .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int fd = socket(AF_INET, SOCK_STREAM, 0);
    cr_assert_eq(bind(fd, (const struct sockaddr *)&any_port, sizeof any_port), 0);
    return fd;
}

static int
listening_socket(void)
{
    const int fd = bound_socket();
    cr_assert_eq(listen(fd, 1), 0);
    return fd;
}

/* Does a child still have `fd` when it has left the table with the listener `own`? */
static bool
child_keeps(int fd, int own)
{
    int status;
    const pid_t pid = descriptors_fork();
    if (pid == 0)
        _exit(!descriptors_leave(own, false) ? 2 : fcntl(fd, F_GETFD) >= 0);
    cr_assert_eq(waitpid(pid, &status, 0), pid);
    cr_assert(WIFEXITED(status) && WEXITSTATUS(status) < 2);
    cr_assert_geq(fcntl(fd, F_GETFD), 0, "the child has closed the parent's socket");
    return WEXITSTATUS(status) == 1;
}

Test(descriptors, a_child_closes_listeners_in_every_state)
{
    descriptors_share(1, -1);
    if (!descriptors_are_shared())
        cr_skip_test("here processes cannot share their descriptors");
    const int own = listening_socket(), other = listening_socket();
    const int next = bound_socket(), former = listening_socket();
    int pair[2];
    cr_assert_eq(shutdown(former, SHUT_RD), 0);
    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
    cr_expect_not(child_keeps(other, own));
    cr_expect_not(child_keeps(next, own));
    cr_expect_not(child_keeps(former, own));
    cr_expect(child_keeps(own, own));
    cr_expect(child_keeps(pair[0], own));
    cr_expect(child_keeps(socket(AF_UNIX, SOCK_DGRAM, 0), own));
}
