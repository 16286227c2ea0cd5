/* shm_bare.h - records which shards a loader's bare transactions may use.
 *
 * A bare transaction takes no lock and moves no sequence, so no other process can notice its
 * changes. Loaders therefore divide the shards, and none reads a block of another one's shard.
 * Checking builds assert that wherever a transaction enters a shard, or a look-ahead begins.
 *
 * Process: loaders; the state is the process's, which owns all shards at first. Locks: none.
 */
#ifndef KVSTASH_SHM_BARE_H
#define KVSTASH_SHM_BARE_H

#include <stdbool.h>
#include <stdint.h>

/* From now on the process owns a shard if `parts` has the bit `shard % of`; `of` is 1 to 32. */
void shm_bare_own(uint32_t parts, unsigned of);
bool shm_bare_owns(unsigned shard);

#endif
