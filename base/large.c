/* large.c - private memory whose pages are huge (see large.h).
 *
 * The C library maps a large piece for itself; the kernel is asked to use huge pages for it before it is touched, and a realloc that moves the
 * mapping keeps what was asked. The advice is for the whole mapping, the library's header included: advice for a part
 * would split it, mremap refuses a range of several mappings, and realloc would copy all bytes instead.
 */
#include "base/large.h"

#include <malloc.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#define LARGE (4u << 20)

void *
large_realloc(void *p, size_t n)
{
    char *more = realloc(p, n);
    if (more && n >= LARGE) {
        size_t before = (uintptr_t)more % (uintptr_t)sysconf(_SC_PAGESIZE);
        void *first = (void *)((uintptr_t)more - before);
        madvise(first, before + malloc_usable_size(more), MADV_HUGEPAGE); /* refused: it is slower */
    }
    return more;
}
