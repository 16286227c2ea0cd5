/* buf.c - the growable byte buffer (see buf.h). Grows by doubling; a failure is kept until buf_clear. */
#include "lib/base/buf.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/buf_limit.h"
#include "lib/base/large.h"
#include "lib/base/print.h"
#include "lib/base/xassert.h"

#define FIRST_CAP 256u
#define LIMITED_CAP (4u << 20)

static void (*take_back)(char *data);
static struct {
    char *(*take)(void *arg, size_t cap, size_t *has);
    void *arg;
} spares;
static _Thread_local struct {
    buf_limit_fn *allow;
    void *arg;
} limit;

void
buf_set_lender(void (*back)(char *data))
{
    take_back = back;
}

void
buf_set_spares(char *(*take)(void *arg, size_t cap, size_t *has), void *arg)
{
    spares.take = take;
    spares.arg = arg;
}

void
buf_set_limit(buf_limit_fn *allow, void *arg)
{
    limit.allow = allow;
    limit.arg = arg;
}

void
buf_init(struct buf *b)
{
    memset(b, 0, sizeof *b);
}

void
buf_destroy(struct buf *b)
{
    if (b->lent)
        take_back(b->data);
    else
        large_free(b->data);
    buf_init(b);
}

/* Moves the bytes out of lent memory, and raises *cap if they get more. NULL: there is no memory, and
 * they stay there. */
static char *
move_out(struct buf *b, size_t *cap)
{
    size_t has = 0;
    char *own = spares.take ? spares.take(spares.arg, *cap, &has) : NULL;
    if (own)
        *cap = has;
    else if (!(own = large_realloc(NULL, *cap)))
        return NULL;
    memcpy(own, b->data, b->len);
    take_back(b->data);
    b->lent = false;
    return own;
}

void
buf_clear(struct buf *b, size_t keep_cap)
{
    b->off = b->len = 0;
    b->failed = false;
    if (b->cap > keep_cap)
        buf_destroy(b);
}

/* Not inlined, so that buf_reserve saves no registers when there is room. */
__attribute__((noinline)) static bool
grow(struct buf *b, size_t n)
{
    size_t cap = b->cap ? b->cap : FIRST_CAP;
    while (cap - b->len < n && cap <= SIZE_MAX / 2)
        cap *= 2;
    char *more = NULL;
    if (limit.allow && cap >= LIMITED_CAP && cap - b->len >= n)
        cap = limit.allow(limit.arg, b->len, b->len + n, cap);
    if (cap > 0 && cap - b->len >= n)
        more = b->lent ? move_out(b, &cap) : large_realloc(b->data, cap);
    if (!more) {
        b->failed = true;
        return false;
    }
    b->data = more;
    b->cap = cap;
    return true;
}

bool
buf_reserve(struct buf *b, size_t n)
{
    return !b->failed && (n <= b->cap - b->len || grow(b, n));
}

void
buf_append(struct buf *b, const void *bytes, size_t n)
{
    if (n == 0 || !buf_reserve(b, n))
        return;
    memcpy(b->data + b->len, bytes, n);
    b->len += n;
}

void
buf_append_str(struct buf *b, const char *s)
{
    buf_append(b, s, strlen(s));
}

void
buf_vprintf(struct buf *b, const char *format, va_list ap)
{
    va_list again;
    va_copy(again, ap);
    size_t room = b->cap - b->len;
    int n = print_to(room > 0 ? b->data + b->len : NULL, room, format, again);
    va_end(again);
    xassert(n >= 0);
    if (!buf_reserve(b, (size_t)n + 1))
        return;
    if ((size_t)n >= room) /* it was cut */
        print_to(b->data + b->len, (size_t)n + 1, format, ap);
    b->len += (size_t)n;
}

void
buf_printf(struct buf *b, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    buf_vprintf(b, format, ap);
    va_end(ap);
}

void
buf_consume(struct buf *b, size_t n)
{
    xassert(n <= buf_pending(b));
    b->off += n;
    if (b->off == b->len)
        b->off = b->len = 0;
}

void
buf_compact(struct buf *b)
{
    size_t n = buf_pending(b);
    if (b->off == 0 || b->off < n)
        return;
    memmove(b->data, b->data + b->off, n);
    b->off = 0;
    b->len = n;
}

void
buf_truncate(struct buf *b, size_t len)
{
    xassert(len >= b->off && len <= b->len);
    b->len = len;
}
