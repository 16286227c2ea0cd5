/* pieces.c - keeps the pool of shared buffers (see pieces.h). */
#include "worker/pieces.h"

#include <string.h>
#include <sys/mman.h>

#include "lib/base/xassert.h"

#define KEPT 16u    /* free buffers that always keep their memory */
#define TRIMMED 64u /* at once */
/* Buffers begin at different cache lines of a page. At equal ones they would evict each other from
 * the processor's cache. */
#define LINE 64u
#define LINES 64u
#define ROOM (CONN_PIECE_BYTES - LINE * LINES)

static char *
buffer_at(const struct pieces *p, unsigned n)
{
    return p->memory + (size_t)n * CONN_PIECE_BYTES + (size_t)(n % LINES) * LINE;
}

/* The process's one lender. */
static struct pieces *lender;

static void
return_buffer(char *data)
{
    struct pieces *p = lender;
    size_t n = (size_t)(data - p->memory) / CONN_PIECE_BYTES;
    xassert(n < CONN_PIECES && p->free < CONN_PIECES);
    /* Replies have outgrown the buffer while requests run. Another connection may borrow it before
     * the record is updated. */
    if (conn_mark.out && conn_mark.out->data == data)
        atomic_store_explicit(&conn_mark.conn->out, 0, memory_order_release);
    p->piece[p->free++] = (uint16_t)n;
}

void
pieces_begin(struct pieces *p, char *memory, const bool taken[CONN_PIECES])
{
    lender = p;
    buf_set_lender(return_buffer);
    p->memory = memory;
    for (unsigned n = CONN_PIECES; memory && n-- > 0;)
        if (!taken[n])
            p->piece[p->free++] = (uint16_t)n;
    memset(p->touched, true, sizeof p->touched); /* a predecessor may have used it */
}

bool
pieces_lend(struct pieces *p, struct buf *b)
{
    if (p->free == 0)
        return false;
    unsigned n = p->piece[--p->free];
    if (p->free < p->unused)
        p->unused = p->free;
    p->touched[n] = true;
    b->data = buffer_at(p, n);
    b->cap = ROOM;
    b->lent = true;
    return true;
}

/* False: it had no memory. */
static bool
release_memory(struct pieces *p, unsigned n)
{
    if (!p->touched[n])
        return false;
    madvise(p->memory + (size_t)n * CONN_PIECE_BYTES, CONN_PIECE_BYTES, MADV_REMOVE);
    p->touched[n] = false;
    return true;
}

void
pieces_trim(struct pieces *p)
{
    unsigned trimmed = 0;
    for (unsigned i = 0; i + KEPT < p->unused && trimmed < TRIMMED; i++)
        trimmed += release_memory(p, p->piece[i]);
    p->unused = p->free;
}

void
pieces_free(struct pieces *p)
{
    for (unsigned i = 0; i < p->free; i++)
        release_memory(p, p->piece[i]);
}

bool
pieces_find(struct pieces *p, uint64_t word, uint32_t from, uint32_t to, struct buf *b)
{
    unsigned n = pieces_number(word);
    uint32_t first = (uint32_t)word, at = from - first, end = to - first;
    if (!p->memory || n == CONN_PIECES || at > end || end > ROOM)
        return false;
    *b = (struct buf){.data = buffer_at(p, n), .off = at, .len = end, .cap = ROOM, .lent = true};
    return true;
}
