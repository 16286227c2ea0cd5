/* shm_move.c - see shm_move.h. */
#include "shm/alloc/shm_move.h"

#include <stdlib.h>

#include "shm/alloc/shm_alloc.h"
#include "shm/alloc/shm_headroom.h"
#include "shm/index/shm_blob.h"
#include "shm/alloc/shm_mixed.h"
#include "shm/alloc/shm_span.h"

#define BUDGET_BYTES (64 << 10) /* of one transaction: its notes fit the journal's fixed part */
#define BLOCK_COST 1024         /* bytes that a move counts for besides the block's own */
#define SLIVER_UNITS 16u        /* free in a mixed span, but probably of no use */
#define SOURCE_LOOKS 32u        /* for a gap that no mixed target has */
#define FOLD_UNITS (SHM_MIXED_UNITS / 4 * 3)

struct shm_move_span {
    uint32_t span, generation;
    uint16_t used, blocks;
    uint8_t class;
};

/* Vacating claims spans, and leaves gaps that writers may fill before a span falls empty. If it took
 * the last spans, clients would get the headroom in that way, and the server could not save. */
static bool
has_room_to_vacate(const struct shm_region *r)
{
    return shm_headroom_admits(r, SHM_RANK_INDEX);
}

static bool
may_vacate(const struct shm_move *m)
{
    return m->vacates && has_room_to_vacate(m->tx->region);
}

/* ---- the plan ---- */

static bool
is_shard_span(const struct shm_move *m, uint64_t span, unsigned *class)
{
    const uint64_t word = atomic_load_explicit(
        &m->tx->region->span_words[span], memory_order_relaxed);
    *class = shm_span_word_class(word);
    return shm_span_word_state(word) == SHM_SPAN_USED && shm_span_word_owner(word) == m->shard &&
        *class <= SHM_CLASS_MIXED && *class != SHM_CLASS_KEEP;
}

static uint32_t
generation_of(const struct shm_region *r, uint64_t span)
{
    return shm_span_word_generation(atomic_load(&r->span_words[span]));
}

/* The first span from this one on that may be the shard's, or `end`. */
static uint32_t
next_span(const struct shm_move *m, uint32_t span, uint64_t end)
{
    const _Atomic uint64_t *words = m->tx->region->span_words;
    const unsigned shard = m->shard;
    while (span < end &&
        shm_span_word_owner(atomic_load_explicit(&words[span], memory_order_relaxed)) != shard)
        span++;
    return span;
}

/* Lists the shard's spans that have room, in ascending order; returns how many. */
static uint32_t
list_spans(struct shm_move *m)
{
    const struct shm_region *r = m->tx->region;
    const uint64_t end = atomic_load(&r->header->committed_extents) * SHM_SPANS_PER_EXTENT;
    uint32_t n = 0, capacity = 0;
    for (uint32_t span = next_span(m, 0, end); span < end; span = next_span(m, span + 1, end)) {
        unsigned class;
        if (!is_shard_span(m, span, &class))
            continue;
        const volatile struct shm_span_meta_sh *meta = &r->span_metas[span];
        const uint16_t used = (uint16_t)meta->used, blocks = (uint16_t)meta->blocks;
        m->shard_spans++;
        if (used >= blocks || (m->vacates && used > 0 && shm_span_is_to_vacate(r, span)))
            continue;
        if (n == capacity) {
            capacity = 2 * capacity + 64;
            struct shm_move_span *more = realloc(m->spans, capacity * sizeof *more);
            if (!more)
                break;
            m->spans = more;
        }
        m->spans[n++] = (struct shm_move_span){
            span, generation_of(r, span), used, blocks, (uint8_t) class};
    }
    return n;
}

static int
compare_spans(const void *a, const void *b)
{
    const struct shm_move_span *x = a, *y = b;
    if (x->class != y->class)
        return x->class - y->class;
    return x->used != y->used ? y->used - x->used : (x->span > y->span) - (x->span < y->span);
}

static void
flip_source(struct shm_move *m, uint32_t span)
{
    m->is_source[span / 64] ^= 1ull << (span % 64);
}

/* Plans the class that begins at spans[first]; returns where the next one begins. */
static uint32_t
plan_class(struct shm_move *m, uint32_t first, uint32_t n)
{
    const struct shm_move_span *s = m->spans;
    uint64_t free_blocks = 0;
    uint32_t end = first;
    for (; end < n && s[end].class == s[first].class; end++) {
        const uint32_t room = (uint32_t)(s[end].blocks - s[end].used);
        const uint32_t slivers = s[end].class == SHM_CLASS_MIXED && s[end].used ? SLIVER_UNITS : 0;
        free_blocks += room > slivers ? room - slivers : 0;
    }
    uint32_t source = end;
    while (source > first && free_blocks >= s[source - 1].blocks) {
        free_blocks -= s[--source].blocks;
        flip_source(m, s[source].span);
    }
    m->classes[s[first].class] = (struct shm_move_class){first, source, end, false};
    m->sources += end - source;
    m->sources += m->merges && source == first + 1 && s[first].used <= s[first].blocks / 2;
    return end;
}

/* The units that folding a class would free; 0: it is not to be folded. */
static uint32_t
fold_gain(const struct shm_move *m, unsigned class)
{
    const struct shm_move_class *c = &m->classes[class];
    if (!shm_mixed_takes(class) || c->end != c->target + 1 || c->source != c->end)
        return 0;
    const uint32_t units = m->spans[c->target].used * shm_mixed_units(shm_class_size(class));
    return units <= FOLD_UNITS ? SHM_MIXED_UNITS - units : 0;
}

static void
plan_folds(struct shm_move *m)
{
    uint32_t gain = 0;
    for (unsigned i = 0; i < SHM_CLASS_KEEP; i++)
        gain += fold_gain(m, i);
    if (gain < 2 * SHM_MIXED_UNITS) /* the classes in use would open as much again */
        return;
    m->sources += gain / SHM_MIXED_UNITS;
    for (unsigned i = 0; i < SHM_CLASS_KEEP; i++) {
        m->classes[i].folds = fold_gain(m, i) > 0;
        if (m->classes[i].folds)
            flip_source(m, m->spans[--m->classes[i].source].span);
    }
}

void
shm_move_open(struct shm_move *m, struct shm_tx *tx, unsigned shard, bool merges)
{
    /* Vacating claims spans and so may fail, which a loader could not undo. */
    *m = (struct shm_move){.tx = tx, .shard = shard, .merges = merges};
    m->vacates = !tx->bare && has_room_to_vacate(tx->region);
    shm_region_progress(tx->region);
    const uint32_t n = list_spans(m);
    const uint64_t held = m->shard_spans * SHM_SPAN_BYTES;
    const uint64_t used = *(const volatile uint64_t *)&tx->region->shards[shard].used_bytes;
    m->idle_bytes = held > used ? held - used : 0;
    if (n == 0)
        return;
    m->source_words = m->spans[n - 1].span / 64 + 1;
    m->is_source = calloc(m->source_words, sizeof *m->is_source);
    if (!m->is_source)
        return;
    qsort(m->spans, n, sizeof *m->spans, compare_spans);
    for (uint32_t first = 0; first < n;)
        first = plan_class(m, first, n);
    m->planned = n;
    if (shm_mixed_is_due(tx->region, shard, 1))
        plan_folds(m);
}

uint64_t
shm_move_emptied(const struct shm_move *m)
{
    uint64_t n = 0;
    for (uint32_t i = 0; i < m->planned; i++)
        n += generation_of(m->tx->region, m->spans[i].span) != m->spans[i].generation;
    return n;
}

void
shm_move_close(struct shm_move *m)
{
    free(m->spans);
    free(m->is_source);
    m->planned = 0;
    m->spans = NULL;
    m->is_source = NULL;
}

/* The meta of a planned span that still has its shard and class, and room; else NULL. */
static const struct shm_span_meta_sh *
checked_meta(const struct shm_move *m, const struct shm_move_span *s)
{
    const struct shm_span_meta_sh *meta = &m->tx->region->span_metas[s->span];
    unsigned class;
    return is_shard_span(m, s->span, &class) && class == s->class && meta->listed ? meta : NULL;
}

bool
shm_move_may_continue(const struct shm_move *m)
{
    return m->budget > 0 && m->tx->want == SHM_WANT_NOTHING;
}

void
shm_move_begin(struct shm_move *m)
{
    xassert(m->tx->active && shm_tx_holds(m->tx, m->shard));
    m->budget = BUDGET_BYTES;
    for (struct shm_move_class *c = m->classes; c <= m->classes + SHM_CLASS_MIXED; c++) {
        while (c->end > c->source && m->spans[c->end - 1].used == 0 && shm_move_may_continue(m)) {
            const struct shm_move_span *s = &m->spans[--c->end];
            const struct shm_span_meta_sh *meta = checked_meta(m, s);
            flip_source(m, s->span);
            m->budget -= BLOCK_COST;
            if (meta && meta->used == 0)
                shm_alloc_give_span(m->tx, s->span);
        }
    }
}

/* ---- blocks ---- */

static bool
is_source(const struct shm_move *m, uint64_t span)
{
    return m->is_source && span / 64 < m->source_words &&
        (m->is_source[span / 64] >> (span % 64) & 1);
}

static bool
must_vacate(const struct shm_move *m, uint64_t span)
{
    return shm_span_is_to_vacate(m->tx->region, span) && may_vacate(m);
}

static bool
has_gap(const struct shm_move *m, const struct shm_move_span *s, size_t size)
{
    const struct shm_span_meta_sh *meta = checked_meta(m, s);
    return meta && meta->hint >= shm_mixed_units(size);
}

/* In the fullest target that has a gap. Otherwise in a fuller source, which becomes a target. */
static shm_off
alloc_in_mixed_target(struct shm_move *m, uint64_t from, size_t size)
{
    struct shm_move_class *c = &m->classes[SHM_CLASS_MIXED];
    uint32_t *passed = &m->passed[shm_class_of((uint32_t)size)];
    for (; c->target + *passed < c->source; ++*passed)
        if (has_gap(m, &m->spans[c->target + *passed], size))
            return shm_alloc_in_span(m->tx, m->spans[c->target + *passed].span, size);
    for (uint32_t i = c->source; i < c->end && i < c->source + SOURCE_LOOKS; i++) {
        const struct shm_move_span s = m->spans[i];
        if (s.span == from)
            break;
        if (!has_gap(m, &s, size))
            continue;
        flip_source(m, s.span);
        m->spans[i] = m->spans[c->source];
        m->spans[c->source++] = s;
        return shm_alloc_in_span(m->tx, s.span, size);
    }
    return 0;
}

/* A new place for a block of a source; 0: there is none. */
static shm_off
alloc_in_target(struct shm_move *m, shm_off block)
{
    const uint64_t from = shm_span_of(m->tx->region, block);
    const size_t size = shm_block_size(m->tx->region, block);
    struct shm_move_class *c = &m->classes[m->tx->region->span_metas[from].class];
    if (c->folds)
        return shm_alloc_mixed(m->tx, m->shard, size);
    if (c == &m->classes[SHM_CLASS_MIXED])
        return alloc_in_mixed_target(m, from, size);
    for (; c->target < c->end; c->target++) {
        const struct shm_move_span *s = &m->spans[c->target];
        if (c->target == c->source) {
            flip_source(m, s->span);
            c->source++;
        }
        if (s->span == from)
            break;
        if (checked_meta(m, s))
            return shm_alloc_in_span(m->tx, s->span, size);
    }
    return 0;
}

/* Keeps a block from moving for ever within the extents that it should leave. */
static shm_off
unless_to_vacate(struct shm_move *m, shm_off block)
{
    if (!block || !must_vacate(m, shm_span_of(m->tx->region, block)))
        return block;
    shm_tx_free(m->tx, block);
    m->vacates = false;
    return 0;
}

static void
move_bytes(struct shm_move *m, shm_off to, shm_off from, size_t n)
{
    const struct shm_region *r = m->tx->region;
    memcpy(shm_at(r, to), shm_at(r, from), n);
    shm_tx_free(m->tx, from);
    m->budget -= (int64_t)n + BLOCK_COST;
    m->moved++;
    m->bytes += shm_block_size(r, from);
}

/* Returns the block's new place, or its old one. */
static shm_off
relocate_block(struct shm_move *m, shm_off block)
{
    const struct shm_region *r = m->tx->region;
    const uint64_t span = shm_span_of(r, block);
    const unsigned class = r->span_metas[span].class;
    shm_off to = 0;
    if (!shm_move_may_continue(m))
        return block;
    if (is_source(m, span))
        to = alloc_in_target(m, block);
    else if (must_vacate(m, span) && shm_class_holds_data(class))
        to = unless_to_vacate(m, shm_alloc_like(m->tx, m->shard, block));
    if (!to)
        return block;
    move_bytes(m, to, block, shm_block_size(r, block));
    return to;
}

shm_off
shm_move_block(struct shm_move *m, void *ref)
{
    shm_off block;
    memcpy(&block, ref, sizeof block);
    const shm_off to = block ? relocate_block(m, block) : 0;
    if (to != block)
        shm_tx_write(m->tx, ref, &to, sizeof to);
    return to;
}

bool
shm_move_wants_entry(const struct shm_move *m, shm_off entry)
{
    const uint64_t span = shm_span_of(m->tx->region, entry);
    const struct shm_span_meta_sh *meta = &m->tx->region->span_metas[span];
    return is_source(m, span) || must_vacate(m, span) ||
        (m->merges && meta->listed && !meta->next && !meta->prev &&
            meta->used <= meta->blocks / 2 && !shm_span_is_to_vacate(m->tx->region, span));
}

void
shm_move_entry(struct shm_move *m, struct shm_place *p, size_t bytes)
{
    const shm_off entry = shm_off_of(m->tx->region, p->entry);
    const uint64_t span = shm_span_of(m->tx->region, entry);
    if (!shm_move_wants_entry(m, entry) || !shm_move_may_continue(m))
        return;
    const shm_off to = is_source(m, span)
        ? alloc_in_target(m, entry)
        : unless_to_vacate(m, shm_alloc_denser(m->tx, m->shard, entry, bytes));
    if (!to)
        return;
    move_bytes(m, to, entry, shm_entry_bytes(p->entry));
    shm_table_replace(m->tx, p, to);
}

/* ---- trees of blocks ---- */

/* Returns the number of children. */
static unsigned
move_children(struct shm_move *m, struct shm_index_sh *x)
{
    const unsigned n = shm_index_room(m->tx->region, x);
    xassert(x->magic == SHM_INDEX_MAGIC);
    for (unsigned i = 0; i < n && shm_move_may_continue(m); i++)
        shm_move_block(m, &x->child[i]);
    return n;
}

void
shm_move_blob(struct shm_move *m, void *descriptor)
{
    const struct shm_region *r = m->tx->region;
    struct shm_blob_sh b;
    memcpy(&b, descriptor, sizeof b);
    const bool has_index = b.root && b.len > SHM_BLOB_LEAF;
    if (has_index && ((const struct shm_index_sh *)shm_at(r, b.root))->keep)
        return;
    b.root = shm_move_block(m, (char *)descriptor + offsetof(struct shm_blob_sh, root));
    if (!has_index)
        return;
    struct shm_index_sh *x = shm_at(r, b.root);
    const unsigned n = move_children(m, x);
    for (unsigned i = 0; i < n && x->level == 2; i++)
        if (x->child[i])
            move_children(m, shm_at(r, x->child[i]));
}

void
shm_move_index(struct shm_move *m, const struct shm_tree *t, uint64_t position)
{
    uint64_t *words = &t->sh->root, *ref = words, word;
    unsigned n = 1;
    if ((atomic_load(&t->region->header->vacate_from) == 0 || may_vacate(m)) &&
        !shm_table_gather(m->tx, t, position))
        return;
    word = *ref;
    for (unsigned bits = t->skip_bits; word && !shm_table_is_segment(word); bits += SHM_NODE_BITS) {
        if (t->region->span_metas[shm_span_of(t->region, word)].class == SHM_CLASS_MIXED)
            word = shm_move_block(m, ref); /* shm_table_gather leaves these */
        struct shm_node_sh *node = shm_at(t->region, word);
        words = (uint64_t *)(void *)node->child;
        n = SHM_NODE_CHILDREN;
        ref = &words[shm_table_child(position, bits)];
        word = *ref;
    }
    const shm_off segment = shm_table_off(word), to = word ? relocate_block(m, segment) : 0;
    for (unsigned i = 0; i < n && to != segment; i++) /* several children may share a segment */
        if (words[i] == word && !shm_tx_set64(m->tx, &words[i], word - segment + to))
            return;
}

static void
move_element_blob(void *arg, void *descriptor)
{
    shm_move_blob(arg, descriptor);
}

struct shm_leaf_sh *
shm_move_leaf(struct shm_move *m, struct shm_seq_sh *sh, uint64_t *index)
{
    const struct shm_seq s = {.region = m->tx->region, .sh = sh};
    struct shm_path path;
    const unsigned in_leaf = shm_seq_at(&s, *index, &path);
    shm_off at = relocate_block(m, shm_seq_root(sh));
    if (at != shm_seq_root(sh))
        shm_tx_set64(m->tx, &sh->root, sh->root - shm_seq_root(sh) + at);
    for (unsigned level = 0; level < shm_seq_levels(sh); level++)
        at = shm_move_block(m, &shm_seq_children(shm_at(s.region, at))[path.at[level]]);
    struct shm_leaf_sh *leaf = shm_at(s.region, at);
    shm_seq_leaf_blobs(leaf, move_element_blob, m);
    *index += leaf->count - in_leaf;
    return leaf;
}
