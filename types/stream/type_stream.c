/* type_stream.c - streams: the value itself, and appending (see type_stream.h).
 *
 * A node takes entries until redis-server would begin a new one, which looks at the size of its
 * listpack and at the number of its entries (stream-node-max-bytes, -entries); XTRIM with ~ and
 * XINFO show where nodes end. Here a node also ends when its run would be longer than a block.
 * The last node's block grows in steps; once the node is full it moves to a block that fits. An
 * entry that alone is longer than a block has its run in a blob, and no other beside it.
 *
 * Process: all that touch values. Locks: the shard's. Crash: class T. Fails: tx->want.
 */
#include <stddef.h>

#include "types/stream/type_stream_parts.h"

#define NODE_BYTES_MAX (1u << 30) /* as redis-server has it */
#define FACTS_AT offsetof(struct type_stream_sh, facts)

/* ---- the value ---- */

static struct type_stream_root_sh *
root_of(const struct type_at *at)
{
    return (struct type_stream_root_sh *)(void *)type_root(at->region, at->entry);
}

static struct shm_seq
sequence(const struct type_at *at, unsigned which, unsigned words)
{
    struct type_stream_root_sh *root = root_of(at);
    uint64_t keep = root->root.members.keep;
    return (struct shm_seq){.region = at->region,
        .tx = at->tx,
        .shard = at->shard,
        .sh = &root->sequence[which],
        .keep = keep ? shm_at(at->region, keep) : NULL,
        .words = words};
}

void
type_stream_open(struct type_stream *s, struct type_at *at)
{
    *s = (struct type_stream){.at = at, .entries = sequence(at, TYPE_STREAM_ENTRIES, 2)};
    memcpy(&s->facts, shm_entry_value(at->entry) + FACTS_AT, sizeof s->facts);
    s->names = type_stream_names_of(sequence(at, TYPE_STREAM_NAMES, 1));
    s->pending = (struct shm_records){.seq = sequence(at, TYPE_STREAM_PENDING, 3), .width = 6};
    s->owned = (struct shm_records){.seq = sequence(at, TYPE_STREAM_OWNED, 3), .width = 3};
}

bool
type_stream_create(struct type_stream *s, struct type_at *at)
{
    struct type_stream_sh value = {0};
    value.root = shm_tx_alloc(at->tx, at->shard, sizeof(struct type_stream_root_sh));
    if (!value.root)
        return false;
    memset(shm_at(at->region, value.root), 0, sizeof(struct type_stream_root_sh));
    if (!at->grow(at, TYPE_STREAM_ROOT, sizeof value))
        return false;
    memcpy(shm_entry_value(at->entry), &value, sizeof value); /* a fresh block */
    type_stream_open(s, at);
    return true;
}

bool
type_stream_store(struct type_stream *s)
{
    return shm_tx_write(
        s->at->tx, shm_entry_value(s->at->entry) + FACTS_AT, &s->facts, sizeof s->facts);
}

/* ---- appending ---- */

/* An entry to be added, and how it goes into a node. */
struct adding {
    const struct type_stream_fields *fields;
    struct rdb_id id, less; /* less the node's */
    bool common;
    size_t size;
};

static size_t
leaf_room(const struct type_stream *s, const struct type_stream_leaf_sh *leaf)
{
    return shm_block_size(s->at->region, shm_off_of(s->at->region, leaf)) - sizeof *leaf;
}

/* Would redis-server put the entry into this node? */
static bool
has_place(const struct type_stream *s, const struct type_stream_leaf_sh *leaf,
    const struct type_stream_fields *f)
{
    const struct type_limits *l = &s->at->limits;
    uint64_t most = l->value > 0 && l->value < NODE_BYTES_MAX ? (uint64_t)l->value : NODE_BYTES_MAX;
    return type_stream_listpack_size(type_stream_live(leaf), leaf->deleted, leaf->used) + f->bytes <
        most &&
        (l->entries <= 0 || leaf->head.count < l->entries);
}

/* Can the entry be added to the last node, perhaps in a larger block? */
static bool
fits_last(const struct type_stream *s, const struct type_stream_leaf_sh *leaf, struct adding *a)
{
    struct type_stream_node node;
    if (type_stream_is_large(leaf) || !has_place(s, leaf, a->fields))
        return false;
    type_stream_node_open(&node, leaf->id, leaf->run, leaf->used);
    a->less = (struct rdb_id){a->id.ms - leaf->id.ms, a->id.seq - leaf->id.seq};
    a->common = type_stream_node_has_names(&node, a->fields);
    a->size = type_stream_entry_size(a->fields, a->less, a->common);
    return leaf->used + a->size <= TYPE_STREAM_RUN_MAX && leaf->head.count < UINT16_MAX;
}

/* A leaf with room for a run of so many bytes, and all that the old one has (NULL: nothing). */
static struct type_stream_leaf_sh *
leaf_new(const struct type_stream *s, const struct type_stream_leaf_sh *old, size_t room)
{
    struct shm_leaf_sh *head = shm_seq_leaf_new(&s->entries, sizeof *old + room, TYPE_LEAF_STREAM);
    struct type_stream_leaf_sh *leaf = (void *)head;
    if (!leaf)
        return NULL;
    if (old) {
        head->count = old->head.count;
        memcpy(&leaf->used, &old->used,
            sizeof *old - offsetof(struct type_stream_leaf_sh, used) + old->used);
    } else {
        leaf->used = leaf->deleted = 0;
    }
    return leaf;
}

/* Room for a node that has so many bytes and is not full. */
static size_t
growing_room(size_t used)
{
    static const size_t sizes[] = {256, 1024, 4672};
    for (unsigned i = 0; i < sizeof sizes / sizeof sizes[0]; i++)
        if (sizeof(struct type_stream_leaf_sh) + used <= sizes[i])
            return sizes[i] - sizeof(struct type_stream_leaf_sh);
    return TYPE_STREAM_RUN_MAX;
}

/* Behind what is used: no note is needed there. */
static void
put_entry(struct type_stream_leaf_sh *leaf, const struct adding *a)
{
    type_stream_entry_write(leaf->run + leaf->used, a->fields, a->less, a->common);
    leaf->used += (uint32_t)a->size;
    leaf->head.count++;
}

static bool
append(struct type_stream *s, struct shm_path *p, const struct adding *a)
{
    struct type_stream_leaf_sh *leaf = type_stream_leaf(p);
    if (leaf->used + a->size > leaf_room(s, leaf)) {
        leaf = leaf_new(s, leaf, growing_room(leaf->used + a->size));
        if (!leaf)
            return false;
        put_entry(leaf, a);
        return shm_seq_splice(
            &s->entries, p, 1, &(struct shm_seq_new){&leaf->head, &leaf->id.ms}, 1);
    }
    if (!shm_seq_own(&s->entries, p))
        return false;
    leaf = type_stream_leaf(p);
    if (!shm_tx_note(s->at->tx, leaf, offsetof(struct type_stream_leaf_sh, id)))
        return false;
    put_entry(leaf, a);
    return shm_seq_recount(&s->entries, p);
}

/* A leaf whose only entry is in a blob: too long for a block. */
static struct type_stream_leaf_sh *
leaf_large(const struct type_stream *s, const struct adding *a, size_t head)
{
    struct type_element_blob_sh blob;
    struct buf run = {0};
    if (!buf_reserve(&run, head + a->size)) {
        s->at->tx->want = SHM_WANT_HEAP;
        return NULL;
    }
    type_stream_head_write((uint8_t *)run.data, a->fields);
    type_stream_entry_write((uint8_t *)run.data + head, a->fields, a->less, true);
    bool ok = shm_blob_create(s->at->tx, s->at->shard, &blob.blob, run.data, head + a->size);
    buf_destroy(&run);
    struct shm_leaf_sh *made = ok
        ? shm_seq_leaf_new(
              &s->entries, sizeof(struct type_stream_leaf_sh) + sizeof blob, TYPE_LEAF_STREAM_LARGE)
        : NULL;
    if (!made)
        return NULL;
    struct type_stream_leaf_sh *leaf = (void *)made;
    blob.birth = made->birth;
    made->refers = 1;
    made->count = 1;
    leaf->used = (uint32_t)blob.blob.len;
    leaf->deleted = 0;
    memcpy(leaf->run, &blob, sizeof blob);
    return leaf;
}

static struct type_stream_leaf_sh *
leaf_of_one(const struct type_stream *s, struct adding *a)
{
    size_t head = type_stream_head_size(a->fields);
    a->less = TYPE_STREAM_ID_MIN;
    a->common = true;
    a->size = type_stream_entry_size(a->fields, a->less, true);
    struct type_stream_leaf_sh *leaf;
    if (head + a->size > TYPE_STREAM_RUN_MAX) {
        leaf = leaf_large(s, a, head);
    } else if ((leaf = leaf_new(s, NULL, growing_room(head + a->size)))) {
        type_stream_head_write(leaf->run, a->fields);
        leaf->used = (uint32_t)head;
        put_entry(leaf, a);
    }
    if (leaf)
        leaf->id = a->id;
    return leaf;
}

/* Hangs a node in behind the last one (the path's, if there is any), which is full: it moves to a
 * block that fits. */
static bool
hang_behind(struct type_stream *s, struct shm_path *p, struct type_stream_leaf_sh *leaf)
{
    struct shm_seq_new new[2];
    unsigned n = 0;
    if (s->entries.sh->count) {
        struct type_stream_leaf_sh *last = type_stream_leaf(p);
        if (!type_stream_is_large(last) &&
            shm_class_size_for(sizeof *last + last->used) < sizeof *last + leaf_room(s, last) &&
            !(last = leaf_new(s, last, last->used)))
            return false;
        new[n++] = (struct shm_seq_new){&last->head, &last->id.ms};
    }
    new[n++] = (struct shm_seq_new){&leaf->head, &leaf->id.ms};
    return shm_seq_splice(&s->entries, p, n - 1, new, n);
}

static bool
append_node(struct type_stream *s, struct shm_path *p, struct adding *a)
{
    struct type_stream_leaf_sh *leaf = leaf_of_one(s, a);
    return leaf && hang_behind(s, p, leaf);
}

bool
type_stream_add(struct type_stream *s, struct rdb_id id, const struct type_stream_fields *f)
{
    struct adding a = {.fields = f, .id = id};
    struct shm_path p;
    bool any = s->entries.sh->count > 0;
    xassert(type_stream_id_compare(id, s->facts.last) > 0 && f->count > 0 && !buf_failed(&f->run));
    if (any)
        shm_seq_at(&s->entries, s->entries.sh->count - 1, &p);
    if (!(any && fits_last(s, type_stream_leaf(&p), &a) ? append(s, &p, &a)
                                                        : append_node(s, &p, &a)))
        return false;
    s->facts.last = id;
    if (s->facts.length++ == 0)
        s->facts.first = id;
    s->facts.added++;
    return true;
}

int
type_stream_add_node(struct type_stream *s, const struct type_stream_node *node)
{
    struct type_stream_entry last = {0};
    struct type_stream_leaf_sh *leaf;
    struct shm_path p;
    uint64_t entries, deleted;
    if (node->used > TYPE_STREAM_RUN_MAX ||
        !type_stream_node_check(node->id, node->run, node->used, &entries, &deleted))
        return 0;
    if (!(leaf = leaf_new(s, NULL, node->used)))
        return -1;
    leaf->head.count = (uint16_t)entries; /* a run of one block has no more */
    leaf->used = (uint32_t)node->used;
    leaf->deleted = (uint32_t)deleted;
    leaf->id = node->id;
    memcpy(leaf->run, node->run, node->used);
    type_stream_node_prev(node, &last);
    if (s->entries.sh->count > 0)
        shm_seq_at(&s->entries, s->entries.sh->count - 1, &p);
    s->facts.length += entries - deleted;
    s->facts.added += entries - deleted;
    s->facts.last = last.id;
    return hang_behind(s, &p, leaf) ? 1 : -1;
}

bool
type_stream_add_copy(struct type_stream *s, const struct type_stream_leaf_sh *leaf)
{
    struct type_stream_leaf_sh *copy = leaf_new(s, leaf, leaf->used);
    s->facts.length += type_stream_live(leaf);
    return copy && shm_seq_append(&s->entries, &copy->head, &copy->id.ms);
}

/* ---- the last id ---- */

/* Forgets what is deleted at the end of the path's node, the last one, from this offset on. */
static bool
forget(struct type_stream *s, struct shm_path *p, size_t from, unsigned entries)
{
    struct type_stream_leaf_sh *leaf = type_stream_leaf(p);
    if (entries == leaf->head.count)
        return shm_seq_splice(&s->entries, p, 1, NULL, 0);
    if (!(leaf = leaf_new(s, leaf, leaf->used)))
        return false;
    leaf->used = (uint32_t)from;
    leaf->deleted -= entries;
    leaf->head.count = (uint16_t)(leaf->head.count - entries);
    return shm_seq_splice(&s->entries, p, 1, &(struct shm_seq_new){&leaf->head, &leaf->id.ms}, 1);
}

int
type_stream_set_last(struct type_stream *s, struct rdb_id last)
{
    if (type_stream_id_compare(type_stream_top(s), last) > 0)
        return 0;
    while (s->entries.sh->count > 0) {
        struct type_stream_node node;
        struct type_stream_entry e = {0};
        struct shm_path p;
        size_t from = 0;
        unsigned above = 0;
        shm_seq_at(&s->entries, s->entries.sh->count - 1, &p);
        const struct type_stream_leaf_sh *leaf = type_stream_leaf(&p);
        if (type_stream_is_large(leaf))
            break; /* its entry lives */
        type_stream_node_open(&node, leaf->id, leaf->run, leaf->used);
        while (type_stream_node_prev(&node, &e) && type_stream_id_compare(e.id, last) > 0) {
            from = e.from;
            above++;
        }
        if (above > 0 && !forget(s, &p, from, above))
            return -1;
        if (e.from > 0)
            break; /* this one stays, and what is in front of it */
    }
    s->facts.last = last;
    return 1;
}
