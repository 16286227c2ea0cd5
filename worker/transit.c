/* transit.c - copies a connection's bytes into the table's file and back (see transit.h). */
#include "worker/transit.h"

#include <fcntl.h>
#include <unistd.h>

/* Of one read(2); positions further apart cannot be compared either. */
#define MOST_BYTES 0x7FFFF000u

/* Where a copy of n bytes lies in the file. */
static off_t
offset_of(int fd, enum conn_transit part, size_t n)
{
    return n <= CONN_BUFFER_BYTES ? conn_table_transit(fd, part)
                                  : conn_table_large_transit(fd, part);
}

bool
transit_put_large(int fd, enum conn_transit part, const char *bytes, size_t n)
{
    return n <= MOST_BYTES &&
        pwrite(conn_table_file(), bytes, n, offset_of(fd, part, n)) == (ssize_t)n;
}

bool
transit_put(int fd, enum conn_transit part, const char *bytes, size_t n)
{
    return n <= CONN_BUFFER_BYTES && transit_put_large(fd, part, bytes, n);
}

bool
transit_find(struct shared_buffers *p, int fd, enum conn_transit part, uint64_t word, uint32_t from,
    uint32_t to, struct buf *b)
{
    uint32_t at = from - (uint32_t)word, n = to - from;
    if (!transit_has(word))
        return shared_buffers_find(p, word, from, to, b);
    buf_init(b);
    shared_buffers_lend(p, b);
    if (n > MOST_BYTES || at > MOST_BYTES - n || !buf_reserve(b, n) ||
        pread(conn_table_file(), b->data, n, offset_of(fd, part, at + n) + at) != (ssize_t)n) {
        buf_destroy(b);
        return false;
    }
    b->len = n;
    return true;
}

void
transit_end(int fd)
{
    const int mode = FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE;
    /* If the release fails, the next transit reuses the memory. */
    (void)!fallocate(conn_table_file(), mode, conn_table_transit(fd, 0),
        (off_t)CONN_TRANSITS * CONN_BUFFER_BYTES);
    (void)!fallocate(conn_table_file(), mode, conn_table_large_transit(fd, 0),
        (off_t)(CONN_TRANSITS * CONN_SPILL_BYTES));
}
