/* type_field.c - see type_field.h.
 *
 * Process: workers, loaders. Locks: the shard's. Crash: class T. Fails: tx->want.
 */
#include "runtime/value/type_field.h"

#include "shm/alloc/shm_alloc.h"

shm_off
type_field_new_until(struct shm_tx *tx, unsigned shard, const char *name, size_t len,
    const struct string_plan *value, int64_t expiry_ms)
{
    struct shm_blob_sh blob;
    uint64_t birth = atomic_load_explicit(
        &tx->region->header->snapshot_epoch, memory_order_relaxed);
    bool is_long = len > SHM_KEY_INLINE_MAX;
    size_t klen = type_string_key_part(len);
    if (is_long && !shm_blob_create(tx, shard, &blob, name, len))
        return 0;
    shm_off off = shm_alloc_member(
        tx, shard, shm_entry_size_for(klen, value->vlen, expiry_ms >= 0));
    if (!off)
        return 0;
    char *to = shm_entry_build(shm_at(tx->region, off), SHM_TYPE_FIELD, value->encoding,
        is_long ? SHM_ENTRY_KEYBLOB : 0, (uint32_t)birth, is_long ? (const char *)&blob : name,
        klen, value->vlen, expiry_ms);
    return type_string_plan_write(tx, shard, value, to) ? off : 0;
}
