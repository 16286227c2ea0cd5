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

#endif
