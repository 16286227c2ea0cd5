/* salvage.h - renders the keys of a damaged region that are still sound, for region_save.h.
 *
 * It changes no key and takes no memory of the region. A key counts as sound if the region check
 * finds no fault in it or in its value, and if rendering it does not crash. Each value is rendered
 * whole, in private memory.
 *
 * Process: a child that is alone with a recovered region; salvage_begin takes over its handlers of
 * crashes. Locks: none. Fails: a key that cannot be read is left out.
 */
#ifndef KVSTASH_PERSIST_SALVAGE_H
#define KVSTASH_PERSIST_SALVAGE_H

#include "persist/rdb_write.h"

/* Call it first. It fills in what a file's header needs of `cut`, which has zeros before. */
void salvage_begin(struct shm_region *r, struct shm_cut *cut);
/* Appends the definitions of search indexes to the empty buffer, or nothing if they are damaged. */
void salvage_indexes(const struct shm_region *r, struct buf *out);
/* Renders each sound key into w, and then calls `rendered`. False: that returned false, which
 * ends it; errno is what it left. */
bool salvage_keys(
    struct shm_region *r, struct rdb_write *w, bool (*rendered)(void *arg), void *arg);

#endif
