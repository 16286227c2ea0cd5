/* type_array.c - finds and reads the elements of an array (see type_array.h). */
#include "types/array/type_array.h"

#include "types/array/type_array_parts.h"

static struct array_pack_sh *
entry_pack(const struct type_at *v)
{
    return (struct array_pack_sh *)shm_entry_value(v->entry);
}

struct shm_seq
type_array_seq(const struct type_at *v)
{
    struct type_root_sh *root = type_root(v->region, v->entry);
    return (struct shm_seq){.region = v->region,
        .tx = v->tx,
        .shard = v->shard,
        .sh = type_root_sequences(root),
        .keep = shm_keep_of(v->region, &root->members),
        .words = 1};
}

struct array_pack_sh *
type_array_find(const struct type_at *v, uint64_t index, struct shm_seq *seq, struct shm_path *path)
{
    if (!type_array_is_tree(v)) {
        seq->sh = NULL;
        return v->entry ? entry_pack(v) : NULL;
    }
    *seq = type_array_seq(v);
    return shm_seq_find_word(seq, index, path) ? type_array_leaf_pack(path->leaf) : NULL;
}

uint64_t
type_array_count(const struct type_at *v)
{
    if (type_array_is_tree(v))
        return type_root_sequences(type_root(v->region, v->entry))->count;
    return v->entry ? entry_pack(v)->count : 0;
}

uint64_t
type_array_length(const struct type_at *v)
{
    const uint64_t count = type_array_count(v);
    return count ? type_array_index_at(v, count - 1) + 1 : 0;
}

uint64_t
type_array_cursor(const struct type_at *v)
{
    return v->entry ? bytes_load8(type_array_cursor_at(v->entry)) : 0;
}

uint64_t
type_array_rank(const struct type_at *v, uint64_t index)
{
    struct shm_seq seq;
    struct shm_path path;
    const struct array_pack_sh *pack = type_array_find(v, index, &seq, &path);
    return pack ? array_pack_rank(pack, index) + (seq.sh ? shm_seq_before(&seq, &path) : 0) : 0;
}

uint64_t
type_array_index_at(const struct type_at *v, uint64_t rank)
{
    xassert(v->entry);
    if (!type_array_is_tree(v))
        return array_pack_index(entry_pack(v), (unsigned)rank);
    const struct shm_seq seq = type_array_seq(v);
    struct shm_path path;
    const unsigned i = shm_seq_at(&seq, rank, &path);
    return array_pack_index(type_array_leaf_pack(path.leaf), i);
}

bool
type_array_get(const struct type_at *v, uint64_t index, struct array_item *item)
{
    struct shm_seq seq;
    struct shm_path path;
    const struct array_pack_sh *pack = type_array_find(v, index, &seq, &path);
    const unsigned i = pack ? array_pack_rank(pack, index) : 0;
    if (!pack || i == pack->count)
        return false;
    *item = array_pack_item(pack, i);
    return item->index == index;
}

void
type_array_view(struct string_view *view, const struct shm_region *r, const struct array_item *item)
{
    view->bytes = NULL;
    view->region = NULL;
    if (item->kind == ARRAY_STRING) {
        view->bytes = (const char *)item->bytes;
        view->len = item->size;
    } else if (item->kind == ARRAY_INTEGER) {
        view->len = decimal_write_padded(type_array_integer(item), view->digits);
    } else {
        view->region = r;
        view->blob = type_array_blob(item).blob;
        view->len = view->blob.len;
    }
}

void
type_array_walk_begin(
    struct type_array_walk *w, const struct type_at *v, uint64_t first, uint64_t last)
{
    xassert(first <= TYPE_ARRAY_INDEX_MAX);
    w->back = last < first;
    w->last = last;
    w->pack = type_array_find(v, first, &w->seq, &w->path);
    w->at = w->pack ? array_pack_rank(w->pack, first + w->back) : 0;
}

bool
type_array_walk_next_pack(struct type_array_walk *w)
{
    if (!w->seq.sh || !(w->back ? shm_seq_prev : shm_seq_next)(&w->seq, &w->path))
        return false;
    w->pack = type_array_leaf_pack(w->path.leaf);
    w->at = w->back ? w->pack->count : 0;
    return true;
}

void
type_array_shape(const struct type_at *v, uint64_t *packs, uint64_t *top_nodes)
{
    const struct shm_seq_sh *tree = type_array_is_tree(v) ? type_array_seq(v).sh : NULL;
    *packs = tree ? shm_seq_leaves(v->region, tree) : v->entry != NULL;
    *top_nodes = 0;
    if (tree && shm_seq_levels(tree) > 1)
        *top_nodes = ((const struct shm_seq_node_sh *)shm_at(v->region, shm_seq_root(tree)))->n;
}
