/* search_changes.h - the lists of keys that have changed and are not indexed yet.
 *
 * A write appends a record to the list of its shard, in its own transaction. The walk over the keys
 * that were there before an index appends the same records, so there is one way into an index. The
 * transaction that publishes the keys' documents removes the records.
 *
 * A deletion must not fail for want of memory. In a region that is too full for its record it only
 * counts itself, and a view of that shard then looks for documents whose keys are gone. Any other
 * change fails there, even one that needs no memory itself, such as HDEL.
 *
 * Process: all that write. Locks: the list's shard, in a transaction for changes. Crash: class T.
 * Fails: false with tx.want.
 */
#ifndef KVSTASH_SEARCH_STORE_SEARCH_CHANGES_H
#define KVSTASH_SEARCH_STORE_SEARCH_CHANGES_H

#include "runtime/exec/keyspace.h"
#include "search/store/search_catalog.h"

/* A command that needs memory waits while its list has so many records. This bounds what a query
 * has to index by itself. One transaction may add any number. */
#define SEARCH_LIST_FULL 128u
/* A process catches up once it has noted so many keys. Queries and the indexer do the rest. */
#define SEARCH_NOTED_DUE 96u

/* What a view knows of one list. */
struct search_seen {
    uint64_t published, publishes; /* as the list had them */
    uint64_t changes, unrecorded;  /* the view has so many, and so many of these had no record */
    uint64_t end;                  /* it has read the records up to this byte */
};

/* Unpublished changes of a list. With the home shard's lock alone, a writer may be adding more. */
static inline uint64_t
search_changes_count(const struct shm_search_list_sh *list)
{
    return __atomic_load_n(&list->noted, __ATOMIC_RELAXED) - list->published;
}
/* The same for all lists of an index. */
uint64_t search_changes_total(const struct shm_region *r, const struct shm_search_index_sh *sh);
/* The stamp that a key gets if it is written now. */
uint64_t search_changes_stamp(void);

/* Notes the key in each index that follows it; the contract is that of key_changed in part.h.
 * The key's shard has an index. */
bool search_changes_note(
    struct cmd *c, const struct key_ref *key, const struct shm_entry_sh *leaving);

/* Reads the record that begins at byte *at, and moves *at behind it. The key is the work's. */
bool search_changes_read(const struct shm_region *r, const struct shm_search_list_sh *list,
    uint64_t *at, struct shm_search_record_sh *record, struct ft_text *key, struct ft_work *w);
/* False: no unpublished record has this position. It does not search a full list. */
bool search_changes_may_have(
    const struct shm_region *r, const struct shm_search_list_sh *list, uint64_t position);
/* Removes the changes that a view has taken. It needs the home shard too. */
bool search_changes_remove(struct engine *e, struct shm_search_list_sh *list, unsigned shard,
    const struct search_seen *seen);
/* Make the lists of a new index, and free those of one that is being dropped; with all shards. */
bool search_changes_create(struct engine *e, struct shm_search_index_sh *sh);
bool search_changes_free(struct engine *e, const struct shm_search_index_sh *sh);

/* ---- the walk over existing keys; these need the home shard too ---- */

/* Has the walk begin, or begin again. */
bool search_walk_restart(struct engine *e, const struct search_index *index);
/* The shard that the next step needs. */
unsigned search_walk_shard(const struct engine *e, const struct search_index *index);
/* Notes some of that shard's keys. The last step ends the walk. */
bool search_walk_step(struct engine *e, const struct search_index *index);
/* Ends the walk where it stands. */
bool search_walk_end(struct engine *e, const struct search_index *index);
/* How far it has come, from 0 to 1. */
double search_walk_progress(const struct shm_search_index_sh *sh);

#endif
