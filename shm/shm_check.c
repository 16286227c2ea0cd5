/* shm_check.c - the walk over the whole region (see shm_check.h), or over a part (shm_check_part.h).
 *
 * Process: any, with all shard locks held. Locks: none taken. Crash: reads only.
 */
#include "shm/shm_check.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "lib/base/apart.h"
#include "shm/alloc/shm_account.h"
#include "shm/alloc/shm_bitmap.h"
#include "shm/index/shm_blob.h"
#include "shm/shm_check_part.h"
#include "shm/shm_check_seq.h"
#include "shm/shm_check_slots.h"
#include "shm/alloc/shm_class.h"
#include "shm/shm_cut_abort.h"
#include "shm/shm_false_alarm.h"
#include "shm/shm_heads.h"
#include "shm/shm_keep.h"
#include "shm/alloc/shm_mixed.h"
#include "shm/index/shm_observe.h"
#include "shm/index/shm_search.h"
#include "shm/index/shm_table.h"
#include "shm/index/shm_hints.h"
#include "shm/index/shm_timed.h"

#define DEPTH_MAX 12 /* nodes above one another: 64 position bits, 6 a level */
#define ASK_BYTES (16u << 10) /* reached from one call of goes_on to the next */

/* What the walk came by in a span. */
struct seen {
    uint64_t blocks[SHM_BITMAP_WORDS_MAX];
    bool listed; /* the span itself, on its shard's list of spans with room */
};

/* How the caller of a shard's check ends it early. */
struct way_out {
    const struct shm_check_part *part;
    uint64_t asked_bytes; /* walk.bytes at the last call of goes_on */
    jmp_buf jump;
};

struct walk {
    struct shm_region *r;
    shm_check_entry_fn *entry;
    struct shm_check_result *result;
    struct seen *seen;    /* by span; NULL: the walk does not notice blocks that it reaches twice */
    uint64_t spans;       /* committed */
    unsigned shard;
    uint64_t bytes;       /* of the shard's blocks reached */
    unsigned account;     /* that has what is reached now (shm_account.h); 0: none */
    uint64_t *of_account; /* bytes reached, by account; NULL: the walk ignores leaks and counts of bytes */
    uint64_t counted, expiring, expiry_sum, timed, arrays;
    uint64_t kept, keeps; /* the shard's roots that say they have a keep, and keeps that say they have a root */
    bool search_is_sound;
    bool is_brief; /* as in struct shm_check_part */
    const struct shm_check_part *piece; /* the walk is of a piece: it stays out of large values; else NULL */
    shm_check_key_fn *readable;         /* gets each key in which nothing is broken; may be NULL */
    void *readable_arg;
    bool reached_twice;
    struct way_out *way_out; /* NULL: the walk goes to its end */
};

void
shm_check_fault(struct shm_check_result *result, const char *format, ...)
{
    va_list ap;
    if (result->faults++)
        return;
    va_start(ap, format);
    vsnprintf(result->first, sizeof result->first, format, ap);
    va_end(ap);
}
/* A reference or a count is wrong, so a reader would get wrong data. */
#define broken(w, ...) shm_check_fault((w)->result, __VA_ARGS__)
/* Any other rule is violated. It may be the rule that is wrong, so this keeps no key from being read. */
#define fault(w, ...) ((w)->readable ? (void)0 : broken(w, __VA_ARGS__))

static bool
is_inside(const struct walk *w, shm_off off, size_t n)
{
    return off != 0 && off % 8 == 0 && off < w->spans * SHM_SPAN_BYTES + w->r->header->off_extents && n <= w->r->bytes - off;
}

/* Is it a span of the shard, and do its word and its meta say the same? */
static bool
is_own_span(const struct walk *w, uint64_t span)
{
    uint64_t word = atomic_load(&w->r->span_words[span]);
    const struct shm_span_meta_sh *m = &w->r->span_metas[span];
    return shm_span_word_state(word) == SHM_SPAN_USED && shm_span_word_owner(word) == w->shard && m->class <= SHM_CLASS_MIXED &&
        shm_span_word_class(word) == m->class;
}

/* Marks a block as reached; NULL if the reference is not one to a block in use of this shard, or reached before. */
static void *
reach_quietly(struct walk *w, shm_off off, const char *what)
{
    struct shm_region *r = w->r;
    if (off < r->header->off_extents || off % 8 || shm_span_of(r, off) >= w->spans) {
        broken(w, "shard %u: %s at %lx lies outside the region's data area", w->shard, what, (unsigned long)off);
        return NULL;
    }
    uint64_t span = shm_span_of(r, off);
    const struct shm_span_meta_sh *m = &r->span_metas[span];
    if (!is_own_span(w, span)) {
        broken(w, "shard %u: %s at %lx is in a span that is not its own (%lx)", w->shard, what, (unsigned long)off,
            (unsigned long)atomic_load(&r->span_words[span]));
        return NULL;
    }
    uint32_t size = shm_class_size(m->class), at = (uint32_t)((off - shm_span_off(r, span)) / size);
    uint64_t bit = 1ull << (at % 64), unseen = 0, *seen = w->seen ? &w->seen[span].blocks[at / 64] : &unseen;
    bool used = at < shm_class_blocks(m->class) && (*shm_bitmap_word(r, span, at / 64) & bit), before = *seen & bit;
    bool begins = m->class == SHM_CLASS_MIXED ? shm_mixed_is_block(r, off) : shm_span_off(r, span) + (shm_off)at * size == off;
    if (!begins || !used || before) {
        w->reached_twice |= before;
        broken(w, "shard %u: %s at %lx: %s", w->shard, what, (unsigned long)off, before ? "reached twice" : "not a block in use");
        return NULL;
    }
    *seen |= bit;
    if (m->class == SHM_CLASS_MIXED) {
        size = shm_mixed_size(r, off);
        uint32_t last = at + shm_mixed_units(size) - 1;
        if (w->seen)
            w->seen[span].blocks[last / 64] |= 1ull << (last % 64);
    }
    w->bytes += size;
    if (w->of_account)
        w->of_account[w->account] += size;
    w->result->blocks++;
    return shm_at(r, off);
}

/* After a change of the shard, the frames on the stack point at blocks that may be gone. So none of them is returned to. */
static void
ask_to_go_on(struct walk *w)
{
    struct way_out *out = w->way_out;
    out->asked_bytes = w->bytes;
    if (!out->part->goes_on(out->part->arg))
        longjmp(out->jump, 1);
}

/* As reach_quietly, and the caller of a piece's check learns of the block. */
static void *
reach(struct walk *w, shm_off off, const char *what)
{
    if (w->way_out && w->bytes - w->way_out->asked_bytes >= ASK_BYTES)
        ask_to_go_on(w);
    void *p = reach_quietly(w, off, what);
    if (p && w->piece && w->piece->reached)
        w->piece->reached(w->piece->arg, off);
    return p;
}

static size_t
room_of(const struct walk *w, shm_off off)
{
    return shm_block_size(w->r, off);
}

/* The same for what is so many bytes long. */
static void *
reach_whole(struct walk *w, shm_off off, size_t n, const char *what)
{
    void *p = reach(w, off, what);
    if (!p || n <= room_of(w, off))
        return p;
    broken(w, "shard %u: %s at %lx is longer than its block", w->shard, what, (unsigned long)off);
    return NULL;
}

/* The blocks behind the first of what may be a run of them. */
static bool
reach_rest(struct walk *w, shm_off off, size_t n, const char *what)
{
    if (shm_span_of(w->r, off) != shm_span_of(w->r, off + n - 1)) {
        broken(w, "shard %u: %s at %lx extends past its span", w->shard, what, (unsigned long)off);
        return false;
    }
    for (size_t at = room_of(w, off); at < n; at += room_of(w, off))
        if (!reach(w, off + at, what))
            return false;
    return true;
}

/* What is reached from now on belongs to this account. */
static void
enter_account(struct walk *w, uint64_t account)
{
    bool known = account == 0 || (account <= w->r->databases && shm_account_any(w->r, w->shard));
    if (!known)
        fault(w, "shard %u: there is no account %lu", w->shard, (unsigned long)account);
    w->account = known ? (unsigned)account : 0;
}

/* ---- what entries refer to ------------------------------------------------------------------------------- */

static void check_tree(struct walk *w, const struct shm_tree *t);

/* An index of this level, 0: of any, with the `len` bytes of a blob behind it. */
static void
check_index(struct walk *w, shm_off off, unsigned level, uint64_t len)
{
    const struct shm_index_sh *x = reach_whole(w, off, shm_index_bytes(1), "blob index");
    if (!x)
        return;
    if (x->magic != SHM_INDEX_MAGIC || x->level < 1 || x->level > 2 || (level && x->level != level)) {
        broken(w, "shard %u: blob index at %lx is damaged", w->shard, (unsigned long)off);
        return;
    }
    uint64_t each = x->level > 1 ? (uint64_t)SHM_BLOB_LEAF * SHM_BLOB_FANOUT : SHM_BLOB_LEAF;
    for (unsigned i = 0, room = shm_index_room(w->r, x); i < room; i++) {
        uint64_t left = len > i * each ? len - i * each : 0, n = left < each ? left : each;
        if (!x->child[i])
            continue;
        if (x->level > 1)
            check_index(w, x->child[i], x->level - 1, n);
        else
            reach_whole(w, x->child[i], n, "blob leaf");
    }
}

/* The keep that a root names must name the root. */
static void
check_keep_word(struct walk *w, uint64_t keep, const void *root)
{
    if (!keep)
        return;
    w->kept++;
    if (keep < w->r->header->off_extents || !is_inside(w, keep, sizeof(struct shm_keep_sh)) ||
        ((const struct shm_keep_sh *)shm_at(w->r, keep))->home != shm_off_of(w->r, root))
        fault(w, "shard %u: the root at %lx refers to another root's snapshot record", w->shard, (unsigned long)shm_off_of(w->r, root));
}

static void
check_root_index(struct walk *w, const struct shm_blob_sh *b)
{
    uint64_t faults = w->result->faults;
    check_index(w, b->root, b->len > (uint64_t)SHM_BLOB_LEAF * SHM_BLOB_FANOUT ? 2 : 1, b->len);
    if (w->result->faults == faults)
        check_keep_word(w, ((const struct shm_index_sh *)shm_at(w->r, b->root))->keep, shm_at(w->r, b->root));
}

/* The tree's fields are not counted with the database's keys. */
static void
check_fields(struct walk *w, struct shm_tree_sh *t)
{
    struct shm_tree fields = shm_tree_of_fields(w->r, w->shard, t);
    uint64_t counted = w->counted, expiring = w->expiring, expiry_sum = w->expiry_sum, timed = w->timed, arrays = w->arrays;
    check_keep_word(w, t->keep, t);
    check_tree(w, &fields);
    w->counted = counted;
    w->expiring = expiring;
    w->expiry_sum = expiry_sum;
    w->timed = timed;
    w->arrays = arrays;
}

static bool check_ref(void *arg, enum shm_ref kind, shm_off block, const void *what);

static void *
reach_for_others(void *arg, shm_off off, size_t n, const char *what)
{
    return reach_whole(arg, off, n, what);
}

static bool
was_reached(void *arg, shm_off off)
{
    const struct walk *w = arg;
    if (off % 8 || off < w->r->header->off_extents || shm_span_of(w->r, off) >= w->spans || !is_own_span(w, shm_span_of(w->r, off)))
        return false;
    uint64_t span = shm_span_of(w->r, off);
    size_t at = (off - shm_span_off(w->r, span)) / shm_class_size(w->r->span_metas[span].class);
    return w->seen[span].blocks[at / 64] >> (at % 64) & 1;
}

static struct shm_check_seq
sequences(struct walk *w)
{
    return (struct shm_check_seq){.region = w->r, .result = w->result, .shard = w->shard, .reach = reach_for_others,
        .was_reached = was_reached, .ref = check_ref, .arg = w, .skips_elements = w->is_brief && !w->piece};
}

static bool
check_ref(void *arg, enum shm_ref kind, shm_off block, const void *what)
{
    struct walk *w = arg;
    const struct shm_check_seq s = sequences(w);
    const struct shm_blob_sh *b = what;
    uint64_t faults = w->result->faults;
    if (w->piece && (kind == SHM_REF_TREE || kind == SHM_REF_SEQ))
        return false;
    if (kind == SHM_REF_BLOCK)
        reach(w, block, "block of a value");
    else if (kind == SHM_REF_TREE)
        check_fields(w, (struct shm_tree_sh *)(uintptr_t)what);
    else if (kind == SHM_REF_SEQ)
        shm_check_seq(&s, what);
    else if (b->len <= SHM_BLOB_LEAF)
        reach_whole(w, b->root, b->len, "blob");
    else
        check_root_index(w, b);
    return w->result->faults == faults;
}

/* ---- trees ------------------------------------------------------------------------------------------------- */

/* Where in a tree: the positions that begin with the first `depth` bits of `from`. A tree that is taken apart has none (t is NULL): what
 * its parts say of counts and places holds no more. */
struct part {
    const struct shm_tree *t;
    uint64_t from;
    unsigned depth;
};

/* Do two slots with one tag have the same key? A write makes that of a key that its lookup has missed. */
static bool
is_twin(const struct shm_region *r, uint64_t slot, uint64_t other)
{
    const struct walk w = {.r = (struct shm_region *)(uintptr_t)r, .spans = atomic_load(&r->header->committed_extents) * SHM_SPANS_PER_EXTENT};
    if (!is_inside(&w, other << 16 >> 16, SHM_BLOCK_MAX))
        return false;
    const struct shm_entry_sh *a = shm_at(r, slot << 16 >> 16), *b = shm_at(r, other << 16 >> 16);
    return shm_entry_klen(a) == shm_entry_klen(b) && !((a->flags | b->flags) & SHM_ENTRY_KEYBLOB) &&
        memcmp(shm_entry_key(a), shm_entry_key(b), shm_entry_klen(a)) == 0;
}

bool
shm_check_is_found(const struct shm_region *r, const struct shm_segment_sh *s, unsigned bucket, uint64_t slot, uint64_t position)
{
    const unsigned home = shm_table_home(position, s->depth, s->buckets), behind = bucket >= home ? bucket - home : bucket + s->buckets - home;
    if (slot >> 48 != (position & 0xFFFF) || (s->depth > 0 && (position ^ s->prefix) >> (64 - s->depth) != 0) || behind > s->bucket[home].reach)
        return false;
    for (unsigned d = 0; d <= s->bucket[home].reach && d < s->buckets; d++) {
        const struct shm_bucket_sh *b = &s->bucket[shm_table_behind_home(home, d, s->buckets)];
        for (unsigned i = 0; i < SHM_BUCKET_SLOTS; i++) {
            const uint64_t other = atomic_load_explicit(&b->slot[i], memory_order_relaxed);
            if ((other ^ slot) >> 48 == 0 && other != slot && is_twin(r, slot, other))
                return false;
        }
    }
    return true;
}

static void
check_entry(struct walk *w, const struct shm_tree *t, const struct shm_segment_sh *s, unsigned bucket, uint64_t slot)
{
    shm_off off = slot << 16 >> 16;
    uint64_t faults = w->result->faults;
    const struct shm_entry_sh *e = reach(w, off, "entry");
    if (!e)
        return;
    bool misplaced = t && (shm_entry_type(e) == SHM_TYPE_FIELD) != (t->position_of == shm_table_entry_field_position);
    const char *wrong = misplaced ? "it is of a type that does not belong here" : w->entry(w->r, e, room_of(w, off), check_ref, w);
    if (!wrong && t && !w->is_brief && w->result->faults == faults && !shm_check_is_found(w->r, s, bucket, slot, t->position_of(w->r, e)))
        wrong = "it is in the wrong bucket for its key";
    if (w->readable && wrong)
        broken(w, "shard %u: entry at %lx: %s", w->shard, (unsigned long)off, wrong);
    if (w->readable && w->result->faults == faults && !shm_entry_is(e, SHM_TYPE_FIELD))
        w->readable(w->readable_arg, e);
    if (!wrong && t && w->shard < w->r->nshards && shm_entry_age(e, (uint32_t)atomic_load(&w->r->header->snapshot_epoch)) < 0)
        wrong = "it was born after the last snapshot epoch, so snapshots would leave it out";
    if (wrong)
        fault(w, "shard %u: entry at %lx: %s", w->shard, (unsigned long)off, wrong);
    if (e->flags & SHM_ENTRY_EXPIRES) {
        w->expiring++;
        w->expiry_sum += (uint64_t)shm_entry_expiry(e);
    }
    if (wrong)
        return; /* its value part may be short */
    w->timed += shm_timed_share(e, shm_entry_due(e));
    w->arrays += shm_entry_is(e, SHM_TYPE_ARRAY);
    if (shm_entry_earliest(e) >= 0 && shm_entry_earliest(e) < s->min_expiry)
        fault(w, "shard %u: entry at %lx expires before its segment's earliest expiry time", w->shard, (unsigned long)off);
    else if (shm_entry_earliest(e) >= 0 && !shm_hints_allow(w->r, s, bucket, shm_entry_earliest(e)))
        fault(w, "shard %u: entry at %lx expires before its bucket's expiry hint", w->shard, (unsigned long)off);
}

/* All at once, because nearly each entry is a cache miss: measured with a million keys, the check takes half the time. */
static void
fetch_entries(const struct shm_region *r, const struct shm_segment_sh *s)
{
    for (unsigned b = 0; b < s->buckets; b++)
        for (unsigned i = 0; i < SHM_BUCKET_SLOTS; i++)
            __builtin_prefetch(r->base + (s->bucket[b].slot[i] << 16 >> 16)); /* a wrong one does no harm */
}

static void
check_segment(struct walk *w, const struct part *p, const struct shm_segment_sh *s, size_t room)
{
    unsigned count = 0;
    shm_region_progress(w->r);
    if (s->buckets < 1 || sizeof *s + s->buckets * sizeof s->bucket[0] > room || (p->t && (s->depth != p->depth || s->prefix != p->from))) {
        broken(w, "shard %u: segment at %lx with %u buckets for the first %u bits %lx is damaged, or out of place", w->shard,
            (unsigned long)shm_off_of(w->r, s), s->buckets, s->depth, (unsigned long)s->prefix);
        return;
    }
    fetch_entries(w->r, s);
    for (unsigned b = 0; b < s->buckets; b++) {
        if (s->bucket[b].reach >= s->buckets)
            broken(w, "shard %u: a bucket of the segment at %lx reaches beyond it", w->shard, (unsigned long)shm_off_of(w->r, s));
        for (unsigned i = 0; i < SHM_BUCKET_SLOTS; i++) {
            if (s->bucket[b].slot[i] == 0)
                continue;
            count++;
            check_entry(w, p->t, s, b, s->bucket[b].slot[i]);
        }
    }
    w->counted += count;
    if (count != s->count && p->t)
        fault(w, "shard %u: segment counts %u entries, has %u", w->shard, s->count, count);
}

static void check_child(struct walk *w, const struct part *p, uint64_t word, unsigned above);

/* Neighbouring children that are the same share a segment, which has one bit of position less each time they double. */
static void
check_node(struct walk *w, const struct part *p, const struct shm_node_sh *n, unsigned above)
{
    unsigned below = p->depth + SHM_NODE_BITS, same;
    if (below > 64 || (p->t && n->level != p->depth)) {
        broken(w, "shard %u: node at %lx is out of place", w->shard, (unsigned long)shm_off_of(w->r, n));
        return;
    }
    for (unsigned i = 0; i < SHM_NODE_CHILDREN; i += same) {
        for (same = 1; i + same < SHM_NODE_CHILDREN && n->child[i + same] == n->child[i]; same++)
            ;
        struct part child = {p->t, p->from | (uint64_t)i << (64 - below), below - (unsigned)__builtin_ctz(same)};
        check_child(w, &child, n->child[i], above + 1);
    }
}

static void
check_child(struct walk *w, const struct part *p, uint64_t word, unsigned above)
{
    shm_off off = shm_table_off(word);
    const struct shm_reclaimable_sh *t = above < DEPTH_MAX ? reach(w, off, "tree") : NULL;
    if (!t)
        return;
    if (t->magic == SHM_SEGMENT_MAGIC) {
        const struct shm_segment_sh *s = (const struct shm_segment_sh *)(const void *)t;
        if (p->t && word != shm_table_segment_word(off, s->buckets, s->depth))
            broken(w, "shard %u: segment at %lx does not match its reference %lx", w->shard, (unsigned long)off, (unsigned long)word);
        check_segment(w, p, s, room_of(w, off));
    } else if (t->magic != SHM_NODE_MAGIC) {
        broken(w, "shard %u: tree block at %lx has magic %x", w->shard, (unsigned long)word, t->magic);
    } else if (reach_rest(w, off, sizeof(struct shm_node_sh), "node")) {
        if (p->t && word != off) /* a lookup takes the whole word for the offset */
            broken(w, "shard %u: node at %lx does not match its reference %lx", w->shard, (unsigned long)off, (unsigned long)word);
        check_node(w, p, (const struct shm_node_sh *)(const void *)t, above);
    }
}

static void
check_tree(struct walk *w, const struct shm_tree *t)
{
    struct part all = {t, t->skip_bits ? (uint64_t)t->shard << (64 - t->skip_bits) : 0, t->skip_bits};
    w->counted = w->expiring = w->expiry_sum = w->timed = w->arrays = 0;
    if (t->sh->root)
        check_child(w, &all, t->sh->root, 0);
    if (w->counted > 0 && shm_false_alarm("tree"))
        fault(w, "shard %u: " SHM_FALSE_ALARM, w->shard);
    if (w->counted != t->sh->count)
        broken(w, "shard %u: a tree counts %lu entries, has %lu", w->shard, (unsigned long)t->sh->count, (unsigned long)w->counted);
}

/* ---- what a snapshot needs ---------------------------------------------------------------------------------------- */

/* What a living sequence has let go of, or an old entry. */
static void
check_kept(struct walk *w, const struct shm_keep_sh *k, uint64_t kept)
{
    const struct shm_check_seq s = sequences(w);
    if (k->kind == SHM_KEEP_SEQ) {
        shm_off off = kept & ~7ull;
        if ((kept & 7) == SHM_PART_TREE && is_inside(w, off, shm_index_bytes(1)) &&
            ((const struct shm_reclaimable_sh *)shm_at(w->r, off))->magic == SHM_INDEX_MAGIC)
            check_index(w, off, 0, 0);
        else
            shm_check_seq_part(&s, off, kept & 7);
        return;
    }
    const struct shm_entry_sh *e = reach(w, kept, "old version");
    const char *wrong = e ? w->entry(w->r, e, room_of(w, kept), check_ref, w) : NULL;
    if (wrong)
        fault(w, "shard %u: old version at %lx: %s", w->shard, (unsigned long)kept, wrong);
}

static void
check_old(struct walk *w, const struct shm_keep_sh *k)
{
    uint64_t next;
    for (shm_off off = k->limbo; off; off = next) {
        const struct shm_limbo_sh *l = reach_whole(w, off, sizeof *l, "list of old versions");
        if (!l)
            return;
        next = l->next;
        if (l->count < 1 || l->count > SHM_LIMBO_ENTRIES) {
            fault(w, "shard %u: list of old versions at %lx has an invalid count of %lu", w->shard, (unsigned long)off, (unsigned long)l->count);
            return;
        }
        for (unsigned i = 0; i < l->count; i++)
            check_kept(w, k, l->entry[i]);
    }
}

/* A shell owns its block and its key's blob. */
static void
check_shell(struct walk *w, shm_off off)
{
    const struct shm_entry_sh *e = reach(w, off, "shell");
    struct shm_blob_sh key;
    if (!e || !(e->flags & SHM_ENTRY_KEYBLOB))
        return;
    if (shm_entry_bytes(e) > room_of(w, off) || shm_entry_klen(e) != sizeof key) {
        fault(w, "shard %u: shell at %lx is damaged", w->shard, (unsigned long)off);
        return;
    }
    memcpy(&key, shm_entry_key(e), sizeof key);
    if (key.root)
        check_ref(w, SHM_REF_BLOB, 0, &key);
}

/* The tree that a keep belongs to, and the way back. An orphan is the keep's alone. */
static void
check_home(struct walk *w, const struct shm_keep_sh *k, shm_off off)
{
    struct shm_tree_sh *t = is_inside(w, k->home, sizeof *t) ? shm_at(w->r, k->home) : NULL;
    bool flushed = t == &k->own;
    if (!t || t->keep != off) {
        fault(w, "shard %u: snapshot record at %lx and its tree do not refer to each other", w->shard, (unsigned long)off);
        return;
    }
    if (k->orphan && !reach(w, k->home, "root of an orphan"))
        return;
    if (flushed) {
        struct shm_tree keys = shm_tree_of_db(w->r, w->shard, 0);
        keys.sh = t;
        check_keep_word(w, t->keep, t);
        check_tree(w, &keys);
    } else if (k->orphan) {
        check_fields(w, t);
    }
}

static void
check_kept_blob(struct walk *w, const struct shm_keep_sh *k, shm_off off)
{
    const struct shm_index_sh *x = is_inside(w, k->home, shm_index_bytes(1)) ? shm_at(w->r, k->home) : NULL;
    if (k->home != k->blob.root || (k->home && (!x || x->magic != SHM_INDEX_MAGIC || x->keep != off)))
        fault(w, "shard %u: snapshot record at %lx and its blob do not refer to each other", w->shard, (unsigned long)off);
    else if (k->orphan && k->home)
        check_ref(w, SHM_REF_BLOB, 0, &k->blob);
    if (k->overlay.root)
        check_ref(w, SHM_REF_BLOB, 0, &k->overlay);
}

/* An orphan's sequences are its own. Of others every block must be somebody's: a living sequence's, or on the list. That is
 * looked at when all was walked. */
static void
check_frozen(struct walk *w, const struct shm_keep_sh *k, shm_off off)
{
    const struct shm_check_seq s = sequences(w);
    struct shm_tree_sh *t = is_inside(w, k->home, sizeof *t) ? shm_at(w->r, k->home) : NULL;
    if (k->home && (!t || t->keep != off)) {
        fault(w, "shard %u: snapshot record at %lx and its sequences' value do not refer to each other", w->shard, (unsigned long)off);
    } else if (k->orphan && reach(w, k->home, "root of an orphan")) {
        check_fields(w, t);
        for (unsigned i = 0; i < SHM_KEEP_SEQUENCES; i++)
            shm_check_seq(&s, &k->frozen[i]);
    }
}

static void
check_frozen_blocks(struct walk *w, shm_off first)
{
    const struct shm_check_seq s = sequences(w);
    for (shm_off off = first; off;) {
        const struct shm_keep_sh *k = shm_at(w->r, off); /* it was walked without a fault */
        bool frozen = k->kind == SHM_KEEP_SEQ && !k->walked && !shm_cut_is_broken(w->r, k->epoch);
        for (unsigned i = 0; frozen && i < SHM_KEEP_SEQUENCES; i++)
            shm_check_seq_frozen(&s, &k->frozen[i]);
        check_frozen_blocks(w, k->large);
        off = k->next;
    }
}

#define KEEP_LEVELS 3u /* database, hash, field */

static void
check_keeps(struct walk *w, shm_off first, unsigned level)
{
    uint64_t next;
    for (shm_off off = first; off; off = next) {
        if (level == 0 && is_inside(w, off, sizeof(struct shm_keep_sh)))
            enter_account(w, ((const struct shm_keep_sh *)shm_at(w->r, off))->account);
        const struct shm_keep_sh *k = level < KEEP_LEVELS ? reach_whole(w, off, sizeof *k, "keep") : NULL;
        if (!k)
            return;
        next = k->next;
        if (k->magic != SHM_KEEP_MAGIC || k->kind < SHM_KEEP_DB || k->kind > SHM_KEEP_SEQ || (k->kind == SHM_KEEP_DB) != (level == 0)) {
            fault(w, "shard %u: snapshot record at %lx is damaged", w->shard, (unsigned long)off);
            return;
        }
        w->keeps += k->home != 0;
        if (k->shell)
            check_shell(w, k->shell);
        check_old(w, k);
        if (k->kind == SHM_KEEP_BLOB)
            check_kept_blob(w, k, off);
        else if (k->kind == SHM_KEEP_SEQ)
            check_frozen(w, k, off);
        else
            check_home(w, k, off);
        check_keeps(w, k->large, level + 1);
    }
}

/* ---- a shard --------------------------------------------------------------------------------------------------- */

/* What is taken apart in steps: its parts are threaded by themselves, so each is walked from where the list says. */
static void
check_reclaim(struct walk *w)
{
    const struct shm_check_seq s = sequences(w);
    uint64_t next, faults = w->result->faults;
    for (shm_off off = w->r->shards[w->shard].reclaim_head; off && w->result->faults == faults; off = next) {
        const struct shm_reclaimable_sh *t = is_inside(w, off, sizeof *t) ? shm_at(w->r, off) : NULL;
        next = t ? shm_reclaim_next(t) : 0;
        enter_account(w, t ? shm_reclaim_account(t) : 0);
        if (t && t->magic == SHM_INDEX_MAGIC)
            check_index(w, off, 0, 0);
        else if (t && t->magic == SHM_SEQ_MAGIC)
            shm_check_seq_part(&s, off, SHM_PART_TREE);
        else
            check_child(w, &(struct part){0}, off, 0);
    }
}

/* The list on which a mixed span belongs; NULL: none. */
static const uint32_t *
mixed_head_for(const struct walk *w, const struct shm_span_meta_sh *m)
{
    unsigned list = shm_mixed_list_of(m->hint);
    return list < SHM_MIXED_LISTS ? shm_mixed_head(&w->r->shards[w->shard], list) : NULL;
}

/* A class's list of spans with room. It ends: a span that was met before has another one in front of it. */
static void
check_room(struct walk *w, unsigned class, const uint32_t *head)
{
    uint32_t before = 0, next;
    for (uint32_t number = *head; number; before = number, number = next) {
        const struct shm_span_meta_sh *m = &w->r->span_metas[number - 1];
        if (number > w->spans || !is_own_span(w, number - 1) || m->class != class || !m->listed || m->prev != before ||
            (class == SHM_CLASS_MIXED && mixed_head_for(w, m) != head)) {
            fault(w, "shard %u: the list of spans with room for class %u is broken after span %ld", w->shard, class, (long)before - 1);
            return;
        }
        w->seen[number - 1].listed = true;
        next = m->next;
    }
}

/* In a cluster: do the key slots of the shard count its keys? */
static void
check_key_slots(struct walk *w, uint64_t keys)
{
    unsigned n = SHM_KEYSLOTS / w->r->nshards;
    uint64_t counted = 0;
    for (unsigned i = 0; i < n; i++)
        counted += w->r->keyslots[w->shard * n + i];
    if (counted != keys)
        fault(w, "shard %u: its key slots count %lu keys, its tree %lu", w->shard, (unsigned long)counted, (unsigned long)keys);
}

/* False: the shard's accounts must not be read. */
static bool
reach_accounts(struct walk *w)
{
    shm_off off = w->r->shards[w->shard].db_bytes;
    unsigned left = off ? w->r->databases : 0;
    while (left > 0) {
        unsigned rows = left < SHM_ACCOUNTS_PER_BLOCK ? left : SHM_ACCOUNTS_PER_BLOCK;
        const struct shm_accounts_sh *block = reach_whole(w, off, sizeof *block + rows * sizeof block->row[0], "accounts of databases");
        if (!block)
            return false;
        off = block->next;
        left -= rows;
    }
    return true;
}

/* When the whole shard was walked: has each account the bytes that were reached for it? */
static void
check_accounts(struct walk *w)
{
    for (unsigned row = 0; row < w->r->databases && shm_account_any(w->r, w->shard); row++) {
        const struct shm_account_sh *a = shm_account_row(w->r, w->shard, row);
        bool exact = shm_account_is_settled(w->r, w->shard);
        if (a->bytes != w->of_account[row + 1] || (exact && a->live != (int64_t)a->bytes))
            fault(w, "shard %u: account %u has %lu bytes, %ld of them live; its blocks are %lu", w->shard, row + 1, (unsigned long)a->bytes,
                (long)a->live, (unsigned long)w->of_account[row + 1]);
    }
}

/* A table of shm_db_words.h. False: it must not be read. */
static bool
reach_db_words(struct walk *w, shm_off top, const char *what)
{
    unsigned blocks = shm_db_words_blocks(w->r);
    const shm_off *block = blocks == 1 ? &top : reach_whole(w, top, blocks * sizeof *block, what);
    for (unsigned i = 0; block && i < blocks; i++)
        if (!reach_whole(w, block[i], shm_db_words_block_bytes(w->r, i), what))
            return false;
    return block != NULL;
}

/* The index of the labels of time series (shm_labels.h). */
static void
check_labels(struct walk *w, shm_off roots)
{
    if (!roots || !reach_db_words(w, roots, "indexes of labels"))
        return;
    for (unsigned db = 0; db < w->r->databases; db++) {
        shm_off root = shm_db_words_get(w->r, &roots, db);
        const struct shm_seq_sh *index = root ? reach_whole(w, root, sizeof *index, "index of labels") : NULL;
        if (index)
            check_ref(w, SHM_REF_SEQ, 0, index);
    }
}

/* The other shards' parts are found through the home shard's, which must be sound for that. */
static void
check_dictionaries(struct walk *w)
{
    const struct shm_cold_sh *cold = &w->r->header->cold;
    if (cold->table == 0)
        return;
    if (cold->table % 8 != 0 || cold->table < w->r->header->off_extents || cold->table > w->r->bytes - SHM_BLOCK_MIN) {
        fault(w, "the table of dictionaries lies outside the region");
        return;
    }
    if (cold->table_shard == w->shard)
        check_ref(w, SHM_REF_BLOCK, cold->table, NULL);
    const struct shm_dictionary_sh *d = shm_at(w->r, cold->table);
    for (unsigned number = 1; number <= SHM_DICTIONARIES; number++, d++)
        if (((cold->live | cold->retired) >> number & 1) && d->shard == w->shard)
            check_ref(w, SHM_REF_BLOB, d->bytes.root, &d->bytes);
    if (w->shard == 0 && cold->current != 0 && (cold->current > SHM_DICTIONARIES || !(cold->live >> cold->current & 1)))
        fault(w, "the current dictionary, number %u, is missing or retired", cold->current);
}

static void
check_search(struct walk *w)
{
    uint64_t faults = w->result->faults;
    if (w->shard == shm_region_common(w->r) || (w->shard != SHM_SEARCH_HOME && !w->search_is_sound))
        return;
    const char *wrong = shm_search_check(w->r, w->shard, w->entry, check_ref, w);
    if (wrong)
        fault(w, "shard %u: search: %s", w->shard, wrong);
    if (w->shard == SHM_SEARCH_HOME)
        w->search_is_sound = w->result->faults == faults;
}

static void
check_shard(struct walk *w, unsigned shard)
{
    struct shm_shard_sh *s = &w->r->shards[shard];
    uint64_t faults = w->result->faults;
    w->shard = shard;
    w->bytes = w->kept = w->keeps = w->account = 0;
    if (w->of_account)
        memset(w->of_account, 0, (w->r->databases + 1) * sizeof *w->of_account);
    if (!reach_accounts(w))
        return;
    if (s->timed && !reach_db_words(w, s->timed, "counts of keys whose members expire"))
        return;
    if (atomic_load(&w->r->locks[shard].seq) & 1)
        fault(w, "shard %u: its sequence is odd although no write is in progress", shard);
    for (unsigned db = 0; db < shm_region_trees(w->r, shard); db++) {
        const struct shm_dbroot_sh *root = shm_region_dbroot(w->r, shard, db);
        bool common = shard == shm_region_common(w->r);
        struct shm_tree t = common ? shm_tree_of_common(w->r, db) : shm_tree_of_db(w->r, shard, db);
        enter_account(w, shm_account_number(w->r, shard, shm_payer_of_db(db)));
        check_tree(w, &t);
        enter_account(w, 0);
        w->result->keys += common ? 0 : root->tree.count;
        if (w->r->cluster && !common && db == 0)
            check_key_slots(w, root->tree.count);
        if (w->expiring != root->expires || w->expiry_sum != root->expiry_sum)
            fault(w, "shard %u database %u: counts %lu keys with expiry, has %lu, or the sum of their expiry times is wrong", shard, db,
                (unsigned long)root->expires, (unsigned long)w->expiring);
        if (w->arrays != root->arrays)
            fault(w, "shard %u database %u: counts %u arrays, has %lu", shard, db, root->arrays, (unsigned long)w->arrays);
        if (w->timed != shm_timed_word(w->r, shard, db))
            fault(w, "shard %u database %u: counts %lu keys whose members expire, has %lu, or the number of sets among them is wrong",
                shard, db, (unsigned long)shm_timed_count(w->r, shard, db), (unsigned long)(uint32_t)w->timed);
        check_keep_word(w, root->tree.keep, &root->tree);
    }
    check_labels(w, s->series_labels);
    check_keeps(w, s->keeps, 0);
    enter_account(w, 0);
    shm_observe_check(w->r, shard,
        &(struct shm_observe_check){.reach = reach_for_others, .ref = check_ref, .arg = w, .result = w->result});
    if (w->of_account) /* it needs other shards' locks */
        check_search(w);
    check_dictionaries(w);
    check_reclaim(w);
    enter_account(w, 0);
    if (w->result->faults == faults)
        check_frozen_blocks(w, s->keeps);
    if (w->kept != w->keeps)
        fault(w, "shard %u: %lu roots have a snapshot record, %lu records have a root", shard, (unsigned long)w->kept, (unsigned long)w->keeps);
    for (unsigned class = 0; class < SHM_CLASSES; class++)
        check_room(w, class, &s->room[class]);
    for (unsigned list = 0; list < SHM_MIXED_LISTS; list++)
        check_room(w, SHM_CLASS_MIXED, shm_mixed_head(s, list));
    if (!w->of_account)
        return;
    if (w->bytes != s->used_bytes)
        fault(w, "shard %u: used_bytes is %lu, its blocks are %lu", shard, (unsigned long)s->used_bytes, (unsigned long)w->bytes);
    check_accounts(w);
    w->result->bytes += w->bytes;
}

/* ---- spans --------------------------------------------------------------------------------------------------------- */

/* Bits of blocks in use must be those that were reached; bits behind the last block are set for good. Returns how many are in use. */
static unsigned
compare_bits(struct walk *w, uint64_t span, const struct shm_span_meta_sh *m)
{
    unsigned used = 0;
    for (unsigned i = 0, blocks = m->blocks; i < shm_bitmap_words(m); i++, blocks -= blocks < 64 ? blocks : 64) {
        uint64_t bits = *shm_bitmap_word(w->r, span, i);
        uint64_t behind = blocks < 64 ? ~0ull << blocks : 0, lost = bits & ~w->seen[span].blocks[i] & ~behind;
        used += (unsigned)__builtin_popcountll(bits & ~behind);
        if (~bits & behind)
            fault(w, "shard %u: span %lu has free blocks past its last block", m->owner, (unsigned long)span);
        for (; lost && w->of_account; lost &= lost - 1)
            fault(w, "shard %u: span %lu block %u of class %u is in use but nothing refers to it", m->owner, (unsigned long)span,
                i * 64 + (unsigned)__builtin_ctzll(lost), m->class);
    }
    return used;
}

/* A span that shards' blocks lie in, when all shards were walked. */
static void
check_span(struct walk *w, uint64_t span, unsigned shard)
{
    const struct shm_span_meta_sh *m = &w->r->span_metas[span];
    bool mixed = m->class == SHM_CLASS_MIXED;
    w->shard = shard;
    if (!is_own_span(w, span) || m->owner != shard || m->blocks == 0 || m->blocks > shm_class_blocks(m->class) ||
        (m->class >= SHM_CLASS_TINY && w->r->header->core_version < SHM_CORE_MIXED) ||
        (mixed ? !shm_mixed_is_sound(m) : m->hint >= shm_bitmap_words(m))) {
        fault(w, "shard %u: the metadata of span %lu is damaged: class %u, owner %u, %u blocks, hint %u", shard, (unsigned long)span, m->class, m->owner,
            m->blocks, m->hint);
        return;
    }
    unsigned used = compare_bits(w, span, m);
    bool has_room = mixed ? mixed_head_for(w, m) != NULL : used < m->blocks;
    if ((!mixed && used != m->used) || has_room != w->seen[span].listed || w->seen[span].listed != (m->listed != 0))
        fault(w, "shard %u: span %lu says %u used, has %u (says listed %u, is %u)", shard, (unsigned long)span, m->used, used, m->listed,
            w->seen[span].listed);
}

/* A shard that is switched off must not be followed. */
static bool
is_off(const struct shm_region *r, unsigned shard)
{
    return atomic_load(&r->locks[shard].state) >= SHM_SHARD_OFF;
}

static void
check_spans(struct walk *w)
{
    for (uint64_t s = 0; s < w->spans; s++) {
        uint64_t word = atomic_load(&w->r->span_words[s]);
        if (shm_span_word_state(word) == SHM_SPAN_USED && shm_span_word_owner(word) <= shm_region_common(w->r) && !is_off(w->r, shm_span_word_owner(word)))
            check_span(w, s, shm_span_word_owner(word));
    }
}

/* ---- the region ----------------------------------------------------------------------------------------------------- */

uint64_t
shm_check_db_bytes(struct shm_region *r, unsigned shard, unsigned db, shm_check_entry_fn *entry)
{
    uint64_t root = shm_region_dbroot(r, shard, db)->tree.root;
    if (!root)
        return 0;
    struct shm_check_result result = {0};
    struct walk w = {.r = r, .entry = entry, .result = &result, .shard = shard};
    w.spans = atomic_load(&r->header->committed_extents) * SHM_SPANS_PER_EXTENT;
    check_child(&w, &(struct part){0}, root, 0);
    return w.bytes;
}

/* Straight from the system: only the pages of spans in use are ever touched. False: no memory. */
static bool
map_seen(struct walk *w)
{
    w->seen = mmap(NULL, (w->spans + 1) * sizeof *w->seen, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    return w->seen != MAP_FAILED;
}

static void
unmap_seen(struct walk *w)
{
    munmap(w->seen, (w->spans + 1) * sizeof *w->seen);
}

static bool
check_region(struct shm_region *r, shm_check_entry_fn *entry, bool online, struct shm_check_result *result)
{
    memset(result, 0, sizeof *result);
    struct walk w = {.r = r, .entry = entry, .result = result, .of_account = calloc(r->databases + 1, sizeof *w.of_account)};
    w.spans = atomic_load(&r->header->committed_extents) * SHM_SPANS_PER_EXTENT;
    if (!w.of_account || !map_seen(&w)) {
        fault(&w, "out of process memory for the check: %lu bytes", (unsigned long)((w.spans + 1) * sizeof *w.seen));
        free(w.of_account);
        return false;
    }
    for (unsigned shard = 0; shard <= shm_region_common(r); shard++) {
        if (is_off(r, shard))
            fault(&w, "shard %u is switched off%s", shard, shm_heads_check(r, shard) ? "" : ": its lists or trees start at blocks that are not its own");
        else
            check_shard(&w, shard);
    }
    check_spans(&w);
    unmap_seen(&w);
    free(w.of_account);
    shm_check_slots(r, result);
    shm_check_slots_spans(r, online, result);
    return result->faults == 0;
}

bool
shm_check_region(struct shm_region *r, shm_check_entry_fn *entry, struct shm_check_result *result)
{
    return check_region(r, entry, false, result);
}

bool
shm_check_region_online(struct shm_region *r, shm_check_entry_fn *entry, struct shm_check_result *result)
{
    return check_region(r, entry, true, result);
}

/* ---- parts ------------------------------------------------------------------------------------------------------------ */

static struct walk
walk_of_part(struct shm_check_part *p, bool is_piece)
{
    return (struct walk){.r = p->region, .entry = p->entry, .result = &p->result, .shard = p->shard, .piece = is_piece ? p : NULL,
        .is_brief = p->is_brief, .spans = atomic_load_explicit(&p->region->header->committed_extents, memory_order_relaxed) * SHM_SPANS_PER_EXTENT};
}

static void
check_shard_and_spans(struct walk *w, unsigned shard)
{
    check_shard(w, shard);
    for (uint64_t s = 0; s < w->spans; s++) {
        uint64_t word = atomic_load(&w->r->span_words[s]);
        if (shm_span_word_state(word) == SHM_SPAN_USED && shm_span_word_owner(word) == shard)
            check_span(w, s, shard);
    }
}

static APART bool
check_until_stopped(struct walk *w, struct way_out *out)
{
    if (setjmp(out->jump))
        return false;
    check_shard_and_spans(w, out->part->shard);
    return true;
}

bool
shm_check_shard(struct shm_check_part *p)
{
    struct way_out out = {.part = p};
    struct walk w = walk_of_part(p, false);
    w.way_out = p->goes_on ? &out : NULL;
    if (!map_seen(&w))
        return false;
    const bool done = check_until_stopped(&w, &out);
    unmap_seen(&w);
    return done;
}

bool
shm_check_has_shared_block(struct shm_check_part *p)
{
    struct walk w = walk_of_part(p, false);
    if (!map_seen(&w))
        return false;
    check_shard(&w, p->shard);
    unmap_seen(&w);
    return w.reached_twice;
}

bool
shm_check_readable_keys(struct shm_check_part *p, unsigned db, shm_check_key_fn *fn)
{
    struct walk w = walk_of_part(p, false);
    const struct shm_tree t = shm_tree_of_db(p->region, p->shard, db);
    w.readable = fn;
    w.readable_arg = p->arg;
    check_tree(&w, &t);
    return w.counted != t.sh->count || w.expiry_sum == shm_region_dbroot(p->region, p->shard, db)->expiry_sum;
}

bool
shm_check_entry(struct shm_check_part *p, const struct shm_entry_sh *e)
{
    struct walk w = walk_of_part(p, true);
    const shm_off off = shm_off_of(w.r, e);
    const char *wrong = reach_quietly(&w, off, "entry") ? w.entry(w.r, e, room_of(&w, off), check_ref, &w) : NULL;
    if (wrong)
        fault(&w, "shard %u: entry at %lx: %s", w.shard, (unsigned long)off, wrong);
    return p->result.faults == 0;
}

bool
shm_check_blob(struct shm_check_part *p, const struct shm_blob_sh *b)
{
    struct walk w = walk_of_part(p, true);
    if (b->root)
        check_ref(&w, SHM_REF_BLOB, 0, b);
    return p->result.faults == 0;
}

bool
shm_check_segment(struct shm_check_part *p, const struct shm_tree *t, uint64_t position)
{
    struct walk w = walk_of_part(p, true);
    uint64_t word = t->sh->root;
    unsigned depth = t->skip_bits;
    if (word == 0)
        return true;
    for (; !shm_table_is_segment(word); depth += SHM_NODE_BITS) {
        const struct shm_node_sh *n = reach_quietly(&w, word, "node");
        if (!n || n->magic != SHM_NODE_MAGIC || n->level != depth || depth + SHM_NODE_BITS > 64) {
            fault(&w, "shard %u: node at %lx is out of place", w.shard, (unsigned long)word);
            return false;
        }
        word = n->child[position << depth >> (64 - SHM_NODE_BITS)];
    }
    const shm_off off = shm_table_off(word);
    const struct shm_segment_sh *s = reach_quietly(&w, off, "segment");
    if (s && (s->magic != SHM_SEGMENT_MAGIC || word != shm_table_segment_word(off, s->buckets, s->depth) || s->buckets < 1 ||
            sizeof *s + s->buckets * sizeof s->bucket[0] > room_of(&w, off) || s->depth > depth ||
            s->prefix != (s->depth > 0 ? position >> (64 - s->depth) << (64 - s->depth) : 0)))
        fault(&w, "shard %u: segment at %lx is damaged, or out of place", w.shard, (unsigned long)off);
    return p->result.faults == 0;
}

/* The check of each leaf comes by the nodes above it. */
bool
shm_check_leaf(struct shm_check_part *p, const struct shm_seq_sh *sh, uint64_t *index)
{
    struct walk nodes = walk_of_part(p, false), leaves = walk_of_part(p, true);
    const struct shm_check_seq of_nodes = sequences(&nodes), of_leaves = sequences(&leaves);
    *index += shm_check_seq_leaf(&of_nodes, &of_leaves, sh, *index);
    return p->result.faults == 0;
}

bool
shm_check_leaf_of_key(struct shm_check_part *p, const struct shm_seq_sh *sh, uint64_t key, struct shm_seq_range *found)
{
    struct walk nodes = walk_of_part(p, false), leaves = walk_of_part(p, true);
    const struct shm_check_seq of_nodes = sequences(&nodes), of_leaves = sequences(&leaves);
    shm_check_seq_leaf_of_key(&of_nodes, &of_leaves, sh, key, found);
    return p->result.faults == 0;
}
