/* transit.h - what a connection takes along to another worker: requests that were read and have not
 * run, records over TLS that were not opened, and the commands that MULTI keeps.
 *
 * In a worker's hands these bytes lie in pieces, which belong to its slot (pieces.h). For the way
 * they are copied to a place of the connection's own in the table's file (conn_table_transit), and
 * the words that named pieces say TRANSIT instead. Whoever serves the connection next copies them
 * into pieces of its own: the worker that it goes to, or a successor of either end, as often as one
 * of them dies over it. Only when the words name pieces again are the copies given up.
 *
 * Process: worker. Locks: none. Crash: at each point the words name bytes that are there. A death
 * before transit_end leaves some pages, until the same descriptor's next transit ends. Fails: returned.
 */
#ifndef KVSTASH_WORKER_TRANSIT_H
#define KVSTASH_WORKER_TRANSIT_H

#include "worker/pieces.h"

#define TRANSIT 0xFFFFu /* in place of the number of a piece */
_Static_assert(CONN_PIECES < TRANSIT, "no piece has this number");

/* What a word that names pieces says instead; position: of the first byte. */
static inline uint64_t
transit_word(uint32_t position)
{
    return (uint64_t)TRANSIT << 32 | position;
}
static inline bool
transit_has(uint64_t word)
{
    return word >> 32 == TRANSIT;
}

/* Copies n bytes there. False: there are too many, or there is no memory. */
bool transit_put(int fd, enum conn_transit part, const char *bytes, size_t n);
/* The same for up to 2 GB, before an upgrade or a long command: such a copy takes time. */
bool transit_put_large(int fd, enum conn_transit part, const char *bytes, size_t n);
/* As pieces_find, also for such a word: then the bytes come into memory that is lent, or private. */
bool transit_find(struct pieces *p, int fd, enum conn_transit part, uint64_t word, uint32_t from,
    uint32_t to, struct buf *b);
/* Gives the copies' memory back. */
void transit_end(int fd);

#endif
