/* shm_page.c - see shm_page.h. */
#include "shm/shm_page.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "shm/shm_crash.h"

static uint64_t
extents_up(uint64_t n)
{
    return (n + SHM_EXTENT_BYTES - 1) & ~(SHM_EXTENT_BYTES - 1ull);
}

static struct shm_page_place_sh
first_place(const struct shm_header_sh *h)
{
    return (struct shm_page_place_sh){.off = h->off_shared, .bytes = h->shared_bytes};
}

static uint64_t
page_now(const struct shm_header_sh *h)
{
    return h->core_version < SHM_CORE_PAGES ? 0 : atomic_load(&h->page_now);
}

struct shm_page_place_sh
shm_page_place(const struct shm_header_sh *h)
{
    uint64_t now = page_now(h);
    return now == 0 ? first_place(h) : h->page[now % 2];
}

uint64_t
shm_page_end(const struct shm_header_sh *h)
{
    struct shm_page_place_sh page = shm_page_place(h);
    return page.off < h->bytes ? h->bytes : extents_up(page.off + page.bytes);
}

/* Chooses the first page's place, or one after the data, that does not overlap the present page. */
static struct shm_page_place_sh
choose_page_place(const struct shm_header_sh *h, uint64_t bytes)
{
    struct shm_page_place_sh now = shm_page_place(h), first = first_place(h);
    struct shm_page_place_sh behind = {.off = h->bytes, .bytes = bytes};
    if (now.off != first.off && bytes <= first.bytes)
        return (struct shm_page_place_sh){.off = first.off, .bytes = bytes};
    if (now.off >= h->bytes && now.off < h->bytes + bytes)
        behind.off = extents_up(now.off + now.bytes);
    return behind;
}

/* Gives the place zeroed memory, and maps it. */
static bool
prepare_page_place(struct shm_region *r, const struct shm_page_place_sh *place, struct shm_error *e)
{
    uint64_t end = place->off < r->header->bytes ? r->bytes : extents_up(place->off + place->bytes);
    end = end < r->bytes ? r->bytes : end;
    /* Discard what a crashed renewal has written. A hole zeroes it without touching each page. */
    bool clean = r->header->page_kind != SHM_PAGES_HUGETLB &&
        fallocate(r->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)place->off,
            (off_t)place->bytes) == 0;
    if ((end > r->bytes && ftruncate(r->fd, (off_t)end) != 0) ||
        fallocate(r->fd, 0, (off_t)place->off, (off_t)place->bytes) != 0) {
        int why = errno;
        snprintf(e->text, sizeof e->text,
            "the region %s was served by another version and needs %lu MB more to be served by "
            "this one: %s; free space in its file system, or start the other version and let it "
            "save",
            r->path, (unsigned long)(place->bytes >> 20) + 1, strerror(why));
        int back = ftruncate(r->fd, (off_t)r->bytes); /* a longer file does no harm */
        (void)back;
        return false;
    }
    if (end > r->bytes) {
        munmap(r->base, r->bytes);
        r->base = NULL;
        r->bytes = end;
        if (!shm_region_map(r, e))
            return false;
        shm_region_bind(r);
    }
    if (!clean)
        memset(r->base + place->off, 0, place->bytes);
    return true;
}

bool
shm_page_renew(struct shm_region *r, uint64_t bytes, shm_page_fill_fn *fill, struct shm_error *e)
{
    struct shm_page_place_sh old = shm_page_place(r->header),
                             new = choose_page_place(r->header, bytes);
    SHM_POINT();
    if (!prepare_page_place(r, &new, e))
        return false;
    struct shm_header_sh *h = r->header;
    uint64_t now = page_now(h);
    fill(r->base + old.off, r->base + new.off, h->core_version);
    SHM_POINT();
    h->page[(now + 1) % 2] = new;
    SHM_POINT();
    atomic_store(&h->page_now, now + 1);
    SHM_POINT();
    /* a region of an older version has the new page from here on */
    if (h->core_version < SHM_CORE_CONVERTED)
        __atomic_store_n(&h->core_version, SHM_CORE_CONVERTED, __ATOMIC_SEQ_CST);
    SHM_POINT();
    fallocate(r->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)old.off, (off_t)old.bytes);
    shm_region_bind(r);
    return true;
}
