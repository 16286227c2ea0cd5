/* shm_mixed.c - see shm_mixed.h. */
#include "shm/alloc/shm_mixed.h"

#include "shm/alloc/shm_span_list.h"

#define WORDS (SHM_MIXED_UNITS / 64)
#define ROOM_LISTS (SHM_CLASSES_MAX - SHM_CLASS_MIXED) /* their heads are in shm_shard_sh.room */
#define LOOKS 8u                                       /* spans of a list that a search compares */
#define OPEN_PART 64u     /* of the server's memory may be open spans of classes, */
#define PADDED_PART 32u   /* and this part of a shard's data for classes that need padding, */
#define PADDED_COMMON 16u /* if one span has so many of their blocks */

_Static_assert(sizeof((struct shm_shard_sh *)0)->mixed / 4 + ROOM_LISTS == SHM_MIXED_LISTS,
    "a head for each list");

/* ---- marks ---- */

struct marks {
    const uint64_t *bitmap;
    uint32_t word;
    uint64_t rest; /* of that word */
};

static inline struct marks
marks_after(const struct shm_span_meta_sh *m, uint32_t unit)
{
    return (struct marks){m->bitmap, unit / 64, m->bitmap[unit / 64] & ~1ull << (unit % 64)};
}

static inline struct marks
marks_all(const struct shm_span_meta_sh *m)
{
    return (struct marks){m->bitmap, 0, m->bitmap[0]};
}

/* SHM_MIXED_UNITS after the last mark. */
static inline uint32_t
marks_next(struct marks *k)
{
    while (k->rest == 0) {
        if (k->word == WORDS - 1)
            return SHM_MIXED_UNITS;
        k->rest = k->bitmap[++k->word];
    }
    const uint32_t unit = k->word * 64 + (uint32_t)__builtin_ctzll(k->rest);
    k->rest &= k->rest - 1;
    return unit;
}

/* The unit after the last mark below `unit`, or 0. */
static uint32_t
gap_start(const struct shm_span_meta_sh *m, uint32_t unit)
{
    uint32_t word = unit / 64;
    uint64_t bits = m->bitmap[word] & ((1ull << (unit % 64)) - 1);
    while (bits == 0 && word > 0)
        bits = m->bitmap[--word];
    return bits ? word * 64 + 64 - (uint32_t)__builtin_clzll(bits) : 0;
}

static bool
is_marked(const struct shm_span_meta_sh *m, uint32_t unit)
{
    return m->bitmap[unit / 64] >> (unit % 64) & 1;
}

static bool
flip_mark(struct shm_tx *tx, struct shm_span_meta_sh *m, uint32_t unit)
{
    return shm_tx_set64(tx, &m->bitmap[unit / 64], m->bitmap[unit / 64] ^ 1ull << (unit % 64));
}

/* In units. */
struct gaps {
    uint32_t best_at, best; /* the smallest one that is long enough; UINT32_MAX: none is */
    uint32_t longest, second, sum;
};

static struct gaps
survey_gaps(const struct shm_span_meta_sh *m, uint32_t units)
{
    struct gaps g = {.best = UINT32_MAX};
    struct marks k = marks_all(m);
    for (uint32_t at = 0; at < SHM_MIXED_UNITS; at = marks_next(&k) + 1) {
        const uint32_t gap = marks_next(&k) - at;
        g.sum += gap;
        if (gap >= units && gap < g.best) {
            g.best = gap;
            g.best_at = at;
        }
        if (gap > g.longest) {
            g.second = g.longest;
            g.longest = gap;
        } else if (gap > g.second) {
            g.second = gap;
        }
    }
    return g;
}

/* ---- lists ---- */

unsigned
shm_mixed_list_of(uint32_t gap)
{
    static const uint16_t least[SHM_MIXED_LISTS] = {256, 170, 128, 90, 60, 38, 22, 12, 6, 2};
    unsigned list = SHM_MIXED_LISTS;
    while (list > 0 && gap >= least[list - 1])
        list--;
    return list;
}

uint32_t *
shm_mixed_head(struct shm_shard_sh *s, unsigned list)
{
    xassert(list < SHM_MIXED_LISTS);
    return list < ROOM_LISTS ? &s->room[SHM_CLASS_MIXED + list] : &s->mixed[list - ROOM_LISTS];
}

static bool
set_longest_gap(struct shm_tx *tx, uint64_t span, uint32_t gap)
{
    struct shm_span_meta_sh *m = &tx->region->span_metas[span];
    struct shm_shard_sh *s = &tx->region->shards[m->owner];
    const unsigned from = shm_mixed_list_of(m->hint), to = shm_mixed_list_of(gap);
    const uint32_t number = (uint32_t)span + 1;
    if (!shm_tx_set32(tx, &m->hint, gap))
        return false;
    if (from == to)
        return true;
    return (from == SHM_MIXED_LISTS || shm_span_list_remove(tx, shm_mixed_head(s, from), number)) &&
        (to == SHM_MIXED_LISTS || shm_span_list_push(tx, shm_mixed_head(s, to), number));
}

uint32_t
shm_mixed_find(const struct shm_region *r, unsigned shard, uint32_t size)
{
    const uint32_t units = shm_mixed_units(size);
    uint32_t found = 0, best = UINT32_MAX;
    for (unsigned list = shm_mixed_list_of(units) + 1; list > 0 && !found; list--) {
        uint32_t number = *shm_mixed_head(&r->shards[shard], list - 1);
        for (unsigned i = 0; i < LOOKS && number && best != units; i++) {
            const struct shm_span_meta_sh *m = &r->span_metas[number - 1];
            if (m->hint >= units && m->hint < best && !shm_span_is_to_vacate(r, number - 1)) {
                best = m->hint;
                found = number;
            }
            number = m->next;
        }
    }
    return found;
}

/* ---- blocks ---- */

static uint32_t
byte_in_span(const struct shm_region *r, shm_off off)
{
    return (uint32_t)((off - r->header->off_extents) % SHM_SPAN_BYTES);
}

/* A load fills spans from their start. Then the only gap is at the end, and needs no search. */
static struct gaps
find_gaps(const struct shm_span_meta_sh *m, uint32_t units)
{
    if (m->used + m->hint != SHM_MIXED_UNITS || is_marked(m, SHM_MIXED_UNITS - 1))
        return survey_gaps(m, units);
    return (struct gaps){.best_at = m->used, .best = m->hint, .longest = m->hint, .sum = m->hint};
}

shm_off
shm_mixed_take(struct shm_tx *tx, uint64_t span, uint32_t size)
{
    struct shm_span_meta_sh *m = &tx->region->span_metas[span];
    const uint32_t units = shm_mixed_units(size);
    const struct gaps g = find_gaps(m, units);
    xassert(m->class == SHM_CLASS_MIXED && units >= 2 && units <= m->hint && g.longest == m->hint);
    const uint32_t end = g.best_at + units, left = g.best - units;
    if (!flip_mark(tx, m, g.best_at) || !flip_mark(tx, m, end - 1) ||
        !shm_tx_set32(tx, &m->used, m->used + units) ||
        (g.best > g.second && !set_longest_gap(tx, span, left > g.second ? left : g.second)))
        return 0;
    return shm_span_off(tx->region, span) + (shm_off)end * SHM_MIXED_UNIT - size;
}

uint32_t
shm_mixed_free(struct shm_tx *tx, shm_off block)
{
    const uint64_t span = shm_span_of(tx->region, block);
    struct shm_span_meta_sh *m = &tx->region->span_metas[span];
    const uint32_t byte = byte_in_span(tx->region, block), first = byte / SHM_MIXED_UNIT;
    struct marks k = marks_after(m, first);
    const uint32_t end = marks_next(&k) + 1;
    const uint32_t gap = marks_next(&k) - gap_start(m, first);
    xassert(is_marked(m, first) && end <= SHM_MIXED_UNITS && end - first <= m->used);
    if (!flip_mark(tx, m, first) || !flip_mark(tx, m, end - 1) ||
        !shm_tx_set32(tx, &m->used, m->used - (end - first)) ||
        (gap > m->hint && !set_longest_gap(tx, span, gap)))
        return 0;
    return end * SHM_MIXED_UNIT - byte;
}

uint32_t
shm_mixed_size(const struct shm_region *r, shm_off block)
{
    const uint32_t byte = byte_in_span(r, block);
    struct marks k = marks_after(&r->span_metas[shm_span_of(r, block)], byte / SHM_MIXED_UNIT);
    return (marks_next(&k) + 1) * SHM_MIXED_UNIT - byte;
}

/* ---- which classes are mixed ---- */

void
shm_mixed_set_limit(struct shm_region *r, uint64_t bytes)
{
    struct shm_header_sh *h = r->header;
    const uint64_t region = atomic_load(&h->committed_limit) * SHM_EXTENT_BYTES;
    const uint64_t limit = bytes < region ? bytes : region;
    const uint64_t spans = limit / OPEN_PART / SHM_SPAN_BYTES / r->nshards;
    const uint32_t classes = spans < 1 ? 1 : spans < SHM_CLASSES ? (uint32_t)spans : SHM_CLASSES;
    if (atomic_load(&h->open_classes) != classes)
        atomic_store(&h->open_classes, classes);
}

bool
shm_mixed_is_due(const struct shm_region *r, unsigned shard, uint64_t more)
{
    const uint32_t most = atomic_load_explicit(&r->header->open_classes, memory_order_relaxed);
    uint32_t open = 0;
    if (most == 0 || most >= SHM_CLASS_KEEP || shard >= r->nshards)
        return false;
    for (unsigned i = 0; i < SHM_CLASS_KEEP; i++)
        open += r->shards[shard].room[i] != 0;
    return open >= most + more;
}

bool
shm_mixed_is_common(const struct shm_region *r, uint64_t span, uint32_t size)
{
    const struct shm_span_meta_sh *m = &r->span_metas[span];
    const uint32_t units = shm_mixed_units(size);
    struct marks k = marks_all(m);
    uint32_t count = 0;
    if (shm_mixed_list_of(m->hint) != 0) /* a short gap is better filled than left */
        return false;
    for (uint32_t first = marks_next(&k); first < SHM_MIXED_UNITS; first = marks_next(&k))
        count += marks_next(&k) + 1 - first == units;
    if (count * units >= SHM_MIXED_UNITS / 2)
        return true;
    const uint64_t more = 2 + r->shards[m->owner].used_bytes / SHM_SPAN_BYTES / PADDED_PART;
    return size % SHM_MIXED_UNIT != 0 && count >= PADDED_COMMON &&
        !shm_mixed_is_due(r, m->owner, more);
}

/* ---- checks ---- */

bool
shm_mixed_is_block(const struct shm_region *r, shm_off off)
{
    const struct shm_span_meta_sh *m = &r->span_metas[shm_span_of(r, off)];
    const uint32_t byte = byte_in_span(r, off), unit = byte / SHM_MIXED_UNIT;
    const uint32_t size = shm_mixed_size(r, off);
    uint64_t before = m->bitmap[unit / 64] & ((1ull << (unit % 64)) - 1);
    for (uint32_t word = 0; word < unit / 64; word++)
        before ^= m->bitmap[word];
    return is_marked(m, unit) && !__builtin_parityll(before) && byte + size <= SHM_SPAN_BYTES &&
        size <= SHM_BLOCK_MAX && shm_class_size(shm_class_of(size)) == size;
}

bool
shm_mixed_is_sound(const struct shm_span_meta_sh *m)
{
    const struct gaps g = survey_gaps(m, 0);
    return m->blocks == SHM_MIXED_UNITS && m->used == SHM_MIXED_UNITS - g.sum &&
        m->hint == g.longest;
}
