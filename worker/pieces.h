/* pieces.h - memory for requests and replies that outlives the worker (connections/conn_table.h), lent to
 * connections that have something unfinished.
 *
 * A piece is address space for 2 MB, of which only what was touched is memory. The one that was given
 * back last is lent first, so a worker works in memory that the processor still has at hand. What
 * outgrows its piece moves to private memory (base/buf.h). Requests then end with a worker that dies;
 * replies get a copy (progress.h).
 *
 * Which pieces are free is private: a successor finds out from the records of the connections.
 *
 * Process: worker. Locks: none.
 */
#ifndef KVSTASH_WORKER_PIECES_H
#define KVSTASH_WORKER_PIECES_H

#include "lib/base/buf.h"
#include "runtime/connections/conn_table.h"

struct pieces {
    char *memory;                /* NULL: there is none, and nothing is lent */
    unsigned free;               /* pieces that nobody has: */
    uint16_t piece[CONN_PIECES]; /* the last one is lent first */
    unsigned unused;             /* the least that `free` was since the last pieces_trim */
    bool touched[CONN_PIECES];   /* it may hold memory */
};

/* memory: of this worker's slot. taken: by number; those are somebody's already. */
void pieces_begin(struct pieces *p, char *memory, const bool taken[CONN_PIECES]);
/* Gives an untouched buffer a piece. False: there is none. */
bool pieces_lend(struct pieces *p, struct buf *b);
/* Are there so many that who may need one again soon can keep his? */
static inline bool
pieces_are_many(const struct pieces *p)
{
    return p->free > CONN_PIECES / 2;
}
/* Regular work: those that were not lent since the last time hold no memory any more. */
void pieces_trim(struct pieces *p);
/* The same for all that nobody has. */
void pieces_free(struct pieces *p);

/* What a record says of a buffer whose first byte (data[0]) has this position; 0: its memory is
 * private. */
static inline uint64_t
pieces_word(const struct pieces *p, const struct buf *b, uint32_t position)
{
    if (!b->lent)
        return 0;
    return ((uint64_t)(b->data - p->memory) / CONN_PIECE_BYTES + 1) << 32 | position;
}
/* The number of the piece that such a word names; CONN_PIECES: none. */
static inline unsigned
pieces_number(uint64_t word)
{
    return word >> 32 == 0 || word >> 32 > CONN_PIECES ? CONN_PIECES : (unsigned)(word >> 32) - 1;
}
/* The buffer that such a word tells of, with the bytes from one position up to another. False: they
 * cannot lie there. */
bool pieces_find(struct pieces *p, uint64_t word, uint32_t from, uint32_t to, struct buf *b);

#endif
