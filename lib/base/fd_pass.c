/* fd_pass.c - see fd_pass.h. */
#include "lib/base/fd_pass.h"

#include <stdint.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/base/xassert.h"

union control {
    struct cmsghdr header; /* for its alignment */
    char room[CMSG_SPACE(FD_PASS_MOST * sizeof(int))];
};

bool
fd_pass_give_all(int socket, const void *message, size_t n, const int *fds, unsigned count)
{
    union control control = {0};
    struct iovec one = {.iov_base = (void *)(uintptr_t)message, .iov_len = n};
    struct msghdr m = {.msg_iov = &one, .msg_iovlen = 1};
    const size_t bytes = count * sizeof *fds;
    xassert(count <= FD_PASS_MOST);
    if (count > 0) {
        m.msg_control = control.room;
        m.msg_controllen = CMSG_SPACE(bytes);
        struct cmsghdr *c = CMSG_FIRSTHDR(&m);
        *c = (struct cmsghdr){
            .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS, .cmsg_len = CMSG_LEN(bytes)};
        memcpy(CMSG_DATA(c), fds, bytes);
    }
    return sendmsg(socket, &m, MSG_NOSIGNAL | MSG_DONTWAIT) == (ssize_t)n;
}

bool
fd_pass_take_all(
    int socket, void *message, size_t n, int fds[FD_PASS_MOST], unsigned *count, int flags)
{
    union control control = {0};
    struct iovec one = {.iov_base = message, .iov_len = n};
    struct msghdr m = {.msg_iov = &one,
        .msg_iovlen = 1,
        .msg_control = control.room,
        .msg_controllen = sizeof control.room};
    *count = 0;
    if (recvmsg(socket, &m, flags | MSG_DONTWAIT | MSG_CMSG_CLOEXEC) != (ssize_t)n)
        return false;
    const struct cmsghdr *c = CMSG_FIRSTHDR(&m);
    if (c && c->cmsg_type == SCM_RIGHTS) {
        *count = (unsigned)((c->cmsg_len - CMSG_LEN(0)) / sizeof *fds);
        memcpy(fds, CMSG_DATA(c), *count * sizeof *fds);
    }
    return true;
}

bool
fd_pass_give(int socket, const void *message, size_t n, int fd)
{
    return fd_pass_give_all(socket, message, n, &fd, fd >= 0);
}

bool
fd_pass_take(int socket, void *message, size_t n, int *fd)
{
    int fds[FD_PASS_MOST];
    unsigned count;
    const bool has_message = fd_pass_take_all(socket, message, n, fds, &count, 0);
    *fd = count > 0 ? fds[0] : -1;
    return has_message;
}
