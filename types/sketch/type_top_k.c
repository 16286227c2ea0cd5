/* type_top_k.c - the most frequent items (see type_top_k.h).
 *
 * Process: workers, loaders. Locks: the shard's. Crash: class T. Fails: tx->want; private memory:
 * the buffer's flag.
 */
#include "types/sketch/type_top_k.h"

#include <math.h>
#include <stdlib.h>

#include "lib/base/murmur.h"
#include "runtime/value/type_flat.h"
#include "runtime/value/type_module.h"
#include "types/sketch/counter_pieces.h"
#include "types/sketch/counter_rows.h"

#define READ_VERSION 0u
#define BYTES_PER_STEP 1024u
#define ROW_COST 64u /* finding a counter takes as long as hashing so many bytes */
#define SLOT_COST 2u /* likewise, looking at a place of the list */
#define PRINT_SEED 1919u
#define SLOTS_AT_ONCE 64u
#define ROOM_UNIT 16u  /* names' rooms are multiples of it */
#define TIDY_MIN 1024u /* unused bytes of names that are let be */
#define CHANCES_KEPT 64u
#define DRAW_MAX 0x7fffffffu
#define LEAST_CHANCE 1e-10 /* below the smallest number that is drawn, but for 0 */

/* T. */
struct head_sh {
    uint32_t k, width, depth, unused;
    double decay;
    uint64_t draws;  /* state of the generator */
    uint64_t wasted; /* bytes of names that no place of the list has */
    uint64_t unused_too[3];
};
struct counter_sh {
    uint32_t print, count;
};
/* A place of the list. T. */
struct slot_sh {
    uint32_t print, len, count;
    uint32_t room; /* 0: nobody was ever here */
    uint64_t at;   /* of the name, from the first name on */
};

struct top {
    struct type_flat_cells cells;
    struct head_sh head;
};

static void
open_top(struct top *t, const struct type_at *v)
{
    type_flat_open(&t->cells, v);
    memcpy(&t->head, type_flat_cell(&t->cells, 0), sizeof t->head);
}

static bool
resize(struct top *t, size_t len)
{
    if (!type_flat_resize(t->cells.at, len))
        return false;
    type_flat_open(&t->cells, t->cells.at);
    return true;
}

/* Names may be long, so they go the way that replaces whole leaves. */
static bool
write_names(struct top *t, size_t at, const void *bytes, size_t n)
{
    if (!type_flat_write(t->cells.at, at, bytes, n))
        return false;
    type_flat_open(&t->cells, t->cells.at); /* a hole may have become a block */
    return true;
}

/* ---- places ---------------------------------------------------------------------------------- */

static size_t
counters_bytes(const struct head_sh *h)
{
    return (size_t)h->width * h->depth * sizeof(struct counter_sh);
}

static size_t
slot_place(const struct head_sh *h, size_t i)
{
    return sizeof *h + counters_bytes(h) + i * sizeof(struct slot_sh);
}

static size_t
names_place(const struct head_sh *h)
{
    return slot_place(h, h->k);
}

static struct slot_sh
slot_at(const struct top *t, size_t i)
{
    struct slot_sh s;
    shm_region_progress(t->cells.at->region); /* the list may have millions of places */
    type_string_copy(&t->cells.value, slot_place(&t->head, i), (char *)&s, sizeof s);
    return s;
}

static bool
set_slot(struct top *t, size_t i, const struct slot_sh *s)
{
    return type_flat_set(&t->cells, slot_place(&t->head, i), s, sizeof *s);
}

/* ---- the list -------------------------------------------------------------------------------- */

static bool
is_named(const struct top *t, const struct slot_sh *s, const char *item, size_t len)
{
    size_t run, at = names_place(&t->head) + s->at;
    for (size_t done = 0; done < len; done += run) {
        const char *piece = type_string_piece(&t->cells.value, at + done, &run);
        run = run < len - done ? run : len - done;
        if (memcmp(piece, item + done, run) != 0)
            return false;
    }
    return true;
}

#define NOWHERE SIZE_MAX

/* The item's place; the last one, if there are several. */
static size_t
find(const struct top *t, uint32_t print, const char *item, size_t len)
{
    struct slot_sh slots[SLOTS_AT_ONCE];
    for (size_t end = t->head.k; end > 0;) {
        size_t n = end < SLOTS_AT_ONCE ? end : SLOTS_AT_ONCE;
        end -= n;
        type_string_copy(
            &t->cells.value, slot_place(&t->head, end), (char *)slots, n * sizeof slots[0]);
        for (size_t i = n; i-- > 0;)
            if (slots[i].print == print && slots[i].len == len && slots[i].room &&
                is_named(t, &slots[i], item, len))
                return end + i;
    }
    return NOWHERE;
}

/* The lower child of a place, the left one if they are equal; NOWHERE: it has none. */
static size_t
lower_child(const struct top *t, size_t i, struct slot_sh *child)
{
    size_t left = 2 * i + 1;
    if (left >= t->head.k)
        return NOWHERE;
    *child = slot_at(t, left);
    if (left + 1 == t->head.k)
        return left;
    struct slot_sh right = slot_at(t, left + 1);
    if (child->count <= right.count)
        return left;
    *child = right;
    return left + 1;
}

/* Puts s into place i, from where it sinks below all with lower counts; at first below an equal one
 * too, as in RedisBloom, whose order files show. */
static bool
sink(struct top *t, size_t i, const struct slot_sh *s)
{
    struct slot_sh child;
    size_t next = lower_child(t, i, &child);
    bool sinks = next != NOWHERE && child.count <= s->count;
    while (sinks) {
        if (!set_slot(t, i, &child))
            return false;
        i = next;
        next = lower_child(t, i, &child);
        sinks = next != NOWHERE && child.count < s->count;
    }
    return set_slot(t, i, s);
}

/* Puts all names together that the list has, without what lies between them. */
static bool
tidy_names(struct top *t)
{
    struct buf names;
    size_t from = names_place(&t->head);
    buf_init(&names);
    bool ok = true;
    for (size_t i = 0; i < t->head.k && ok; i++) {
        struct slot_sh s = slot_at(t, i);
        if (!s.room)
            continue;
        size_t at = names.len;
        ok = buf_reserve(&names, s.room);
        if (ok) {
            type_string_copy(&t->cells.value, from + s.at, names.data + at, s.room);
            names.len += s.room;
            s.at = at;
            ok = set_slot(t, i, &s);
        }
    }
    if (buf_failed(&names))
        t->cells.at->tx->want = SHM_WANT_HEAP;
    t->head.wasted = 0;
    ok = ok && resize(t, from + names.len) && write_names(t, from, names.data, names.len);
    buf_destroy(&names);
    return ok;
}

/* Gives the place's item a name, in its old room if that is large enough. */
static bool
set_name(struct top *t, struct slot_sh *s, const char *item, size_t len)
{
    size_t names = names_place(&t->head);
    s->len = (uint32_t)len;
    if (!s->room || len > s->room) {
        t->head.wasted += s->room;
        s->room = (uint32_t)(len / ROOM_UNIT + 1) * ROOM_UNIT;
        s->at = t->cells.value.len - names;
        if (!resize(t, t->cells.value.len + s->room))
            return false;
    }
    return write_names(t, names + s->at, item, len);
}

/* In the place of the lowest one, whose name is put into *out. */
static bool
enlist(struct top *t, const struct slot_sh *new, const char *item, struct buf *out, bool *is_out)
{
    struct slot_sh s = slot_at(t, 0);
    size_t names = names_place(&t->head);
    *is_out = s.room > 0;
    if (s.room && buf_reserve(out, s.len + 1ul)) {
        type_string_copy(&t->cells.value, names + s.at, out->data + out->len, s.len);
        out->len += s.len;
    }
    s.print = new->print;
    s.count = new->count;
    if (!set_name(t, &s, item, new->len) || !sink(t, 0, &s))
        return false;
    return t->head.wasted <= TIDY_MIN || t->head.wasted <= (t->cells.value.len - names) / 2 ||
        tidy_names(t);
}

/* ---- counting -------------------------------------------------------------------------------- */

/* From 0 to 1. Steps and mix of SplitMix64, by its published description. */
static double
draw(struct head_sh *h)
{
    uint64_t z = h->draws += 0x9e3779b97f4a7c15ull;
    z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9ull;
    z = (z ^ z >> 27) * 0x94d049bb133111ebull;
    return (double)((z ^ z >> 31) >> 33) / DRAW_MAX;
}

/* decay^count. Most counts that are met are low, and pow takes as long as the rest of a row. */
static double
chance_of(double decay, uint32_t count)
{
    static struct {
        double decay, chance;
    } known[CHANCES_KEPT];
    if (count >= CHANCES_KEPT)
        return pow(decay, count);
    if (known[count].decay != decay) {
        known[count].decay = decay;
        known[count].chance = pow(decay, count);
    }
    return known[count].chance;
}

/* n visits of an item with this print to another one's counter. True: it is the item's now. */
static bool
wear_down(struct head_sh *h, struct counter_sh *c, uint32_t print, uint32_t n)
{
    double chance = chance_of(h->decay, c->count);
    for (; n > 0 && chance > LEAST_CHANCE; n--) {
        if (draw(h) >= chance)
            continue;
        if (--c->count == 0) {
            *c = (struct counter_sh){print, n};
            return true;
        }
        chance = chance_of(h->decay, c->count);
    }
    return false;
}

static struct counter_rows
rows_of(const struct top *t, const char *item, size_t len)
{
    _Static_assert(sizeof t->head == TYPE_FLAT_HEAD, "the counters begin behind a section's head");
    return (struct counter_rows){.cells = &t->cells,
        .width = t->head.width,
        .depth = t->head.depth,
        .size = sizeof(struct counter_sh),
        .item = item,
        .len = len};
}

static struct counter_sh
counter_at(const struct top *t, size_t at)
{
    struct counter_sh c;
    memcpy(&c, type_flat_cell(&t->cells, at), sizeof c);
    return c;
}

/* Counts in all rows; *most is the item's highest count. */
static bool
count_in(struct top *t, uint32_t print, const char *item, size_t len, uint32_t n, uint32_t *most)
{
    struct counter_rows rows = rows_of(t, item, len);
    *most = 0;
    for (uint32_t row = 0; row < t->head.depth; row++) {
        size_t at = counter_rows_place(&rows, row);
        struct counter_sh c = counter_at(t, at), was = c;
        bool own = true;
        if (c.count == 0)
            c = (struct counter_sh){print, n};
        else if (c.print == print)
            c.count += n;
        else
            own = wear_down(&t->head, &c, print, n);
        if (own && c.count > *most)
            *most = c.count;
        if (memcmp(&c, &was, sizeof c) != 0 && !type_flat_set(&t->cells, at, &c, sizeof c))
            return false;
    }
    return true;
}

bool
type_top_k_add(
    struct type_at *v, const char *item, size_t len, uint32_t n, struct buf *out, bool *is_out)
{
    struct top t;
    struct slot_sh s = {.print = murmur_32(item, len, PRINT_SEED), .len = (uint32_t)len};
    *is_out = false;
    open_top(&t, v);
    struct head_sh was = t.head;
    if (!count_in(&t, s.print, item, len, n, &s.count))
        return false;
    if (s.count >= slot_at(&t, 0).count) {
        size_t place = find(&t, s.print, item, len);
        struct slot_sh old = slot_at(&t, place == NOWHERE ? 0 : place);
        old.count = s.count; /* it may be lower than before */
        if (place == NOWHERE ? !enlist(&t, &s, item, out, is_out) : !sink(&t, place, &old))
            return false;
    }
    return (t.head.draws == was.draws && t.head.wasted == was.wasted) ||
        type_flat_set(&t.cells, 0, &t.head, sizeof t.head);
}

/* ---- questions ------------------------------------------------------------------------------- */

uint64_t
type_top_k_steps(const struct type_at *v, size_t len, uint32_t increment)
{
    struct top t;
    open_top(&t, v);
    uint64_t rows = t.head.depth * (ROW_COST + len + increment);
    return 1 + (rows + (uint64_t)t.head.k * SLOT_COST) / BYTES_PER_STEP;
}

bool
type_top_k_has(const struct type_at *v, const char *item, size_t len)
{
    struct top t;
    open_top(&t, v);
    return find(&t, murmur_32(item, len, PRINT_SEED), item, len) != NOWHERE;
}

uint32_t
type_top_k_count(const struct type_at *v, const char *item, size_t len)
{
    struct top t;
    uint32_t print = murmur_32(item, len, PRINT_SEED), count = 0;
    open_top(&t, v);
    uint32_t least = find(&t, print, item, len) == NOWHERE ? 0 : slot_at(&t, 0).count;
    struct counter_rows rows = rows_of(&t, item, len);
    for (uint32_t row = 0; row < t.head.depth; row++) {
        struct counter_sh c = counter_at(&t, counter_rows_place(&rows, row));
        if (c.print == print && c.count >= least && c.count > count)
            count = c.count;
    }
    return count;
}

/* The highest count first; equal ones in the order of their places, which `at` has for now. */
static int
compare_items(const void *a, const void *b, void *region)
{
    const struct type_top_k_item *x = a, *y = b;
    shm_region_progress(region);
    if (x->count != y->count)
        return x->count < y->count ? 1 : -1;
    return x->at < y->at ? -1 : 1;
}

void
type_top_k_list(const struct type_at *v, struct buf *items)
{
    struct top t;
    open_top(&t, v);
    for (size_t i = 0; i < t.head.k; i++) {
        struct slot_sh s = slot_at(&t, i);
        struct type_top_k_item item = {.at = i, .len = s.len, .count = s.count};
        if (s.count > 0)
            buf_append(items, &item, sizeof item);
    }
    if (buf_failed(items) || items->len == 0)
        return;
    struct type_top_k_item *item = (struct type_top_k_item *)(void *)items->data;
    size_t n = items->len / sizeof *item;
    qsort_r(item, n, sizeof *item, compare_items, (void *)(uintptr_t)v->region);
    for (size_t i = 0; i < n; i++)
        item[i].at = names_place(&t.head) + slot_at(&t, item[i].at).at;
}

/* ---- the value ------------------------------------------------------------------------------- */

bool
type_top_k_fits(const struct type_top_k *t)
{
    return t->depth <= SHM_BLOB_MAX / t->width && t->k <= SHM_BLOB_MAX / sizeof(struct slot_sh) &&
        (uint64_t)t->width * t->depth * sizeof(struct counter_sh) + t->k * sizeof(struct slot_sh) +
            sizeof(struct head_sh) <=
        SHM_BLOB_MAX;
}

static struct head_sh
head_of(const struct type_top_k *t)
{
    return (struct head_sh){.k = t->k, .width = t->width, .depth = t->depth, .decay = t->decay};
}

bool
type_top_k_make(struct type_at *v, const struct type_top_k *t)
{
    struct head_sh head = head_of(t);
    return type_flat_resize(v, names_place(&head)) && type_flat_write(v, 0, &head, sizeof head);
}

struct type_top_k
type_top_k_info(const struct type_at *v)
{
    struct top t;
    open_top(&t, v);
    return (struct type_top_k){t.head.k, t.head.width, t.head.depth, t.head.decay};
}

/* ---- files ----------------------------------------------------------------------------------- */

/* RedisBloom's struct. What was a pointer when it was written means nothing to who reads it: the
 * first one's has the state of the generator here. */
struct file_slot {
    uint32_t print, len;
    uint64_t pointer;
    uint32_t count, unused;
};

/* The counters are a section, so a snapshot needs no copy of them. */
static bool
section(
    const char head[TYPE_FLAT_HEAD], enum type_flat_side side, struct type_sink *to, uint64_t *n)
{
    struct head_sh h;
    memcpy(&h, head, sizeof h);
    *n = counters_bytes(&h);
    return side == TYPE_FLAT_AFTER ||
        (type_module_give_number(to, h.k) && type_module_give_number(to, h.width) &&
            type_module_give_number(to, h.depth) && type_module_give_double(to, h.decay));
}

static bool
parts(const char *bytes, size_t n, struct type_sink *to)
{
    struct head_sh h;
    struct slot_sh s;
    struct buf list;
    memcpy(&h, bytes, sizeof h);
    h.width = 0; /* these bytes lack the counters */
    size_t names = names_place(&h);
    xassert(names <= n);
    buf_init(&list);
    for (size_t i = 0; i < h.k; i++) {
        memcpy(&s, bytes + slot_place(&h, i), sizeof s);
        struct file_slot f = {
            .print = s.print, .len = s.len, .pointer = i ? 0 : h.draws, .count = s.count};
        buf_append(&list, &f, sizeof f);
    }
    bool ok = !buf_failed(&list) && type_module_give_string(to, list.data, list.len);
    for (size_t i = 0; i < h.k && ok; i++) {
        memcpy(&s, bytes + slot_place(&h, i), sizeof s);
        buf_truncate(&list, 0);
        buf_append(&list, bytes + names + s.at, s.room ? s.len : 0);
        buf_append(&list, "", 1); /* names are C strings there */
        ok = !buf_failed(&list) && type_module_give_string(to, list.data, list.len);
    }
    buf_destroy(&list);
    return ok;
}

/* What comes, in this order; then the names. */
enum { AT_K, AT_WIDTH, AT_DEPTH, AT_DECAY, AT_COUNTERS, AT_LIST, AT_NAMES };

/* t->gathered has the head and the list, t->table[0] the names. The counters are stored at once. */
static bool
take_number(struct type_take *t, const struct rdb_piece *p, uint64_t part)
{
    static const struct head_sh empty;
    if (part == AT_K)
        buf_append(&t->gathered, &empty, sizeof empty);
    if (buf_failed(&t->gathered))
        return false;
    struct head_sh *h = (struct head_sh *)(void *)t->gathered.data;
    uint32_t *number[] = {&h->k, &h->width, &h->depth};
    if (part == AT_DECAY) {
        h->decay = p->score;
        struct type_top_k all = {h->k, h->width, h->depth, h->decay};
        return h->decay > 0 && h->decay <= 1 && type_top_k_fits(&all);
    }
    *number[part] = (uint32_t)p->count;
    return p->count > 0 && p->count <= UINT32_MAX;
}

static bool
take_list(struct type_take *t, const char *bytes, size_t n)
{
    struct head_sh *h = (struct head_sh *)(void *)t->gathered.data;
    struct file_slot f;
    if (n != h->k * sizeof f)
        return false;
    memcpy(&f, bytes, sizeof f);
    h->draws = f.pointer;
    for (size_t i = 0; i < n; i += sizeof f) {
        memcpy(&f, bytes + i, sizeof f);
        struct slot_sh s = {.print = f.print, .count = f.count};
        buf_append(&t->gathered, &s, sizeof s);
    }
    return !buf_failed(&t->gathered);
}

/* A place that nobody ever had has no print; that of an empty name is not 0. */
static bool
take_name(struct type_take *t, const char *bytes, size_t n, uint64_t i)
{
    static const char fill[ROOM_UNIT];
    struct head_sh *h = (struct head_sh *)(void *)t->gathered.data;
    if (i >= h->k || n == 0 || n > SHM_BLOB_MAX || bytes[n - 1] != '\0')
        return false;
    char *place = t->gathered.data + sizeof *h + i * sizeof(struct slot_sh);
    struct slot_sh s;
    memcpy(&s, place, sizeof s);
    if (n == 1 && s.print == 0)
        return true;
    s.len = (uint32_t)n - 1;
    s.room = (s.len / ROOM_UNIT + 1) * ROOM_UNIT;
    s.at = t->table[0].len;
    memcpy(place, &s, sizeof s);
    buf_append(&t->table[0], bytes, s.len);
    buf_append(&t->table[0], fill, s.room - s.len);
    return !buf_failed(&t->table[0]) && names_place(h) + t->table[0].len <= SHM_BLOB_MAX;
}

static bool
store(struct type_take *t)
{
    const struct head_sh *h = (const void *)t->gathered.data;
    size_t names = names_place(h);
    return type_flat_resize(&t->at, names + t->table[0].len) &&
        type_flat_write(&t->at, 0, h, sizeof *h) &&
        type_flat_write(&t->at, slot_place(h, 0), h + 1, t->gathered.len - sizeof *h) &&
        (t->table[0].len == 0 || type_flat_write(&t->at, names, t->table[0].data, t->table[0].len));
}

static bool
take(struct type_take *t, const struct rdb_piece *p)
{
    uint64_t part = t->state[0]++;
    const char *bytes = p->part == RDB_MODULE_STRING ? rdb_string_bytes(&p->value) : NULL;
    bool ok;
    if (t->version != READ_VERSION)
        return false;
    if (p->part == RDB_MODULE_EOF)
        return part >= AT_NAMES &&
            part - AT_NAMES == ((struct head_sh *)(void *)t->gathered.data)->k && store(t);
    if (part < AT_COUNTERS) {
        ok = p->part == (part == AT_DECAY ? RDB_MODULE_DOUBLE : RDB_MODULE_UINT) &&
            take_number(t, p, part);
    } else if (!bytes) {
        return false;
    } else if (part == AT_COUNTERS) { /* the sizes must agree with the bytes (CVE-2026-25589) */
        ok = p->value.len == counters_bytes((struct head_sh *)(void *)t->gathered.data) &&
            type_flat_add(&t->at, t->gathered.data, bytes, p->value.len);
    } else {
        ok = part == AT_LIST ? take_list(t, bytes, p->value.len)
                             : take_name(t, bytes, p->value.len, part - AT_NAMES);
    }
    if (!buf_failed(&t->gathered) && !buf_failed(&t->table[0]))
        return ok;
    t->at.tx->want = SHM_WANT_HEAP;
    return false;
}

bool
type_top_k_append_record(struct type_at *v, struct type_append *in)
{
    struct top t;
    open_top(&t, v);
    uint64_t measures[] = {t.head.width, t.head.depth};
    if (!counter_pieces_append(v, in, sizeof(struct counter_sh), measures))
        return false;
    t.head.width = (uint32_t)measures[0];
    t.head.depth = (uint32_t)measures[1];
    return type_flat_write(v, 0, &t.head, sizeof t.head);
}

/* ---- the row --------------------------------------------------------------------------------- */

const struct type_ops type_top_k_ops = {
    .name = "TopK-TYPE",
    .module = {"TopK-TYPE", READ_VERSION},
    .encoding = TYPE_FLAT_ENCODINGS,
    .length = type_flat_length,
    .give = type_flat_give,
    .take = take,
    .section = section,
    .parts = parts,
};
