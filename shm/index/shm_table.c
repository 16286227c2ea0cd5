/* shm_table.c - the hash-ordered index (shm_table.h draws it).
 *
 * A tree is walked from its root word: offset|1 is a segment, another offset a node. All changes to words that readers
 * may look at go through the transaction; a segment of another size is a fresh block that one noted store (or one per child)
 * puts in the old one's place, and one that splits is noted whole and keeps its lower half.
 *
 * Process: all that change or read keys. Locks: the shard's. Crash: class T. Fails: tx->want.
 * Bound: an insert moves the entries of one segment (at most 378), a removal likewise.
 */
#include "shm/index/shm_table.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "lib/base/keyslot.h"
#include "lib/base/rand.h"
#include "shm/alloc/shm_alloc.h"
#include "shm/alloc/shm_own.h"
#include "shm/index/shm_blob.h"
#include "shm/alloc/shm_class.h"
#include "shm/alloc/shm_span.h"

/* An insert looks for room in this many buckets from home on, as long as the segment is at most FULL_PERCENT full. With a
 * window of 4 segments were split at 65 %: 20 bytes of index a key instead of 17. */
#define WINDOW 16u
#define FULL_PERCENT 88u
/* Segments of a tree that is made at once are so full when it has what it was made for. */
#define PRESIZE_PERCENT 82u
#define SURELY_SPLIT 380u /* entries of an average segment, from which nearly all have split */
#define SHRUNK_PERCENT 70u /* the same of a segment that is made smaller */
#define JOINED_MAX 100u    /* entries of two neighbours that become one: less than half of what one of them splits at */
#define HALF_BUCKETS 47u   /* of the halves of a collection's segment, which are about 60 % full then */
#define HALF_FULL_PERCENT 93u
#define HALVES_FREED_MAX 256u /* a transaction frees only at its end, so after this many blocks it splits in place */
#define FILLER_SPANS 16u
#define RANDOM_TRIES 64u
#define PRESIZE_BITS_MAX 36u
#define PRESIZE_ENTRIES_MAX (1ull << 40)

static const uint8_t ladder[] = {1, 3, 7, 15, 23, 31, 47, 63};
#define LADDER (sizeof ladder / sizeof ladder[0])

/* ---- positions ----------------------------------------------------------------------------------------- */

/* A cluster's keys lie together by their slots. */
static inline uint64_t
in_slot(uint64_t slot, uint64_t hash)
{
    return slot << (64 - SHM_KEYSLOT_BITS) | hash >> SHM_KEYSLOT_BITS;
}

uint64_t
shm_table_position(const struct shm_region *r, const char *key, size_t klen, bool cluster)
{
    uint64_t hash = XXH3_64bits_withSeed(key, klen, r->hash_seed);
    if (!cluster)
        return hash;
    return in_slot(keyslot_of(key, klen), hash);
}

uint64_t
shm_table_field_position(const struct shm_region *r, const char *field, size_t len)
{
    return XXH3_64bits_withSeed(field, len, ~r->hash_seed);
}

static const char zeros[SHM_BLOB_LEAF]; /* what a blob has no block for */

/* The same hash over a key that lies in a blob, piece by piece. */
static uint64_t
blob_hash(const struct shm_region *r, const struct shm_entry_sh *e, uint64_t seed)
{
    struct shm_blob_sh b;
    XXH3_state_t state;
    memcpy(&b, shm_entry_key(e), sizeof b);
    memset(&state, 0, sizeof state);
    XXH3_64bits_reset_withSeed(&state, seed);
    for (size_t at = 0, n; at < b.len; at += n) {
        const char *piece = shm_blob_at(r, &b, at, &n);
        XXH3_64bits_update(&state, piece ? piece : zeros, n);
    }
    return XXH3_64bits_digest(&state);
}

static uint64_t
blob_slot(const struct shm_region *r, const struct shm_entry_sh *e)
{
    struct shm_blob_sh b;
    struct keyslot slot = {0};
    memcpy(&b, shm_entry_key(e), sizeof b);
    for (size_t at = 0, n; at < b.len; at += n) {
        const char *piece = shm_blob_at(r, &b, at, &n);
        keyslot_add(&slot, piece ? piece : zeros, n);
    }
    return keyslot_end(&slot);
}

uint64_t
shm_table_key_position(const struct shm_region *r, const struct shm_entry_sh *e)
{
    if (e->flags & SHM_ENTRY_KEYBLOB) {
        uint64_t hash = blob_hash(r, e, r->hash_seed);
        return r->cluster ? in_slot(blob_slot(r, e), hash) : hash;
    }
    return shm_table_position(r, shm_entry_key(e), shm_entry_klen(e), r->cluster);
}

uint64_t
shm_table_entry_field_position(const struct shm_region *r, const struct shm_entry_sh *e)
{
    if (e->flags & SHM_ENTRY_KEYBLOB)
        return blob_hash(r, e, ~r->hash_seed);
    return shm_table_field_position(r, shm_entry_key(e), shm_entry_klen(e));
}

/* ---- finding the segment -------------------------------------------------------------------------------- */

/* Where a segment hangs: the word that points to it first, and how many neighbouring words repeat it. */
struct spot {
    struct shm_segment_sh *segment; /* NULL: the tree is empty */
    uint64_t *word;
    unsigned repeats;
    unsigned level; /* bits in front of the last of these words' choice, plus what the choice takes: full depth here */
    uint64_t *above; /* the word that refers to the node which these words are in; NULL: it is the root's own */
};

static uint64_t
prefix_of(uint64_t position, unsigned depth)
{
    return depth ? position >> (64 - depth) << (64 - depth) : 0;
}

static struct shm_segment_sh *
segment_at(const struct shm_region *r, uint64_t word)
{
    struct shm_segment_sh *s = shm_at(r, shm_table_off(word));
    xassert(s->magic == SHM_SEGMENT_MAGIC);
    return s;
}

/* The word of the segment of a position; 0: the tree is empty. */
static uint64_t
find_word(const struct shm_tree *t, uint64_t position)
{
    uint64_t word = t->sh->root;
    for (unsigned level = t->skip_bits; word && !shm_table_is_segment(word); level += SHM_NODE_BITS) {
        const struct shm_node_sh *node = shm_at(t->region, word);
        xassert_debug(node->magic == SHM_NODE_MAGIC && node->level == level);
        word = atomic_load_explicit(&node->child[shm_table_child(position, level)], memory_order_relaxed);
    }
    return word;
}

static struct spot
find_spot(const struct shm_tree *t, uint64_t position)
{
    struct spot at = {.word = &t->sh->root, .repeats = 1, .level = t->skip_bits};
    uint64_t word = t->sh->root;
    if (word == 0)
        return at;
    for (; !shm_table_is_segment(word); word = *at.word) {
        struct shm_node_sh *node = shm_at(t->region, word);
        xassert_debug(node->magic == SHM_NODE_MAGIC && node->level == at.level); /* only there: a cache miss saved */
        at.above = at.word;
        at.word = (uint64_t *)(void *)&node->child[shm_table_child(position, at.level)];
        at.level += SHM_NODE_BITS;
    }
    at.segment = segment_at(t->region, word);
    at.repeats = 1u << (at.level - at.segment->depth);
    if (at.repeats > 1) { /* go back to the first child that shares this segment */
        at.word -= shm_table_child(position, at.level - SHM_NODE_BITS) & (at.repeats - 1);
    }
    return at;
}

static unsigned
home_of(const struct shm_segment_sh *s, uint64_t position)
{
    return shm_table_home(position, s->depth, s->buckets);
}

/* ---- filling fresh segments -------------------------------------------------------------------------------- */

static size_t
segment_bytes(unsigned buckets)
{
    return sizeof(struct shm_segment_sh) + buckets * sizeof(struct shm_bucket_sh);
}

static void
segment_init(struct shm_segment_sh *s, unsigned buckets, unsigned depth, uint64_t prefix)
{
    memset(s, 0, segment_bytes(buckets));
    s->magic = SHM_SEGMENT_MAGIC;
    s->depth = (uint8_t)depth;
    s->buckets = (uint8_t)buckets;
    s->prefix = prefix;
    s->min_expiry = SHM_NEVER;
}

static struct shm_segment_sh *
segment_new(struct shm_tx *tx, const struct shm_tree *t, unsigned buckets, unsigned depth, uint64_t prefix)
{
    shm_off off = shm_tx_alloc_table(tx, t->shard, segment_bytes(buckets));
    if (!off)
        return NULL;
    struct shm_segment_sh *s = shm_at(t->region, off);
    shm_own_made(tx, off);
    segment_init(s, buckets, depth, prefix);
    return s;
}

/* Puts a slot into a fresh segment, as near to home as there is room; the segment has room somewhere. */
static void
segment_fill(struct shm_segment_sh *s, uint64_t position, uint64_t slot, uint16_t clock)
{
    unsigned home = home_of(s, position);
    for (unsigned d = 0; d < s->buckets; d++) {
        struct shm_bucket_sh *b = &s->bucket[shm_table_behind_home(home, d, s->buckets)];
        for (unsigned i = 0; i < SHM_BUCKET_SLOTS; i++) {
            if (b->slot[i])
                continue;
            b->slot[i] = slot;
            b->clock[i] = clock;
            if (s->bucket[home].reach < d)
                s->bucket[home].reach = (uint8_t)d;
            s->count++;
            return;
        }
    }
    never_reached("a fresh segment has room for what it was sized for");
}

/* The smallest segment that so many entries fill to at most so many percent. */
static unsigned
ladder_for(uint64_t entries, unsigned percent)
{
    for (unsigned i = 0; i < LADDER; i++)
        if (entries * 100 <= ladder[i] * SHM_BUCKET_SLOTS * percent)
            return ladder[i];
    return SHM_SEGMENT_BUCKETS_MAX;
}

/* What a slot of a segment that is rebuilt holds. */
struct moved {
    uint64_t position, slot;
    int64_t expiry;
    uint16_t clock;
};
#define MOVED_MAX (SHM_SEGMENT_BUCKETS_MAX * SHM_BUCKET_SLOTS)

/* Gathers all entries of a segment; returns how many. The position of each is computed from its key, so every entry is
 * read: they are prefetched first, all at once. */
static unsigned
segment_gather(const struct shm_tree *t, const struct shm_segment_sh *s, struct moved moved[MOVED_MAX])
{
    unsigned n = 0;
    for (unsigned b = 0; b < s->buckets; b++) {
        for (unsigned i = 0; i < SHM_BUCKET_SLOTS; i++) {
            uint64_t slot = s->bucket[b].slot[i];
            if (!slot)
                continue;
            __builtin_prefetch(shm_at(t->region, slot << 16 >> 16));
            moved[n++] = (struct moved){.slot = slot, .clock = s->bucket[b].clock[i]};
        }
    }
    for (unsigned i = 0; i < n; i++) {
        const struct shm_entry_sh *e = shm_at(t->region, moved[i].slot << 16 >> 16);
        moved[i].position = t->position_of(t->region, e);
        moved[i].expiry = shm_entry_earliest(e);
    }
    return n;
}

/* Fills a fresh segment with those whose bit behind `depth` bits is `bit`; all of them if bit is 2. */
static void
segment_fill_all(struct shm_segment_sh *s, const struct moved *moved, unsigned n, unsigned depth, unsigned bit)
{
    for (unsigned i = 0; i < n; i++) {
        if (bit != 2 && (moved[i].position << depth >> 63) != bit)
            continue;
        segment_fill(s, moved[i].position, moved[i].slot, moved[i].clock);
        if (moved[i].expiry >= 0 && moved[i].expiry < s->min_expiry)
            s->min_expiry = moved[i].expiry;
    }
}

/* Stores `word` into n neighbouring child words. */
static bool
set_children(struct shm_tx *tx, uint64_t *first, unsigned n, uint64_t word)
{
    if (!shm_tx_note(tx, first, n * sizeof *first))
        return false;
    for (unsigned i = 0; i < n; i++)
        *(volatile uint64_t *)&first[i] = word;
    return true;
}

static uint64_t
segment_word(const struct shm_tree *t, const struct shm_segment_sh *s)
{
    return shm_table_segment_word(shm_off_of(t->region, s), s->buckets, s->depth);
}

/* ---- growing and shrinking ------------------------------------------------------------------------------------ */

static bool
is_collection(const struct shm_tree *t)
{
    return t->position_of != shm_table_key_position;
}

/* A segment of this tree in one of a class's first spans with room; .segment is NULL if there is none. */
static struct spot
segment_beside_room(const struct shm_tree *t, unsigned class)
{
    const struct shm_region *r = t->region;
    uint32_t number = r->shards[t->shard].room[class];
    for (unsigned i = 0; i < FILLER_SPANS && number != 0; i++) {
        const struct shm_span_meta_sh *m = &r->span_metas[number - 1];
        for (uint32_t b = 0; b < m->blocks; b++) {
            const shm_off off = shm_span_off(r, number - 1) + (uint64_t)b * shm_class_size(class);
            const struct shm_segment_sh *s = shm_at(r, off);
            if ((m->bitmap[b / 64] >> b % 64 & 1) && shm_table_off(find_word(t, s->prefix)) == off)
                return find_spot(t, s->prefix);
        }
        number = m->next;
    }
    return (struct spot){0};
}

/* Frees a segment that the tree no longer refers to. A large collection's segments change their size at about the same time and in
 * random order, which would leave all their spans half empty. So a segment from a span with room fills the hole in a full span. */
static bool
segment_free(struct shm_tx *tx, const struct shm_tree *t, struct shm_segment_sh *s)
{
    const uint64_t span = shm_span_of(t->region, shm_off_of(t->region, s));
    const struct shm_span_meta_sh *m = &t->region->span_metas[span];
    struct spot filler = {0};
    if (is_collection(t) && s->buckets >= HALF_BUCKETS && !m->listed && !shm_span_is_to_vacate(t->region, span))
        filler = segment_beside_room(t, m->class);
    shm_tx_free(tx, shm_off_of(t->region, filler.segment ? filler.segment : s));
    if (!filler.segment)
        return true;
    xassert(filler.segment->buckets == s->buckets);
    return shm_tx_write(tx, s, filler.segment, segment_bytes(s->buckets)) &&
        set_children(tx, filler.word, filler.repeats, segment_word(t, s));
}

/* The segment's entries go into a fresh one, which takes its place. The caller frees the old one. */
static bool
move_segment(struct shm_tx *tx, const struct shm_tree *t, const struct spot *at, struct shm_segment_sh *fresh)
{
    struct moved moved[MOVED_MAX];
    segment_fill_all(fresh, moved, segment_gather(t, at->segment, moved), 0, 2);
    return set_children(tx, at->word, at->repeats, segment_word(t, fresh));
}

static bool
grow_by_ladder(struct shm_tx *tx, const struct shm_tree *t, const struct spot *at, unsigned buckets)
{
    struct shm_segment_sh *s = segment_new(tx, t, buckets, at->segment->depth, at->segment->prefix);
    return s && move_segment(tx, t, at, s) && segment_free(tx, t, at->segment);
}

/* A smaller segment is not worth refusing a removal for: where there is no memory for it the old one stays. */
static bool
shrink_segment(struct shm_tx *tx, const struct shm_tree *t, const struct spot *at, unsigned buckets)
{
    shm_off off = shm_tx_try_alloc_table(tx, t->shard, segment_bytes(buckets));
    if (!off)
        return tx->want == SHM_WANT_NOTHING;
    struct shm_segment_sh *s = shm_at(t->region, off);
    shm_own_made(tx, off);
    segment_init(s, buckets, at->segment->depth, at->segment->prefix);
    if (!move_segment(tx, t, at, s))
        return false;
    shm_tx_free(tx, shm_off_of(t->region, at->segment));
    return true;
}

/* A node whose children are to be set. The one below the root of a keyspace is the only one in a shard of up to some 20,000 keys, so
 * it lies among the entries: spans of their own would be 2 MB with 64 shards. Further nodes don't, because nodes outlive the entries
 * beside them, and would hold their spans. NULL: tx->want. */
static struct shm_node_sh *
node_new(struct shm_tx *tx, const struct shm_tree *t, unsigned level)
{
    bool first = level == t->skip_bits && !is_collection(t);
    shm_off off = first ? shm_tx_alloc_run(tx, t->shard, sizeof(struct shm_node_sh)) : shm_tx_alloc(tx, t->shard, sizeof(struct shm_node_sh));
    if (!off)
        return NULL;
    struct shm_node_sh *node = shm_at(t->region, off);
    memset(node, 0, sizeof *node);
    shm_own_made(tx, off);
    node->magic = SHM_NODE_MAGIC;
    node->level = level;
    return node;
}

/* Hangs the two halves in a new node below the word that held the segment. */
static bool
split_below(struct shm_tx *tx, const struct shm_tree *t, const struct spot *at, uint64_t low, uint64_t high)
{
    struct shm_node_sh *node = node_new(tx, t, at->level);
    if (!node)
        return false;
    for (unsigned i = 0; i < SHM_NODE_CHILDREN; i++)
        node->child[i] = i < SHM_NODE_CHILDREN / 2 ? low : high;
    return set_children(tx, at->word, 1, shm_off_of(t->region, node));
}

/* The size of the halves of a split. Smaller ones save a collection about two bytes a member, and cost it one more move. A keyspace
 * gains too little, because each shard would have partly filled spans of two sizes. */
static unsigned
buckets_of_halves(const struct shm_tx *tx, const struct shm_tree *t, const struct moved *moved, unsigned n, unsigned depth)
{
    if (!is_collection(t) || tx->nfreed >= HALVES_FREED_MAX)
        return SHM_SEGMENT_BUCKETS_MAX;
    unsigned high = 0;
    for (unsigned i = 0; i < n; i++)
        high += (unsigned)(moved[i].position << depth >> 63);
    return ladder_for(high > n - high ? high : n - high, FULL_PERCENT) <= HALF_BUCKETS ? HALF_BUCKETS : SHM_SEGMENT_BUCKETS_MAX;
}

/* Splits a segment of the largest size in two. If they have that size too, the lower half stays where the segment was: so a shard of
 * 8, 16, 32 .. of them has full spans only, where there was always one more that one half had been put in. */
static bool
split_segment(struct shm_tx *tx, const struct shm_tree *t, const struct spot *at)
{
    struct shm_segment_sh *old = at->segment;
    struct moved moved[MOVED_MAX];
    unsigned depth = old->depth + 1u, n = segment_gather(t, old, moved);
    uint64_t prefix = old->prefix;
    xassert(depth <= 64 && old->buckets == SHM_SEGMENT_BUCKETS_MAX);
    const unsigned buckets = buckets_of_halves(tx, t, moved, n, depth - 1);
    const bool in_place = buckets == old->buckets;
    struct shm_segment_sh *high = segment_new(tx, t, buckets, depth, prefix | 1ull << (64 - depth));
    struct shm_segment_sh *low = in_place ? old : segment_new(tx, t, buckets, depth, prefix);
    if (!high || !low || (in_place && !shm_tx_note(tx, low, segment_bytes(buckets))))
        return false;
    if (in_place)
        segment_init(low, buckets, depth, prefix);
    segment_fill_all(low, moved, n, depth - 1, 0);
    segment_fill_all(high, moved, n, depth - 1, 1);
    uint64_t wl = segment_word(t, low), wh = segment_word(t, high);
    bool linked = at->repeats == 1 ? split_below(tx, t, at, wl, wh)
                                   : set_children(tx, at->word, at->repeats / 2, wl) &&
            set_children(tx, at->word + at->repeats / 2, at->repeats / 2, wh);
    return linked && (in_place || segment_free(tx, t, old));
}

/* Makes room where an insert found none. */
static bool
grow_segment(struct shm_tx *tx, const struct shm_tree *t, const struct spot *at)
{
    for (unsigned i = 0; i < LADDER; i++)
        if (ladder[i] > at->segment->buckets)
            return grow_by_ladder(tx, t, at, ladder[i]);
    return split_segment(tx, t, at);
}

static bool
first_segment(struct shm_tx *tx, const struct shm_tree *t, uint64_t position)
{
    struct shm_segment_sh *s = segment_new(tx, t, ladder[0], t->skip_bits, prefix_of(position, t->skip_bits));
    return s && shm_tx_set64(tx, &t->sh->root, segment_word(t, s));
}

/* ---- moving together, and away from the region's end ------------------------------------------------------------------------------- */

static bool
lies_where_to_vacate(const struct shm_tree *t, shm_off off)
{
    return shm_span_is_to_vacate(t->region, shm_span_of(t->region, off));
}

/* Nodes outlive the entries beside them, so they would hold many spans that are nearly empty. */
static bool
gather_node(struct shm_tx *tx, const struct shm_tree *t, uint64_t *word)
{
    shm_off old = *word, new = shm_alloc_denser(tx, t->shard, old, sizeof(struct shm_node_sh));
    if (!new)
        return tx->want == SHM_WANT_NOTHING;
    memcpy(shm_at(t->region, new), shm_at(t->region, old), sizeof(struct shm_node_sh));
    shm_tx_free_run(tx, old, sizeof(struct shm_node_sh));
    return shm_tx_set64(tx, word, new);
}

static bool
vacate_segment(struct shm_tx *tx, const struct shm_tree *t, const struct spot *at)
{
    const struct shm_segment_sh *old = at->segment;
    struct shm_segment_sh *s = segment_new(tx, t, old->buckets, old->depth, old->prefix);
    if (!s)
        return false;
    memcpy(s, old, segment_bytes(old->buckets));
    shm_tx_free(tx, shm_off_of(t->region, old));
    return set_children(tx, at->word, at->repeats, segment_word(t, s));
}

bool
shm_table_gather(struct shm_tx *tx, const struct shm_tree *t, uint64_t position)
{
    uint64_t *word = &t->sh->root;
    for (unsigned level = t->skip_bits; *word && !shm_table_is_segment(*word); level += SHM_NODE_BITS) {
        if (!gather_node(tx, t, word))
            return false;
        struct shm_node_sh *node = shm_at(t->region, *word);
        word = (uint64_t *)(void *)&node->child[shm_table_child(position, level)];
    }
    struct spot at = find_spot(t, position);
    return !at.segment || !lies_where_to_vacate(t, shm_off_of(t->region, at.segment)) ||
        vacate_segment(tx, t, &at);
}

/* ---- a tree made at once ------------------------------------------------------------------------------------------ */

/* What every segment of a tree made at once has. */
struct form {
    unsigned depth, buckets;
};

/* A collection gets no more than it would have grown to, because its members fill their segments further than keys do. */
static struct form
collection_form_for(uint64_t entries)
{
    struct form form = {0};
    uint64_t each = entries;
    for (; each > SURELY_SPLIT && form.depth < PRESIZE_BITS_MAX; each /= 2)
        form.depth++;
    form.buckets = ladder_for(form.depth ? each - each / 16 : each, 100);
    if (form.depth && form.buckets < HALF_BUCKETS)
        form.buckets = HALF_BUCKETS;
    return form;
}

/* Positions spread evenly, so segments of one size do for all but a few, which grow as ever. They are no more than the tree would
 * have grown to, or the keys of a full region might not fit it again. */
static struct form
form_for(const struct shm_tree *t, uint64_t entries)
{
    struct form form = {.depth = t->skip_bits};
    uint64_t each = entries;
    if (is_collection(t))
        return collection_form_for(entries);
    for (; each > SURELY_SPLIT && form.depth < t->skip_bits + PRESIZE_BITS_MAX; each /= 2)
        form.depth++;
    form.buckets = ladder_for(each, PRESIZE_PERCENT);
    return form;
}

/* The word of a subtree behind `level` bits of positions; 0: tx->want. Deep as the number of entries is long. */
static uint64_t
make_subtree(struct shm_tx *tx, const struct shm_tree *t, struct form form, unsigned level, uint64_t prefix)
{
    if (form.depth <= level) {
        struct shm_segment_sh *s = segment_new(tx, t, form.buckets, form.depth, prefix);
        return s ? segment_word(t, s) : 0;
    }
    struct shm_node_sh *node = node_new(tx, t, level);
    if (!node)
        return 0;
    unsigned below = level + SHM_NODE_BITS, repeats = form.depth < below ? 1u << (below - form.depth) : 1;
    for (unsigned i = 0; i < SHM_NODE_CHILDREN; i += repeats) {
        uint64_t word = make_subtree(tx, t, form, form.depth < below ? form.depth : below, prefix | (uint64_t)i << (64 - below));
        if (!word)
            return 0;
        for (unsigned k = 0; k < repeats; k++)
            node->child[i + k] = word;
    }
    return shm_off_of(t->region, node);
}

bool
shm_table_presize(struct shm_tx *tx, const struct shm_tree *t, uint64_t entries)
{
    uint64_t first = (uint64_t)t->shard << 1 << (63 - t->skip_bits);
    xassert(t->sh->root == 0 && t->skip_bits + PRESIZE_BITS_MAX + SHM_NODE_BITS <= 64);
    uint64_t word = make_subtree(tx, t, form_for(t, entries < PRESIZE_ENTRIES_MAX ? entries : PRESIZE_ENTRIES_MAX), t->skip_bits, first);
    return word && shm_tx_set64(tx, &t->sh->root, word);
}

/* ---- a tree like another one --------------------------------------------------------------------------------------- */

struct copying {
    struct shm_tx *tx;
    const struct shm_tree *to;
    shm_table_copy_fn *fn;
    void *arg;
};

/* The segment's entries lie anywhere: all are fetched before the first is copied. */
static void
fetch_entries(const struct shm_region *r, const struct shm_segment_sh *s)
{
    for (unsigned b = 0; b < s->buckets; b++)
        for (unsigned i = 0; i < SHM_BUCKET_SLOTS; i++)
            if (s->bucket[b].slot[i])
                __builtin_prefetch(shm_at(r, s->bucket[b].slot[i] << 16 >> 16));
}

static uint64_t
copy_segment(const struct copying *c, const struct shm_segment_sh *from)
{
    struct shm_segment_sh *s = segment_new(c->tx, c->to, from->buckets, from->depth, from->prefix);
    if (!s)
        return 0;
    fetch_entries(c->to->region, from);
    for (unsigned b = 0; b < s->buckets; b++) {
        const struct shm_bucket_sh *old = &from->bucket[b];
        s->bucket[b].reach = old->reach;
        for (unsigned i = 0; i < SHM_BUCKET_SLOTS; i++) {
            uint64_t slot = old->slot[i], tag = slot >> 48 << 48;
            shm_off off = slot ? c->fn(c->arg, shm_at(c->to->region, slot ^ tag)) : 0;
            if (slot && !off)
                return 0;
            s->bucket[b].slot[i] = off ? tag | off : 0;
        }
    }
    s->count = from->count;
    s->min_expiry = from->min_expiry;
    return segment_word(c->to, s);
}

/* The word of a copy of what a word refers to; 0: tx->want. As deep as the tree: each level takes bits of the position. */
static uint64_t
copy_subtree(const struct copying *c, uint64_t word)
{
    if (shm_table_is_segment(word))
        return copy_segment(c, segment_at(c->to->region, word));
    const struct shm_node_sh *from = shm_at(c->to->region, word);
    struct shm_node_sh *node = node_new(c->tx, c->to, from->level);
    if (!node)
        return 0;
    for (unsigned i = 0; i < SHM_NODE_CHILDREN; i++) {
        bool again = i > 0 && from->child[i] == from->child[i - 1];
        uint64_t child = again ? node->child[i - 1] : copy_subtree(c, from->child[i]);
        if (!child)
            return 0;
        node->child[i] = child;
    }
    return shm_off_of(c->to->region, node);
}

bool
shm_table_copy(struct shm_tx *tx, const struct shm_tree *to, const struct shm_tree *from, shm_table_copy_fn *fn, void *arg)
{
    const struct copying c = {tx, to, fn, arg};
    xassert(to->sh->root == 0 && to->skip_bits == 0 && from->skip_bits == 0);
    uint64_t word = from->sh->root ? copy_subtree(&c, from->sh->root) : 0;
    return (word || !from->sh->root) && shm_tx_set64(tx, &to->sh->root, word) && shm_tx_set64(tx, &to->sh->count, from->sh->count);
}

/* ---- the operations -------------------------------------------------------------------------------------------- */

static void
set_place(const struct shm_tree *t, struct shm_place *p, struct shm_segment_sh *s, struct shm_bucket_sh *b, unsigned i)
{
    *p = (struct shm_place){.segment = s, .slot = &b->slot[i], .clock = &b->clock[i],
        .entry = shm_at(t->region, b->slot[i] << 16 >> 16)};
}

bool
shm_table_find_in(const struct shm_tree *t, struct shm_segment_sh *s, struct shm_bucket_sh *b, uint64_t position, const char *key,
    size_t klen, struct shm_place *p)
{
    for (unsigned match = shm_table_match(b, position); match; match &= match - 1) {
        set_place(t, p, s, b, shm_table_match_slot(match));
        if (shm_entry_key_equal(t->region, p->entry, key, klen))
            return true;
    }
    return false;
}

bool
shm_table_find(const struct shm_tree *t, uint64_t position, const char *key, size_t klen, struct shm_place *p)
{
    uint64_t word = find_word(t, position);
    if (!word) {
        memset(p, 0, sizeof *p);
        return false;
    }
    struct shm_segment_sh *s = shm_at(t->region, shm_table_off(word)); /* its header is not looked at: a cache miss saved */
    unsigned buckets = shm_table_word_buckets(word), home = shm_table_home(position, shm_table_word_depth(word), buckets);
    unsigned reach = s->bucket[home].reach;
    for (unsigned d = 0; d <= reach; d++)
        if (shm_table_find_in(t, s, &s->bucket[shm_table_behind_home(home, d, buckets)], position, key, klen, p))
            return true;
    memset(p, 0, sizeof *p);
    return false;
}

bool
shm_table_find_entry(const struct shm_tree *t, uint64_t position, const struct shm_entry_sh *e, struct shm_place *p)
{
    uint64_t word = find_word(t, position);
    struct shm_segment_sh *s = word ? shm_at(t->region, shm_table_off(word)) : NULL;
    unsigned buckets = shm_table_word_buckets(word), home = shm_table_home(position, shm_table_word_depth(word), buckets);
    for (unsigned d = 0; s && d <= s->bucket[home].reach; d++) {
        struct shm_bucket_sh *b = &s->bucket[shm_table_behind_home(home, d, buckets)];
        for (unsigned match = shm_table_match(b, position); match; match &= match - 1) {
            set_place(t, p, s, b, shm_table_match_slot(match));
            if (p->entry == e)
                return true;
        }
    }
    memset(p, 0, sizeof *p);
    return false;
}

/* All bits of an empty slot's uppermost piece, none of another's. */
static inline shm_pair
empty_of(shm_pair slots)
{
    shm_pair below = ~slots & (slots - 1); /* its highest bit is set if the slot is 0 */
    return (shm_pair)((shm_pair_pieces)below >> 15);
}

/* The empty slots of a bucket, as a set of bits: bit i for slot i. Without a branch: which is the first cannot be predicted. */
static unsigned
empty_slots(const struct shm_bucket_sh *b)
{
    const shm_pair *pair = (const shm_pair *)(const void *)b->slot;
    return shm_table_bits(empty_of(pair[0]), empty_of(pair[1]), empty_of(pair[2]));
}

static inline bool
is_full(const struct shm_tree *t, const struct shm_segment_sh *s)
{
    const unsigned full = s->buckets == HALF_BUCKETS && is_collection(t) ? HALF_FULL_PERCENT : FULL_PERCENT;
    return s->buckets >= WINDOW && s->count * 100u > s->buckets * SHM_BUCKET_SLOTS * full;
}

/* Tries to put the entry within the window behind its home. 1: done, 0: no room, -1: tx->want. */
static int
insert_near(struct shm_tx *tx, const struct shm_tree *t, struct shm_segment_sh *s, uint64_t position, shm_off entry,
    struct shm_place *p)
{
    unsigned home = home_of(s, position), window = s->buckets < WINDOW ? s->buckets : WINDOW;
    if (is_full(t, s))
        return 0;
    for (unsigned d = 0; d < window; d++) {
        struct shm_bucket_sh *b = &s->bucket[shm_table_behind_home(home, d, s->buckets)];
        unsigned empty = empty_slots(b);
        if (!empty)
            continue;
        unsigned i = (unsigned)__builtin_ctz(empty);
        uint8_t reach = (uint8_t)d;
        if (s->bucket[home].reach < reach && !shm_tx_write(tx, &s->bucket[home].reach, &reach, 1))
            return -1;
        atomic_store_explicit(&b->clock[i], 0, memory_order_relaxed);
        if (!shm_tx_set64(tx, (uint64_t *)(void *)&b->slot[i], (position & 0xFFFF) << 48 | entry) ||
            !shm_tx_set16(tx, &s->count, (uint16_t)(s->count + 1)))
            return -1;
        set_place(t, p, s, b, i);
        return 1;
    }
    return 0;
}

bool
shm_table_insert(struct shm_tx *tx, const struct shm_tree *t, uint64_t position, shm_off entry, struct shm_place *p)
{
    if (t->sh->root == 0 && !first_segment(tx, t, position))
        return false;
    for (;;) { /* each turn doubles the resolution at this position: at most 2 * 64 + LADDER turns */
        struct spot at = find_spot(t, position);
        int done = insert_near(tx, t, at.segment, position, entry, p);
        if (done < 0 || (done == 0 && !grow_segment(tx, t, &at)))
            return false;
        if (done > 0)
            break;
    }
    return shm_tx_set64(tx, &t->sh->count, t->sh->count + 1) && shm_table_note_expiry(tx, p, shm_entry_earliest(p->entry));
}

bool
shm_table_insert_unnoted(struct shm_tx *tx, const struct shm_tree *t, uint64_t position, shm_off entry)
{
    struct shm_segment_sh *s = segment_at(t->region, find_word(t, position));
    struct shm_place p;
    xassert_debug(shm_entry_earliest(shm_at(t->region, entry)) < 0);
    if (is_full(t, s) || s->count == s->buckets * SHM_BUCKET_SLOTS)
        return shm_table_insert(tx, t, position, entry, &p);
    segment_fill(s, position, (position & 0xFFFF) << 48 | entry, 0);
    t->sh->count++;
    return true;
}

bool
shm_table_replace(struct shm_tx *tx, struct shm_place *p, shm_off entry)
{
    uint64_t slot = atomic_load_explicit(p->slot, memory_order_relaxed);
    if (!shm_tx_set64(tx, (uint64_t *)(void *)p->slot, (slot & 0xFFFFull << 48) | entry))
        return false;
    p->entry = shm_at(tx->region, entry);
    return shm_table_note_expiry(tx, p, shm_entry_earliest(p->entry));
}

/* ---- joining -------------------------------------------------------------------------------------------------------- */

/* The other half of what the segment was split from, if it is whole and both have few entries. */
static struct shm_segment_sh *
join_candidate(const struct shm_tree *t, const struct spot *at)
{
    unsigned depth = at->segment->depth;
    if (depth <= t->skip_bits)
        return NULL;
    uint64_t word = find_word(t, at->segment->prefix ^ 1ull << (64 - depth));
    if (shm_table_word_depth(word) != depth)
        return NULL;
    struct shm_segment_sh *other = segment_at(t->region, word);
    return at->segment->count + other->count <= JOINED_MAX ? other : NULL;
}

/* A node that has nothing but one segment gives way to it. */
static bool
drop_node(struct shm_tx *tx, const struct spot *at)
{
    if (at->repeats < SHM_NODE_CHILDREN)
        return true;
    shm_off node = *at->above;
    if (!set_children(tx, at->above, 1, *at->word))
        return false;
    shm_tx_free_run(tx, node, sizeof(struct shm_node_sh));
    return true;
}

/* Two segments become one, of the size that fits. Where there is no memory for it they stay. */
static bool
join(struct shm_tx *tx, const struct shm_tree *t, const struct spot *at, struct shm_segment_sh *other, bool *joined)
{
    struct moved moved[MOVED_MAX];
    struct shm_segment_sh *low = at->segment->prefix < other->prefix ? at->segment : other;
    unsigned depth = low->depth - 1u, buckets = ladder_for(at->segment->count + other->count, SHRUNK_PERCENT);
    shm_off off = shm_tx_try_alloc_table(tx, t->shard, segment_bytes(buckets));
    *joined = off != 0;
    if (!off)
        return tx->want == SHM_WANT_NOTHING;
    struct shm_segment_sh *s = shm_at(t->region, off);
    shm_own_made(tx, off);
    segment_init(s, buckets, depth, low->prefix);
    segment_fill_all(s, moved, segment_gather(t, at->segment, moved), 0, 2);
    segment_fill_all(s, moved, segment_gather(t, other, moved), 0, 2);
    struct spot first = find_spot(t, low->prefix);
    if (!set_children(tx, first.word, first.repeats * 2, segment_word(t, s)))
        return false;
    shm_tx_free(tx, shm_off_of(t->region, at->segment));
    shm_tx_free(tx, shm_off_of(t->region, other));
    first = find_spot(t, s->prefix);
    return drop_node(tx, &first);
}

/* An emptied tree is freed whole; a segment that is mostly empty is joined with its neighbour, or built smaller. */
static bool
shrink(struct shm_tx *tx, const struct shm_tree *t, uint64_t position)
{
    if (t->sh->count == 0) {
        shm_off root = shm_table_off(t->sh->root);
        return shm_tx_set64(tx, &t->sh->root, 0) &&
            (shm_reclaim_is_cheap(tx, root) ? shm_reclaim_now(tx, t->shard, root) : shm_reclaim_push(tx, t->shard, root));
    }
    struct spot at = find_spot(t, position);
    struct shm_segment_sh *other;
    if (at.segment->count * 4u > at.segment->buckets * SHM_BUCKET_SLOTS)
        return true;
    for (bool joined = true; joined && (other = join_candidate(t, &at)) != NULL; at = find_spot(t, position)) /* ends: depth falls */
        if (!join(tx, t, &at, other, &joined))
            return false;
    unsigned buckets = ladder_for(at.segment->count, SHRUNK_PERCENT);
    return buckets >= at.segment->buckets || shrink_segment(tx, t, &at, buckets);
}

bool
shm_table_remove(struct shm_tx *tx, const struct shm_tree *t, uint64_t position, struct shm_place *p)
{
    xassert(p->segment->count > 0 && t->sh->count > 0);
    if (!shm_tx_set64(tx, (uint64_t *)(void *)p->slot, 0) || !shm_tx_set16(tx, &p->segment->count, (uint16_t)(p->segment->count - 1)) ||
        !shm_tx_set64(tx, &t->sh->count, t->sh->count - 1))
        return false;
    memset(p, 0, sizeof *p);
    return shrink(tx, t, position);
}

static void
lower_time(_Atomic int64_t *word, int64_t when_ms)
{
    int64_t seen = atomic_load(word);
    while (when_ms < seen && !atomic_compare_exchange_weak(word, &seen, when_ms))
        ;
}

void
shm_table_lower_due(struct shm_due_sh *due, int64_t when_ms)
{
    lower_time(&due->next_ms, when_ms);
    lower_time(&due->first_ms, when_ms);
}

static bool
lower_min_expiry(struct shm_tx *tx, struct shm_segment_sh *s, int64_t when_ms)
{
    const struct shm_region *r = tx->region;
    const unsigned shard = r->span_metas[shm_span_of(r, shm_off_of(r, s))].owner;
    if (r->due && shard < r->nshards)
        shm_table_lower_due(&r->due[shard], when_ms);
    return shm_tx_write(tx, &s->min_expiry, &when_ms, sizeof when_ms);
}

static void
lower_hint(const struct shm_place *p, int64_t when_ms)
{
    struct shm_segment_sh *s = p->segment;
    struct shm_bucket_sh *b = &s->bucket[(size_t)((char *)p->slot - (char *)s->bucket) / sizeof *b];
    if (b->hint == 0) /* as in all segments that the sweep has not read */
        return;
    const uint16_t hint = shm_table_hint(s, when_ms);
    if (hint < b->hint)
        b->hint = hint;
}

bool
shm_table_note_expiry(struct shm_tx *tx, struct shm_place *p, int64_t when_ms)
{
    if (when_ms < 0)
        return true;
    lower_hint(p, when_ms);
    return p->segment->min_expiry <= when_ms || lower_min_expiry(tx, p->segment, when_ms);
}

/* A shard that is switched off is empty to walks; nothing in it may be followed. */
static bool
is_off(const struct shm_tree *t)
{
    return atomic_load_explicit(&t->region->locks[t->shard].state, memory_order_relaxed) == SHM_SHARD_OFF;
}

/* ---- walking ------------------------------------------------------------------------------------------------------ */

/* The first position behind a segment or, for an empty tree, behind the tree. */
static uint64_t
end_of(uint64_t prefix, unsigned depth)
{
    return depth ? prefix + (1ull << (64 - depth)) : 0;
}

static bool
in_tree(const struct shm_tree *t, uint64_t from, uint64_t cursor)
{
    return cursor != 0 && prefix_of(cursor, t->skip_bits) == prefix_of(from, t->skip_bits);
}

struct shm_segment_sh *
shm_table_segment(const struct shm_tree *t, uint64_t position)
{
    return is_off(t) ? NULL : find_spot(t, position).segment;
}

bool
shm_table_behind(const struct shm_tree *t, const struct shm_segment_sh *s, unsigned home, uint64_t *position)
{
    /* the smallest rest that scales to the next bucket */
    uint64_t rest = home + 1u < s->buckets ? ((((uint64_t)home + 1) << 32) + s->buckets - 1) / s->buckets << 32 : 0;
    *position = rest ? s->prefix | (s->depth < 64 ? rest >> s->depth : 0) : end_of(s->prefix, s->depth);
    return in_tree(t, s->prefix, *position);
}

bool
shm_table_scan(const struct shm_tree *t, uint64_t *cursor, shm_scan_fn *fn, void *arg)
{
    uint64_t from = *cursor;
    shm_region_rest(t->region);
    struct shm_segment_sh *s = shm_table_segment(t, from);
    if (!s) {
        *cursor = end_of(prefix_of(from, t->skip_bits), t->skip_bits);
        return false;
    }
    unsigned home = home_of(s, from), reach = s->bucket[home].reach;
    for (unsigned d = 0; d <= reach; d++) {
        struct shm_bucket_sh *b = &s->bucket[shm_table_behind_home(home, d, s->buckets)];
        for (unsigned i = 0; i < SHM_BUCKET_SLOTS; i++) {
            struct shm_place p;
            if (!b->slot[i])
                continue;
            set_place(t, &p, s, b, i);
            uint64_t position = t->position_of(t->region, p.entry);
            if (position >= from && home_of(s, position) == home)
                fn(arg, position, &p);
        }
    }
    return shm_table_behind(t, s, home, cursor);
}

void
shm_table_scan_at(const struct shm_tree *t, uint64_t position, shm_scan_fn *fn, void *arg)
{
    shm_region_rest(t->region);
    struct shm_segment_sh *s = shm_table_segment(t, position);
    if (!s)
        return;
    unsigned home = home_of(s, position), reach = s->bucket[home].reach;
    for (unsigned d = 0; d <= reach; d++) {
        struct shm_bucket_sh *b = &s->bucket[shm_table_behind_home(home, d, s->buckets)];
        for (unsigned match = shm_table_match(b, position); match; match &= match - 1) {
            struct shm_place p;
            set_place(t, &p, s, b, shm_table_match_slot(match));
            if (t->position_of(t->region, p.entry) == position)
                fn(arg, position, &p);
        }
    }
}

bool
shm_table_walk(const struct shm_tree *t, uint64_t *cursor, shm_segment_fn *fn, void *arg)
{
    uint64_t from = *cursor;
    shm_region_rest(t->region);
    struct shm_segment_sh *s = shm_table_segment(t, from);
    if (!s) {
        *cursor = end_of(prefix_of(from, t->skip_bits), t->skip_bits);
        return false;
    }
    fn(arg, s);
    *cursor = end_of(s->prefix, s->depth);
    return in_tree(t, from, *cursor);
}

/* The segment of a position, or the next one with an entry. Ends: the tree has one, and the walk wraps to its front. */
static struct shm_segment_sh *
segment_in_use(const struct shm_tree *t, uint64_t position)
{
    struct shm_segment_sh *s = find_spot(t, position).segment;
    while (s->count == 0) {
        uint64_t next = end_of(s->prefix, s->depth);
        position = in_tree(t, position, next) ? next : prefix_of(position, t->skip_bits);
        s = find_spot(t, position).segment;
    }
    return s;
}

/* A segment, each as often as it has entries: one that a random position falls into is taken with a chance by its count, compared with
 * half as many again as a segment of its depth has on average. Where keys do not spread evenly (hash tags) this may find none. */
static struct shm_segment_sh *
segment_by_chance(const struct shm_tree *t, struct rand *r)
{
    uint64_t first = (uint64_t)t->shard << 1 << (63 - t->skip_bits);
    for (unsigned i = 0; i < RANDOM_TRIES; i++) {
        uint64_t position = t->skip_bits ? first | rand_next(r) >> t->skip_bits : rand_next(r);
        struct shm_segment_sh *s = find_spot(t, position).segment;
        double share = (double)s->count * (double)(1ull << (s->depth - t->skip_bits)) / (double)t->sh->count;
        if (s->depth == t->skip_bits || (double)(rand_next(r) >> 11) * 0x1p-53 * 1.5 < share)
            return s;
    }
    return segment_in_use(t, t->skip_bits ? first | rand_next(r) >> t->skip_bits : rand_next(r));
}

bool
shm_table_random(const struct shm_tree *t, const uint64_t random[2], struct shm_place *p)
{
    struct rand r = {{random[0], random[1]}};
    shm_region_progress(t->region);
    if (t->sh->count == 0 || is_off(t))
        return false;
    struct shm_segment_sh *s = segment_by_chance(t, &r);
    unsigned nth = (unsigned)rand_below(&r, s->count);
    for (unsigned b = 0; b < s->buckets; b++)
        for (unsigned i = 0; i < SHM_BUCKET_SLOTS; i++)
            if (s->bucket[b].slot[i] && nth-- == 0) {
                set_place(t, p, s, &s->bucket[b], i);
                return true;
            }
    never_reached("a segment's count is the number of its slots in use");
}

/* ---- prefetching, with the lock --------------------------------------------------------------------------------------- */

void
shm_table_fetch_node(const struct shm_tree *t, uint64_t position)
{
    uint64_t word = t->sh->root;
    if (word == 0 || shm_table_is_segment(word))
        return;
    const struct shm_node_sh *node = shm_at(t->region, word);
    word = atomic_load_explicit(&node->child[shm_table_child(position, t->skip_bits)], memory_order_relaxed);
    if (shm_table_is_segment(word))
        return;
    node = shm_at(t->region, word);
    __builtin_prefetch(&node->child[shm_table_child(position, t->skip_bits + SHM_NODE_BITS)]);
}

const struct shm_bucket_sh *
shm_table_fetch_home(const struct shm_tree *t, uint64_t position)
{
    uint64_t word = find_word(t, position);
    if (!word)
        return NULL;
    const struct shm_segment_sh *s = shm_at(t->region, shm_table_off(word));
    const struct shm_bucket_sh *home = &s->bucket[shm_table_home(position, shm_table_word_depth(word), shm_table_word_buckets(word))];
    __builtin_prefetch(s, 1);
    __builtin_prefetch(home, 1);
    return home;
}

void
shm_table_fetch_behind(const struct shm_bucket_sh *home)
{
    unsigned last = home->reach + (empty_slots(home) ? 0 : 1); /* a full one may get an entry there */
    for (unsigned d = 1; d <= last; d++) /* behind the segment's end, where they are not, they do no harm */
        __builtin_prefetch(home + d);
}
