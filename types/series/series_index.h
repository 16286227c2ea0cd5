/* series_index.h - finds time series by their labels.
 *
 * Each shard has an index for each database (shm/index/shm_labels.h), with a record for each label of
 * each of its series:
 *
 *     hash of the label's name and value | the key's position | a second hash of the key
 *
 * So the index changes under the lock that the change of the key holds anyway. The second hash
 * keeps two keys of the same position apart. A record only proposes a key: its labels decide.
 *
 * The index is in no database's account (shm/alloc/shm_account.h), which counts only what hangs on keys.
 *
 * The commands of time series call series_index_add and series_index_remove. The index learns of
 * all other changes as a part of the server (runtime/server/part.h).
 *
 * Process: all that change keys. Locks: the shard's. Crash: changes are the transaction's.
 */
#ifndef KVSTASH_TYPES_SERIES_INDEX_H
#define KVSTASH_TYPES_SERIES_INDEX_H

#include "types/series/series_filter.h"

/* Both leave alone what is as they would make it. False: series_failed. */
bool series_index_add(struct cmd *c, const struct key_ref *key, struct series_text labels);
bool series_index_remove(struct cmd *c, const struct key_ref *key, struct series_text labels);

/* Gets a series that is open for reading. False: stop. */
typedef bool series_index_fn(void *arg, struct series_key *key);

/* Calls fn for the series of the command's database that pass the filters; without filters, for all
 * that have labels. A series may come more than once. All shards are held meanwhile, so fn sees one
 * moment, and should only copy. False: fn has said stop, an error was replied, or series_failed. */
bool series_index_search(
    struct cmd *c, const struct series_filters *filters, series_index_fn *fn, void *arg);

#endif
