/* large.c - private memory whose pages are huge (see large.h).
 *
 * The C library maps a large piece for itself; the kernel is asked to use huge pages for it before it is touched, and a realloc that moves the
 * mapping keeps what was asked. The advice is for the whole mapping, the library's header included: advice for a part
 * would split it, mremap refuses a range of several mappings, and realloc would copy all bytes instead.
 */
#include "lib/base/large.h"

#include <malloc.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define LARGE (4u << 20)
#define HUGE_PAGE ((size_t)2 << 20)
#define LIBRARY_BYTES 64u    /* what the C library adds to a piece is less */
#define BEYOND_HEAP (256u << 20)
#define MOVE_STEP (1u << 20) /* takes some 0.2 ms */

static _Thread_local struct {
    void (*rest)(void *arg); /* NULL: nothing is deferred */
    void *arg;
    void *first; /* of the pieces to be freed; each begins with the address of the next */
} deferred;

/* The kernel aligns a mapping of whole huge pages, and mremap then need not split them. */
static size_t
in_whole_pages(size_t n)
{
    if (n < LARGE || n > SIZE_MAX / 2)
        return n;
    return (n + LIBRARY_BYTES + HUGE_PAGE - 1) / HUGE_PAGE * HUGE_PAGE - LIBRARY_BYTES;
}

/* Moves a small piece into a mapping of its own, where it can grow without a copy. The library would
 * use free room in its heap first, and copy all bytes when the piece has outgrown that. So it is
 * asked for more than its heap has, and then for less: a mapped piece stays mapped. */
static void *
map(void *p, size_t n)
{
    void *mapped = malloc(in_whole_pages(BEYOND_HEAP));
    void *more = mapped ? realloc(mapped, n) : NULL;
    if (!more) {
        free(mapped);
        return realloc(p, n);
    }
    if (p)
        memcpy(more, p, malloc_usable_size(p));
    free(p);
    return more;
}

void *
large_realloc(void *p, size_t n)
{
    bool maps = deferred.rest && n >= LARGE && malloc_usable_size(p) < LARGE;
    char *more = maps ? map(p, in_whole_pages(n)) : realloc(p, in_whole_pages(n));
    if (more && n >= LARGE) {
        size_t before = (uintptr_t)more % (uintptr_t)sysconf(_SC_PAGESIZE);
        void *first = (void *)((uintptr_t)more - before);
        madvise(first, before + malloc_usable_size(more), MADV_HUGEPAGE); /* refused: it is slower */
    }
    return more;
}

void
large_free(void *p)
{
    if (!deferred.rest || malloc_usable_size(p) < LARGE) {
        free(p);
        return;
    }
    *(void **)p = deferred.first;
    deferred.first = p;
}

void
large_move_up(char *to, const char *from, size_t n)
{
    while (deferred.rest && n > MOVE_STEP) {
        n -= MOVE_STEP;
        memmove(to + n, from + n, MOVE_STEP);
        deferred.rest(deferred.arg);
    }
    memmove(to, from, n);
}

void
large_defer(void (*rest)(void *arg), void *arg)
{
    deferred.rest = rest;
    deferred.arg = arg;
}

void
large_free_deferred(void)
{
    while (deferred.first) {
        void *p = deferred.first;
        deferred.first = *(void **)p;
        free(p);
    }
}

void
large_defer_end(void)
{
    deferred.rest = NULL;
    large_free_deferred();
}
