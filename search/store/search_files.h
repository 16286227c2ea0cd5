/* search_files.h - the definitions of indexes in snapshots.
 *
 * Each index is one AUX field named "kvstash-search", which Redis skips. Its value is commands in
 * RESP: SELECT, and then the definition (search_catalog.h). A loader runs them
 * (persist/load_search.h), and the indexer then builds the index as over any existing keys.
 *
 * Process: persister, master. Locks: as told.
 */
#ifndef KVSTASH_SEARCH_STORE_SEARCH_FILES_H
#define KVSTASH_SEARCH_STORE_SEARCH_FILES_H

#include "lib/base/buf.h"
#include "shm/shm_region.h"

#define SEARCH_FILES_AUX "kvstash-search"

/* Replaces the content of `out`, a struct buf, by the AUX fields of all indexes. It has the form of
 * shm_cut_fn, because a snapshot calls it at its point, with all locks. Want of memory fails the
 * buffer. */
void search_files_write(const struct shm_region *r, void *out);

#endif
