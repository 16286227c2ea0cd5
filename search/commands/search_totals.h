/* search_totals.h - the numbers of FT.INFO, of one server or of all shards of a cluster.
 *
 * Process: workers. Locks: those of a view.
 */
#ifndef KVSTASH_SEARCH_COMMANDS_SEARCH_TOTALS_H
#define KVSTASH_SEARCH_COMMANDS_SEARCH_TOTALS_H

#include "search/commands/search_call.h"

/* Nodes exchange them in this order. */
enum search_sum {
    SEARCH_DOCUMENTS,
    SEARCH_STORED, /* documents, with dead ones until a merge */
    SEARCH_TERMS,  /* one that several segments have counts for each */
    SEARCH_RECORDS,
    SEARCH_BYTES,
    SEARCH_SEGMENTS,
    SEARCH_GRAPH_BYTES,
    SEARCH_UNLINKED,
    SEARCH_CURSORS,
    SEARCH_ALL_CURSORS, /* of all indexes */
    SEARCH_FAILURES,
    SEARCH_WALKING,
    SEARCH_SUMS,
};

struct search_totals {
    uint64_t sums[SEARCH_SUMS];
    double progress; /* of the slowest walk, from 0 to 1 */
    struct shm_search_failure_sh last_failure;
};

/* A part also packs them. */
bool search_totals_read(struct search_call *call, struct search_totals *f);

#endif
