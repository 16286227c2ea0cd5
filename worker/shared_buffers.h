/* shared_buffers.h - lends connections buffers in shared memory, so that their unfinished requests
 * and replies outlive the worker (connections/conn_table.h).
 *
 * A shared buffer is 2 MB of address space; only touched pages take memory. The pool lends the
 * buffer that was returned last, which is likely still in the processor's cache. Data that outgrow
 * their buffer move to private memory (base/buf.h). Such requests are lost if the worker dies; such
 * replies get a copy (progress.h).
 *
 * The free list is private: a successor rebuilds it from the connections' records.
 *
 * Process: worker. Locks: none.
 */
#ifndef KVSTASH_WORKER_SHARED_BUFFERS_H
#define KVSTASH_WORKER_SHARED_BUFFERS_H

#include "lib/base/buf.h"
#include "runtime/connections/conn_table.h"

struct shared_buffers {
    char *memory;                     /* NULL: there is none, and nothing is lent */
    unsigned free;                    /* the number of free buffers, */
    uint16_t free_list[CONN_BUFFERS]; /* and their stack: the last is lent first */
    unsigned unused;            /* the least that `free` was since the last shared_buffers_trim */
    bool touched[CONN_BUFFERS]; /* it may hold memory */
};

/* memory: that of this worker's slot. taken: by number, the buffers that connections already
 * have. */
void shared_buffers_begin(struct shared_buffers *p, char *memory, const bool taken[CONN_BUFFERS]);
/* Lends shared memory to an unused buf. False: there is none. */
bool shared_buffers_lend(struct shared_buffers *p, struct buf *b);
/* Are so many free that a connection may keep one that it could need again soon? */
static inline bool
shared_buffers_are_many(const struct shared_buffers *p)
{
    return p->free > CONN_BUFFERS / 2;
}
/* Regular work: releases the memory of buffers that were not lent since the last call. */
void shared_buffers_trim(struct shared_buffers *p);
/* The same for all free buffers. */
void shared_buffers_free(struct shared_buffers *p);

/* The word by which a record names a buffer whose first byte (data[0]) has this position; 0: its
 * memory is private. */
static inline uint64_t
shared_buffers_word(const struct shared_buffers *p, const struct buf *b, uint32_t position)
{
    if (!b->lent)
        return 0;
    return ((uint64_t)(b->data - p->memory) / CONN_BUFFER_BYTES + 1) << 32 | position;
}
/* The number of the buffer that such a word names; CONN_BUFFERS: none. */
static inline unsigned
shared_buffers_number(uint64_t word)
{
    return word >> 32 == 0 || word >> 32 > CONN_BUFFERS ? CONN_BUFFERS : (unsigned)(word >> 32) - 1;
}
/* Makes *b the bytes between two positions in the buffer that such a word names. False: they cannot
 * lie there. */
bool shared_buffers_find(
    struct shared_buffers *p, uint64_t word, uint32_t from, uint32_t to, struct buf *b);

#endif
