/* shm_seq.c - searches the counted tree, and changes it by replacing children (see shm_seq.h).
 *
 * One operation makes all changes to the tree's shape: replace_children replaces some neighbouring
 * children of a node by others. If the result fits, the node changes in place. Otherwise its
 * children go into one or two fresh nodes, which replace it in the node above in the same way. A
 * fresh node needs no undo records, so that costs no more than shifting one.
 *
 * Nodes lie in blocks of a few sizes. A node that is full grows, then splits: in halves, but at the
 * sequence's ends the old one stays full and the new one begins with the new children. A node that
 * loses children and is less than a quarter full joins a neighbour, so the number of levels stays
 * within SHM_SEQ_LEVELS.
 *
 * Process: all that touch values. Locks: the shard's. Crash: class T. Fails: tx->want.
 */
#include "shm/index/shm_seq.h"

#include "lib/base/apart.h"
#include "shm/alloc/shm_own.h"
#include "shm/index/shm_blob.h"
#include "shm/shm_crash.h"
#include "shm/shm_cut_abort.h"
#include "shm/alloc/shm_reclaim.h"

#define LEVEL_SHIFT 56u
#define CHILDREN_MAX ((SHM_SEQ_NODE_BYTES - sizeof(struct shm_seq_node_sh)) / 16)

#define GONE_MAX 2u /* leaves that one splice releases */

/* A child as the node above sees it. */
struct part {
    uint64_t child, count;
    uint64_t key[SHM_SEQ_WORDS]; /* not above its first element's */
};

static struct shm_seq_node_sh *
node_at(const struct shm_region *r, shm_off off)
{
    struct shm_seq_node_sh *n = shm_at(r, off);
    xassert(n->magic == SHM_SEQ_MAGIC && n->n >= 1 && n->n <= n->room);
    return n;
}

/* ---- finding ------------------------------------------------------------------------------------ */

uint64_t
shm_seq_leaves(const struct shm_region *r, const struct shm_seq_sh *sh)
{
    return shm_seq_levels(sh) ? node_at(r, shm_seq_root(sh))->leaves : sh->root != 0;
}

/* The child that has the element, whose index becomes the one in the child. `all`: elements below
 * the node. It searches from the nearer end, because most elements come and go at a sequence's
 * ends. */
static unsigned
child_with(const struct shm_seq_node_sh *n, uint64_t all, uint64_t *index)
{
    const uint64_t *count = shm_seq_counts(n);
    unsigned i = 0;
    if (*index < all / 2) {
        for (; i + 1u < n->n && *index >= count[i]; i++)
            *index -= count[i];
        return i;
    }
    uint64_t left = all - *index; /* with the element */
    for (i = n->n - 1u; i > 0 && left > count[i]; i--)
        left -= count[i];
    *index = count[i] - left;
    return i;
}

unsigned
shm_seq_at(const struct shm_seq *s, uint64_t index, struct shm_path *p)
{
    shm_off off = shm_seq_root(s->sh);
    uint64_t all = s->sh->count;
    shm_region_rest(s->region);
    xassert(index < s->sh->count && shm_seq_levels(s->sh) <= SHM_SEQ_LEVELS);
    for (unsigned l = 0; l < shm_seq_levels(s->sh); l++) {
        struct shm_seq_node_sh *n = node_at(s->region, off);
        unsigned i = child_with(n, all, &index);
        p->node[l] = n;
        p->at[l] = (uint16_t)i;
        off = shm_seq_children(n)[i];
        all = shm_seq_counts(n)[i];
    }
    p->leaf = shm_at(s->region, off);
    xassert(index < p->leaf->count);
    return (unsigned)index;
}

/* Follows the first (or last) children from level l down. */
static void
descend_to_edge(const struct shm_seq *s, struct shm_path *p, unsigned l, bool last)
{
    shm_region_rest(s->region);
    shm_off off = l ? shm_seq_children(p->node[l - 1])[p->at[l - 1]] : shm_seq_root(s->sh);
    for (; l < shm_seq_levels(s->sh); l++) {
        p->node[l] = node_at(s->region, off);
        p->at[l] = last ? p->node[l]->n - 1 : 0;
        off = shm_seq_children(p->node[l])[p->at[l]];
    }
    p->leaf = shm_at(s->region, off);
}

bool
shm_seq_next(const struct shm_seq *s, struct shm_path *p)
{
    unsigned l = shm_seq_levels(s->sh);
    while (l > 0 && p->at[l - 1] + 1u == p->node[l - 1]->n)
        l--;
    if (l == 0)
        return false;
    p->at[l - 1]++;
    descend_to_edge(s, p, l, false);
    return true;
}

bool
shm_seq_prev(const struct shm_seq *s, struct shm_path *p)
{
    unsigned l = shm_seq_levels(s->sh);
    while (l > 0 && p->at[l - 1] == 0)
        l--;
    if (l == 0)
        return false;
    p->at[l - 1]--;
    descend_to_edge(s, p, l, true);
    return true;
}

uint64_t
shm_seq_before(const struct shm_seq *s, const struct shm_path *p)
{
    uint64_t before = 0;
    for (unsigned l = 0; l < shm_seq_levels(s->sh); l++)
        for (unsigned i = 0; i < p->at[l]; i++)
            before += shm_seq_counts(p->node[l])[i];
    return before;
}

static int
compare_keys(const uint64_t *a, const uint64_t *b, unsigned words)
{
    for (unsigned i = 0; i < words; i++)
        if (a[i] != b[i])
            return a[i] < b[i] ? -1 : 1;
    return 0;
}

/* The last child in [low, high) whose key compares with this one as `most` or less. It does not
 * read the key of `low`. */
static unsigned
last_child(
    const struct shm_seq_node_sh *n, unsigned low, unsigned high, const uint64_t *key, int most)
{
    const uint64_t *keys = shm_seq_key(n, 0), first = key[0];
    size_t words = n->words;
    while (high - low > 1) {
        unsigned middle = (low + high) / 2;
        const uint64_t *own = keys + middle * words; /* its first word mostly decides */
        if (*own != first ? *own < first : compare_keys(own, key, n->words) <= most)
            low = middle;
        else
            high = middle;
    }
    return low;
}

static const struct shm_leaf_sh *
first_leaf(const struct shm_seq *s, const struct shm_seq_node_sh *n, unsigned i)
{
    shm_off off = shm_seq_children(n)[i];
    for (unsigned level = n->level; level > 1; level--)
        off = shm_seq_children(node_at(s->region, off))[0];
    return shm_at(s->region, off);
}

static unsigned
child_of_key(const struct shm_seq *s, const struct shm_seq_node_sh *n, const uint64_t *key,
    shm_seq_tie_fn *tie, const void *sought)
{
    unsigned low = last_child(n, 0, n->n, key, -1);
    if (!tie)
        return low;
    unsigned high = last_child(n, low, n->n, key, 0) + 1;
    while (high - low > 1) { /* their keys are the same */
        unsigned middle = (low + high) / 2;
        if (tie(s, first_leaf(s, n, middle), sought) <= 0)
            low = middle;
        else
            high = middle;
    }
    return low;
}

bool
shm_seq_find(const struct shm_seq *s, const uint64_t *key, shm_seq_tie_fn *tie, const void *sought,
    struct shm_path *p)
{
    shm_off off = shm_seq_root(s->sh);
    shm_region_rest(s->region);
    if (!off)
        return false;
    for (unsigned l = 0; l < shm_seq_levels(s->sh); l++) {
        struct shm_seq_node_sh *n = node_at(s->region, off);
        unsigned i = child_of_key(s, n, key, tie, sought);
        p->node[l] = n;
        p->at[l] = (uint16_t)i;
        off = shm_seq_children(n)[i];
    }
    p->leaf = shm_at(s->region, off);
    return true;
}

bool
shm_seq_find_word(const struct shm_seq *s, uint64_t key, struct shm_path *p)
{
    const unsigned levels = shm_seq_levels(s->sh);
    shm_off off = shm_seq_root(s->sh);
    xassert_debug(s->words == 1);
    for (unsigned l = 0; l < levels; l++) {
        struct shm_seq_node_sh *n = node_at(s->region, off);
        const uint64_t *keys = shm_seq_key(n, 0);
        /* Halves a power of two, so the loop needs no unpredictable branch on the keys. */
        size_t step = (size_t)1 << (31 - __builtin_clz(n->n)), at = n->n - step;
        at = keys[at] <= key ? at : 0;
        while ((step /= 2) > 0)
            at = keys[at + step] <= key ? at + step : at;
        p->node[l] = n;
        p->at[l] = (uint16_t)at;
        off = shm_seq_children(n)[at];
    }
    p->leaf = off ? shm_at(s->region, off) : NULL;
    return off != 0;
}

int
shm_seq_after_all(const struct shm_seq *s, const struct shm_leaf_sh *leaf, const void *sought)
{
    (void)s, (void)leaf, (void)sought;
    return -1;
}

/* ---- blocks that a snapshot needs ------------------------------------------------------------ */

static uint32_t
birth_now(const struct shm_seq *s)
{
    return (uint32_t)atomic_load_explicit(&s->region->header->snapshot_epoch, memory_order_relaxed);
}

/* Does a snapshot need the sequence as it was? */
static bool
is_frozen(const struct shm_seq *s)
{
    return __builtin_expect(s->keep != NULL, 0) && !s->keep->walked &&
        !shm_cut_is_broken(s->region, s->keep->epoch);
}

/* Does it also need a block that was born in this epoch? */
static bool
is_needed(const struct shm_seq *s, uint32_t birth)
{
    return is_frozen(s) && (int32_t)(s->keep->epoch - birth) > 0;
}

/* Removes a block from the live tree: frees it, or leaves it to the snapshot's keep. */
static bool
release_block(const struct shm_seq *s, const void *block, uint32_t birth)
{
    shm_off off = shm_off_of(s->region, block);
    if (is_needed(s, birth))
        return shm_keep_part(s->tx, s->shard, s->keep, off, SHM_PART_BLOCK);
    shm_tx_free(s->tx, off);
    return true;
}

/* The same for a subtree or leaf, with all that it refers to. A snapshot may need some of that,
 * however young the top is. */
static bool
release_subtree(const struct shm_seq *s, shm_off off, unsigned levels)
{
    struct shm_leaf_sh *leaf = shm_at(s->region, off);
    if (levels || leaf->refers ? is_frozen(s) : is_needed(s, leaf->birth))
        return shm_keep_part(s->tx, s->shard, s->keep, off, levels ? SHM_PART_TREE : SHM_PART_LEAF);
    return levels ? shm_reclaim_push(s->tx, s->shard, off)
                  : shm_seq_leaf_free(s->tx, s->shard, leaf);
}

bool
shm_seq_release_blob(const struct shm_seq *s, uint32_t birth, const struct shm_blob_sh *b)
{
    if (!b->root || !is_needed(s, birth))
        return shm_blob_free(s->tx, s->shard, b);
    return shm_keep_part(
        s->tx, s->shard, s->keep, b->root, b->len > SHM_BLOB_LEAF ? SHM_PART_TREE : SHM_PART_BLOCK);
}

/* The word that refers to the node at level l of the path; at the last level, to the leaf. */
static uint64_t *
word_of(const struct shm_seq *s, const struct shm_path *p, unsigned l)
{
    return l ? &shm_seq_children(p->node[l - 1])[p->at[l - 1]] : &s->sh->root;
}

/* Replaces a block that a snapshot needs by a copy. NULL: tx->want. */
static void *
copy_block(const struct shm_seq *s, const struct shm_path *p, unsigned l, const void *old)
{
    shm_off from = shm_off_of(s->region, old);
    size_t n = shm_block_size(s->region, from);
    shm_off to = shm_tx_alloc(s->tx, s->shard, n);
    if (!to)
        return NULL;
    memcpy(shm_at(s->region, to), old, n);
    uint64_t *word = word_of(s, p, l);
    if (!shm_tx_set64(s->tx, word, *word - from + to) ||
        !shm_keep_part(s->tx, s->shard, s->keep, from, SHM_PART_BLOCK))
        return NULL;
    return shm_at(s->region, to);
}

/* Makes the nodes down to below level `end` changeable. */
static bool
own_nodes(const struct shm_seq *s, struct shm_path *p, unsigned end)
{
    for (unsigned l = 0; s->keep && l < end; l++) {
        if (!is_needed(s, p->node[l]->birth))
            continue;
        if (!(p->node[l] = copy_block(s, p, l, p->node[l])))
            return false;
        p->node[l]->birth = birth_now(s);
    }
    return true;
}

static APART bool
own_path(const struct shm_seq *s, struct shm_path *p)
{
    unsigned levels = shm_seq_levels(s->sh);
    if (!own_nodes(s, p, levels))
        return false;
    if (!is_needed(s, p->leaf->birth))
        return true;
    if (!(p->leaf = copy_block(s, p, levels, p->leaf)))
        return false;
    p->leaf->birth = birth_now(s);
    return true;
}

/* Elements of the path's leaf, as the tree counts them. */
static uint64_t
counted_in_tree(const struct shm_seq *s, const struct shm_path *p)
{
    unsigned levels = shm_seq_levels(s->sh);
    return levels ? shm_seq_counts(p->node[levels - 1])[p->at[levels - 1]] : s->sh->count;
}

/* A change takes the leaf's count over into the tree. If damage has altered that count, no check
 * could detect it afterwards. So this function and shm_seq_splice compare the two first. */
bool
shm_seq_own(const struct shm_seq *s, struct shm_path *p)
{
    xassert(p->leaf->count == counted_in_tree(s, p));
    return !s->keep || own_path(s, p);
}

/* ---- counts ---------------------------------------------------------------------------------------- */

/* Adds so many elements and leaves, perhaps negative numbers, to the counts above level `end` of
 * the path. */
static bool
add_above(const struct shm_seq *s, const struct shm_path *p, unsigned end, uint64_t elements,
    uint64_t leaves)
{
    for (unsigned l = 0; l < end; l++) {
        uint64_t *count = &shm_seq_counts(p->node[l])[p->at[l]];
        xassert_debug(!is_needed(s, p->node[l]->birth));
        if ((elements && !shm_tx_set64(s->tx, count, *count + elements)) ||
            (leaves && !shm_tx_set64(s->tx, &p->node[l]->leaves, p->node[l]->leaves + leaves)))
            return false;
    }
    return !elements || shm_tx_set64(s->tx, &s->sh->count, s->sh->count + elements);
}

bool
shm_seq_recount(const struct shm_seq *s, const struct shm_path *p)
{
    xassert_debug(p->leaf->count >= 1 && !is_needed(s, p->leaf->birth));
    return add_above(s, p, shm_seq_levels(s->sh), p->leaf->count - counted_in_tree(s, p), 0);
}

/* ---- rebuilding nodes ------------------------------------------------------------------------ */

static unsigned
room_in(size_t bytes, unsigned words)
{
    return (unsigned)((bytes - sizeof(struct shm_seq_node_sh)) / (16 + 8 * words));
}

/* Room for n children and one more, or for as many as a full node has. */
static size_t
node_bytes(unsigned n, unsigned words)
{
    static const size_t sizes[] = {SHM_SEQ_NODE_BYTES / 8, SHM_SEQ_NODE_BYTES * 3 / 4};
    for (unsigned i = 0; i < sizeof sizes / sizeof sizes[0]; i++)
        if (n < room_in(sizes[i], words))
            return sizes[i];
    return SHM_SEQ_NODE_BYTES;
}

bool
shm_seq_node_has_shape(const struct shm_seq_node_sh *n)
{
    return n->room > 0 && n->room == room_in(node_bytes(n->room - 1u, n->words), n->words);
}

static void
part_read(const struct shm_seq_node_sh *n, unsigned i, struct part *part)
{
    part->child = shm_seq_children(n)[i];
    part->count = shm_seq_counts(n)[i];
    memcpy(part->key, shm_seq_key(n, i), 8u * n->words);
}

static void
part_write(const struct shm_seq_node_sh *n, unsigned i, const struct part *part)
{
    /* NOLINTNEXTLINE(clang-analyzer-core.uninitialized.Assign): callers give as many as they say */
    shm_seq_children(n)[i] = part->child;
    shm_seq_counts(n)[i] = part->count;
    memcpy(shm_seq_key(n, i), part->key, 8u * n->words);
}

/* Creates a node over n children; *whole describes it as a child. */
static bool
node_new(const struct shm_seq *s, unsigned level, const struct part *parts, unsigned n,
    struct part *whole)
{
    size_t bytes = node_bytes(n, s->words);
    shm_off off = shm_tx_alloc(s->tx, s->shard, bytes);
    if (!off)
        return false;
    struct shm_seq_node_sh *node = shm_at(s->region, off);
    shm_own_made(s->tx, off);
    *node = (struct shm_seq_node_sh){.magic = SHM_SEQ_MAGIC,
        .birth = birth_now(s),
        .n = (uint16_t)n,
        .room = (uint16_t)room_in(bytes, s->words),
        .level = (uint8_t)level,
        .words = (uint8_t)s->words};
    *whole = (struct part){.child = off};
    memcpy(whole->key, parts[0].key, sizeof whole->key);
    for (unsigned i = 0; i < n; i++) {
        part_write(node, i, &parts[i]);
        whole->count += parts[i].count;
        node->leaves += level > 1 ? node_at(s->region, parts[i].child)->leaves : 1;
    }
    return true;
}

/* Some neighbouring children of a node, and their replacements. */
struct change {
    unsigned gone, n;
    const struct part *parts;
};

/* Applies a change within a node that has room, and shifts the later children. It also notes the
 * released bytes, because they may be written again. */
static bool
change_node(const struct shm_seq *s, struct shm_seq_node_sh *n, unsigned at, const struct change *c)
{
    unsigned old = n->n, from = at + c->gone, to = at + c->n, end = c->gone == c->n ? from : old;
    const unsigned width[] = {1, 1, n->words};
    uint64_t *const column[] = {shm_seq_children(n), shm_seq_counts(n), shm_seq_key(n, 0)};
    xassert_debug(!is_needed(s, n->birth));
    for (unsigned i = 0; i < 3; i++) {
        uint64_t *p = column[i];
        unsigned w = width[i];
        if (!shm_tx_note(s->tx, p + at * w, 8u * w * (end - at)))
            return false;
        memmove(p + to * w, p + from * w, 8u * w * (old - from));
        SHM_POINT();
    }
    for (unsigned i = 0; i < c->n; i++)
        part_write(n, at + i, &c->parts[i]);
    SHM_POINT();
    return c->gone == c->n || shm_tx_set16(s->tx, &n->n, (uint16_t)(old + c->n - c->gone));
}

/* Replaces the root by nothing, by one child, or by a new node over several. */
static bool
change_root(const struct shm_seq *s, unsigned levels, const struct change *c)
{
    struct part top = {0};
    if (c->n > 1) {
        if (!node_new(s, ++levels, c->parts, c->n, &top))
            return false;
    } else if (c->n == 1) {
        top = c->parts[0];
    }
    while (levels > 0 && c->n > 0) { /* a root has two children at least */
        struct shm_seq_node_sh *n = node_at(s->region, top.child);
        if (n->n > 1)
            break;
        top.child = shm_seq_children(n)[0];
        levels--;
        if (!release_block(s, n, n->birth))
            return false;
    }
    return shm_tx_set64(
        s->tx, &s->sh->root, c->n ? (uint64_t)levels << LEVEL_SHIFT | top.child : 0);
}

/* Is the path's place the sequence's first (last) among those of nodes down to level l? */
static bool
is_at_end(const struct shm_path *p, unsigned l, bool last)
{
    for (unsigned i = 0; i < l; i++)
        if (p->at[i] != (last ? p->node[i]->n - 1u : 0))
            return false;
    return true;
}

/* How many of n children the first of two nodes gets. */
static unsigned
split_point(
    const struct shm_path *p, unsigned l, unsigned full, unsigned n, unsigned at, unsigned behind)
{
    if (behind == 0 && is_at_end(p, l, true))
        return full;
    if (at == 0 && is_at_end(p, l, false))
        return n - full;
    return n / 2;
}

/* The key of the node at level l of the path; NULL: no element comes before it. */
static const uint64_t *
key_of(const struct shm_path *p, unsigned l)
{
    while (l > 0 && p->at[l - 1] == 0)
        l--;
    return l ? shm_seq_key(p->node[l - 1], p->at[l - 1]) : NULL;
}

/* Lists the children that a node with this key will have after the change. */
static unsigned
list_children(const struct shm_seq_node_sh *n, const uint64_t *key, unsigned at,
    const struct change *c, struct part *all)
{
    unsigned m = 0;
    for (unsigned i = 0; i < at; i++)
        part_read(n, i, &all[m++]);
    for (unsigned i = 0; i < c->n; i++)
        all[m++] = c->parts[i];
    for (unsigned i = at + c->gone; i < n->n; i++)
        part_read(n, i, &all[m++]);
    if (key && m > 0)
        memcpy(all[0].key, key, 8u * n->words);
    return m;
}

/* Children that go into fresh nodes. */
struct gathered {
    struct part *part;
    unsigned n;
    struct part room[3 * CHILDREN_MAX +
        SHM_SEQ_NEW_MAX]; /* for a node's, and a neighbour's on either side */
};

/* Adds the children of the node beside the one at level l, if they have the same node above them; the path then leads to
 * the left one of the two. NULL: there is none. */
static struct shm_seq_node_sh *
add_neighbour_children(
    const struct shm_seq *s, struct shm_path *p, unsigned l, struct gathered *all)
{
    const struct change none = {0};
    const struct shm_seq_node_sh *above = l ? p->node[l - 1] : NULL;
    if (!above || above->n == 1)
        return NULL;
    bool left = p->at[l - 1] + 1u == above->n;
    unsigned at = left ? --p->at[l - 1] : p->at[l - 1] + 1u;
    struct shm_seq_node_sh *other = node_at(s->region, shm_seq_children(above)[at]);
    all->part -= left ? other->n : 0;
    list_children(other, at > 0 ? shm_seq_key(above, at) : key_of(p, l), 0, &none,
        left ? all->part : all->part + all->n);
    all->n += other->n;
    return other;
}

/* Distributes the children of a changed node over fresh ones, with those of a neighbour if it has
 * few left. *c becomes the change for the node above. */
static bool
rebuild_node(
    const struct shm_seq *s, struct shm_path *p, unsigned l, struct change *c, struct part whole[2])
{
    struct gathered all;
    struct shm_seq_node_sh *n = p->node[l], *other = NULL;
    unsigned at = p->at[l], behind = n->n - at - c->gone,
             full = room_in(SHM_SEQ_NODE_BYTES, s->words), first;
    all.part = all.room + CHILDREN_MAX;
    all.n = list_children(n, key_of(p, l), at, c, all.part);
    if (c->n < c->gone && all.n > 0 && all.n < full / 4)
        other = add_neighbour_children(s, p, l, &all);
    if (all.n <= (other ? full * 3 / 4 : full))
        first = all.n;
    else
        first = other ? all.n / 2 : split_point(p, l, full, all.n, at, behind);
    if ((first > 0 && !node_new(s, n->level, all.part, first, &whole[0])) ||
        (first < all.n && !node_new(s, n->level, all.part + first, all.n - first, &whole[1])))
        return false;
    *c = (struct change){.gone = other ? 2 : 1, .n = (first > 0) + (first < all.n), .parts = whole};
    return release_block(s, n, n->birth) && (!other || release_block(s, other, other->birth));
}

/* Can the node change in place? Not if it lacks room, becomes empty, or keeps so few children that
 * it should join another. */
static bool
changes_in_place(
    const struct shm_seq *s, const struct shm_path *p, unsigned l, const struct change *c)
{
    const struct shm_seq_node_sh *n = p->node[l];
    unsigned m = n->n + c->n - c->gone;
    if (m == 0 || m > n->room)
        return false;
    if (c->n >= c->gone)
        return true;
    return l == 0 ? m > 1
                  : p->node[l - 1]->n == 1 || m >= room_in(SHM_SEQ_NODE_BYTES, s->words) / 4;
}

/* Replaces children of the node above level l of the path, whose nodes are owned; with l 0,
 * replaces the root. The sequence gains so many elements and leaves. */
static bool
replace_children(const struct shm_seq *s, struct shm_path *p, unsigned l, struct change c,
    uint64_t elements, uint64_t leaves)
{
    struct part whole[2];
    unsigned levels = shm_seq_levels(s->sh);
    for (; l > 0; l--) {
        struct shm_seq_node_sh *n = p->node[l - 1];
        if (changes_in_place(s, p, l - 1, &c))
            return change_node(s, n, p->at[l - 1], &c) &&
                (!leaves || shm_tx_set64(s->tx, &n->leaves, n->leaves + leaves)) &&
                add_above(s, p, l - 1, elements, leaves);
        if (!rebuild_node(s, p, l - 1, &c, whole))
            return false;
    }
    return change_root(s, levels, &c) && add_above(s, p, 0, elements, 0);
}

/* ---- leaves -------------------------------------------------------------------------------------------- */

static const struct shm_leaf_ops *leaf_ops[SHM_LEAF_KINDS];

void
shm_seq_set_leaf_ops(unsigned kind, const struct shm_leaf_ops *ops)
{
    xassert(kind < SHM_LEAF_KINDS);
    leaf_ops[kind] = ops;
}

void
shm_seq_leaf_blobs(struct shm_leaf_sh *leaf, shm_leaf_blob_fn *fn, void *arg)
{
    if (leaf->refers && leaf_ops[leaf->kind]->blobs)
        leaf_ops[leaf->kind]->blobs(leaf, fn, arg);
}

/* A shm_leaf_blob_fn. It adds the length, because a leaf may have hundreds of large blobs, whose
 * blocks would take too long to count. */
static void
add_blob_length(void *sum, void *descriptor)
{
    struct shm_blob_sh blob;
    memcpy(&blob, descriptor, sizeof blob);
    *(uint64_t *)sum += blob.len;
}

/* It recurses at most SHM_SEQ_LEVELS deep. */
uint64_t
shm_seq_memory(const struct shm_region *r, shm_off top, unsigned levels, uint64_t samples)
{
    uint64_t bytes = 0, leaves = 0;
    xassert(samples > 0);
    if (levels == 0) {
        shm_seq_leaf_blobs(shm_at(r, top), add_blob_length, &bytes);
        return shm_block_size(r, top) + bytes;
    }
    const struct shm_seq_node_sh *node = node_at(r, top);
    const uint64_t children = samples < node->n ? samples : node->n;
    for (uint64_t i = 0; i < children; i++) {
        const shm_off child = shm_seq_children(node)[(2 * i + 1) * node->n / (2 * children)];
        bytes += shm_seq_memory(
            r, child, levels - 1, samples >= node->leaves ? samples : samples / children);
        leaves += levels > 1 ? node_at(r, child)->leaves : 1;
    }
    xassert(leaves > 0);
    const double scale = (double)node->leaves / (double)leaves;
    return shm_block_size(r, top) + (uint64_t)((double)bytes * scale);
}

bool
shm_seq_leaf_free(struct shm_tx *tx, unsigned shard, struct shm_leaf_sh *leaf)
{
    xassert(!leaf->refers || (leaf->kind < SHM_LEAF_KINDS && leaf_ops[leaf->kind]));
    if (leaf->refers && !leaf_ops[leaf->kind]->free(tx, shard, leaf))
        return false;
    shm_tx_free(tx, shm_off_of(tx->region, leaf));
    return true;
}

const char *
shm_seq_leaf_check(
    const struct shm_region *r, const struct shm_leaf_sh *leaf, shm_ref_fn *fn, void *arg)
{
    const struct shm_leaf_ops *ops = leaf->kind < SHM_LEAF_KINDS ? leaf_ops[leaf->kind] : NULL;
    if (ops)
        return ops->check(r, leaf, shm_block_size(r, shm_off_of(r, leaf)), fn, arg);
    return leaf->refers || leaf->kind ? "its kind is unknown" : NULL;
}

struct shm_leaf_sh *
shm_seq_leaf_new(const struct shm_seq *s, size_t bytes, unsigned kind)
{
    shm_off off = shm_tx_alloc(s->tx, s->shard, bytes);
    if (!off)
        return NULL;
    struct shm_leaf_sh *leaf = shm_at(s->region, off);
    *leaf = (struct shm_leaf_sh){.birth = birth_now(s), .kind = (uint8_t)kind};
    return leaf;
}

struct shm_leaf_sh *
shm_seq_pair(const struct shm_seq *s, struct shm_path *p)
{
    unsigned levels = shm_seq_levels(s->sh);
    if (levels == 0)
        return NULL;
    const struct shm_seq_node_sh *n = p->node[levels - 1];
    uint16_t *at = &p->at[levels - 1];
    struct shm_leaf_sh *leaf = p->leaf;
    if (*at + 1u < n->n)
        return shm_at(s->region, shm_seq_children(n)[*at + 1u]);
    if (*at == 0)
        return NULL;
    p->leaf = shm_at(s->region, shm_seq_children(n)[--*at]);
    return leaf;
}

static bool
is_among(const struct shm_leaf_sh *leaf, const struct shm_seq_new *new, unsigned n)
{
    for (unsigned i = 0; i < n; i++)
        if (new[i].leaf == leaf)
            return true;
    return false;
}

/* The path's leaf, or the i-th after it under the same node. */
static struct shm_leaf_sh *
leaf_after(const struct shm_seq *s, const struct shm_path *p, unsigned i)
{
    unsigned levels = shm_seq_levels(s->sh);
    if (i == 0)
        return p->leaf;
    xassert(levels > 0 && p->at[levels - 1] + i < p->node[levels - 1]->n);
    return shm_at(s->region, shm_seq_children(p->node[levels - 1])[p->at[levels - 1] + i]);
}

bool
shm_seq_splice(const struct shm_seq *s, struct shm_path *p, unsigned gone,
    const struct shm_seq_new *new, unsigned n)
{
    struct part parts[SHM_SEQ_NEW_MAX] = {0};
    struct shm_leaf_sh *old[GONE_MAX];
    unsigned levels = shm_seq_levels(s->sh);
    uint64_t elements = 0;
    xassert(n <= SHM_SEQ_NEW_MAX && gone <= GONE_MAX && (gone > 0) == (s->sh->root != 0));
    for (unsigned i = 0; i < gone; i++) {
        old[i] = leaf_after(s, p, i);
        const uint64_t count = levels ? shm_seq_counts(p->node[levels - 1])[p->at[levels - 1] + i]
                                      : s->sh->count;
        xassert(old[i]->count == count || (old[i]->count == 0 && n == 0)); /* or it was emptied */
        elements -= count;
    }
    for (unsigned i = 0; i < n; i++) {
        parts[i] = (struct part){
            .child = shm_off_of(s->region, new[i].leaf), .count = new[i].leaf->count};
        if (s->words)
            memcpy(parts[i].key, new[i].key, 8u * s->words);
        elements += new[i].leaf->count;
    }
    if (!own_nodes(s, p, levels) ||
        !replace_children(
            s, p, levels, (struct change){gone, n, parts}, elements, (uint64_t)n - gone))
        return false;
    for (unsigned i = 0; i < gone; i++)
        if (!is_among(old[i], new, n) && !release_block(s, old[i], old[i]->birth))
            return false;
    return true;
}

/* Links the leaf in after the path's, which is the last, and whose node has room. No child
 * moves. */
static bool
append_in_node(const struct shm_seq *s, struct shm_path *p, const struct shm_leaf_sh *leaf,
    const uint64_t *key)
{
    const unsigned l = shm_seq_levels(s->sh) - 1;
    if (!own_nodes(s, p, l + 1))
        return false;
    struct shm_seq_node_sh *n = p->node[l];
    shm_seq_children(n)[n->n] = shm_off_of(s->region, leaf);
    shm_seq_counts(n)[n->n] = leaf->count;
    if (s->words)
        memcpy(shm_seq_key(n, n->n), key, 8u * s->words);
    SHM_POINT();
    return shm_tx_set16(s->tx, &n->n, (uint16_t)(n->n + 1)) &&
        shm_tx_set64(s->tx, &n->leaves, n->leaves + 1) && add_above(s, p, l, leaf->count, 1);
}

bool
shm_seq_append(const struct shm_seq *s, struct shm_leaf_sh *leaf, const uint64_t *key)
{
    static const uint64_t lowest[SHM_SEQ_WORDS];
    const unsigned levels = shm_seq_levels(s->sh);
    struct shm_path p;
    if (s->sh->root == 0)
        return shm_seq_splice(s, &p, 0, &(struct shm_seq_new){leaf, key}, 1);
    descend_to_edge(s, &p, 0, true);
    if (levels > 0 && p.node[levels - 1]->n < p.node[levels - 1]->room)
        return append_in_node(s, &p, leaf, key);
    const uint64_t *last_key = key_of(&p, levels);
    const struct shm_seq_new both[] = {{p.leaf, last_key ? last_key : lowest}, {leaf, key}};
    return shm_seq_splice(s, &p, 1, both, 2);
}

bool
shm_seq_release(const struct shm_seq *s)
{
    shm_off root = shm_seq_root(s->sh);
    return !root || release_subtree(s, root, shm_seq_levels(s->sh));
}

bool
shm_seq_free(const struct shm_seq *s)
{
    return !shm_seq_root(s->sh) ||
        (shm_seq_release(s) && shm_tx_set64(s->tx, &s->sh->root, 0) &&
            shm_tx_set64(s->tx, &s->sh->count, 0));
}

/* ---- copies -------------------------------------------------------------------------------------------- */

struct copying {
    const struct shm_seq *to;
    shm_seq_copied_fn *fn;
    void *arg;
};

/* A copy of a leaf, or of a node with all below it: so many levels, at most SHM_SEQ_LEVELS. 0: tx->want. */
static shm_off
copy_below(const struct copying *c, shm_off from, unsigned levels)
{
    const struct shm_seq *s = c->to;
    size_t n = shm_block_size(s->region, from);
    shm_off to = shm_tx_alloc(s->tx, s->shard, n);
    if (!to)
        return 0;
    memcpy(shm_at(s->region, to), shm_at(s->region, from), n);
    if (levels == 0) {
        struct shm_leaf_sh *leaf = shm_at(s->region, to);
        leaf->birth = birth_now(s);
        c->fn(c->arg, leaf);
        return to;
    }
    struct shm_seq_node_sh *node = node_at(s->region, to);
    node->birth = birth_now(s);
    for (unsigned i = 0; i < node->n; i++)
        if ((shm_seq_children(node)[i] = copy_below(c, shm_seq_children(node)[i], levels - 1)) == 0)
            return 0;
    return to;
}

bool
shm_seq_copy(
    const struct shm_seq *s, const struct shm_seq_sh *from, shm_seq_copied_fn *fn, void *arg)
{
    const struct copying c = {s, fn, arg};
    shm_off root = shm_seq_root(from);
    unsigned levels = shm_seq_levels(from);
    xassert(s->sh->root == 0 && levels <= SHM_SEQ_LEVELS);
    if (root && !(root = copy_below(&c, root, levels)))
        return false;
    return shm_tx_set64(s->tx, &s->sh->root, (uint64_t)levels << LEVEL_SHIFT | root) &&
        shm_tx_set64(s->tx, &s->sh->count, from->count);
}

/* ---- ranges -------------------------------------------------------------------------------------------- */

/* The number of elements under level l of the path. */
static uint64_t
count_at(const struct shm_seq *s, const struct shm_path *p, unsigned l)
{
    return l ? shm_seq_counts(p->node[l - 1])[p->at[l - 1]] : s->sh->count;
}

/* Releases neighbours at level l, from the path's on, as long as they have at most n elements
 * together. Returns the number of their elements; 0: tx->want. */
static uint64_t
cut_children(const struct shm_seq *s, struct shm_path *p, unsigned l, uint64_t n)
{
    unsigned levels = shm_seq_levels(s->sh);
    uint64_t elements = 0, leaves = 0;
    struct change c = {0};
    if (!own_nodes(s, p, l))
        return 0;
    const struct shm_seq_node_sh *above = p->node[l - 1];
    for (unsigned i = p->at[l - 1]; i < above->n && elements + shm_seq_counts(above)[i] <= n;
         i++, c.gone++) {
        shm_off off = shm_seq_children(above)[i];
        elements += shm_seq_counts(above)[i];
        leaves += l < levels ? node_at(s->region, off)->leaves : 1;
        if (!release_subtree(s, off, levels - l))
            return 0;
    }
    return replace_children(s, p, l, c, -elements, -leaves) ? elements : 0;
}

bool
shm_seq_cut(const struct shm_seq *s, uint64_t index, uint64_t n, uint64_t *left)
{
    xassert(index + n <= s->sh->count);
    for (*left = n; *left > 0;) {
        struct shm_path p;
        unsigned inside = shm_seq_at(s, index, &p), l = shm_seq_levels(s->sh);
        uint64_t skip = inside ? p.leaf->count - inside : 0; /* to the first whole leaf */
        if (skip >= *left || (skip && !shm_seq_next(s, &p)) || count_at(s, &p, l) > *left - skip)
            return true;
        while (l > 0 && p.at[l - 1] == 0 && count_at(s, &p, l - 1) <= *left - skip)
            l--;
        if (l == 0) {
            *left = 0;
            return shm_seq_free(s);
        }
        uint64_t gone = cut_children(s, &p, l, *left - skip);
        if (!gone)
            return false;
        *left -= gone;
    }
    return true;
}
