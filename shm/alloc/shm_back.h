/* shm_back.h - parts of the region's front that have no memory until somebody needs them.
 *
 * The front has room for all that a server may ever do: sixteen process slots, 2 MB of lines for MONITOR,
 * words for each span that fits. A server that does little of it should not take the memory. But nobody
 * may touch a hole of the file, not even to read: where the file system is full, that is SIGBUS. So who
 * creates the region says which parts come later, and who is the first to need one asks for it.
 *
 * Process: see each. Locks: none; asking twice does no harm. Crash: a part that got its memory has it.
 */
#ifndef KVSTASH_SHM_SHM_BACK_H
#define KVSTASH_SHM_SHM_BACK_H

#include "shm/shm_region.h"

/* Memory for n bytes at p, which keep what they have: zeros, if they had no memory. False, and errno: the file
 * system has none, so they may not be touched. Some microseconds. */
bool shm_back(const struct shm_region *r, const void *p, size_t n);
/* Makes zeros of n bytes at p. What nobody has written since it came later stays as it is, and without memory if
 * it has none: that costs a microsecond. */
void shm_back_clear(const struct shm_region *r, void *p, size_t n);
/* Whole pages among n bytes at p come later: they lose their memory, and are zeros then. Nobody may be using them. */
void shm_back_later(const struct shm_region *r, const void *p, size_t n);
/* The same for what is a slot's own, but for what others look at; and its memory, for who takes the slot. */
void shm_back_slot_later(const struct shm_region *r, unsigned slot);
bool shm_back_slot(const struct shm_region *r, unsigned slot);
/* A large server has the whole front in huge pages, as far as they fill any: every command touches it. Housekeeper. */
void shm_back_huge(const struct shm_region *r);
/* Does the region's file system take memory back? False with errno. Only while nobody extends the file. */
bool shm_back_can_release(const struct shm_region *r);
/* Can this kernel make a transparent huge page of an extent at all? */
bool shm_back_knows_huge(void);

#endif
