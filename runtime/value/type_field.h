/* type_field.h - builds the entries (SHM_TYPE_FIELD) of a large value's members: a hash's fields, a
 * set's and a sorted set's members. The key is the field or member, the value a string, empty for a
 * set.
 */
#ifndef KVSTASH_TYPES_TYPE_FIELD_H
#define KVSTASH_TYPES_TYPE_FIELD_H

#include "runtime/value/type_string.h"

/* Builds an entry that is in no index yet, and expires at expiry_ms, or never (-1). 0: tx->want. */
shm_off type_field_new_until(struct shm_tx *tx, unsigned shard, const char *name, size_t len,
    const struct string_plan *value, int64_t expiry_ms);
static inline shm_off
type_field_new(struct shm_tx *tx, unsigned shard, const char *name, size_t len,
    const struct string_plan *value)
{
    return type_field_new_until(tx, shard, name, len, value, -1);
}

#endif
