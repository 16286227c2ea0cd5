/* type_dictionary.h - stores the dictionaries of compressed values in the region, and keeps each
 * process's copies.
 *
 * The region has a table of them (struct shm_cold_sh); a record names its dictionary by
 * the number of its place there. New records use the current one. An older one is retired when no
 * key has such a record any more, and is freed when no snapshot runs. zstd works on private copies,
 * which a process makes when it first needs them.
 *
 * Process: all that touch values. Locks: any shard's to read the table; all shards' to change it. A
 * loader needs none, but only one at a time adds a dictionary. Crash: class T. Fails: tx->want.
 */
#ifndef KVSTASH_TYPES_TYPE_DICTIONARY_H
#define KVSTASH_TYPES_TYPE_DICTIONARY_H

#include "lib/format/cold_codec.h"
#include "shm/tx/shm_tx.h"

/* Sets of dictionaries have a bit for each number. */
#define TYPE_DICTIONARY_ALL UINT32_MAX
static inline uint32_t
type_dictionary_bit(unsigned number)
{
    return number >= 1 && number <= SHM_DICTIONARIES ? 1u << number : 0;
}

/* The number of the dictionary for new records, or COLD_NO_DICTIONARY. */
unsigned type_dictionary_current(const struct shm_region *r);
/* An id that distinguishes it from earlier dictionaries with its number; 0: there is none. */
uint64_t type_dictionary_current_id(const struct shm_region *r);
/* The set of those that are not retired. Without a lock, these three results are hints. */
uint32_t type_dictionary_set(const struct shm_region *r);

/* ---- private copies ---- */

/* Brings the private copy of this number up to date. Needs a shard's lock. */
enum cold_unpacked type_dictionary_copy(const struct shm_region *r, unsigned number);
/* Is it up to date? Needs no lock. If so, no dictionary has gone since the process made the copy, so
 * it fits every record with this number that the process has read since. */
bool type_dictionary_is_copied(const struct shm_region *r, unsigned number);
/* The private copy; NULL: there is none. Valid until it is brought up to date or forgotten. */
struct cold_dictionary *type_dictionary_private(unsigned number);
/* Frees the copies that are out of date. Needs no lock. */
void type_dictionary_forget(const struct shm_region *r);

/* ---- changes ---- */

/* Begins a transaction that may add one to this shard, and waits patience_us for each lock. False:
 * no transaction has begun (tx->want). */
bool type_dictionary_begin(struct shm_tx *tx, uint16_t shard, uint32_t patience_us);
/* Stores a dictionary in the shard, and makes it the current one. False: tx->want, or, if that is
 * SHM_WANT_NOTHING, the table is full. */
bool type_dictionary_add(struct shm_tx *tx, unsigned shard, const char *bytes, size_t n);
/* Retires this set of dictionaries, which no key's record uses any more. */
bool type_dictionary_retire(struct shm_tx *tx, uint32_t set);
/* Retires all, if the transaction has removed the last key. */
bool type_dictionary_flush(struct shm_tx *tx);
/* Could a retired one be freed? Needs no lock. */
bool type_dictionary_has_garbage(const struct shm_region *r);
/* Frees the retired ones. */
bool type_dictionary_collect(struct shm_tx *tx);

#endif
