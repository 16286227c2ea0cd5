/* search_graph.h - the graph of an HNSW field: a vector set that no key has (see ft_graph.h).
 *
 * No write waits for it. The indexer links published documents later, and until then queries scan
 * them. It removes garbage in a sweep over all members, once that is a sixteenth of the vectors.
 *
 * Both searches and the plans for new members run without a lock (type_vectors.h). A reader keeps
 * its view's documents alive, but not their members. So the graph has a horizon: it may lack the
 * documents that died up to that generation, and a query whose view is older runs again.
 *
 * Process: the indexer changes, workers search. Locks: the home shard, briefly. Crash: each member
 * comes or goes in one transaction. A document counts as linked only after that, so a successor at
 * worst finds its members there already.
 */
#ifndef KVSTASH_SEARCH_STORE_SEARCH_GRAPH_H
#define KVSTASH_SEARCH_STORE_SEARCH_GRAPH_H

#include "search/query/ft_view.h"
#include "search/store/search_catalog.h"
#include "types/vector/type_vectors.h"

/* A graph as it was under the lock. It must not be moved. */
struct search_graph {
    struct shm_search_graph_sh *sh; /* follow it only under the lock, while the index is there */
    struct type_at at;
    struct type_vectors set;
};

/* With the home shard. False: the field has no graph yet. */
bool search_graph_open(struct search_graph *g, struct engine *e,
    const struct shm_search_index_sh *index, const struct ft_field *field);
/* Without a lock, in the region's epoch: finds the nearest members. */
bool search_graph_search(
    const struct search_graph *g, const struct ft_members *members, struct ft_work *w);
/* With the home shard, after the search: gives `members` their names. */
bool search_graph_name_found(
    const struct search_graph *g, struct ft_members *members, struct ft_work *w);

/* For the indexer, which holds no lock: some milliseconds of work on one field's graph. False: none
 * was due, or none could be done; tx.want or the work may say why. */
bool search_graph_tend(
    struct engine *e, struct search_index *index, const struct ft_field *field, struct ft_work *w);

/* These need the home shard; the last one in a transaction. */
uint64_t search_graph_bytes(const struct shm_region *r, const struct shm_search_index_sh *index);
/* Documents that wait for a graph, counted for each field. */
uint64_t search_graph_unlinked(const struct shm_region *r, const struct search_index *index);
bool search_graph_free_all(struct engine *e, const struct shm_search_index_sh *index);

#endif
