/* rooms.c - a stack of buffers (see rooms.h). What lies at its bottom for a while is more than is needed. */
#include "worker/rooms.h"

#include <string.h>

#include "lib/base/xassert.h"

/* Of all together: the requests that 50 clients have on their way with values of a megabyte. Memory that went back to the system meanwhile has to
 * be paged in again, which can take five times as long as the request. */
#define KEPT_BYTES (128u << 20)

void
rooms_take(struct rooms *r, struct buf *b)
{
    xassert(b->cap == 0);
    if ((r->pieces && pieces_lend(r->pieces, b)) || r->n == 0)
        return;
    *b = r->room[--r->n];
    r->bytes -= b->cap;
    r->unused = r->n < r->unused ? r->n : r->unused;
}

void
rooms_give(struct rooms *r, struct buf *b)
{
    xassert(buf_pending(b) == 0);
    if (b->lent) {
        buf_destroy(b);
        return;
    }
    buf_clear(b, r->n < ROOMS_MAX && r->bytes + b->cap <= KEPT_BYTES ? b->cap : 0);
    if (b->cap == 0)
        return;
    r->room[r->n++] = *b;
    r->bytes += b->cap;
    buf_init(b);
}

void
rooms_trim(struct rooms *r)
{
    for (unsigned i = 0; i < r->unused; i++) {
        r->bytes -= r->room[i].cap;
        buf_destroy(&r->room[i]);
    }
    r->n -= r->unused;
    memmove(r->room, r->room + r->unused, r->n * sizeof r->room[0]);
    r->unused = r->n;
}
