/* spool.h - stores the primary's stream in a file while a replica loads its full sync.
 *
 * Otherwise the primary would have to keep all of it in memory, and drop the replica at its output
 * limit. After the load, the spool still appends new bytes, but fewer than the replica applies. So
 * the spool drains even if writers are faster than the replica, and the primary then sees the real
 * lag.
 *
 * Process: replicator. Locks: none. Crash: the file has no name, and the next replicator asks the
 * primary for its bytes again. Fails: with a full spool or disk, the rest waits in the socket.
 */
#ifndef KVSTASH_REPLICATOR_SPOOL_H
#define KVSTASH_REPLICATOR_SPOOL_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/buf.h"

/* All zero: closed. */
struct spool {
    bool is_open;
    bool stopped; /* the socket has ended, or the file takes no more */
    int fd;
    uint64_t freed, read, written; /* offsets in the file, ascending */
    uint64_t room_bytes;           /* that it may still receive */
    struct buf tail;               /* received, and not in the file */
};

/* Takes over an empty file, and stores at most limit_bytes at a time. */
void spool_open(struct spool *s, int fd, uint64_t limit_bytes);
/* Drops what it has. Does nothing if it is closed. */
void spool_close(struct spool *s);
/* Bytes that it has received and not given out. */
uint64_t spool_bytes(const struct spool *s);
/* Would spool_receive read the socket? */
bool spool_has_room(const struct spool *s);
/* Reads a non-blocking socket once, and returns the bytes read. The caller learns of the socket's
 * end when it reads that itself, after the spool has closed. */
size_t spool_receive(struct spool *s, int socket);
/* Appends the next piece to `to`, and closes the spool after the last one. False: errno. */
bool spool_take(struct spool *s, struct buf *to);

#endif
