/* rooms.h - memory for input and for long replies that is lent to connections: from the first byte that is read until nothing is left to
 * be run, and until the reply is sent.
 *
 * They lie in memory that outlives the worker, as far as there is some (shared_buffers.h), and else in private memory, which is kept here.
 *
 * What was given back last is lent first, so a worker works in memory that the processor still has at hand, whichever connection is next,
 * and idle connections hold none. Measured with 10,000 connections: a GET took 14 us instead of 22, and the worker 20 MB instead of 127.
 * The memory of a room grows with its borrowers.
 *
 * Process: worker. Locks: none.
 */
#ifndef KVSTASH_WORKER_ROOMS_H
#define KVSTASH_WORKER_ROOMS_H

#include "lib/base/buf.h"
#include "worker/shared_buffers.h"

#define ROOMS_MAX 128u

struct rooms {
    struct shared_buffers *pieces;      /* NULL: there are none */
    struct buf room[ROOMS_MAX]; /* those that nobody has; the last one is lent first */
    unsigned n;
    unsigned unused; /* the least that n was since the last rooms_trim */
    size_t bytes;    /* of those that nobody has */
    size_t less;     /* so many bytes fewer than usual may be kept (rooms_limit) */
};

/* From now on buffers get pieces first, and what outgrows its piece moves into one of these rooms. */
void rooms_begin(struct rooms *r, struct shared_buffers *pieces);
/* Gives an untouched buffer a room, if there is one. */
void rooms_take(struct rooms *r, struct buf *b);
/* Takes the memory of a buffer without bytes. */
void rooms_give(struct rooms *r, struct buf *b);
/* How much memory a buffer has: a piece is address space, and only as large as it was needed. */
static inline size_t
rooms_bytes(const struct buf *b)
{
    return b->lent ? b->len : b->cap;
}
/* Regular work: frees those that were not lent since the last time. */
void rooms_trim(struct rooms *r);
/* Keeps at most so many bytes from now on, and frees the rest. */
void rooms_limit(struct rooms *r, size_t bytes);
/* Frees the memory of all rooms and pieces that nobody has. */
void rooms_free(struct rooms *r);

#endif
