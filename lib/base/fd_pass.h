/* fd_pass.h - a message over a unix socket, with a descriptor beside it.
 *
 * Process: any. Locks: none. Crash: what waits in the socket outlives both ends' processes. Fails:
 * returned, with errno.
 */
#ifndef KVSTASH_BASE_FD_PASS_H
#define KVSTASH_BASE_FD_PASS_H

#include <stdbool.h>
#include <stddef.h>

/* fd: the caller keeps and closes it; -1: none. False: the socket is full, or its other end gone. */
bool fd_pass_give(int socket, const void *message, size_t n, int fd);
/* *fd is the caller's; -1: none came. False: no message of n bytes waits. */
bool fd_pass_take(int socket, void *message, size_t n, int *fd);

#endif
