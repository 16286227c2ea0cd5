/* fd_pass.h - sends a message together with a file descriptor over a unix socket.
 *
 * Process: any. Locks: none. Crash: a message that waits in the socket outlives its sender and its
 * receiver. Fails: returned, with errno.
 */
#ifndef KVSTASH_BASE_FD_PASS_H
#define KVSTASH_BASE_FD_PASS_H

#include <stdbool.h>
#include <stddef.h>

/* fd: the caller keeps and closes it; -1: none. False: the socket is full, or its other end
 * gone. */
bool fd_pass_give(int socket, const void *message, size_t n, int fd);
/* The caller owns *fd; -1: the message had none. False: no message of n bytes waits. */
bool fd_pass_take(int socket, void *message, size_t n, int *fd);

#define FD_PASS_MOST 4u

/* The same for up to FD_PASS_MOST descriptors. */
bool fd_pass_give_all(int socket, const void *message, size_t n, const int *fds, unsigned count);
/* *count is lower than the sender's if this process has too few free descriptors. With MSG_PEEK in
 * flags the caller gets copies, and the message stays in the socket. */
bool fd_pass_take_all(
    int socket, void *message, size_t n, int fds[FD_PASS_MOST], unsigned *count, int flags);

#endif
