/* shm_table.h - the hash-ordered index: keys of a (shard, database), fields of a large hash, members of later types.
 *
 * Every entry has a 64-bit position; the index keeps entries in the order of positions (leading bits first), so that
 * SCAN's cursor and a snapshot's place are prefixes of it and growth moves nothing past them.
 *
 *   root -> node of 64 children -> ... -> segment: header line + up to 63 buckets of one cache line
 *   bucket: six slots of (16-bit tag, 48-bit offset), six 16-bit access clocks, displacement
 *
 * A node takes 6 bits of the position. A segment covers the positions with its prefix, 1 to 64 neighbouring children of
 * a node; its bucket is the rest of the position scaled to the bucket count, so the count need not be a power of two.
 * A full segment first grows (a ladder of sizes), then splits in two: at most ~380 entries are moved by any command.
 *
 * Locks: changes need the shard's lock and a transaction. Lookups need the lock, or the sequence checks of shm_read.h.
 */
#ifndef KVSTASH_SHM_TABLE_H
#define KVSTASH_SHM_TABLE_H

#include "shm/index/shm_entry.h"
#include "shm/alloc/shm_reclaim.h"
#include "shm/tx/shm_tx.h"

#define SHM_BUCKET_SLOTS 6u
#define SHM_SEGMENT_BUCKETS_MAX 63u
#define SHM_NODE_CHILDREN 64u
#define SHM_NODE_BITS 6u
#define SHM_NEVER SHM_ENTRY_NEVER

struct shm_bucket_sh {
    _Atomic uint64_t slot[SHM_BUCKET_SLOTS];  /* T: tag << 48 | offset; 0 = empty */
    _Atomic uint16_t clock[SHM_BUCKET_SLOTS]; /* S: access clock, written by any reader, relaxed */
    uint8_t reach;                            /* T: entries at home here lie at most this many buckets on */
    uint8_t unused;
    uint16_t hint;                            /* C: no entry in these slots expires before shm_table_hint's time (shm_hints.h) */
};
_Static_assert(sizeof(struct shm_bucket_sh) == 64, "one cache line");

struct shm_segment_sh {
    uint32_t magic;      /* SHM_SEGMENT_MAGIC */
    uint8_t depth;       /* leading position bits (counted from bit 63) that all entries share */
    uint8_t buckets;     /* 1 .. 63 */
    uint16_t count;      /* T: entries */
    uint64_t prefix;     /* those bits, left-aligned */
    uint64_t next_reclaim; /* T: used once the tree is detached */
    int64_t min_expiry;  /* T: no entry here expires before this time in ms, nor a member of one; SHM_NEVER = none does. Raised by the sweep (memory/expire.c) */
    uint64_t hint_run;   /* C: the buckets' hints count if this is shm_region.run (shm_hints.h) */
    int64_t hint_base_ms; /* C: they count from this time */
    uint64_t unused[2];  /* stays free: a late reader may store clocks here */
    struct shm_bucket_sh bucket[];
};
_Static_assert(sizeof(struct shm_segment_sh) == 64, "one cache line");
_Static_assert(offsetof(struct shm_segment_sh, unused) <= offsetof(struct shm_bucket_sh, clock), "late clocks hit no field");

#define SHM_HINT_BITS 11u /* of a hint's fraction */
#define SHM_HINT_NEVER UINT16_MAX

/* The hint for a time in ms. A later time never has a lower hint; all before the base have 0. */
static inline uint16_t
shm_table_hint(const struct shm_segment_sh *s, int64_t when_ms)
{
    if (when_ms == SHM_NEVER)
        return SHM_HINT_NEVER;
    if (when_ms < s->hint_base_ms)
        return 0;
    const uint64_t distance = (uint64_t)when_ms - (uint64_t)s->hint_base_ms;
    const unsigned exponent = 63 - (unsigned)__builtin_clzll(distance | 1u << SHM_HINT_BITS) - SHM_HINT_BITS;
    const uint64_t hint = 1 + ((uint64_t)exponent << SHM_HINT_BITS) + (distance >> exponent);
    return hint < SHM_HINT_NEVER ? (uint16_t)hint : SHM_HINT_NEVER - 1;
}

/* C: when a shard needs the sweep (memory/expire.h); wall clock. Whenever a writer lowers a
 * segment's min_expiry, it lowers both words. Only the sweep raises them, under the shard's lock.
 * A word that is too low only costs time, so nothing is undone. */
struct shm_due_sh {
    _Atomic int64_t first_ms; /* the sweep would find nothing before this time */
    _Atomic int64_t next_ms;  /* the same for the segments that its present pass has visited */
};
/* Lowers both words to when_ms. Needs no lock. */
void shm_table_lower_due(struct shm_due_sh *due, int64_t when_ms);

/* In one block, or in neighbouring ones of a smaller class (shm_tx_alloc_run). Never in memory of the index's classes: a late reader
 * may store clocks there. */
struct shm_node_sh {
    uint32_t magic;        /* SHM_NODE_MAGIC */
    uint32_t level;        /* position bits in front of this node's 6 */
    uint64_t unused;
    uint64_t next_reclaim; /* T: used once the tree is detached */
    _Atomic uint64_t child[SHM_NODE_CHILDREN]; /* T: words as below; never 0 */
};

/* Which child of a node takes a position; `level` bits of it are behind. */
static inline unsigned
shm_table_child(uint64_t position, unsigned level)
{
    xassert_debug(level + SHM_NODE_BITS <= 64);
    return (unsigned)(position << level >> (64 - SHM_NODE_BITS));
}

/* The bucket at which a position is at home in a segment. */
static inline unsigned
shm_table_home(uint64_t position, unsigned depth, unsigned buckets)
{
    uint64_t rest = depth < 64 ? position << depth : 0;
    return (unsigned)((rest >> 32) * buckets >> 32);
}

/* The segment whose bucket number `number` this is. */
static inline struct shm_segment_sh *
shm_table_segment_of(struct shm_bucket_sh *b, unsigned number)
{
    return (struct shm_segment_sh *)(void *)((char *)(b - number) - offsetof(struct shm_segment_sh, bucket));
}

/* The bucket d behind the home. A division is what a lookup mostly does without. */
static inline unsigned
shm_table_behind_home(unsigned home, unsigned d, unsigned buckets)
{
    unsigned i = home + d;
    return __builtin_expect(i < buckets, 1) ? i : i % buckets;
}

/* Two slots, which a processor compares at once: as four pieces of 16 bits each, of which the last is the tag, or whole. */
typedef int16_t shm_pair_pieces __attribute__((vector_size(16), may_alias));
typedef uint64_t shm_pair __attribute__((vector_size(16), may_alias));

/* One set of bits, bit i for slot i, of three pairs whose slots have all bits set in their uppermost piece, or none. */
static inline unsigned
shm_table_bits(shm_pair first, shm_pair second, shm_pair third)
{
    const shm_pair own[] = {{1ull << 48, 2ull << 48}, {4ull << 48, 8ull << 48}, {16ull << 48, 32ull << 48}};
    shm_pair bits = (first & own[0]) | (second & own[1]) | (third & own[2]);
    return (unsigned)((bits[0] | bits[1]) >> 48);
}

/* The slots of a bucket that may hold an entry of this position, as a set of bits (shm_table_match_slot names the lowest).
 * Two slots a comparison, without a branch: which one matches cannot be predicted. Each slot is read whole, as by a relaxed
 * load (the processor reads aligned halves of a vector in one piece), and read again by who follows it. */
static inline unsigned
shm_table_match(const struct shm_bucket_sh *b, uint64_t position)
{
    const shm_pair_pieces *pair = (const shm_pair_pieces *)(const void *)b->slot;
    const shm_pair_pieces tag = (int16_t)position - (shm_pair_pieces){0};
    unsigned match = shm_table_bits((shm_pair)(pair[0] == tag), (shm_pair)(pair[1] == tag), (shm_pair)(pair[2] == tag));
    if (__builtin_expect((position & 0xFFFF) == 0, 0)) /* as the tag of an empty slot */
        for (unsigned i = 0; i < SHM_BUCKET_SLOTS; i++)
            if (atomic_load_explicit(&b->slot[i], memory_order_relaxed) == 0)
                match &= ~(1u << i);
    return match;
}
static inline unsigned
shm_table_match_slot(unsigned match)
{
    return (unsigned)__builtin_ctz(match);
}
_Static_assert(SHM_BUCKET_SLOTS == 6, "shm_table_match compares three pairs");

/* Where an entry stands in its tree; valid while the lock is held and the tree unchanged. */
struct shm_place {
    struct shm_segment_sh *segment;
    _Atomic uint64_t *slot;
    _Atomic uint16_t *clock;
    struct shm_entry_sh *entry;
};

/* The position of a key of the keyspace: key slot in the leading 14 bits. `cluster` takes it from CRC16 and hash tags. */
uint64_t shm_table_position(const struct shm_region *r, const char *key, size_t klen, bool cluster);
/* The position of a field or member. */
uint64_t shm_table_field_position(const struct shm_region *r, const char *field, size_t len);

/* Recomputes the position of an entry from its key (needed when segments are rebuilt). */
typedef uint64_t shm_position_fn(const struct shm_region *r, const struct shm_entry_sh *e);
uint64_t shm_table_key_position(const struct shm_region *r, const struct shm_entry_sh *e);
uint64_t shm_table_entry_field_position(const struct shm_region *r, const struct shm_entry_sh *e);

/* The key slot of a key's position, and the first position of a slot. Only in a cluster's region. */
static inline unsigned
shm_table_keyslot(uint64_t position)
{
    return (unsigned)(position >> (64 - SHM_KEYSLOT_BITS));
}
static inline uint64_t
shm_table_keyslot_begin(unsigned slot)
{
    return (uint64_t)slot << (64 - SHM_KEYSLOT_BITS);
}

/* A handle on one tree, made on the stack. */
struct shm_tree {
    struct shm_region *region;
    struct shm_tree_sh *sh;
    shm_position_fn *position_of;
    unsigned shard;     /* whose blocks its nodes are */
    unsigned skip_bits; /* leading bits that select the shard: keyspaces shard_bits, collections 0 */
};
static inline struct shm_tree
shm_tree_of_db(struct shm_region *r, unsigned shard, unsigned db)
{
    return (struct shm_tree){.region = r, .sh = &shm_region_dbroot(r, shard, db)->tree, .position_of = shm_table_key_position,
        .shard = shard, .skip_bits = r->shard_bits};
}
/* Tree number i of the common shard. */
static inline struct shm_tree
shm_tree_of_common(struct shm_region *r, unsigned i)
{
    return (struct shm_tree){.region = r, .sh = &shm_region_dbroot(r, shm_region_common(r), i)->tree,
        .position_of = shm_table_entry_field_position, .shard = shm_region_common(r)};
}
static inline struct shm_tree
shm_tree_of_fields(struct shm_region *r, unsigned shard, struct shm_tree_sh *sh)
{
    return (struct shm_tree){.region = r, .sh = sh, .position_of = shm_table_entry_field_position, .shard = shard};
}

/* Finds a key; false if absent. */
bool shm_table_find(const struct shm_tree *t, uint64_t position, const char *key, size_t klen, struct shm_place *p);
/* Finds the place of an entry that is known already. */
bool shm_table_find_entry(const struct shm_tree *t, uint64_t position, const struct shm_entry_sh *e, struct shm_place *p);
/* The same as shm_table_find in one bucket of a segment. */
bool shm_table_find_in(const struct shm_tree *t, struct shm_segment_sh *s, struct shm_bucket_sh *b, uint64_t position, const char *key,
    size_t klen, struct shm_place *p);
/* Adds an entry whose key is absent; grows the tree in bounded steps. False: tx->want. */
bool shm_table_insert(struct shm_tx *tx, const struct shm_tree *t, uint64_t position, shm_off entry, struct shm_place *p);
/* Gives an empty tree the form that it would have with so many entries, so that it need not grow on the way there. More may come,
 * or fewer; none at all leave it larger than it need be. Its time grows with the number.
 * False: tx->want. */
bool shm_table_presize(struct shm_tx *tx, const struct shm_tree *t, uint64_t entries);
/* As shm_table_insert, for an entry that never expires and a presized tree. The transaction has made the tree, and the block with its
 * root words, since its last savepoint; so the change needs no notes. */
bool shm_table_insert_unnoted(struct shm_tx *tx, const struct shm_tree *t, uint64_t position, shm_off entry);
/* Gives an empty tree of members the form of another one, with a copy of each entry at the same place; fn makes it, and returns 0 if
 * tx->want says why. Both trees' locks are held. False: tx->want. */
typedef shm_off shm_table_copy_fn(void *arg, const struct shm_entry_sh *e);
bool shm_table_copy(struct shm_tx *tx, const struct shm_tree *to, const struct shm_tree *from, shm_table_copy_fn *fn, void *arg);
/* Puts another block in an entry's place (same key). The old block is not freed. */
bool shm_table_replace(struct shm_tx *tx, struct shm_place *p, shm_off entry);
/* Moves what the index needs at a position into fuller spans, and out of those that are to be vacated (shm_span.h). Places found before
 * are void. False: tx->want. */
bool shm_table_gather(struct shm_tx *tx, const struct shm_tree *t, uint64_t position);
/* Takes the entry out; shrinks the tree in bounded steps, so that a drained one is as fast as one that was never large. The block is not freed. False: undo log full. */
bool shm_table_remove(struct shm_tx *tx, const struct shm_tree *t, uint64_t position, struct shm_place *p);
/* Lowers the segment's earliest expiry and the bucket's hint. Call it whenever an entry, or a member of it, is to expire earlier. */
bool shm_table_note_expiry(struct shm_tx *tx, struct shm_place *p, int64_t when_ms);

/* Calls fn for every entry at positions >= *cursor of the bucket group at the cursor, then moves *cursor to the next
 * group's first position. Returns false when the tree's last group is done (*cursor is then the first position behind
 * the tree, 0 if that wraps). fn must not change the tree. Needs the lock. */
typedef void shm_scan_fn(void *arg, uint64_t position, struct shm_place *p);
bool shm_table_scan(const struct shm_tree *t, uint64_t *cursor, shm_scan_fn *fn, void *arg);
/* The same for the entries with exactly this position; it reads hardly any other entry. */
void shm_table_scan_at(const struct shm_tree *t, uint64_t position, shm_scan_fn *fn, void *arg);
/* The same by whole segments, for the expiry sweep and long walks. fn is called once with each segment. */
typedef void shm_segment_fn(void *arg, struct shm_segment_sh *s);
bool shm_table_walk(const struct shm_tree *t, uint64_t *cursor, shm_segment_fn *fn, void *arg);
/* For walks of another kind: the segment of a position, NULL if the tree is empty. */
struct shm_segment_sh *shm_table_segment(const struct shm_tree *t, uint64_t position);
/* The first position of the homes behind `home` in the segment (of what is behind the segment after its last); false: that
 * is behind the tree, and *position the first one there. */
bool shm_table_behind(const struct shm_tree *t, const struct shm_segment_sh *s, unsigned home, uint64_t *position);
/* A random entry, each with the same chance (in a cluster with many keys of one hash tag only about); false if the tree is empty.
 * `random` is 128 bits of randomness. */
bool shm_table_random(const struct shm_tree *t, const uint64_t random[2], struct shm_place *p);

/* Brings to the cache what an insert will touch, in three steps, for who holds the shards and has many keys of each to insert, so that the
 * tops of their trees are there: the word in the node below the root; then the home bucket (returned; NULL: the tree is empty) and its
 * segment's header; then the buckets behind it that have its entries or will have them. */
void shm_table_fetch_node(const struct shm_tree *t, uint64_t position);
const struct shm_bucket_sh *shm_table_fetch_home(const struct shm_tree *t, uint64_t position);
void shm_table_fetch_behind(const struct shm_bucket_sh *home);

#endif
