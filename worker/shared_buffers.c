/* shared_buffers.c - keeps the pool of shared buffers (see shared_buffers.h). */
#include "worker/shared_buffers.h"

#include <string.h>
#include <sys/mman.h>

#include "lib/base/xassert.h"

#define KEPT 16u    /* free buffers that always keep their memory */
#define TRIMMED 64u /* at once */
/* Buffers begin at different cache lines of a page. At equal ones they would evict each other from
 * the processor's cache. */
#define LINE 64u
#define LINES 64u
#define ROOM (CONN_BUFFER_BYTES - LINE * LINES)

static char *
buffer_at(const struct shared_buffers *p, unsigned n)
{
    return p->memory + (size_t)n * CONN_BUFFER_BYTES + (size_t)(n % LINES) * LINE;
}

/* The process's one lender. */
static struct shared_buffers *lender;

static void
return_buffer(char *data)
{
    struct shared_buffers *p = lender;
    size_t n = (size_t)(data - p->memory) / CONN_BUFFER_BYTES;
    xassert(n < CONN_BUFFERS && p->free < CONN_BUFFERS);
    /* Replies have outgrown the buffer while requests run. Another connection may borrow it before
     * the record is updated. */
    if (conn_mark.out && conn_mark.out->data == data)
        atomic_store_explicit(&conn_mark.conn->out, 0, memory_order_release);
    p->free_list[p->free++] = (uint16_t)n;
}

void
shared_buffers_begin(struct shared_buffers *p, char *memory, const bool taken[CONN_BUFFERS])
{
    lender = p;
    buf_set_lender(return_buffer);
    p->memory = memory;
    for (unsigned n = CONN_BUFFERS; memory && n-- > 0;)
        if (!taken[n])
            p->free_list[p->free++] = (uint16_t)n;
    memset(p->touched, true, sizeof p->touched); /* a predecessor may have used it */
}

bool
shared_buffers_lend(struct shared_buffers *p, struct buf *b)
{
    if (p->free == 0)
        return false;
    unsigned n = p->free_list[--p->free];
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
release_memory(struct shared_buffers *p, unsigned n)
{
    if (!p->touched[n])
        return false;
    madvise(p->memory + (size_t)n * CONN_BUFFER_BYTES, CONN_BUFFER_BYTES, MADV_REMOVE);
    p->touched[n] = false;
    return true;
}

void
shared_buffers_trim(struct shared_buffers *p)
{
    unsigned trimmed = 0;
    for (unsigned i = 0; i + KEPT < p->unused && trimmed < TRIMMED; i++)
        trimmed += release_memory(p, p->free_list[i]);
    p->unused = p->free;
}

void
shared_buffers_free(struct shared_buffers *p)
{
    for (unsigned i = 0; i < p->free; i++)
        release_memory(p, p->free_list[i]);
}

bool
shared_buffers_find(
    struct shared_buffers *p, uint64_t word, uint32_t from, uint32_t to, struct buf *b)
{
    unsigned n = shared_buffers_number(word);
    uint32_t first = (uint32_t)word, at = from - first, end = to - first;
    if (!p->memory || n == CONN_BUFFERS || at > end || end > ROOM)
        return false;
    *b = (struct buf){.data = buffer_at(p, n), .off = at, .len = end, .cap = ROOM, .lent = true};
    return true;
}
