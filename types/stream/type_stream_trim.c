/* type_stream_trim.c - removing entries of a stream (see type_stream.h).
 *
 * As in redis-server, an entry that goes alone is only marked in its node, and a node goes when
 * XDEL takes its last live entry, or when trimming takes all of it: XINFO shows the nodes that
 * are left. Whole nodes are let go together.
 *
 * Process: workers, loaders. Locks: the shard's. Crash: class T. Fails: tx->want.
 */
#include <stddef.h>

#include "types/stream/type_stream_parts.h"

/* Marks up to `most` entries of the path's node from one id to another as deleted; returns how
 * many, or -1. */
static int64_t
mark(struct type_stream *s, struct shm_path *p, struct rdb_id from, struct rdb_id to, uint64_t most)
{
    struct type_stream_node node;
    struct type_stream_entry e = {0};
    uint64_t marked = 0;
    if (!shm_seq_own(&s->entries, p))
        return -1;
    struct type_stream_leaf_sh *leaf = type_stream_leaf(p);
    type_stream_node_open(&node, leaf->id, leaf->run, leaf->used);
    while (marked < most && type_stream_node_next(&node, &e) &&
        type_stream_id_compare(e.id, to) <= 0) {
        if (e.deleted || type_stream_id_compare(e.id, from) < 0)
            continue;
        if (!shm_tx_note(s->at->tx, &leaf->run[e.from], 1))
            return -1;
        leaf->run[e.from] |=
            TYPE_STREAM_FLAG_DELETED; /* flags are an element whose first byte is the number */
        marked++;
    }
    return shm_tx_set32(s->at->tx, &leaf->deleted, leaf->deleted + (uint32_t)marked)
        ? (int64_t)marked
        : -1;
}

/* ---- one entry ---- */

/* Lets the path's node go, with its blob. */
static bool
drop_node(struct type_stream *s, struct shm_path *p)
{
    const struct type_stream_leaf_sh *leaf = type_stream_leaf(p);
    if (type_stream_is_large(leaf)) {
        struct type_element_blob_sh blob = type_stream_blob(leaf);
        if (!shm_seq_release_blob(&s->entries, (uint32_t)blob.birth, &blob.blob))
            return false;
    }
    return shm_seq_splice(&s->entries, p, 1, NULL, 0);
}

int
type_stream_delete(struct type_stream *s, struct rdb_id id)
{
    struct shm_path p;
    if (!type_stream_has(s, id))
        return 0;
    shm_seq_find(&s->entries, &id.ms, shm_seq_after_all, NULL, &p);
    if (type_stream_live(type_stream_leaf(&p)) == 1 ? !drop_node(s, &p)
                                                    : mark(s, &p, id, id, 1) < 0)
        return -1;
    s->facts.length--;
    if (type_stream_id_compare(id, s->facts.deleted) > 0)
        s->facts.deleted = id;
    if (type_stream_id_compare(id, s->facts.first) == 0)
        s->facts.first = type_stream_bottom(s);
    return 1;
}

/* ---- many ---- */

static struct rdb_id
last_of(const struct type_stream_leaf_sh *leaf)
{
    struct type_stream_node node;
    struct type_stream_entry e = {0};
    if (type_stream_is_large(leaf))
        return leaf->id;
    type_stream_node_open(&node, leaf->id, leaf->run, leaf->used);
    type_stream_node_prev(&node, &e);
    return e.id;
}

/* Does all of this node go, when so many entries are left? */
static bool
goes_whole(
    const struct type_stream_trim *how, const struct type_stream_leaf_sh *leaf, uint64_t length)
{
    if (how->bounded && type_stream_id_compare(last_of(leaf), how->bound) >= 0)
        return false;
    if (how->by_id)
        return type_stream_id_compare(last_of(leaf), how->min_id) < 0;
    return length - type_stream_live(leaf) >= how->max_length;
}

/* Lets whole nodes go from the beginning; returns how many live entries they had, or -1. *more:
 * the next one may have some that go. */
static int64_t
trim_nodes(struct type_stream *s, const struct type_stream_trim *how, bool *more)
{
    struct shm_path p;
    uint64_t gone = 0, elements = 0, left;
    *more = s->entries.sh->count > 0;
    if (*more)
        shm_seq_at(&s->entries, 0, &p);
    while (*more) {
        const struct type_stream_leaf_sh *leaf = type_stream_leaf(&p);
        uint64_t live = type_stream_live(leaf);
        *more = (how->by_id || s->facts.length - gone > how->max_length) &&
            (how->limit == 0 || gone + live <= how->limit);
        if (!*more || !goes_whole(how, leaf, s->facts.length - gone))
            break;
        gone += live;
        elements += leaf->head.count;
        *more = shm_seq_next(&s->entries, &p);
    }
    return elements == 0 || shm_seq_cut(&s->entries, 0, elements, &left) ? (int64_t)gone : -1;
}

/* Marks those entries of the first node that go. */
static int64_t
trim_first(struct type_stream *s, const struct type_stream_trim *how, uint64_t length)
{
    struct shm_path p;
    struct rdb_id to = how->by_id ? how->min_id : TYPE_STREAM_ID_MAX;
    shm_seq_at(&s->entries, 0, &p);
    if (type_stream_is_large(type_stream_leaf(&p)) || (how->by_id && !type_stream_id_prev(&to)))
        return 0;
    return mark(s, &p, TYPE_STREAM_ID_MIN, to, how->by_id ? UINT64_MAX : length - how->max_length);
}

int64_t
type_stream_trim(struct type_stream *s, const struct type_stream_trim *how)
{
    bool more;
    int64_t gone = trim_nodes(s, how, &more), marked = 0;
    if (gone >= 0 && more && !how->whole_nodes)
        marked = trim_first(s, how, s->facts.length - (uint64_t)gone);
    if (gone < 0 || marked < 0)
        return -1;
    s->facts.length -= (uint64_t)(gone + marked);
    if (gone + marked > 0)
        s->facts.first = type_stream_bottom(s);
    return gone + marked;
}
