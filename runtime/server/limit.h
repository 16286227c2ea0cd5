/* limit.h - computes the memory limit at which the server evicts keys or refuses writes.
 *
 * It is maxmemory, or less if the region cannot hold that much. A region that clients fill to its
 * headroom (shm/alloc/shm_headroom.h) has no room for EXPIRE or for a snapshot's old versions. It also
 * counts spans, so after each load clients would fill the gaps again, and the data would grow.
 *
 * The region's limit counts only what lies in the region. maxmemory also counts clients' buffers.
 *
 * Process: all. Locks: none; a change of maxmemory or of the region's size counts at once.
 */
#ifndef KVSTASH_SERVER_LIMIT_H
#define KVSTASH_SERVER_LIMIT_H

#include "runtime/server/control.h"
#include "runtime/server/engine.h"

/* The limit in bytes, never 0, for these parameters and a region that is to have `extents` extents.
 * With `auto-maxmemory no` the region's own limit is its whole size, which the data never reach. */
uint64_t limit_for(const struct config_sh *c, const struct shm_region *r, uint64_t extents);
/* The same without regard to maxmemory. */
uint64_t limit_of_region(const struct config_sh *c, const struct shm_region *r, uint64_t extents);
/* The limit that is in force. Compare usage_counted with it. */
uint64_t limit_bytes(const struct engine *e);
/* Does the region's size set that limit, and not maxmemory? */
bool limit_is_from_region(const struct engine *e);
/* Returns how many of these bytes of clients' buffers count against the limit: those that do not
 * fit between the limit and maxmemory. */
uint64_t limit_counted_buffers(const struct engine *e, uint64_t bytes);
/* False: the limit cannot be reached, because the region has committed less memory than that. It
 * reads no shard's counts. */
bool limit_may_be_reached(const struct engine *e);

#endif
