/* salvage.h - renders the keys of a damaged region that can still be read, for region_save.h.
 *
 * It changes no key and takes no memory of the region. The region may count as damaged only because
 * of a bug in the walk or in the check, so this module uses no walk, and of the check only
 * references and counts. If a value fails the check of its type, the reader of RDB files decides.
 * Each value is rendered whole, in private memory.
 *
 * Process: a child that is alone with a recovered region; salvage_begin takes over its crash
 * handlers. Locks: none. Fails: a key that cannot be read is left out.
 */
#ifndef KVSTASH_PERSIST_SALVAGE_H
#define KVSTASH_PERSIST_SALVAGE_H

#include "persist/rdb_write.h"

/* Call it first. It fills in what a file's header needs of `cut`, which has zeros before. */
void salvage_begin(struct shm_region *r, struct shm_cut *cut);
/* Appends the definitions of search indexes to the empty buffer, or nothing if they are damaged. */
void salvage_indexes(const struct shm_region *r, struct buf *out);
/* Renders each readable key into w, and calls `rendered` after each. False: that returned false,
 * which stops the work; errno is as it left it. */
bool salvage_keys(
    struct shm_region *r, struct rdb_write *w, bool (*rendered)(void *arg), void *arg);
/* After salvage_keys has rendered as many keys as the region counts: are their values right, as far
 * as the structures can tell? */
bool salvage_is_faithful(struct shm_region *r);

#endif
