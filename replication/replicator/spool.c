/* spool.c - see spool.h. */
#include "replication/replicator/spool.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/xassert.h"

#define PIECE_BYTES (256u << 10)
#define FREE_BYTES (4u << 20) /* of the file, given back at once */
#define SHRINK_PART 8u        /* of the bytes taken: no new ones replace these */

void
spool_open(struct spool *s, int fd, uint64_t limit_bytes)
{
    xassert(!s->is_open && fd >= 0);
    *s = (struct spool){.is_open = true, .fd = fd, .room_bytes = limit_bytes};
    buf_init(&s->tail);
}

void
spool_close(struct spool *s)
{
    if (!s->is_open)
        return;
    close(s->fd);
    buf_destroy(&s->tail);
    *s = (struct spool){0};
}

uint64_t
spool_bytes(const struct spool *s)
{
    return s->written - s->read + buf_pending(&s->tail);
}

bool
spool_has_room(const struct spool *s)
{
    return !s->stopped && s->room_bytes > 0;
}

static void
write_tail(struct spool *s)
{
    const ssize_t n = pwrite(s->fd, buf_head(&s->tail), buf_pending(&s->tail), (off_t)s->written);
    if (n > 0) {
        s->written += (uint64_t)n;
        buf_consume(&s->tail, (size_t)n);
    }
    s->stopped = buf_pending(&s->tail) > 0;
}

size_t
spool_receive(struct spool *s, int socket)
{
    if (!spool_has_room(s))
        return 0;
    xassert(buf_pending(&s->tail) == 0); /* or the stream would lose these bytes */
    buf_clear(&s->tail, SIZE_MAX);
    s->stopped = !buf_reserve(&s->tail, PIECE_BYTES);
    if (s->stopped)
        return 0;
    const ssize_t n = recv(socket, s->tail.data, MIN(s->room_bytes, PIECE_BYTES), 0);
    if (n <= 0) {
        s->stopped = n == 0 || (errno != EAGAIN && errno != EINTR);
        return 0;
    }
    s->tail.len = (size_t)n;
    s->room_bytes -= (uint64_t)n;
    write_tail(s);
    return (size_t)n;
}

/* On a file system without holes the file must not grow any more. */
static void
free_front(struct spool *s)
{
    if (s->read - s->freed < FREE_BYTES)
        return;
    const int mode = FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE;
    s->stopped |= fallocate(s->fd, mode, (off_t)s->freed, FREE_BYTES) != 0;
    s->freed += FREE_BYTES;
}

bool
spool_take(struct spool *s, struct buf *to)
{
    const size_t n = MIN(s->written - s->read, PIECE_BYTES), tail = buf_pending(&s->tail);
    xassert(s->is_open && s->read <= s->written);
    errno = ENOMEM;
    if (!buf_reserve(to, n + tail))
        return false;
    errno = EIO; /* for a short read */
    if (n > 0 && pread(s->fd, to->data + to->len, n, (off_t)s->read) != (ssize_t)n)
        return false;
    to->len += n;
    s->room_bytes = (s->read > 0 ? s->room_bytes : 0) + n - n / SHRINK_PART;
    s->read += n;
    free_front(s);
    if (s->read < s->written)
        return true;
    if (tail > 0)
        buf_append(to, buf_head(&s->tail), tail);
    spool_close(s);
    return true;
}
