/* search_upkeep.h - how writers keep indexes up to date: they index what they have written.
 *
 * This module also has the part (runtime/server/part.h) through which search follows the keys.
 *
 * Process: workers, replicator; the indexer catches up too. Locks: none is held at a call.
 * Crash: the records stay in their lists, and another process indexes them.
 */
#ifndef KVSTASH_SEARCH_STORE_SEARCH_UPKEEP_H
#define KVSTASH_SEARCH_STORE_SEARCH_UPKEEP_H

#include "search/store/search_catalog.h"

/* Indexes and publishes one batch of noted keys; see search_view_take_batch. False: nothing was
 * published. If the work has stopped, tx.want may say why. */
bool search_catch_up(
    struct engine *e, struct search_index *index, size_t document_bytes_max, struct ft_work *w);

/* search_upkeep's own. */
void search_upkeep_owed(struct engine *e);

/* Call it once in each turn of the loop, after the replies have left. It does a bounded piece of
 * the work that this process's writes have caused, and wakes the indexer for the rest. */
static inline void
search_upkeep(struct engine *e)
{
    if (e->search && e->search->owes)
        search_upkeep_owed(e);
}

#endif
