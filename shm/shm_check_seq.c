/* shm_check_seq.c - the walk through a sequence for the region check (see shm_check_seq.h).
 *
 * Process: any, with all shard locks held. Locks: none taken. Crash: reads only.
 */
#include "shm/shm_check_seq.h"

#include "shm/index/shm_seq.h"

#define fault(c, ...) shm_check_fault((c)->result, __VA_ARGS__)

/* How strictly a subtree is checked. */
enum check_mode {
    WHOLE,  /* its blocks are its own, and its counts hold */
    PARTS,  /* it owns its blocks, but is being freed */
    FROZEN, /* others own its blocks */
};

static void *
reach_block(
    const struct shm_check_seq *c, enum check_mode look, shm_off off, size_t n, const char *what)
{
    if (look != FROZEN)
        return c->reach(c->arg, off, n, what);
    if (c->was_reached(c->arg, off))
        return shm_at(c->region, off);
    fault(c, "shard %u: a frozen sequence has lost its %s at %lx", c->shard, what,
        (unsigned long)off);
    return NULL;
}

static uint64_t
check_leaf(const struct shm_check_seq *c, enum check_mode look, shm_off off)
{
    const struct shm_leaf_sh *leaf = reach_block(c, look, off, sizeof *leaf, "leaf");
    if (!leaf)
        return 0;
    const bool skips = c->skips_elements && !leaf->refers;
    const char *wrong = leaf->count ? NULL : "it has no elements";
    if (!wrong && look != FROZEN)
        wrong = shm_seq_leaf_check(c->region, leaf, skips ? NULL : c->ref, c->arg);
    if (wrong)
        fault(c, "shard %u: leaf at %lx: %s", c->shard, (unsigned long)off, wrong);
    return leaf->count;
}

static bool
is_node(const struct shm_seq_node_sh *n, unsigned level, size_t room, enum check_mode look)
{
    return n->magic == SHM_SEQ_MAGIC && n->level >= 1 && n->level <= SHM_SEQ_LEVELS &&
        (level == 0 || n->level == level) && n->words <= SHM_SEQ_WORDS && n->n <= n->room &&
        shm_seq_node_has_shape(n) && (n->n >= 1 || look == PARTS) &&
        sizeof *n + (16 + 8 * (size_t)n->words) * n->room <= room;
}

static int
compare_keys(const uint64_t *a, const uint64_t *b, unsigned words)
{
    for (unsigned i = 0; i < words; i++)
        if (a[i] != b[i])
            return a[i] < b[i] ? -1 : 1;
    return 0;
}

/* The keys of a node's children ascend from the node's own on (NULL: it has no lower bound). */
static bool
is_ordered(const struct shm_seq_node_sh *n, const uint64_t *key)
{
    for (unsigned i = 1; i < n->n; key = shm_seq_key(n, i++))
        if (key && compare_keys(key, shm_seq_key(n, i), n->words) > 0)
            return false;
    return true;
}

/* Checks a subtree, returns its number of elements, and adds its number of leaves to *leaves. Level
 * 0 accepts any level. */
static uint64_t
check_subtree(const struct shm_check_seq *c, enum check_mode look, shm_off off, unsigned level,
    const uint64_t *key, uint64_t *leaves)
{
    const struct shm_seq_node_sh *n = reach_block(c, look, off, sizeof *n, "node");
    if (!n)
        return 0;
    if (!is_node(n, level, shm_block_size(c->region, off), look)) {
        fault(c, "shard %u: a sequence's node at %lx is damaged or out of place", c->shard,
            (unsigned long)off);
        return 0;
    }
    uint64_t sum = 0, below = 0;
    shm_region_progress(c->region);
    for (unsigned i = 0; i < n->n; i++) {
        const uint64_t *own = i > 0 ? shm_seq_key(n, i) : key;
        shm_off child = shm_seq_children(n)[i];
        uint64_t count = n->level > 1 ? check_subtree(c, look, child, n->level - 1u, own, &below)
                                      : check_leaf(c, look, child);
        below += n->level == 1;
        if (look != PARTS && count != shm_seq_counts(n)[i])
            fault(c,
                "shard %u: a sequence's node at %lx counts %lu elements below child %u, there are "
                "%lu",
                c->shard, (unsigned long)off, (unsigned long)shm_seq_counts(n)[i], i,
                (unsigned long)count);
        sum += count;
    }
    if (look != PARTS && (below != n->leaves || !is_ordered(n, key)))
        fault(c, "shard %u: a sequence's node at %lx has wrong keys, or not %lu leaves but %lu",
            c->shard, (unsigned long)off, (unsigned long)n->leaves, (unsigned long)below);
    *leaves += below;
    return sum;
}

static void
check_sequence(const struct shm_check_seq *c, enum check_mode look, const struct shm_seq_sh *sh)
{
    unsigned levels = shm_seq_levels(sh);
    uint64_t leaves = 0, count = 0;
    if (levels > SHM_SEQ_LEVELS)
        fault(c, "shard %u: a sequence has %u levels", c->shard, levels);
    else if (sh->root)
        count = levels ? check_subtree(c, look, shm_seq_root(sh), levels, NULL, &leaves)
                       : check_leaf(c, look, shm_seq_root(sh));
    if (count != sh->count)
        fault(c, "shard %u: a sequence counts %lu elements, has %lu", c->shard,
            (unsigned long)sh->count, (unsigned long)count);
}

void
shm_check_seq(const struct shm_check_seq *c, const struct shm_seq_sh *sh)
{
    check_sequence(c, WHOLE, sh);
}

void
shm_check_seq_frozen(const struct shm_check_seq *c, const struct shm_seq_sh *sh)
{
    check_sequence(c, FROZEN, sh);
}

void
shm_check_seq_part(const struct shm_check_seq *c, shm_off off, unsigned part)
{
    uint64_t leaves = 0;
    if (part == SHM_PART_TREE)
        check_subtree(c, PARTS, off, 0, NULL, &leaves);
    else if (part == SHM_PART_LEAF)
        check_leaf(c, PARTS, off);
    else
        c->reach(c->arg, off, 1, "part of a sequence");
}

/* Returns the node, if it has this level and so many elements below it. NULL: it has not, and the
 * fault was noted. */
static const struct shm_seq_node_sh *
checked_node(const struct shm_check_seq *c, shm_off off, unsigned level, uint64_t count)
{
    const struct shm_seq_node_sh *n = reach_block(c, WHOLE, off, sizeof *n, "node");
    if (!n)
        return NULL;
    bool sound = is_node(n, level, shm_block_size(c->region, off), WHOLE);
    for (unsigned i = 0; sound && i < n->n; i++) {
        sound = shm_seq_counts(n)[i] <= count;
        count -= shm_seq_counts(n)[i];
    }
    if (sound && count == 0)
        return n;
    fault(c, "shard %u: a sequence's node at %lx is damaged or out of place", c->shard,
        (unsigned long)off);
    return NULL;
}

static void
check_counted_leaf(const struct shm_check_seq *c, shm_off off, uint64_t count)
{
    if (check_leaf(c, WHOLE, off) != count)
        fault(c, "shard %u: the leaf at %lx has not the %lu elements that its sequence counts",
            c->shard, (unsigned long)off, (unsigned long)count);
}

uint64_t
shm_check_seq_leaf(const struct shm_check_seq *nodes, const struct shm_check_seq *leaves,
    const struct shm_seq_sh *sh, uint64_t index)
{
    shm_off off = shm_seq_root(sh);
    uint64_t count = sh->count;
    if (sh->root == 0 && count == 0)
        return 0;
    for (unsigned level = shm_seq_levels(sh); level > 0; level--) {
        const struct shm_seq_node_sh *n = checked_node(nodes, off, level, count);
        if (!n)
            return 0;
        unsigned i = 0;
        for (; i + 1 < n->n && index >= shm_seq_counts(n)[i]; i++)
            index -= shm_seq_counts(n)[i];
        off = shm_seq_children(n)[i];
        count = shm_seq_counts(n)[i];
    }
    check_counted_leaf(leaves, off, count);
    return count;
}

/* Narrows the node's range to that of the key's child, and returns which child that is. */
static unsigned
narrow_to_child(const struct shm_seq_node_sh *n, uint64_t key, struct shm_seq_range *range)
{
    const uint64_t *keys = shm_seq_key(n, 0);
    unsigned i = 0;
    while (i + 1 < n->n && keys[i + 1] <= key)
        range->from = keys[++i];
    if (i + 1 < n->n)
        range->to = keys[i + 1];
    return i;
}

void
shm_check_seq_leaf_of_key(const struct shm_check_seq *nodes, const struct shm_check_seq *leaves,
    const struct shm_seq_sh *sh, uint64_t key, struct shm_seq_range *found)
{
    shm_off off = shm_seq_root(sh);
    uint64_t count = sh->count;
    *found = (struct shm_seq_range){.to = UINT64_MAX};
    if (sh->root == 0 && count == 0)
        return;
    for (unsigned level = shm_seq_levels(sh); level > 0; level--) {
        const struct shm_seq_node_sh *n = checked_node(nodes, off, level, count);
        if (!n)
            return;
        if (n->words != 1 || !is_ordered(n, &found->from)) {
            fault(nodes, "shard %u: a sequence's node at %lx has wrong keys", nodes->shard,
                (unsigned long)off);
            return;
        }
        const unsigned i = narrow_to_child(n, key, found);
        off = shm_seq_children(n)[i];
        count = shm_seq_counts(n)[i];
    }
    check_counted_leaf(leaves, off, count);
    if (leaves->result->faults == 0)
        found->leaf = shm_at(leaves->region, off);
}
