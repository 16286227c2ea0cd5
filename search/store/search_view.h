/* search_view.h - an index at one moment: its published segments, and a private segment of the keys
 * that have changed since.
 *
 *     search_view_open(&view, e, index, now_ms, &work);
 *     search_view_take(&view, ...)       locks briefly, copies, and builds the private segment
 *     search_view_publish(&view)         if it can: later views need not build that again
 *     ... search view.ft, without locks ...
 *     search_view_close(&view);
 *
 * Taking a view locks the home shard and every shard whose list has records, and then looks at the
 * lists again. So the view has every committed write, and all of a transaction or none of it. A
 * caller that holds all shards already, as in MULTI, keeps them and sees its own writes.
 *
 * Catching up is the same with only some of the records (search_view_take_batch). The published
 * state may then have half of a transaction, but the other half is still in the lists.
 *
 * Process: workers, replicator, indexer; one view at a time. Locks: as told. Crash: only publishing
 * changes anything, in one transaction (search_publish.c). Fails: the work stops; if a lock or
 * memory of the region is the reason, tx.want says so.
 */
#ifndef KVSTASH_SEARCH_STORE_SEARCH_VIEW_H
#define KVSTASH_SEARCH_STORE_SEARCH_VIEW_H

#include "search/query/ft_view.h"
#include "search/store/search_changes.h"

#define SEARCH_BATCH_KEYS 256u

/* A key that the view has read. */
struct search_change {
    struct ft_text key;
    uint64_t position, stamp;
    uint32_t document; /* its number in the batch; FT_NO_DOCUMENT: the key is gone */
    bool set_aside;    /* search_suspects.h: it was not read, and counts as gone */
    /* The published document that it replaces; FT_NO_DOCUMENT: none, or that one is still right. */
    uint32_t old_segment, old_document;
};

/* A key whose document has a field whose time is over. */
struct search_stale {
    struct ft_text key;
    uint64_t position;
};

struct search_view {
    struct ft_view ft;
    struct engine *engine;
    struct search_index *index;
    struct ft_work *work;
    bool outdated;              /* the work has stopped because the index was dropped or changed */
    uint64_t backlog;           /* changes in all lists, when search_view_take looked */
    struct search_stale *stale; /* those that it has found; they last as long as the work */
    size_t stale_count;
    /* A copy; its failures include those of the private segment. Do not follow its offsets. */
    struct shm_search_index_sh manifest;
    /* The rest is for search_view.c and search_publish.c; search_fanout.c hides documents. */
    bool pinned;
    bool has_swept;                       /* it has found all unrecorded deletions of some shard */
    struct search_shards shards, claimed; /* those that it has read keys of; its advisory claims */
    struct search_seen *seen;             /* by shard */
    struct ft_segment *segments;          /* the published ones, and room for the private one */
    struct shm_search_segment_sh **stored;
    uint32_t stored_count;
    struct search_change *changes;
    uint32_t change_count;
    uint32_t *table, table_mask; /* finds a change by its position: its number + 1 */
    struct ft_batch batch;
    struct buf bytes;  /* of the private segment; empty: there is none */
    uint64_t failures; /* of the batch */
};

/* The caller keeps the index retained, and the work open, until it has closed the view. */
void search_view_open(struct search_view *v, struct engine *e, struct search_index *index,
    int64_t now_ms, struct ft_work *w);
/* Takes a pin until the view is closed, as search_view_take does. Needs the home shard. */
void search_view_pin(struct search_view *v);
void search_view_close(struct search_view *v);

/* False while the work goes on: it would have to lock shards for more than `backlog_max` changes,
 * or for more than `stale_max` stale documents. These are then in the order of their shards. Close
 * the view in both cases. */
bool search_view_take(struct search_view *v, uint64_t backlog_max, size_t stale_max);
/* Takes at most SEARCH_BATCH_KEYS records of shards that no other process has claimed. It stops in
 * front of a document with more than so many bytes of values. Only with SIZE_MAX for these it
 * takes unrecorded deletions too. The view is only for publishing. */
bool search_view_take_batch(struct search_view *v, size_t document_bytes_max);
/* The same with at most SEARCH_BATCH_KEYS stale documents that another view has found, and with
 * records of their shards. */
bool search_view_take_stale(struct search_view *v, struct search_stale *stale, size_t count);

/* Stores the private segment, marks the documents that it replaces, and removes the records. The
 * caller holds no lock. False: there was nothing to publish, another process was faster, or a lock
 * or memory was not to be had. The view stays good, and tx.want is left clear. */
bool search_view_publish(struct search_view *v);

/* May a key of the index in this shard have changed since the view was taken? The caller holds the
 * shard, and has made sure under that lock that the index is still there. */
bool search_view_is_behind(const struct search_view *v, unsigned shard);
/* Is this document of the view still that of its key, which has this position? False also if it
 * cannot tell cheaply. The caller holds the key's shard, as above. */
bool search_view_is_current(
    const struct search_view *v, uint64_t position, uint32_t segment, uint32_t document);

#endif
