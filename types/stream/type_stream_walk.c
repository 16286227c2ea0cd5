/* type_stream_walk.c - finding and reading the entries of a stream (see type_stream.h).
 *
 * Process: all that touch values. Locks: the shard's. Fails: want of private memory for a very
 * long entry is told.
 */
#include "types/stream/type_stream_parts.h"

void
type_stream_run_copy(
    const struct type_stream *s, const struct type_stream_leaf_sh *leaf, uint8_t *to)
{
    struct type_element_blob_sh blob;
    if (type_stream_is_large(leaf)) {
        blob = type_stream_blob(leaf);
        shm_blob_read(s->at->region, &blob.blob, 0, (char *)to, leaf->used);
    } else {
        memcpy(to, leaf->run, leaf->used);
    }
}

static bool
is_within(const struct type_stream_walk *w, struct rdb_id id)
{
    return type_stream_id_compare(id, w->from) >= 0 && type_stream_id_compare(id, w->to) <= 0;
}

/* A node that lies in a blob, copied if its entry is wanted. */
static bool
open_large(struct type_stream_walk *w, const struct type_stream_leaf_sh *leaf)
{
    w->node = (struct type_stream_node){.run = leaf->run}; /* no entries */
    if (!is_within(w, leaf->id))
        return true;
    buf_clear(&w->large, SIZE_MAX);
    if (!buf_reserve(&w->large, leaf->used)) {
        w->failed = true;
        return false;
    }
    type_stream_run_copy(w->stream, leaf, (uint8_t *)w->large.data);
    type_stream_node_open(&w->node, leaf->id, (const uint8_t *)w->large.data, leaf->used);
    return true;
}

static bool
open_node(struct type_stream_walk *w)
{
    const struct type_stream_leaf_sh *leaf = type_stream_leaf(&w->path);
    w->entry = (struct type_stream_entry){0};
    if (type_stream_is_large(leaf))
        return open_large(w, leaf);
    type_stream_node_open(&w->node, leaf->id, leaf->run, leaf->used);
    return true;
}

void
type_stream_walk_begin(struct type_stream_walk *w, const struct type_stream *s, struct rdb_id from,
    struct rdb_id to, bool reverse)
{
    const struct rdb_id *begin = reverse ? &to : &from;
    *w = (struct type_stream_walk){.stream = s, .from = from, .to = to, .reverse = reverse};
    if (type_stream_id_compare(from, to) <= 0 &&
        shm_seq_find(&s->entries, &begin->ms, shm_seq_after_all, NULL, &w->path))
        open_node(w);
}

static bool
step(struct type_stream_walk *w)
{
    while (!(w->reverse ? type_stream_node_prev : type_stream_node_next)(&w->node, &w->entry))
        if (!(w->reverse ? shm_seq_prev : shm_seq_next)(&w->stream->entries, &w->path) ||
            !open_node(w))
            return false;
    return true;
}

bool
type_stream_walk_next(struct type_stream_walk *w)
{
    while (w->node.run && step(w)) {
        if (is_within(w, w->entry.id)) {
            if (!w->entry.deleted || w->deleted_too)
                return true;
        } else if (type_stream_id_compare(w->entry.id, w->to) < 0 ? w->reverse : !w->reverse) {
            break; /* behind the end */
        }
    }
    w->node.run = NULL;
    return false;
}

void
type_stream_walk_end(struct type_stream_walk *w)
{
    buf_destroy(&w->large);
}

bool
type_stream_has(const struct type_stream *s, struct rdb_id id)
{
    struct type_stream_walk w;
    struct shm_path p;
    if (!shm_seq_find(&s->entries, &id.ms, shm_seq_after_all, NULL, &p))
        return false;
    if (type_stream_is_large(type_stream_leaf(&p)))
        return type_stream_id_compare(type_stream_leaf(&p)->id, id) == 0;
    type_stream_walk_begin(&w, s, id, id, false);
    return type_stream_walk_next(&w);
}

/* The id of the first living entry, or of the last one. A long one need not be read for it: its node
 * has the same id, and is there as long as the entry lives. */
static struct rdb_id
end_of(const struct type_stream *s, bool last)
{
    struct shm_path p;
    bool more = s->entries.sh->count > 0;
    if (more)
        shm_seq_at(&s->entries, last ? s->entries.sh->count - 1 : 0, &p);
    for (; more; more = (last ? shm_seq_prev : shm_seq_next)(&s->entries, &p)) {
        const struct type_stream_leaf_sh *leaf = type_stream_leaf(&p);
        struct type_stream_node node;
        struct type_stream_entry e = {0};
        if (type_stream_is_large(leaf))
            return leaf->id;
        type_stream_node_open(&node, leaf->id, leaf->run, leaf->used);
        while ((last ? type_stream_node_prev : type_stream_node_next)(&node, &e))
            if (!e.deleted)
                return e.id;
    }
    return TYPE_STREAM_ID_MIN;
}

struct rdb_id
type_stream_bottom(const struct type_stream *s)
{
    return end_of(s, false);
}

struct rdb_id
type_stream_top(const struct type_stream *s)
{
    return end_of(s, true);
}

struct rdb_id
type_stream_edge(const struct type_stream *s)
{
    struct shm_path p;
    if (s->entries.sh->count == 0)
        return TYPE_STREAM_ID_MAX;
    shm_seq_at(&s->entries, 0, &p);
    return type_stream_leaf(&p)->id; /* a node's first entry has its id */
}

uint64_t
type_stream_nodes(const struct type_stream *s)
{
    return shm_seq_leaves(s->at->region, s->entries.sh);
}

/* ---- the size of redis-server's radix tree ---- */

#define ID_BYTES 16

/* How many bytes two ids have in common at their beginning. */
static int
common_bytes(struct rdb_id a, struct rdb_id b)
{
    if (a.ms != b.ms)
        return __builtin_clzll(a.ms ^ b.ms) / 8;
    return 8 + __builtin_clzll(a.seq ^ b.seq) / 8;
}

/* One node for the place at depth `at`, and one for the bytes between it and the fork above,
 * whose own byte is not among them (-1: there is none above). */
static uint64_t
nodes_of(int at, int above)
{
    return 1 + (at - above > 1);
}

/* There, keys share the nodes of their common beginnings: one where they fork, one for each run
 * of bytes without a fork, one at each key's end. Keys are the ids of nodes of entries; forks
 * that are still open stand on a stack, the deepest on top. */
uint64_t
type_stream_radix_nodes(const struct type_stream *s)
{
    int fork[ID_BYTES + 1] = {-1}, top = 0, before = -1;
    uint64_t nodes = 0;
    struct shm_path p;
    if (s->entries.sh->count == 0)
        return 1;
    shm_seq_at(&s->entries, 0, &p);
    for (bool more = true; more;) {
        struct rdb_id id = type_stream_leaf(&p)->id;
        more = shm_seq_next(&s->entries, &p);
        int behind = more ? common_bytes(id, type_stream_leaf(&p)->id) : -1;
        nodes += nodes_of(ID_BYTES, behind > before ? behind : before);
        for (; fork[top] > behind; top--)
            nodes += nodes_of(fork[top], behind > fork[top - 1] ? behind : fork[top - 1]);
        if (fork[top] < behind)
            fork[++top] = behind;
        before = behind;
    }
    return nodes;
}
