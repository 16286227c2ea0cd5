/* type_hash_sweep.c - removes a hash's expired fields (see type_hash_timed.h).
 *
 * In a tree, each segment knows the earliest expiry in it, as segments of keys do. So a sweep
 * mostly reads the segments' heads: 4096 for a hash of a million fields.
 *
 * Process: housekeeper. Locks: the shard's, in a transaction. Crash: class T; the next sweep starts
 * over. Fails: tx->want; the caller then restores `s`.
 */
#include "lib/base/clock.h"
#include "shm/shm_keep.h"
#include "runtime/value/type_entry.h"
#include "runtime/value/type_hash_parts.h"
#include "runtime/value/type_hash_timed.h"

/* The limits of one step, during which no other process can use the hash: */
#define SEGMENTS 64u /* segment heads read */
#define LOOKED 512u  /* fields read; most are not in the processor's cache */
#define FIELDS 32u   /* fields removed */

static int64_t
earlier(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

/* ---- packs ----------------------------------------------------------------------------------- */

static bool
write_pack(struct type_at *h, const uint8_t *pairs, size_t used, uint32_t count)
{
    char *value = shm_entry_value(h->entry);
    if (!shm_tx_note(h->tx, value, shm_entry_vlen(h->entry)))
        return false;
    memcpy(value, &count, sizeof count);
    memcpy(value + TYPE_HASH_TIMED_HEAD, pairs, used);
    return type_entry_set_shape(
        h->tx, h->entry, shm_entry_encoding(h->entry), TYPE_HASH_TIMED_HEAD + used);
}

static bool
sweep_pack(struct type_at *h, int64_t before_ms, type_hash_gone_fn *gone, void *arg)
{
    uint8_t left[TYPE_HASH_TIMED_MAX];
    size_t used = 0;
    uint32_t count = 0;
    int64_t first = SHM_ENTRY_NEVER;
    struct type_hash_walk w;
    struct type_pair pair;
    type_hash_walk_begin(&w, h->region, h->entry);
    while (type_hash_walk_next(&w, &pair)) {
        int64_t expiry_ms = type_hash_timed_open(&pair);
        if (expiry_ms >= 0 && expiry_ms < before_ms) {
            struct string_view field;
            type_string_view_bytes(&field, pair.field, pair.flen);
            gone(arg, &field);
            continue;
        }
        first = expiry_ms >= 0 ? earlier(first, expiry_ms) : first;
        memcpy(left + used, w.pairs + w.at - pair.size, pair.size);
        used += pair.size;
        count++;
    }
    return (count == type_hash_pack_length(h->entry) || write_pack(h, left, used, count)) &&
        h->due(h, first);
}

/* ---- trees ----------------------------------------------------------------------------------- */

struct sweep_step {
    const struct shm_region *region;
    int64_t before_ms, first;
    unsigned n, looked;
    bool full;           /* there are more in the last segment */
    struct shm_tx *undo; /* of a command; else NULL */
    struct shm_entry_sh *over[FIELDS];
};

/* Notes a segment's expired fields. If there is none, the segment learns its earliest expiry. That
 * needs no undo record, because it is true whether the transaction commits or not. In a command it
 * needs one: an undo could bring back a field with an earlier time. */
static void
note_expired_fields(void *arg, struct shm_segment_sh *s)
{
    struct sweep_step *l = arg;
    unsigned noted = l->n;
    int64_t first = SHM_NEVER;
    if (s->min_expiry >= l->before_ms) {
        l->first = earlier(l->first, s->min_expiry);
        return;
    }
    for (unsigned i = 0; i < s->buckets * SHM_BUCKET_SLOTS; i++) {
        uint64_t slot = s->bucket[i / SHM_BUCKET_SLOTS].slot[i % SHM_BUCKET_SLOTS];
        struct shm_entry_sh *e = slot ? shm_at(l->region, slot << 16 >> 16) : NULL;
        l->looked += e != NULL;
        if (!e || !(e->flags & SHM_ENTRY_EXPIRES))
            continue;
        if (shm_entry_expiry(e) >= l->before_ms) {
            first = earlier(first, shm_entry_expiry(e));
            continue;
        }
        l->full = l->n == FIELDS;
        if (l->full)
            return;
        l->over[l->n++] = e;
    }
    l->first = earlier(l->first, first);
    if (l->n == noted && l->undo)
        (void)shm_tx_write(l->undo, &s->min_expiry, &first, sizeof first); /* else tx->want */
    else if (l->n == noted)
        *(volatile int64_t *)&s->min_expiry = first;
}

static bool
remove_member(struct type_at *h, const struct shm_tree *t, struct shm_entry_sh *e)
{
    struct shm_place place;
    uint64_t position = shm_table_entry_field_position(h->region, e);
    xassert(shm_table_find_entry(t, position, e, &place));
    return shm_table_remove(h->tx, t, position, &place) && shm_keep_release(h->tx, t, position, e);
}

/* Begins or continues a sweep. False: the key has another value by now, or tx->want. */
static bool
claim_sweep(struct type_at *h, struct type_hash_sweep *s, struct hash_timed_sh *now)
{
    memcpy(now, shm_entry_value(h->entry), sizeof *now);
    if (s->number)
        return now->sweep == s->number;
    s->number = (uint64_t)clock_ns();
    s->cursor = 0;
    s->first = SHM_ENTRY_NEVER;
    now->since = SHM_ENTRY_NEVER;
    now->sweep = s->number;
    return shm_tx_write(h->tx, shm_entry_value(h->entry), now, sizeof *now);
}

static bool
sweep_tree(struct type_at *h, struct type_hash_sweep *s, int64_t before_ms, type_hash_gone_fn *gone,
    void *arg, bool *more)
{
    struct hash_timed_sh now;
    struct sweep_step l = {
        .region = h->region, .before_ms = before_ms, .undo = s->in_command ? h->tx : NULL};
    if (!claim_sweep(h, s, &now))
        return h->tx->want == SHM_WANT_NOTHING;
    struct shm_tree t = shm_tree_of_fields(
        h->region, h->shard, &type_root(h->region, h->entry)->members);
    l.first = s->first;
    *more = true;
    for (unsigned i = 0; i < SEGMENTS && *more && !l.full && l.looked < LOOKED; i++) {
        uint64_t at = s->cursor;
        *more = shm_table_walk(&t, &s->cursor, note_expired_fields, &l);
        if (l.full)
            s->cursor = at; /* the rest of this segment comes next */
    }
    if (h->tx->want != SHM_WANT_NOTHING)
        return false;
    *more |= l.full;
    s->first = l.first;
    for (unsigned i = 0; i < l.n; i++) {
        struct string_view field;
        type_string_view_key(&field, h->region, l.over[i]);
        gone(arg, &field);
        if (!remove_member(h, &t, l.over[i]))
            return false;
    }
    return *more || h->due(h, earlier(s->first, now.since));
}

bool
type_hash_sweep(struct type_at *h, struct type_hash_sweep *s, int64_t before_ms,
    type_hash_gone_fn *gone, void *arg, bool *more)
{
    *more = false;
    return type_hash_is_tree(h->entry) ? sweep_tree(h, s, before_ms, gone, arg, more)
                                       : sweep_pack(h, before_ms, gone, arg);
}
