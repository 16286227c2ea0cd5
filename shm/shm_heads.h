/* shm_heads.h - checks that a shard's roots and list heads refer to blocks of the right kind.
 *
 * All that a shard has is reached from a few words: the roots of its trees, its lists of spans with
 * room, of things to be freed and of keeps. Recovery looks at the blocks that these words name, and
 * no further: it switches a shard off if one of them is something else. shm_check.h walks over
 * everything.
 *
 * Process: any. Locks: the shard's. Crash: reads only.
 */
#ifndef KVSTASH_SHM_HEADS_H
#define KVSTASH_SHM_HEADS_H

#include "shm/shm_region.h"

/* Takes bounded time. False: something is wrong. */
bool shm_heads_check(const struct shm_region *r, unsigned shard);

#endif
