/* search_cursors.h - the cursors of FT.AGGREGATE: rows that are computed and not read yet.
 *
 * They lie with their index in the region, so any worker can go on with one, also after a death.
 * They are not logged or saved. In a cluster the low FANOUT_PREFIX_BITS of an id tell its node.
 *
 * Cursors must not displace keys. So they have one budget for the server, which maxmemory does not
 * count, and a region that is nearly full has room only for small ones.
 *
 * Process: workers; the indexer removes idle ones. Locks: the home shard, in a transaction for
 * changes. Crash: class T. Fails: false or NULL with tx.want.
 */
#ifndef KVSTASH_SEARCH_STORE_SEARCH_CURSORS_H
#define KVSTASH_SEARCH_STORE_SEARCH_CURSORS_H

#include "search/store/search_segments.h"

#define SEARCH_CURSORS_MAX 128u /* of one index */
#define SEARCH_CURSORS_SHARE 8u /* the budget is this part of maxmemory, or of the region */
#define SEARCH_CURSOR_IDLE_MS 300000u

/* The time that deadlines go by. */
int64_t search_cursors_now_ms(void);
unsigned search_cursors_count(const struct shm_region *r, const struct shm_search_index_sh *index);
/* NULL: there is none, or it has been idle for too long. */
struct shm_search_cursor_sh *search_cursors_find(
    const struct shm_region *r, const struct shm_search_index_sh *index, uint64_t id);

/* Does the budget allow one more cursor with so many bytes of rows? */
bool search_cursors_fit_budget(const struct engine *e, size_t bytes);
/* With so many more bytes, would all cursors be small, or the region well short of evicting? */
bool search_cursors_fit_region(const struct engine *e, size_t bytes);
/* Corrects the bytes that maxmemory does not count. The indexer calls it each turn. A removal does
 * not, because keys would be evicted until its commit has freed the rows. */
void search_cursors_recount(const struct engine *e);

/* Adds a cursor with these rows and a random id. The caller fills in the rest, without a note. */
struct shm_search_cursor_sh *search_cursors_add(
    struct engine *e, struct shm_search_index_sh *index, struct search_upload *rows);
bool search_cursors_remove(
    struct engine *e, struct shm_search_index_sh *index, struct shm_search_cursor_sh *cursor);
/* Removes those whose deadline lies before this time. */
bool search_cursors_expire(struct engine *e, struct shm_search_index_sh *index, int64_t now_ms);

#endif
