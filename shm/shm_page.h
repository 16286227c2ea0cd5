/* shm_page.h - locates the control page in the region, and moves it for another program.
 *
 * The page belongs to the program that serves: another version of it has other members. So a start
 * with another program makes a new page and takes from the old one only what must last
 * (server/control_carryover.h lists it). The data stay where they are. The new page lies after
 * them, or at the first page's place if that is free:
 *
 *   | header ... first page ... extents ... | page of another program |
 *
 * Process: master, at a start. Locks: it is alone, and all journals are finished. Crash: until one
 * store switches pages, the old page counts, and the next start begins again. Fails: returns the
 * reason, and leaves the region unchanged.
 */
#ifndef KVSTASH_SHM_SHM_PAGE_H
#define KVSTASH_SHM_SHM_PAGE_H

#include "shm/shm_region.h"

/* Where the page lies now. */
struct shm_page_place_sh shm_page_place(const struct shm_header_sh *h);
/* The end of the region, and so of its mapping. */
uint64_t shm_page_end(const struct shm_header_sh *h);

/* Fills the new page, which is zeroed, from the old one, which a region of this core version had. */
typedef void shm_page_fill_fn(const void *old, void *new, uint32_t core_version);

/* Gives the region a new page of so many bytes. The region has this program's core version then. */
bool shm_page_renew(
    struct shm_region *r, uint64_t bytes, shm_page_fill_fn *fill, struct shm_error *e);

#endif
