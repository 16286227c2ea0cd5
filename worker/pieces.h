/* pieces.h - lends connections buffers in shared memory, so that their unfinished requests and
 * replies outlive the worker (connections/conn_table.h).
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
#ifndef KVSTASH_WORKER_PIECES_H
#define KVSTASH_WORKER_PIECES_H

#include "lib/base/buf.h"
#include "runtime/connections/conn_table.h"

struct pieces {
    char *memory;                /* NULL: there is none, and nothing is lent */
    unsigned free;               /* the number of free buffers, */
    uint16_t piece[CONN_PIECES]; /* and their stack: the last is lent first */
    unsigned unused;             /* the least that `free` was since the last pieces_trim */
    bool touched[CONN_PIECES];   /* it may hold memory */
};

/* memory: that of this worker's slot. taken: by number, the buffers that connections already
 * have. */
void pieces_begin(struct pieces *p, char *memory, const bool taken[CONN_PIECES]);
/* Lends shared memory to an unused buf. False: there is none. */
bool pieces_lend(struct pieces *p, struct buf *b);
/* Are so many free that a connection may keep one that it could need again soon? */
static inline bool
pieces_are_many(const struct pieces *p)
{
    return p->free > CONN_PIECES / 2;
}
/* Regular work: releases the memory of buffers that were not lent since the last call. */
void pieces_trim(struct pieces *p);
/* The same for all free buffers. */
void pieces_free(struct pieces *p);

/* The word by which a record names a buffer whose first byte (data[0]) has this position; 0: its
 * memory is private. */
static inline uint64_t
pieces_word(const struct pieces *p, const struct buf *b, uint32_t position)
{
    if (!b->lent)
        return 0;
    return ((uint64_t)(b->data - p->memory) / CONN_PIECE_BYTES + 1) << 32 | position;
}
/* The number of the buffer that such a word names; CONN_PIECES: none. */
static inline unsigned
pieces_number(uint64_t word)
{
    return word >> 32 == 0 || word >> 32 > CONN_PIECES ? CONN_PIECES : (unsigned)(word >> 32) - 1;
}
/* Makes *b the bytes between two positions in the buffer that such a word names. False: they cannot
 * lie there. */
bool pieces_find(struct pieces *p, uint64_t word, uint32_t from, uint32_t to, struct buf *b);

#endif
