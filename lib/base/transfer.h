/* transfer.h - reads or writes many sockets with one system call.
 *
 * Entering the kernel costs 0.1 to 1 us, by processor and by what its flaws have made necessary, and that twice for each connection that
 * is served. io_uring takes a list instead. It is used as if it were a loop of read() or send() on non-blocking sockets: all are done when
 * the call returns, and nothing goes on behind it. Where the kernel refuses io_uring (containers often forbid it), or the build has no liburing, it is that loop.
 *
 * Process: workers, load generators; a ring is one process's and one thread's. Locks: none. Crash: the kernel closes the ring. Source: io_uring(7).
 */
#ifndef KVSTASH_BASE_TRANSFER_H
#define KVSTASH_BASE_TRANSFER_H

#include <stdbool.h>
#include <sys/types.h>

#include "lib/base/built.h"

#if BUILT_WITH_LIBURING
#include <liburing.h>
#endif

#define TRANSFERS_MAX 64u /* in one call */

struct transfer {
    int fd;       /* a non-blocking socket */
    char *data;   /* where to, or where from: the caller's, and in place until the call returns */
    size_t len;
    ssize_t done; /* out: bytes; 0: a read found the end; below 0: -errno, of which -EAGAIN says that nothing went */
};

struct transfers {
#if BUILT_WITH_LIBURING
    struct io_uring ring;
#endif
    int fd;        /* of the ring */
    bool together; /* there is a ring */
};

/* 0, or the errno why each transfer will be a call of its own: everything else works all the same. */
int transfers_open(struct transfers *t);
void transfers_close(struct transfers *t);
/* At most TRANSFERS_MAX, of different sockets. */
void transfers_read(struct transfers *t, struct transfer *all, unsigned n);
void transfers_send(struct transfers *t, struct transfer *all, unsigned n);

#endif
