/* change_value.h - the value of an expired key, as fields of its entry in a change stream.
 *
 *     string           value BYTES
 *     JSON document    value TEXT
 *     hash             field:NAME VALUE, for each field
 *
 * Other types, and values above CHANGE_VALUE_MAX, give no fields: the copy is made under a lock.
 * Nor does a compressed value that is damaged.
 *
 * Process: workers, housekeeper. Locks: needs the key's shard. Fails: the buffer's flag.
 */
#ifndef KVSTASH_COMMAND_CHANGE_VALUE_H
#define KVSTASH_COMMAND_CHANGE_VALUE_H

#include "runtime/exec/keyspace.h"

#define CHANGE_VALUE_MAX (64u << 10) /* bytes; of a hash, its names and values together */

/* Fills the empty buffer with words of change_events_add_word. The key must have an entry. */
void change_value_copy(struct shm_region *r, const struct key_ref *key, struct buf *detail);

#endif
