/* type_run.h - stores a run of elements (type_elements.h) inside a key's entry: the small form of
 * lists, sets and sorted sets.
 *
 *   value part:  u32 count | elements
 *
 * The type decides whether it counts elements or pairs. A value that would exceed type_run_limit
 * gets its large form instead.
 *
 * Locks: the shard's; reading works on a private copy of the entry as well. Changes run in a
 * transaction. Fails: false with tx->want.
 */
#ifndef KVSTASH_TYPES_TYPE_RUN_H
#define KVSTASH_TYPES_TYPE_RUN_H

#include "runtime/value/type_elements.h"
#include "runtime/value/type_row.h"

#define TYPE_RUN_HEAD sizeof(uint32_t)

static inline uint32_t
type_run_count(const struct shm_entry_sh *e)
{
    uint32_t count;
    memcpy(&count, shm_entry_value(e), sizeof count);
    return count;
}
static inline uint8_t *
type_run_bytes(const struct shm_entry_sh *e)
{
    return (uint8_t *)shm_entry_value(e) + TYPE_RUN_HEAD;
}
static inline size_t
type_run_used(const struct shm_entry_sh *e)
{
    return shm_entry_vlen(e) - TYPE_RUN_HEAD;
}

/* The most bytes that the value's run may have. A sorted set may fill the largest block, because
 * its large form takes nearly twice as much; so its run may not fit under a longer key. */
size_t type_run_limit(const struct type_at *v);

/* Replaces `old` bytes at `at` by n elements, and sets the run's count to `count`. There may be no
 * entry yet (at and old 0). The elements' strings must not lie in the run. */
bool type_run_edit(struct type_at *v, unsigned encoding, uint32_t count, size_t at, size_t old,
    const struct type_element *e, unsigned n);

/* Makes the entry of a new value from a whole run, without spare room. */
bool type_run_create(struct type_at *v, unsigned encoding, uint32_t count, const struct buf *run);

/* For the region's check: the run must have whole, canonical elements, `each` for every one
 * counted. Returns what is wrong, or NULL. */
const char *type_run_check(const struct shm_entry_sh *e, unsigned each);

/* Announces a string that the command will add after its first element, so that the next new entry
 * gets room for it. Else the value would take a block of each smaller size, until the commit. */
void type_run_expect(struct type_at *v, const char *bytes, size_t n);

#endif
