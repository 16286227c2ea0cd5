/* shm_back.h - gives memory on demand to parts of the region's front, which lies before the
 * extents.
 *
 * The front has room for all that a server may ever do: sixteen process slots, 2 MB of lines for
 * MONITOR, words for each span that fits. A server that does little of it should not take the
 * memory. But nobody may touch a hole of the file, not even to read: where the file system is full,
 * that is SIGBUS. So the process that creates the region marks which parts get memory later, and
 * the first process that needs one asks for it.
 *
 * Process: see each. Locks: none; asking twice does no harm. Crash: a part keeps the memory that it
 * got.
 */
#ifndef KVSTASH_SHM_SHM_BACK_H
#define KVSTASH_SHM_SHM_BACK_H

#include "shm/shm_region.h"

/* Backs n bytes at p with memory. They keep their content, which is zeros if they had no memory.
 * False with errno: the file system is full, so nobody may touch them. It takes some
 * microseconds. */
bool shm_back(const struct shm_region *r, const void *p, size_t n);
/* Zeroes n bytes at p. It skips pages that were not written since shm_back_later, so they get no
 * memory: that costs a microsecond. */
void shm_back_clear(const struct shm_region *r, void *p, size_t n);
/* Frees the memory of the whole pages among n bytes at p, which are zeros then. Nobody may be using
 * them. */
void shm_back_later(const struct shm_region *r, const void *p, size_t n);
/* The same for a slot's journal and mailbox, except for the parts that other processes read. The
 * process that takes the slot backs them with shm_back_slot. */
void shm_back_slot_later(const struct shm_region *r, unsigned slot);
bool shm_back_slot(const struct shm_region *r, unsigned slot);
/* Puts the front of a large server into huge pages, as far as it fills any, because every command
 * touches it. The housekeeper calls it. */
void shm_back_huge(const struct shm_region *r);
/* Does the region's file system take memory back? False with errno. Only while nobody extends the file. */
bool shm_back_can_release(const struct shm_region *r);
/* Can this kernel make a transparent huge page of an extent at all? */
bool shm_back_knows_huge(void);

#endif
