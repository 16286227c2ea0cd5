/* type_copy.h - copies entries and large values in their present encoding, without rebuilding them.
 *
 * A member of a large value stands at the same place in its index whatever the value's key and shard. So a copy gets the index as it
 * is, segment by segment, and nothing is looked up, hashed or compared: that takes a fraction of the time in which the members would be
 * added one by one, and as much memory as the original.
 *
 * Process: workers, persister. Locks: the shards' of both. Crash: class T. Fails: tx->want.
 */
#ifndef KVSTASH_TYPES_TYPE_COPY_H
#define KVSTASH_TYPES_TYPE_COPY_H

#include "runtime/value/type_row.h"

/* Copies the entry into a new block, with its own copy of the key, and its value part byte for
 * byte. NULL: tx->want. */
struct shm_entry_sh *type_copy_shell(
    struct shm_tx *tx, unsigned shard, const struct shm_entry_sh *e);
/* Copies what the value part of such a copy refers to, so that the copy owns it. Not for values
 * with a root block. */
bool type_copy_own_value(
    struct shm_tx *tx, unsigned shard, const struct shm_entry_sh *e, struct shm_entry_sh *copy);
/* Gives a copy that has just got its entry the original's earliest expiry of members. */
bool type_copy_due(struct type_at *to, const struct shm_entry_sh *from);
/* Gives a key without a value a copy of a large one that has members, in the same encoding. */
bool type_copy_members(struct type_at *to, const struct shm_entry_sh *from);

#endif
