/* compact_walk.c - see compact_walk.h.
 *
 * A cursor advances only if the transaction's budget was enough for all that lay there. Otherwise
 * the next step visits the same blocks again, and those that have moved cost nothing.
 */
#include "runtime/memory/compact_walk.h"

#include "runtime/long/long_read.h"
#include "runtime/value/type_hash.h"
#include "shm/alloc/shm_account.h"
#include "shm/alloc/shm_alloc.h"
#include "shm/index/shm_records.h"

#define STEP_LOOKS 64 /* buckets and leaves in one transaction */
#define SEGMENT_SLOTS (SHM_SEGMENT_BUCKETS_MAX * SHM_BUCKET_SLOTS)

struct compact_step {
    struct compact_walk *walk;
    struct shm_move *move;
    struct shm_region *region;
    int looks;
    struct shm_entry_sh *large; /* the bucket's first value with a root block */
    uint64_t large_position;    /* and its position */
};

static bool
take_step_budget(struct compact_step *s)
{
    return s->looks-- > 0 && shm_move_may_continue(s->move);
}

/* ---- entries ---- */

static void
compact_chain(struct compact_step *s, char *chain)
{
    void *ref = chain + offsetof(struct hash_chain_sh, head);
    shm_off old;
    memcpy(&old, ref, sizeof old);
    while (old && shm_move_may_continue(s->move)) {
        const shm_off now = shm_move_block(s->move, ref);
        struct hash_block_sh *block = shm_at(s->region, now);
        char *back = block->next
            ? (char *)shm_at(s->region, block->next) + offsetof(struct hash_block_sh, prev)
            : chain + offsetof(struct hash_chain_sh, tail);
        if (now != old)
            shm_tx_write(s->move->tx, back, &now, sizeof now);
        ref = &block->next;
        old = block->next;
    }
}

/* A collection keeps only some of its room to grow, or each move would enlarge it. */
static void
move_entry(struct compact_step *s, struct shm_place *p)
{
    const size_t bytes = shm_entry_bytes(p->entry);
    const size_t own = shm_block_size(s->region, shm_off_of(s->region, p->entry));
    const size_t room = bytes + bytes / 4 < own ? bytes + bytes / 4 : own;
    shm_move_entry(s->move, p, type_is_flat(p->entry) ? bytes : room);
}

/* Moves all that an entry refers to, except for a root block. */
static void
compact_blocks(struct compact_step *s, struct shm_entry_sh *entry)
{
    const enum type_body body = type_body(entry);
    if (entry->flags & SHM_ENTRY_KEYBLOB)
        shm_move_blob(s->move, shm_entry_key(entry));
    if (body == TYPE_BODY_BLOB)
        shm_move_blob(s->move, shm_entry_value(entry));
    else if (body == TYPE_BODY_CHAIN)
        compact_chain(s, shm_entry_value(entry));
}

static void
compact_entry(struct compact_step *s, struct shm_place *p)
{
    if (shm_move_wants_entry(s->move, shm_off_of(s->region, p->entry)))
        move_entry(s, p);
    compact_blocks(s, p->entry);
}

/* ---- large values ---- */

static void
compact_member(void *arg, uint64_t position, struct shm_place *p)
{
    (void)position;
    compact_entry(arg, p);
}

static void
skip_segment(void *arg, struct shm_segment_sh *segment)
{
    (void)arg;
    (void)segment;
}

/* Members of a sorted set move with their records, {score, member}, which refer to them too. */
static void
compact_ordered(
    struct compact_step *s, const struct shm_tree *members, struct shm_records_leaf_sh *leaf)
{
    for (size_t i = leaf->from; i < (size_t)leaf->from + leaf->head.count; i++) {
        uint64_t *ref = &leaf->word[2 * i + 1];
        const struct shm_entry_sh *member = shm_at(s->region, *ref);
        struct shm_place p;
        if (!shm_move_may_continue(s->move) || !shm_move_wants_entry(s->move, *ref))
            continue;
        const bool found = shm_table_find_entry(
            members, members->position_of(s->region, member), member, &p);
        xassert(found);
        compact_entry(s, &p);
        if (p.entry != member)
            shm_tx_set64(s->move->tx, ref, shm_off_of(s->region, p.entry));
    }
}

/* One bucket or leaf of a part. False: that was its last one. */
static bool
compact_part(struct compact_step *s, struct type_root_sh *root, unsigned part, uint64_t *place)
{
    const struct shm_tree members = shm_tree_of_fields(s->region, s->move->shard, &root->members);
    if (part == 0) {
        shm_move_index(s->move, &members, *place);
        if (!shm_move_may_continue(s->move))
            return true;
        return type_root_sequence_count(s->large) > 0
            ? shm_table_walk(&members, place, skip_segment, NULL)
            : shm_table_scan(&members, place, compact_member, s);
    }
    struct shm_seq_sh *sequence = type_root_sequences(root) + part - 1;
    if (*place >= sequence->count)
        return false;
    struct shm_leaf_sh *leaf = shm_move_leaf(s->move, sequence, place);
    if (type_has_members(s->large))
        compact_ordered(s, &members, (void *)leaf);
    return *place < sequence->count;
}

/* True: s->large is done. */
static bool
compact_large(struct compact_step *s, struct compact_walk_cursor *at)
{
    if (type_root(s->region, s->large)->members.keep) {
        s->walk->incomplete = true;
        return true;
    }
    struct type_root_sh *root = shm_at(
        s->region, shm_move_block(s->move, shm_entry_value(s->large)));
    while (at->part <= type_root_sequence_count(s->large)) {
        uint64_t place = at->place;
        if (!take_step_budget(s))
            return false;
        const bool more = compact_part(s, root, at->part, &place);
        if (!shm_move_may_continue(s->move))
            return false;
        at->place = more ? place : 0;
        at->part += !more;
    }
    return true;
}

/* ---- keys ---- */

static void
compact_key(void *arg, uint64_t position, struct shm_place *p)
{
    struct compact_step *s = arg;
    if (long_read_has(s->walk->engine, s->walk->at.db, position, p->entry)) {
        s->walk->incomplete = true;
        return;
    }
    compact_entry(s, p);
    if (type_body(p->entry) == TYPE_BODY_ROOT && type_row(p->entry)->blobs == 0 &&
        (!s->large || position < s->large_position)) {
        s->large = p->entry;
        s->large_position = position;
    }
}

/* Lists a segment's entries, and starts to load them. Returns how many. */
static unsigned
list_entries(
    const struct shm_region *r, const struct shm_segment_sh *segment, shm_off to[SEGMENT_SLOTS])
{
    unsigned n = 0;
    xassert(segment->buckets <= SHM_SEGMENT_BUCKETS_MAX);
    for (unsigned b = 0; b < segment->buckets; b++)
        for (unsigned i = 0; i < SHM_BUCKET_SLOTS; i++) {
            to[n] = segment->bucket[b].slot[i] << 16 >> 16;
            __builtin_prefetch(r->base + to[n]);
            n += to[n] != 0;
        }
    return n;
}

/* A scan hashes each key several times to keep the order of positions, which only large values
 * need. This hashes just the keys that move. False: the segment has to be scanned. */
static bool
compact_segment(
    struct compact_step *s, const struct shm_tree *keys, const struct shm_segment_sh *segment)
{
    shm_off entries[SEGMENT_SLOTS];
    if (long_read_any(s->walk->engine))
        return false;
    const unsigned n = list_entries(s->region, segment, entries);
    for (unsigned i = 0; i < n && shm_move_may_continue(s->move); i++) {
        struct shm_entry_sh *entry = shm_at(s->region, entries[i]);
        struct shm_place p = {.entry = entry};
        if (type_body(entry) == TYPE_BODY_ROOT)
            return false;
        if (shm_move_wants_entry(s->move, entries[i])) {
            const bool found = shm_table_find_entry(
                keys, keys->position_of(s->region, entry), entry, &p);
            xassert(found);
            move_entry(s, &p);
        }
        compact_blocks(s, p.entry);
    }
    s->looks -= segment->buckets;
    return true;
}

/* True: the tree is done. */
static bool
compact_keys(struct compact_step *s, const struct shm_tree *keys, struct compact_walk_cursor *at)
{
    const struct shm_segment_sh *segment = NULL;
    while (take_step_budget(s)) {
        uint64_t next = at->key;
        if (shm_table_segment(keys, next) != segment) {
            shm_move_index(s->move, keys, next);
            segment = shm_table_segment(keys, next);
        }
        s->large = NULL;
        if (segment && next == segment->prefix && compact_segment(s, keys, segment))
            shm_table_behind(keys, segment, segment->buckets - 1u, &next);
        else
            shm_table_scan(keys, &next, compact_key, s);
        if (!shm_move_may_continue(s->move))
            return false;
        if (s->large) {
            if (s->large_position != at->key)
                *at = (struct compact_walk_cursor){.db = at->db, .key = s->large_position};
            if (!compact_large(s, at))
                return false;
            next = at->key + 1;
        }
        if (next == 0 || shm_region_shard(s->region, next) != keys->shard)
            return true;
        *at = (struct compact_walk_cursor){.db = at->db, .key = next};
    }
    return false;
}

static void
begin_database(struct compact_walk *g, unsigned db)
{
    const uint64_t first = (uint64_t)g->move.shard << 1 << (63 - g->engine->region->shard_bits);
    g->at = (struct compact_walk_cursor){.db = db, .key = first};
}

static void
compact_locked(struct compact_walk *g)
{
    struct shm_region *r = g->engine->region;
    struct compact_step s = {.walk = g, .move = &g->move, .region = r, .looks = STEP_LOOKS};
    if (g->at.db == r->databases) { /* or a folded class would keep its empty span, and refill it */
        shm_alloc_give_spare(g->move.tx, g->move.shard);
        return;
    }
    shm_move_begin(&g->move);
    while (g->at.db < r->databases && shm_move_may_continue(&g->move)) {
        const struct shm_tree keys = shm_tree_of_db(r, g->move.shard, g->at.db);
        g->incomplete |= keys.sh->keep != 0;
        if (keys.sh->root) {
            shm_account_pay(g->move.tx, shm_payer_of_db(g->at.db));
            if (!compact_keys(&s, &keys, &g->at))
                return;
        }
        begin_database(g, g->at.db + 1);
    }
}

void
compact_walk_open(struct compact_walk *g, struct engine *e, unsigned shard, bool merges)
{
    xassert(shard < e->region->nshards);
    g->engine = e;
    g->incomplete = false;
    shm_move_open(&g->move, &e->tx, shard, merges);
    begin_database(g, 0);
}

enum compact_walk_result
compact_walk_step(struct compact_walk *g)
{
    struct shm_tx *tx = g->move.tx;
    const struct compact_walk_cursor before = g->at;
    const uint16_t shard = (uint16_t)g->move.shard;
    if (!shm_tx_begin(tx))
        return COMPACT_WALK_LATER;
    shm_tx_enter(tx, &shard, 1);
    if (tx->want == SHM_WANT_NOTHING)
        compact_locked(g);
    if (tx->want != SHM_WANT_NOTHING)
        shm_tx_abort(tx);
    else if (shm_tx_commit(tx))
        return before.db == tx->region->databases ? COMPACT_WALK_DONE : COMPACT_WALK_MORE;
    g->at = before;
    return tx->want == SHM_WANT_SHARD ? COMPACT_WALK_DONE : COMPACT_WALK_LATER;
}

void
compact_walk_close(struct compact_walk *g)
{
    shm_move_close(&g->move);
}
