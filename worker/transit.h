/* transit.h - carries a connection's bytes to another worker: requests that have not run, TLS
 * records that are not decrypted, and the commands that MULTI has queued.
 *
 * While a worker serves the connection, these bytes lie in its slot's shared buffers
 * (shared_buffers.h). For a move it copies them to the connection's own place in the table's file
 * (conn_table_transit), and the record's words say TRANSIT instead of a buffer's number. The next
 * owner copies them into its own buffers. That is the receiver, or a successor of either worker,
 * however often one of them dies. The copies are freed only when the words name buffers again.
 *
 * Process: worker. Locks: none. Crash: at each point the words name bytes that exist. A death
 * before transit_end leaks some pages until the same descriptor's next transit ends. Fails:
 * returned.
 */
#ifndef KVSTASH_WORKER_TRANSIT_H
#define KVSTASH_WORKER_TRANSIT_H

#include "worker/shared_buffers.h"

#define TRANSIT 0xFFFFu /* in place of a shared buffer's number */
_Static_assert(CONN_BUFFERS < TRANSIT, "no piece has this number");

/* The record's word for bytes in transit; position: that of the first byte. */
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
/* Like shared_buffers_find, but it also copies bytes in transit into a shared buffer or private
 * memory. */
bool transit_find(struct shared_buffers *p, int fd, enum conn_transit part, uint64_t word,
    uint32_t from, uint32_t to, struct buf *b);
/* Gives the copies' memory back. */
void transit_end(int fd);

#endif
