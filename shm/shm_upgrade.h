/* shm_upgrade.h - converts a region of an older core version to this version, in place.
 *
 *   core 9  -> 10   a common shard with trees of its own after the keys' shards, and in each of these a tree of function
 *                   libraries; a control page of another size.
 *                   Keys, values, journals and log rings are as they were.
 *   core 10 -> 11  only the control page gets another place, which shm_page.h does.
 *   core 13 -> 14  nothing is converted, and the old layouts stay valid. The number allows new
 *                  ones: mixed spans, tiny blocks, integers in
 *                  packed hashes, uniform or wide leaves of lists, leaves of sets, and packed
 *                  sorted sets of more than 4,000 bytes.
 *   core 14 -> 15  likewise: compressed strings and their dictionaries. Only a server with
 *                  cold-compression takes this step.
 *   core 15 -> 16  likewise: sets whose members expire. The first such set takes this step, also
 *                  from an earlier number.
 *   core 16 -> 17  likewise: arrays.
 *
 * The parts that have grown get new places after the file's old end, so no referenced data move,
 * and the time does not depend on the data:
 *
 *   | header | (shards) | (dbroots) | locks ... (shared) ... | extents ... |  new header | shards | dbroots | shared |
 *
 * Source: git's history of shm_layout.h; the released core is that of commit 824b2bb.
 *
 * Process: master, at a start. Locks: it is alone, and all journals are finished
 * (region_open_attach). Crash: until the new header is whole and one store says so, the region is
 * the old version's; from then on the next start copies that header again. Fails: returns the
 * reason, and leaves the region unchanged.
 */
#ifndef KVSTASH_SHM_SHM_UPGRADE_H
#define KVSTASH_SHM_SHM_UPGRADE_H

#include "shm/shm_region.h"

/* Fills the new control page, which is zeroed, from the old one. Changes nothing else. */
typedef void shm_upgrade_fn(const void *old, void *new, uint32_t core_version);

bool shm_upgrade(
    struct shm_region *r, uint64_t shared_bytes, shm_upgrade_fn *fill, struct shm_error *e);
/* The last step of a start's conversion: allows the layouts of SHM_CORE_VERSION, by one store. */
void shm_upgrade_make_final(struct shm_region *r);
/* Allows the layouts of SHM_CORE_COLD, by one store; the server may be running. */
void shm_upgrade_allow_cold(struct shm_region *r);
/* May these layouts be written? Needs no lock; once true, it stays true. */
static inline bool
shm_upgrade_allows_cold(const struct shm_region *r)
{
    return __atomic_load_n(&r->header->core_version, __ATOMIC_RELAXED) >= SHM_CORE_COLD;
}
/* Allows the layouts of SHM_CORE_TIMED_SETS and all earlier ones, before the first such set is
 * written. Any process may call it, without a lock; an undo does not take it back. */
void shm_upgrade_allow_timed_sets(struct shm_region *r);
/* The same for SHM_CORE_ARRAYS. */
void shm_upgrade_allow_arrays(struct shm_region *r);
/* Installs the new header of a conversion that crashed after completing it. An attach calls this
 * before it checks the header. */
void shm_upgrade_finish(int fd, struct shm_header_sh *h, uint64_t file_bytes);
/* Sets the offsets of the parts that have grown since the region was created; returns where they
 * end. */
uint64_t shm_upgrade_place(struct shm_header_sh *h, uint64_t shared_bytes);

#endif
