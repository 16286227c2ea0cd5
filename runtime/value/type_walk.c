/* type_walk.c - the walker of a snapshot (see type_walk.h).
 *
 * A shard's keeps tell all that is left to do, so a step has no memory of its own but the database and shard it works on:
 * it takes the deepest head of the shard's keeps and, within the budget, gives out and frees old versions, then walks a window of
 * the tree behind saved_to, then ends the keep. What was given out counts only if the step commits.
 *
 * A window is some neighbouring home buckets of one segment: as many as fit the budget, found by adding up the sizes of
 * their entries. Large values that it meets get keeps of their own and so become the next heads.
 *
 * Process: persister. Locks: one shard a step. Crash: class T. Fails: told by the step's result.
 */
#include "runtime/value/type_walk.h"

#include <sys/param.h>

#include "runtime/value/type_cold.h"
#include "shm/alloc/shm_account.h"
#include "shm/index/shm_delta.h"
#include "shm/shm_cut_abort.h"
#include "shm/shm_damage.h"
#include "shm/shm_false_alarm.h"
#include "runtime/value/type_entry.h"
#include "runtime/value/type_hash.h"
#include "runtime/value/type_keep.h"
#include "runtime/value/type_root.h"
#include "runtime/value/type_value.h"

#define CACHE_LINE 64
#define LINES_AT_ONCE 2 /* of an entry that its bucket names */
#define LINES_LATER 3   /* of it once its length is seen, at most */
#define WINDOW_HOMES 16u
#define WINDOW_ENTRIES (SHM_SEGMENT_BUCKETS_MAX * SHM_BUCKET_SLOTS)
#define ENTRY_COST 64u      /* bytes that an entry counts besides its own */
#define LARGE_COST 1024u    /* the making of a keep */
#define PART_COST 2048u     /* a part of a sequence, at least */
#define CHECK_COST 1024u    /* the check of one of its leaves */
#define HOME_COST_MAX (4 * TYPE_WALK_BUDGET) /* a home that costs more is given out entry by entry */
#define PIECE_MAX SHM_BLOB_LEAF
#define RENEW_AGE (1 << (SHM_BIRTH_BITS - 2)) /* half of what births can tell apart */

struct step {
    struct type_walk *w;
    const struct type_walk_sink *sink;
    struct shm_tx *tx;
    struct shm_region *region;
    unsigned shard, db;
    bool in_value;     /* as in struct type_walk */
    struct shm_keep_work work;
    size_t left;       /* of the budget */
    bool refused;      /* by the sink */
    bool done;         /* the shard has nothing more of this database */
    struct type_walk_value value; /* as in struct type_walk */
    struct type_walk_shard met; /* the shard's, with what the step adds */
    bool has_noted;    /* blocks in w->recent */
    bool met_twice;    /* one of them was there already */
};

static void
spend(struct step *s, size_t n)
{
    s->left -= n < s->left ? n : s->left;
}

/* Goes on if the sink does. */
static bool
told(struct step *s, bool ok)
{
    s->refused |= !ok;
    return ok;
}

static bool
set_bytes(struct step *s, uint8_t *p, uint8_t v)
{
    return shm_tx_write(s->tx, p, &v, sizeof v);
}

static struct shm_entry_sh *
shell_of(const struct step *s)
{
    return shm_at(s->region, s->work.keep->shell);
}

/* With a long name, which lies outside the entry. */
static size_t
head_bytes(const struct shm_entry_sh *e)
{
    return shm_entry_bytes(e) + (e->flags & SHM_ENTRY_KEYBLOB ? shm_entry_key_length(e) : 0);
}

/* Bytes that giving the entry out takes, about. */
static size_t
cost_of(const struct step *s, const struct shm_entry_sh *e)
{
    size_t n = ENTRY_COST + head_bytes(e);
    if (type_cold_is(e))
        return n + type_cold_head(s->region, e).len;
    if (type_keep_is_large(e))
        return n + LARGE_COST;
    enum type_body body = type_body(e);
    if (body == TYPE_BODY_CHAIN) {
        struct hash_chain_sh chain;
        memcpy(&chain, shm_entry_value(e), sizeof chain);
        return n + (size_t)chain.blocks * TYPE_HASH_BLOCK;
    }
    return body == TYPE_BODY_BLOB ? n + SHM_BLOB_LEAF : n;
}

/* Libraries of functions are none. */
static void
count_key(struct step *s)
{
    s->w->fresh += s->db != shm_region_functions(s->region);
    s->met.missing--;
}

/* ---- checks --------------------------------------------------------------------------------------------------------- */

/* A changed offset may lead to a sound block of another value, which only a second meeting with that block shows. The table forgets
 * a block when another one has its hash. */
static void
note_block(void *arg, shm_off block)
{
    struct step *s = arg;
    uint32_t *at = &s->w->recent[block * 0x9E3779B97F4A7C15ull >> (64 - TYPE_WALK_RECENT_BITS)];
    s->met_twice |= *at == (uint32_t)(block >> 3);
    s->has_noted = s->met.has_references = true;
    *at = (uint32_t)(block >> 3);
}

static void
note_reference(void *arg, shm_off block)
{
    struct step *s = arg;
    (void)block;
    s->met.has_references = true;
}

/* from_before_cut: the blocks are no copies, which may lie where the walk has been. */
static struct shm_check_part *
checker(struct step *s, bool from_before_cut)
{
    s->w->check.reached = from_before_cut ? note_block : note_reference;
    return &s->w->check;
}

/* Returns false. */
static bool
damaged(struct step *s, const char *what)
{
    shm_check_fault(&s->w->check.result, "shard %u: %s", s->shard, what);
    return false;
}

static bool
is_sound_entry(struct step *s, const struct shm_entry_sh *e, bool from_before_cut)
{
    if (shm_entry_is(e, SHM_TYPE_FIELD) == (s->work.keep->kind == SHM_KEEP_DB))
        return damaged(s, "an entry is of a type that does not belong in its tree");
    return shm_check_entry(checker(s, from_before_cut), e) && !s->met_twice;
}

/* One more leaf of the frozen sequences. */
static bool
check_next_leaf(struct step *s)
{
    const struct shm_seq_sh *sh = &s->work.keep->frozen[s->value.sequence];
    spend(s, sh->root ? CHECK_COST : 0);
    if (!shm_check_leaf(checker(s, true), sh, &s->value.element) || s->met_twice)
        return false;
    if (s->value.element >= sh->count)
        s->value = (struct type_walk_value){.sequence = s->value.sequence + 1};
    return true;
}

/* A file has no use for a sorted set's order, but this is where damage in it is found. The order is not frozen: it may change between
 * two steps, and it ends with its key. */
static bool
awaits_order_check(const struct step *s)
{
    const struct shm_keep_sh *k = s->work.keep;
    return k->kind == SHM_KEEP_HASH && !k->orphan && shm_entry_is(shell_of(s), SHM_TYPE_ZSET) && type_root_sequence_count(shell_of(s)) > 0 &&
        s->value.element < k->count;
}

static bool
check_order_leaf(struct step *s)
{
    const struct shm_seq_sh *order = type_root_sequences(shm_at(s->region, s->work.keep->home));
    spend(s, CHECK_COST);
    if (!shm_check_leaf(checker(s, false), order, &s->value.element))
        return false;
    if (s->value.element >= order->count)
        s->value.element = UINT64_MAX;
    return true;
}

/* The keep is about to end: were as many given out as it counted at the cut? */
static bool
is_complete(struct step *s)
{
    const struct shm_keep_sh *k = s->work.keep;
    if (shm_false_alarm("walk"))
        return damaged(s, SHM_FALSE_ALARM);
    if (k->kind == SHM_KEEP_DB)
        s->met.missing += (int64_t)k->count;
    const bool has_members = k->kind == SHM_KEEP_HASH || (k->kind == SHM_KEEP_SEQ && type_is_in_leaves(shell_of(s)));
    return !has_members || s->value.members == k->count || damaged(s, "a value has other members than it counts");
}

/* ---- giving out ---------------------------------------------------------------------------------------------------- */

/* A whole entry of the keep's tree: a key, or a member. */
static bool
give_entry(struct step *s, const struct shm_entry_sh *e)
{
    spend(s, cost_of(s, e));
    if (s->work.keep->kind == SHM_KEEP_DB) {
        count_key(s);
        return told(s, s->sink->entry(s->sink->arg, s->work.keep->db, e));
    }
    s->value.members++;
    return told(s, s->sink->member(s->sink->arg, e));
}

/* The head of a large value, or of a large field. */
static bool
give_head(struct step *s)
{
    struct shm_keep_sh *k = s->work.keep;
    spend(s, ENTRY_COST + head_bytes(shell_of(s)));
    if ((k->kind == SHM_KEEP_BLOB && !shm_check_blob(checker(s, false), &k->blob)) || !set_bytes(s, &k->begun, 1))
        return false;
    s->in_value = true;
    if (s->work.parent->kind == SHM_KEEP_DB) {
        s->value = (struct type_walk_value){0};
        return told(s, s->sink->begin(s->sink->arg, k->db, shell_of(s), k->count));
    }
    s->value.members++;
    return told(s, s->sink->field_begin(s->sink->arg, shell_of(s), k->count));
}

static bool
give_end(struct step *s)
{
    if (s->work.keep->kind == SHM_KEEP_DB || s->work.parent->kind != SHM_KEEP_DB)
        return true;
    count_key(s);
    s->in_value = false;
    if (s->w->old_first) /* a detour can begin only between two values */
        s->left = 0;
    return told(s, s->sink->end(s->sink->arg));
}

/* ---- trees ------------------------------------------------------------------------------------------------------------ */

/* Is the entry given out in pieces? A member that its type writes itself (type_ops.member) is bounded, and is given whole. */
static bool
goes_in_pieces(const struct step *s, const struct shm_entry_sh *e)
{
    return type_keep_is_large(e) && (s->work.keep->kind == SHM_KEEP_DB || !type_row(shell_of(s))->member);
}

/* One old version; a large one becomes a keep. */
static bool
step_old(struct step *s)
{
    struct shm_entry_sh *e = shm_keep_last_old(s->region, s->work.keep);
    xassert_debug(shm_entry_age(e, s->work.keep->epoch) > 0);
    if (!is_sound_entry(s, e, false) || !shm_keep_take_old(s->tx, s->shard, s->work.keep, goes_in_pieces(s, e)))
        return false;
    if (goes_in_pieces(s, e)) {
        spend(s, LARGE_COST);
        return type_keep_large(s->tx, s->shard, s->work.keep, e, true);
    }
    return give_entry(s, e) && shm_entry_free(s->tx, s->shard, e);
}

/* What lies in a window of homes, of which the first `homes` are given out. */
struct window {
    struct shm_segment_sh *segment;
    unsigned first, homes; /* buckets */
    uint64_t end;          /* 0, or a position in the first home: only what lies before it is given out */
    unsigned n;
    struct {
        struct shm_entry_sh *entry;
        uint64_t position;
        unsigned home;
        uint16_t clock;
    } found[WINDOW_ENTRIES];
    size_t cost[WINDOW_HOMES];
};

/* How many buckets from the first home on may hold entries of the window's homes. */
static unsigned
window_reach(const struct window *w)
{
    unsigned most = w->homes;
    for (unsigned h = 0; h < w->homes; h++) {
        unsigned end = h + w->segment->bucket[w->first + h].reach + 1u;
        most = end > most ? end : most;
    }
    return most < w->segment->buckets ? most : w->segment->buckets;
}

/* Two lines of each entry: the second one of small keys with values of some 64 bytes was a sixth of a snapshot's time. */
static void
window_prefetch(const struct step *s, const struct window *w, unsigned buckets)
{
    for (unsigned d = 0; d < buckets; d++)
        for (unsigned i = 0; i < SHM_BUCKET_SLOTS; i++) {
            uint64_t slot = w->segment->bucket[shm_table_behind_home(w->first, d, w->segment->buckets)].slot[i];
            if (!slot)
                continue;
            for (unsigned line = 0; line < LINES_AT_ONCE; line++)
                __builtin_prefetch(s->region->base + (slot << 16 >> 16) + line * CACHE_LINE);
        }
}

/* The lines of an entry behind those two, as many as are worth it; it is given out a little later. A third one, which such keys and
 * values reach into half the time, was a sixth as well. Inline: to the compiler a call that only fetches ahead has no effect. */
static inline __attribute__((always_inline)) void
entry_prefetch_rest(const struct shm_entry_sh *e)
{
    const char *end = (const char *)e + shm_entry_bytes(e), *line = (const char *)e + LINES_AT_ONCE * CACHE_LINE;
    for (unsigned i = 0; i < LINES_LATER && line < end + CACHE_LINE; i++, line += CACHE_LINE)
        __builtin_prefetch(line);
}

/* Finds what the snapshot needs of the window's homes, and what each home costs. */
static bool
window_look(struct step *s, const struct shm_tree *t, uint64_t from, struct window *w)
{
    unsigned buckets = window_reach(w);
    window_prefetch(s, w, buckets);
    for (unsigned d = 0; d < buckets; d++) {
        const struct shm_bucket_sh *b = &w->segment->bucket[shm_table_behind_home(w->first, d, w->segment->buckets)];
        if (b->reach >= w->segment->buckets)
            return damaged(s, "a bucket reaches beyond its segment");
        for (unsigned i = 0; i < SHM_BUCKET_SLOTS; i++) {
            struct shm_entry_sh *e = b->slot[i] ? shm_at(s->region, b->slot[i] << 16 >> 16) : NULL;
            if (!e || shm_entry_age(e, s->work.keep->epoch) <= 0)
                continue;
            uint64_t position = t->position_of(s->region, e);
            unsigned home = shm_table_home(position, w->segment->depth, w->segment->buckets) - w->first;
            if (!shm_check_is_found(s->region, w->segment, (unsigned)(b - w->segment->bucket), b->slot[i], position))
                return damaged(s, "an entry is in the wrong bucket for its key");
            if (position < from || home >= w->homes)
                continue;
            w->found[w->n].entry = e;
            w->found[w->n].position = position;
            w->found[w->n].clock = atomic_load_explicit(&b->clock[i], memory_order_relaxed);
            w->found[w->n++].home = home;
            w->cost[home] += cost_of(s, e);
            entry_prefetch_rest(e);
        }
    }
    return true;
}

/* The second lowest position in the first home; 0 if it has only one. */
static uint64_t
second_position(const struct window *w)
{
    uint64_t first = UINT64_MAX, second = 0;
    for (unsigned i = 0; i < w->n; i++)
        if (w->found[i].home == 0 && w->found[i].position < first)
            first = w->found[i].position;
    for (unsigned i = 0; i < w->n; i++)
        if (w->found[i].home == 0 && w->found[i].position > first && (second == 0 || w->found[i].position < second))
            second = w->found[i].position;
    return second;
}

/* Leaves out the homes that the budget does not reach to. The first one stays, or its first entry: a home may hold a dozen
 * compressed values of a megabyte each. */
static void
window_cut(const struct step *s, struct window *w)
{
    size_t cost = w->cost[0];
    unsigned homes = 1;
    while (homes < w->homes && cost + w->cost[homes] <= s->left)
        cost += w->cost[homes++];
    w->end = w->cost[0] > HOME_COST_MAX ? second_position(w) : 0;
    w->homes = w->end ? 1 : homes;
}

/* An entry so old that its birth would be taken for a later one some day is made one of this snapshot's, which has it now. */
static bool
renew(struct step *s, struct shm_entry_sh *e)
{
    uint32_t epoch = s->work.keep->epoch;
    return __builtin_expect(shm_entry_age(e, epoch) < RENEW_AGE, 1) || type_entry_set_birth(s->tx, e, epoch);
}

static bool
window_give(struct step *s, const struct shm_tree *t, const struct window *w)
{
    for (unsigned i = 0; i < w->n; i++) {
        struct shm_entry_sh *e = w->found[i].entry;
        if (w->found[i].home >= w->homes || (w->end && w->found[i].position >= w->end))
            continue;
        if (i == 0 && s->work.keep->kind == SHM_KEEP_HASH && w->segment->depth == 0) /* another value may have the same segment */
            note_block(s, shm_off_of(s->region, e));
        if (!is_sound_entry(s, e, true))
            return false;
        if (goes_in_pieces(s, e)) {
            spend(s, cost_of(s, e));
            if (!type_keep_copy(s->tx, t, e))
                return false;
        } else {
            if (s->sink->clock && s->work.keep->kind == SHM_KEEP_DB)
                s->sink->clock(s->sink->arg, w->found[i].clock);
            if (!give_entry(s, e) || !renew(s, e))
                return false;
        }
    }
    return true;
}

static struct shm_tree
tree_of(const struct step *s)
{
    struct shm_keep_sh *k = s->work.keep;
    struct shm_tree t = {.region = s->region, .sh = shm_at(s->region, k->home), .shard = s->shard};
    t.position_of = k->kind == SHM_KEEP_DB ? shm_table_key_position : shm_table_entry_field_position;
    t.skip_bits = k->kind == SHM_KEEP_DB ? s->region->shard_bits : 0;
    return t;
}

static bool
step_window(struct step *s)
{
    struct shm_keep_sh *k = s->work.keep;
    struct shm_tree t = tree_of(s);
    struct window w;
    uint64_t next = k->saved_to;
    if (!shm_check_segment(&s->w->check, &t, k->saved_to))
        return false;
    w.segment = shm_table_segment(&t, k->saved_to);
    if (!w.segment)
        return set_bytes(s, &k->walked, 1);
    w.first = shm_table_home(k->saved_to, w.segment->depth, w.segment->buckets);
    w.homes = w.segment->buckets - w.first < WINDOW_HOMES ? w.segment->buckets - w.first : WINDOW_HOMES;
    w.n = 0;
    memset(w.cost, 0, sizeof w.cost);
    spend(s, ENTRY_COST);
    if (!window_look(s, &t, k->saved_to, &w))
        return false;
    window_cut(s, &w);
    if (!window_give(s, &t, &w))
        return false;
    if (w.end)
        next = w.end;
    else if (!shm_table_behind(&t, w.segment, w.first + w.homes - 1, &next))
        return set_bytes(s, &k->walked, 1);
    if (next <= k->saved_to) /* the file would grow until the disk is full */
        return damaged(s, "a segment leads back to a position that is saved");
    return shm_tx_set64(s->tx, &k->saved_to, next);
}

/* ---- blobs ------------------------------------------------------------------------------------------------------------ */

/* The next bytes of a large string: out of the overlay if they were overwritten since the cut. The last ones end the step, so that
 * what is done with the whole string is done without the lock. */
static bool
step_blob(struct step *s)
{
    static const char zeros[SHM_BLOB_LEAF];
    struct shm_keep_sh *k = s->work.keep;
    size_t at = k->saved_to, n, left = k->count - at;
    const char *p = k->overlay.root ? shm_blob_at(s->region, &k->overlay, at, &n) : NULL;
    if (!p)
        p = shm_blob_at(s->region, &k->blob, at, &n);
    n = n < left ? n : left;
    xassert_debug(n > 0 && n <= sizeof zeros);
    spend(s, n < left ? ENTRY_COST + n : s->left);
    s->met.leaf_bytes += p && n > ENTRY_COST ? n - ENTRY_COST : 0;
    return told(s, s->sink->piece(s->sink->arg, p ? p : zeros, n)) && shm_tx_set64(s->tx, &k->saved_to, at + n);
}

/* ---- sequences -------------------------------------------------------------------------------------------------------- */

/* A part of what is frozen; once all was given out, what the living sequences have let go of is freed. */
static bool
step_sequences(struct step *s)
{
    struct shm_keep_sh *k = s->work.keep;
    struct type_at v;
    uint64_t place = k->saved_to;
    size_t bytes = 0;
    if (!k->walked && s->value.sequence < SHM_KEEP_SEQUENCES)
        return check_next_leaf(s);
    spend(s, PART_COST);
    if (k->walked)
        return shm_keep_drop_part(s->tx, s->shard, k);
    type_at_open(&v, s->region, s->shard, shell_of(s));
    if (!told(s, s->sink->part(s->sink->arg, &v, &place, &bytes)))
        return false;
    spend(s, MAX(bytes, PART_COST) - PART_COST);
    return place == TYPE_SAVE_END ? set_bytes(s, &k->walked, 1) : shm_tx_set64(s->tx, &k->saved_to, place);
}

/* ---- sets in leaves (shm_delta.h) ------------------------------------------------------------------------------------- */

/* Finds and checks the set's leaf of this key. A leaf that has got blocks since the cut may lie where the walk has been, and any
 * leaf may take several steps. So only the first step in an older leaf notes its blocks. */
static bool
find_set_leaf(struct step *s, uint64_t key, struct shm_seq_range *found)
{
    const struct shm_keep_sh *k = s->work.keep;
    const struct shm_seq_sh *set = shm_delta_set(s->region, k);
    if (!shm_check_leaf_of_key(checker(s, false), set, key, found))
        return false;
    if (!found->leaf || found->from != key || found->leaf->birth == k->epoch)
        return true;
    if (found->leaf->refers)
        return shm_check_leaf_of_key(checker(s, true), set, key, found) && !s->met_twice;
    note_block(s, shm_off_of(s->region, found->leaf));
    return !s->met_twice;
}

static bool
give_leaf_members(void *arg, const struct string_view *members, unsigned n)
{
    struct step *s = arg;
    for (unsigned i = 0; i < n; i++)
        spend(s, members[i].len);
    s->value.members += n;
    return told(s, s->sink->leaf_members(s->sink->arg, members, n));
}

/* The members from saved_to on, at most to the end of a leaf of the set or of its delta. */
static bool
step_leaves(struct step *s)
{
    struct shm_keep_sh *k = s->work.keep;
    const uint64_t from = k->saved_to;
    struct shm_seq_range set = {.to = k->copied_to}, delta;
    if ((from >= k->copied_to && !find_set_leaf(s, from, &set)) ||
        !shm_check_leaf_of_key(checker(s, false), shm_delta_of(k), from, &delta))
        return false;
    spend(s, delta.leaf ? 2 * PART_COST : PART_COST);
    struct type_leaf_step step = {.region = s->region, .set = &set, .delta = &delta, .from = from, .to = MIN(set.to, delta.to),
        .give = give_leaf_members, .arg = s};
    if (!type_row(shell_of(s))->save_leaves(&step))
        return !s->refused && damaged(s, "a set has a leaf of another type");
    if (step.to == SHM_DELTA_END)
        return set_bytes(s, &k->walked, 1);
    xassert(step.to > from);
    return shm_delta_free_saved(s->tx, s->shard, k) && shm_tx_set64(s->tx, &k->saved_to, step.to);
}

/* ---- a step ----------------------------------------------------------------------------------------------------------- */

/* A file has a value's members and pieces between its head and its end, and nothing else there. */
static bool
is_in_order(const struct step *s)
{
    const struct shm_keep_sh *k = s->work.keep, *parent = s->work.parent;
    if (!parent)
        return !s->in_value;
    return parent->kind == SHM_KEEP_DB ? s->in_value == (k->begun != 0) : s->in_value && parent->begun;
}

/* One bounded piece of the keep whose turn it is. */
static bool
step_piece(struct step *s)
{
    struct shm_keep_sh *k = s->work.keep;
    xassert_debug(is_in_order(s) && k->epoch == (uint32_t)s->w->epoch && k->db == s->db);
    if (k->kind != SHM_KEEP_DB && !k->begun)
        return give_head(s);
    xassert_debug(k->large == 0);
    if (k->kind == SHM_KEEP_BLOB) {
        if (k->saved_to < k->count)
            return step_blob(s);
    } else if (k->kind == SHM_KEEP_SEQ) {
        if (!k->walked && type_is_in_leaves(shell_of(s)))
            return step_leaves(s);
        if (!k->walked || k->limbo)
            return step_sequences(s);
    } else if (awaits_order_check(s)) {
        return check_order_leaf(s);
    } else if (k->limbo) {
        return step_old(s);
    } else if (!k->walked) {
        return step_window(s);
    }
    return is_complete(s) && give_end(s) && shm_keep_end(s->tx, s->shard, &s->work);
}

static bool
step_shard(struct step *s)
{
    if (s->w->detour && !s->in_value) {
        const struct shm_keep_sh *k = shm_keep_with_old(s->region, s->shard);
        s->db = s->w->old_db = k ? k->db : 0;
    }
    while (s->left > 0) {
        s->work = shm_keep_work_in(s->region, s->shard, s->db);
        if (!s->work.keep || (s->w->detour && !s->work.parent && !s->work.keep->limbo)) {
            s->done = true;
            return true;
        }
        shm_account_pay(s->tx, shm_payer_of_remains(s->work.keep->account));
        if (!step_piece(s))
            return false;
    }
    return true;
}

/* Goes to the next shard that keeps anything, of the next database after the last. False: all is done. New heads come with a
 * cut only, so what is 0 stays 0. */
static bool
find_work(struct type_walk *w)
{
    const struct shm_region *r = w->tx->region;
    for (; w->db < r->trees; w->db++, w->shard = 0)
        for (; w->shard < r->nshards; w->shard++)
            if (*(volatile uint64_t *)&r->shards[w->shard].keeps)
                return true;
    return false;
}

/* Goes to the next shard with old versions. After a detour that ran out of them the walk gets a step, because some kept bytes,
 * such as a flushed database, wait for it. */
static bool
find_detour(struct type_walk *w)
{
    const struct shm_region *r = w->tx->region;
    if (!w->old_first || (w->detour && w->drained))
        return false;
    for (unsigned i = 0; i < r->nshards; i++) {
        w->old_shard = (w->old_shard + 1) % r->nshards;
        if (*(volatile uint64_t *)&r->shards[w->old_shard].kept_bytes)
            return true;
    }
    return false;
}

static enum type_walk_result
give_way(struct type_walk *w, bool refused)
{
    enum shm_want want = w->tx->want;
    if (w->tx->active)
        shm_tx_abort(w->tx);
    w->fresh = 0;
    w->busy++;
    if (shm_cut_is_broken(w->tx->region, w->epoch))
        return TYPE_WALK_BROKEN;
    if (refused || want == SHM_WANT_SHARD || want == SHM_WANT_HEAP || want == SHM_WANT_LIMIT)
        return TYPE_WALK_FAILED;
    return TYPE_WALK_BUSY;
}

static enum type_walk_result
report_damage(struct type_walk *w)
{
    shm_damage_suspect(w->tx->region, w->check.shard, SHM_SUSPECT_EVIDENCE);
    return TYPE_WALK_DAMAGED;
}

/* False: not now. */
static bool
check_whole_shard(struct type_walk *w)
{
    shm_tx_enter_read(w->tx, &(uint16_t){(uint16_t)w->check.shard}, 1);
    bool checked = w->tx->want == SHM_WANT_NOTHING && shm_check_shard(&w->check);
    shm_tx_leave_read(w->tx);
    return checked;
}

/* Has the walk finished the shard, and is its check of use and short? Needs no lock: keeps that have ended do not come back, and
 * the size is an estimate. */
static bool
is_due_for_check(const struct type_walk *w, unsigned shard)
{
    const volatile struct shm_shard_sh *sh = &w->tx->region->shards[shard];
    return w->met[shard].has_references && sh->keeps == 0 && sh->used_bytes <= SHM_CHECK_SMALL_BYTES + w->met[shard].leaf_bytes;
}

/* A step that gives out nothing. Without private memory the snapshot does without the check. */
static enum type_walk_result
step_check(struct type_walk *w)
{
    if (!check_whole_shard(w) && w->tx->want != SHM_WANT_NOTHING)
        return give_way(w, false);
    w->awaits_check = false;
    return w->check.result.faults > 0 ? report_damage(w) : TYPE_WALK_MORE;
}

/* The walk also meets a block twice if the housekeeper has moved a value into one that it has passed. Only the check of the whole
 * shard can tell that from two values with one block. */
static enum type_walk_result
fail_step(struct step *s)
{
    struct type_walk *w = s->w;
    enum type_walk_result result = give_way(w, s->refused);
    bool doubts = s->met_twice && result == TYPE_WALK_BUSY && w->check.result.faults == 0;
    if (s->has_noted && (!doubts || check_whole_shard(w)))
        memset(w->recent, 0, sizeof w->recent); /* the next try meets the same blocks */
    return w->check.result.faults > 0 && result != TYPE_WALK_BROKEN ? report_damage(w) : result;
}

static enum type_walk_result
finish_walk(struct type_walk *w)
{
    xassert_debug(!w->in_value);
    for (unsigned shard = 0; shard < w->tx->region->nshards; shard++) {
        if (w->met[shard].missing == 0)
            continue;
        w->check.shard = shard;
        shm_check_fault(&w->check.result, "shard %u: it has other keys than it counts", shard);
        return report_damage(w);
    }
    return TYPE_WALK_DONE;
}

void
type_walk_begin(struct type_walk *w, struct shm_tx *tx, const struct shm_cut *cut)
{
    *w = (struct type_walk){.tx = tx, .epoch = cut->epoch, .check = {.region = tx->region, .entry = type_value_check, .is_brief = true}};
}

unsigned
type_walk_next_shard(const struct type_walk *w)
{
    if (w->awaits_check)
        return w->check.shard;
    return w->in_value && w->detour ? w->old_shard : w->shard;
}

enum type_walk_result
type_walk_step(struct type_walk *w, const struct type_walk_sink *sink, size_t budget)
{
    struct step s = {.w = w, .sink = sink, .tx = w->tx, .region = w->tx->region, .left = budget};
    w->fresh = 0;
    if (shm_cut_is_broken(s.region, w->epoch))
        return TYPE_WALK_BROKEN;
    if (w->awaits_check)
        return step_check(w);
    if (!find_work(w))
        return shm_cut_is_broken(s.region, w->epoch) ? TYPE_WALK_BROKEN : finish_walk(w);
    if (!w->in_value)
        w->detour = find_detour(w);
    w->drained = true; /* if the step fails */
    s.in_value = w->in_value;
    s.shard = w->detour ? w->old_shard : w->shard;
    s.db = w->detour ? w->old_db : w->db;
    s.value = w->value;
    s.met = w->met[s.shard];
    w->check.shard = s.shard;
    w->check.arg = &s;
    if (!shm_tx_begin(s.tx))
        return give_way(w, false);
    if (!shm_cut_enter(s.tx, s.shard) || shm_cut_is_broken(s.region, w->epoch) || !step_shard(&s) || !shm_tx_commit(s.tx))
        return fail_step(&s);
    w->met[s.shard] = s.met;
    w->awaits_check = is_due_for_check(w, s.shard);
    w->value = s.value;
    w->keys += w->fresh;
    w->in_value = s.in_value;
    w->drained = s.done;
    w->shard += s.done && !w->detour;
    w->steps++;
    return TYPE_WALK_MORE;
}
