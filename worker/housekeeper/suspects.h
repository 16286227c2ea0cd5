/* suspects.h - checks the shards that are suspect (shm/shm_damage.h), and switches damaged ones off.
 *
 * The check holds the shard's lock. So after a single crash only a small shard is checked, which
 * takes less time than the crash did. A large one is checked when there is evidence; until then,
 * each snapshot checks what it takes from it. After a check that it has passed, crashes are no
 * evidence for a while: a client may repeat a command that crashes workers on sound data.
 *
 * Process: housekeeper. Locks: one shard's, to read. Crash: the shard stays suspect.
 */
#ifndef KVSTASH_HOUSEKEEPER_SUSPECTS_H
#define KVSTASH_HOUSEKEEPER_SUSPECTS_H

#include "shm/tx/shm_tx.h"

/* Checks at most one shard. True: call it again soon. */
bool suspects_turn(struct shm_tx *tx);

#endif
