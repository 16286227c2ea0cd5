/* ft_view.h - an index as one query sees it: segments, at one generation and one time. */
#ifndef KVSTASH_SEARCH_QUERY_FT_VIEW_H
#define KVSTASH_SEARCH_QUERY_FT_VIEW_H

#include "search/index/ft_segment.h"

/* Reads from a key while the owner holds its lock. False: the work has stopped. */
typedef bool ft_read_fn(void *arg, const struct ft_source *source);

/* A question to the graph of a field (ft_graph.h), and its answer. */
struct ft_members {
    const struct ft_field *field;
    const double *numbers; /* the query's vector */
    uint32_t count;        /* how many of the nearest are wanted; then how many there are */
    uint64_t *names;       /* in the work's scratch memory */
};

struct ft_view {
    const struct ft_schema *schema;
    const struct ft_segment *segments; /* a key lives in one of them at most */
    uint32_t segment_count;
    uint64_t generation;
    int64_t now_ms; /* documents that have expired by then are neither found nor counted */
    /* For scores: of the documents that live and are not hidden. Lengths are ft_state_length. */
    uint64_t documents, length_sum;
    /* Locks the key, and calls read(read_arg, source) if it is there with the index's type. False
     * stops the work: `read` returned false, or the owner has a reason of its own. The library
     * needs it for values that no column has: SORTBY on a TEXT that is not SORTABLE, LOAD, and
     * the exact distances of long vectors. */
    bool (*read_key)(void *arg, struct ft_text key, ft_read_fn *read, void *read_arg);
    void *arg;
    /* Optional, inside read_key: true if the owner knows that the key still has this document's
     * values. That spares their comparison, which takes several times as long as reading a row. */
    bool (*is_current)(void *arg, struct ft_text key, uint32_t segment, uint32_t document);
    /* Asks a field's graph; false stops the work. NULL: the owner keeps no graphs. */
    bool (*find_members)(void *arg, struct ft_members *members);
    /* Set when the work stops because a key is no longer as the view has it. The owner then runs
     * the query on a new view. NULL: no key can change. */
    bool *is_outdated;
    /* Set when an aggregation goes on although a row's key has changed (ft_renew.h). NULL: no key
     * can change. */
    bool *has_renewed;
    struct ft_shard *shard; /* ft_counts.h; NULL: the view has the whole index */
};

static inline bool
ft_view_fail_outdated(const struct ft_view *v, struct ft_work *w)
{
    if (v->is_outdated && !w->stop)
        *v->is_outdated = true;
    return ft_fail(w,
        "ERR the index has a vector that the database lacks: create the index again, and please "
        "report this");
}

/* How many documents a query for `*` would find: FT.INFO's num_docs. */
bool ft_view_count(const struct ft_view *v, uint64_t *count, struct ft_work *w);
/* FT.TAGVALS: the tags of living documents, sorted, each once; in the work's memory. */
bool ft_view_tags(const struct ft_view *v, struct ft_text name, struct ft_text **tags,
    size_t *count, struct ft_work *w);

#endif
