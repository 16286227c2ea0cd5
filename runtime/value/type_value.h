/* type_value.h - what is done with any value, whatever its type: by its body, and by its type's row (type_row.h).
 *
 * For TYPE-independent commands (DEL, COPY, RENAME, OBJECT, MEMORY), for freeing, and for the region's check.
 *
 * Locks: the shard's. Changing calls run inside a transaction and return false with tx->want set.
 */
#ifndef KVSTASH_TYPES_TYPE_VALUE_H
#define KVSTASH_TYPES_TYPE_VALUE_H

#include "shm/shm_check.h"
#include "runtime/value/type_row.h"

/* Registers type_value_free with shm_reclaim. Once, before any process forks. */
void type_value_init(void);
/* Frees what the entry's value refers to (a shm_entry_free_fn). */
bool type_value_free(struct shm_tx *tx, unsigned shard, struct shm_entry_sh *e);
/* Does reading the value follow offsets (so that a private copy of the entry is not enough)? */
bool type_value_needs_lock(const struct shm_entry_sh *e);
/* As TYPE says. */
const char *type_value_name(const struct shm_entry_sh *e);
/* As OBJECT ENCODING says. */
const char *type_value_encoding_name(const struct shm_entry_sh *e);
/* Bytes of region memory of key and value with the entry's block; collections by about `samples` elements, 0 = all. */
size_t type_value_memory(const struct shm_region *r, const struct shm_entry_sh *e, size_t samples);
/* Of that, the bytes of the entry's block and of a long key. */
size_t type_value_entry_memory(const struct shm_region *r, const struct shm_entry_sh *e);
/* Gives another key, also of another shard (whose lock is held too), a copy of the whole value in the same encoding.
 * t->at is opened for that key, without a value; t->gathered is freed here. */
bool type_value_copy(struct type_take *t, const struct shm_entry_sh *from, unsigned from_shard);

/* The region's check of one entry (a shm_check_entry_fn). Checks header, lengths and the value's own structure (blocks of packs included), and calls fn for all that the entry
 * refers to, its key's blob too. Returns NULL or what is wrong (a string constant). Follows no offset that it has not
 * checked to lie in the region's extents; `room` is the size of the entry's block. */
const char *type_value_check(const struct shm_region *r, const struct shm_entry_sh *e, size_t room, shm_ref_fn *fn, void *arg);
/* The same without the rules of the value's type. */
const char *type_value_check_references(const struct shm_region *r, const struct shm_entry_sh *e, size_t room, shm_ref_fn *fn, void *arg);

#endif
