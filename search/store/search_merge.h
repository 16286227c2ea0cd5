/* search_merge.h - merges segments, so that an index has few of them and few dead documents.
 *
 * Four segments of one size class (powers of four) become one, and a segment that is a quarter dead
 * is written anew. The merge runs without a lock; its transaction carries over the deaths since its
 * start. A process that publishes does the small merges, and the indexer all others.
 *
 * Process: workers, replicator, indexer. Locks: the home shard, at the start and at the end.
 * Crash: the index has the sources or the result. The next merge of the indexer clears the claims
 * of a dead one. Fails: nothing changes, and tx.want may say why.
 */
#ifndef KVSTASH_SEARCH_STORE_SEARCH_MERGE_H
#define KVSTASH_SEARCH_STORE_SEARCH_MERGE_H

#include "search/store/search_catalog.h"

enum search_merge_kind {
    SEARCH_MERGE_SMALL,  /* at most a few milliseconds of work */
    SEARCH_MERGE_ANY,    /* only the index's indexer may ask for this one and the next */
    SEARCH_MERGE_RESTED, /* also segments of unlike sizes: nobody has written for a while */
};

/* Does one merge, if one is due. False: none was done. The caller holds no lock and has no view. */
bool search_merge(
    struct engine *e, struct search_index *index, enum search_merge_kind kind, struct ft_work *w);

#endif
