/* stamp.c - reads that tell when the bytes came (see stamp.h).
 *
 * The kernel's stamps are of the wall clock: what is taken from them is how long ago they were made (SO_TIMESTAMPNS in socket(7)).
 */
#include "lib/base/stamp.h"

#include <string.h>
#include <sys/socket.h>
#include <time.h>

#include "lib/base/clock.h"

void
stamp_begin(int fd)
{
    setsockopt(fd, SOL_SOCKET, SO_TIMESTAMPNS, &(int){1}, sizeof(int));
}

ssize_t
stamp_read(int fd, void *bytes, size_t n, int64_t *came_ns)
{
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(struct timespec))];
    struct iovec room = {.iov_base = bytes, .iov_len = n};
    struct msghdr m = {.msg_iov = &room, .msg_iovlen = 1, .msg_control = control, .msg_controllen = sizeof control};
    ssize_t got = recvmsg(fd, &m, 0);
    const struct cmsghdr *stamp = got > 0 ? CMSG_FIRSTHDR(&m) : NULL;
    int64_t ago_ns = 0;
    if (stamp && stamp->cmsg_level == SOL_SOCKET && stamp->cmsg_type == SCM_TIMESTAMPNS) {
        struct timespec came, now;
        memcpy(&came, CMSG_DATA(stamp), sizeof came);
        clock_gettime(CLOCK_REALTIME, &now);
        ago_ns = (now.tv_sec - came.tv_sec) * 1000000000 + now.tv_nsec - came.tv_nsec;
    }
    *came_ns = clock_ns() - (ago_ns > 0 ? ago_ns : 0); /* read last: a pause between the clocks makes a latency longer, never shorter */
    return got;
}
