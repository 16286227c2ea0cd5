/* suspect_shards.h - checks the shards that are suspect (shm/shm_damage.h), and switches damaged
 * ones off.
 *
 * The check needs the shard's lock, and a crash is mostly a bug, not damage. So after a crash the
 * check releases the lock five thousand times a second, and gives up when another process writes.
 * It keeps the lock only if there is evidence, or after crashes have caused SUSPECT_SHARDS_TRIES
 * such failed tries.
 *
 * Process: housekeeper. Locks: one shard's, to read. Crash: the shard stays suspect.
 */
#ifndef KVSTASH_HOUSEKEEPER_SUSPECT_SHARDS_H
#define KVSTASH_HOUSEKEEPER_SUSPECT_SHARDS_H

#include "shm/tx/shm_tx.h"

#define SUSPECT_SHARDS_TRIES 7

struct suspect_shards {
    uint8_t tries[SHM_SHARDS_MAX]; /* checks of the shard that writers have ended, in a row */
};

/* Checks at most one shard. *s is zeros at first. True: call it again soon. */
bool suspect_shards_turn(struct suspect_shards *s, struct shm_tx *tx);

#endif
