/* shm_back.c - see shm_back.h. */
#include "shm/alloc/shm_back.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define PAGE 4096u

#ifndef MADV_COLLAPSE
#define MADV_COLLAPSE 25
#endif

bool
shm_back(const struct shm_region *r, const void *p, size_t n)
{
    shm_off from = shm_off_of(r, p) / PAGE * PAGE, to = shm_off_of(r, p) + n;
    return fallocate(r->fd, FALLOC_FL_KEEP_SIZE, (off_t)from, (off_t)(to - from)) == 0;
}

/* The file system reports which pages were written (lseek(2)). One that cannot reports all
 * pages. */
void
shm_back_clear(const struct shm_region *r, void *p, size_t n)
{
    off_t at = (off_t)shm_off_of(r, p), end = at + (off_t)n;
    for (off_t hole; at < end; at = hole) {
        at = lseek(r->fd, at, SEEK_DATA);
        if (at < 0 || at >= end)
            return;
        hole = lseek(r->fd, at, SEEK_HOLE);
        hole = hole < at || hole > end ? end : hole;
        memset(r->base + at, 0, (size_t)(hole - at));
    }
}

void
shm_back_later(const struct shm_region *r, const void *p, size_t n)
{
    shm_off from = (shm_off_of(r, p) + PAGE - 1) / PAGE * PAGE;
    shm_off to = (shm_off_of(r, p) + n) / PAGE * PAGE;
    if (from < to && r->header->page_kind != SHM_PAGES_HUGETLB) /* if refused, the memory stays */
        fallocate(
            r->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)from, (off_t)(to - from));
}

/* The hole lies beyond the file's end. */
bool
shm_back_can_release(const struct shm_region *r)
{
    const int mode = FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE;
    const off_t end = lseek(r->fd, 0, SEEK_END);
    return end < 0 || fallocate(r->fd, mode, end, PAGE) == 0 || errno != EOPNOTSUPP;
}

void
shm_back_slot_later(const struct shm_region *r, unsigned slot)
{
    char *journal = (char *)shm_region_journal(r, slot);
    shm_back_later(r, journal + PAGE, SHM_JOURNAL_BYTES - PAGE);
    shm_back_later(r, r->mailboxes[slot].bytes, sizeof r->mailboxes[slot].bytes);
}

bool
shm_back_slot(const struct shm_region *r, unsigned slot)
{
    return shm_back(r, shm_region_journal(r, slot), SHM_JOURNAL_BYTES) &&
        shm_back(r, &r->mailboxes[slot], sizeof r->mailboxes[slot]);
}

/* With larger pages, a transparent huge page has 32 or 512 MiB, far more than an extent. */
bool
shm_back_knows_huge(void)
{
    return sysconf(_SC_PAGESIZE) == PAGE && madvise(NULL, 0, MADV_COLLAPSE) == 0;
}

void
shm_back_huge(const struct shm_region *r)
{
    if (r->header->page_kind != SHM_PAGES_THP)
        return;
    const struct shm_header_sh *h = r->header;
    uint64_t words = atomic_load(&h->committed_extents) * SHM_SPANS_PER_EXTENT * sizeof(uint64_t);
    for (uint64_t off = 0; off + SHM_EXTENT_BYTES <= h->off_span_words + words;
         off += SHM_EXTENT_BYTES)
        madvise(r->base + off, SHM_EXTENT_BYTES, MADV_COLLAPSE); /* refused: it stays as it is */
}
