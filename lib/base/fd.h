/* fd.h - whole writes, lost connections, and directories that are on the disk.
 *
 * Process: any. Fails: returned, with errno. Nothing is logged.
 */
#ifndef KVSTASH_BASE_FD_H
#define KVSTASH_BASE_FD_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/base/buf.h"

/* Writes all n bytes to a descriptor that blocks. False: an unknown part of them was written. */
bool fd_write_all(int fd, const void *bytes, size_t n);
/* Sends what is pending, as much as a socket that does not block takes now. False: it has failed. */
bool fd_send(int fd, struct buf *b);
/* A TCP connection fails when the other machine was silent for so long: one that has lost its power or
 * its network ends none. The kernel asks an idle one each probe_s. */
void fd_limit_silence(int fd, int probe_s, int ms);
/* Has the peer closed at least its sending half, or is the connection broken? Unread input does not
 * hide that. Neither this nor the next one blocks. */
bool fd_peer_has_closed(int fd);
/* Can the socket carry nothing in either direction, as after a reset? A plain close of a TCP peer is
 * not enough. */
bool fd_has_hung_up(int fd);
/* Syncs an open directory: the names in it are then on the disk. Some shares have no such call, and
 * a caller can do nothing about that: then the result is true, and a server notes the fallback. */
bool fd_sync_names(int dir);
/* The same for a path. */
bool fd_sync_directory(const char *path);
/* Syncs the directory that the path, of at most PATH_MAX bytes, is in. */
bool fd_sync_parent(const char *path);
/* Do both paths lead to one file or directory? False too if either cannot be reached. */
bool fd_is_same_file(const char *path, const char *other);
/* Does this errno of flock mean that the file system has no locks? */
bool fd_has_no_locks(int error);
/* Does this errno mean that the disk, or the user's quota, is full? */
bool fd_is_disk_full(int error);

#endif
