/* search_report.h - figures of the indexes for INFO, the metrics and the status page.
 *
 * Their readers take no lock, so the indexer copies the figures into the control page, about ten
 * times a second. During a long merge they are older. FT.INFO has exact ones, and the number of
 * indexes is always exact (shm_search_count).
 *
 * Process: indexers write, any reads. Locks: the writer holds the home shard. Crash: the next
 * report replaces a half-written one. A reader may meet one, and shows a wrong figure for a moment.
 */
#ifndef KVSTASH_SEARCH_STORE_SEARCH_REPORT_H
#define KVSTASH_SEARCH_STORE_SEARCH_REPORT_H

#include "runtime/server/engine.h"

#define SEARCH_REPORT_INDEXES 32u /* the oldest so many are listed one by one */
#define SEARCH_REPORT_NAME 64u

struct search_figures {
    uint64_t documents, segments;
    uint64_t bytes;    /* of segments, graphs and cursors; the total has retired segments too */
    uint64_t noted;    /* changes that are not indexed yet */
    uint64_t unlinked; /* documents that wait for a graph */
    uint64_t failures;
    uint64_t walking; /* 1 while the index is being built; the total counts such indexes */
};

struct search_listed {
    char name[SEARCH_REPORT_NAME]; /* cut to fit, without a NUL */
    uint32_t name_len, db;         /* of the whole name */
    double progress;               /* of the walk, from 0 to 1 */
    struct search_figures figures;
};

struct search_report {
    uint64_t listed_count;
    struct search_figures total;
    struct search_listed listed[SEARCH_REPORT_INDEXES];
};

struct search_index;
/* Under the lock, before an index is emptied to be built again: keeps clients from taking the memory
 * that it has now. */
void search_report_promise_rebuild(struct engine *e, const struct search_index *index);
/* The catalog has been refreshed under the lock. Also corrects shm_headroom_promise. */
void search_report_write(struct engine *e);
/* All zeros on a server without indexes. */
const struct search_report *search_report_read(const struct engine *e);

#endif
