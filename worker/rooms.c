/* rooms.c - a stack of buffers (see rooms.h). What lies at its bottom for a while is more than is needed. */
#include "worker/rooms.h"

#include <string.h>

#include "lib/base/xassert.h"

/* Of all together: the requests that 50 clients have on their way with values of a megabyte. Memory that went back to the system meanwhile has to
 * be paged in again, which can take five times as long as the request. */
#define KEPT_BYTES (128u << 20)
#define SPARE_TIMES                                                                                \
    16u /* what is needed: a steady client would keep a larger room from being freed */

static struct buf
pop(struct rooms *r)
{
    const struct buf b = r->room[--r->n];
    r->bytes -= b.cap;
    r->unused = r->n < r->unused ? r->n : r->unused;
    return b;
}

/* A room that does not fit is freed, because the new memory will come back in its place. So there are
 * never more rooms than buffers that were in use at one time. */
static char *
take_spare(void *arg, size_t cap, size_t *has)
{
    struct rooms *r = arg;
    if (r->n == 0)
        return NULL;
    struct buf b = pop(r);
    if (b.cap < cap || b.cap / SPARE_TIMES > cap)
        buf_destroy(&b);
    *has = b.cap;
    return b.data;
}

void
rooms_begin(struct rooms *r, struct shared_buffers *pieces)
{
    r->pieces = pieces;
    buf_set_spares(take_spare, r);
}

void
rooms_take(struct rooms *r, struct buf *b)
{
    xassert(b->cap == 0);
    if ((r->pieces && shared_buffers_lend(r->pieces, b)) || r->n == 0)
        return;
    *b = pop(r);
}

void
rooms_give(struct rooms *r, struct buf *b)
{
    xassert(buf_pending(b) == 0);
    if (b->lent) {
        buf_destroy(b);
        return;
    }
    buf_clear(b, r->n < ROOMS_MAX && r->bytes + b->cap <= KEPT_BYTES - r->less ? b->cap : 0);
    if (b->cap == 0)
        return;
    r->room[r->n++] = *b;
    r->bytes += b->cap;
    buf_init(b);
}

void
rooms_limit(struct rooms *r, size_t bytes)
{
    r->less = bytes < KEPT_BYTES ? KEPT_BYTES - bytes : 0;
    while (r->bytes > KEPT_BYTES - r->less) {
        struct buf b = pop(r);
        buf_destroy(&b);
    }
}

void
rooms_free(struct rooms *r)
{
    r->unused = r->n;
    rooms_trim(r);
    if (r->pieces)
        shared_buffers_free(r->pieces);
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
