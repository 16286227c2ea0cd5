/* fd.c - whole writes, and directories that are on the disk (see fd.h).
 *
 * The idea: write(2) may be interrupted, and may write less than was asked for; who wants a file whole goes on until it is. That a file is
 * whole is one thing, that its name is there after a power failure another, which is its directory's.
 */
#include "lib/base/fd.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/fallback.h"

bool
fd_write_all(int fd, const void *bytes, size_t n)
{
    const char *at = bytes;
    while (n > 0) {
        ssize_t did = write(fd, at, n);
        if (did < 0 && errno == EINTR)
            continue;
        if (did <= 0) {
            errno = did < 0 ? errno : EIO;
            return false;
        }
        at += did;
        n -= (size_t)did;
    }
    return true;
}

bool
fd_send(int fd, struct buf *b)
{
    while (buf_pending(b) > 0) {
        ssize_t n = send(fd, buf_head(b), buf_pending(b), MSG_NOSIGNAL);
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return errno == EAGAIN;
        buf_consume(b, (size_t)n);
    }
    return true;
}

void
fd_limit_silence(int fd, int probe_s, int ms)
{
    setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &(int){1}, sizeof(int));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &probe_s, sizeof probe_s);
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &probe_s, sizeof probe_s);
    setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &ms, sizeof ms);
}

static bool
polls_any(int fd, short events)
{
    struct pollfd p = {.fd = fd, .events = events};
    return poll(&p, 1, 0) > 0 && (p.revents & events);
}

bool
fd_peer_has_closed(int fd)
{
    return polls_any(fd, POLLRDHUP | POLLHUP | POLLERR);
}

bool
fd_has_hung_up(int fd)
{
    return polls_any(fd, POLLHUP | POLLERR);
}

static bool
is_unsupported(int error)
{
    return error == EINVAL || error == ENOSYS || error == EOPNOTSUPP;
}

bool
fd_has_no_locks(int error)
{
    return error == ENOLCK || is_unsupported(error);
}

bool
fd_is_disk_full(int error)
{
    return error == ENOSPC || error == EDQUOT;
}

bool
fd_sync_names(int dir)
{
    if (fsync(dir) == 0)
        return true;
    if (!is_unsupported(errno) && errno != EBADF) /* EBADF: it syncs only what is open for writing */
        return false;
    fallback_use(FALLBACK_DIRECTORY_SYNC, "%s", strerror(errno));
    return true;
}

bool
fd_sync_directory(const char *path)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool synced = fd_sync_names(fd);
    int error = errno;
    close(fd);
    errno = error;
    return synced;
}

bool
fd_sync_parent(const char *path)
{
    char copy[PATH_MAX];
    if (snprintf(copy, sizeof copy, "%s", path) >= (int)sizeof copy) {
        errno = ENAMETOOLONG;
        return false;
    }
    return fd_sync_directory(dirname(copy));
}

bool
fd_is_same_file(const char *path, const char *other)
{
    struct stat a, b;
    return stat(path, &a) == 0 && stat(other, &b) == 0 && a.st_dev == b.st_dev &&
        a.st_ino == b.st_ino;
}
