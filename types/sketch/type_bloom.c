/* type_bloom.c - Bloom filters (see type_bloom.h).
 *
 * Process: workers, loaders. Locks: the shard's. Crash: class T. Fails: tx->want.
 */
#include "types/sketch/type_bloom.h"

#include <math.h>

#include "lib/base/murmur.h"
#include "runtime/value/type_flat.h"
#include "runtime/value/type_module.h"

#define SEED 0xc6a4a7935bd1e995ull
#define LN2 0.693147180559945
#define LN2_SQUARED 0.480453013918201
#define TIGHTER 0.5   /* the error of a layer beside that of the one before */
#define SIZE_HEAD 32u /* what RedisBloom counts besides the bits, in BF.INFO */
#define SIZE_LAYER 64u
#define BITS_PER_STEP 64u
#define HASHED_PER_STEP 1024u /* bytes */

/* RedisBloom's options, which its files have. */
enum { OPT_NO_ROUND = 1, OPT_ENTRIES_ARE_BITS = 2, OPT_64 = 4, OPT_NO_SCALING = 8 };

enum head_kind { HEAD_FACTS = 1, HEAD_LAYER = 2 };

/* The heads of the two kinds of sections. T. */
struct facts_sh {
    uint32_t kind, layers;
    uint64_t items;
    uint32_t options, growth;
    uint64_t seed;
    uint64_t unused[4];
};
struct layer_sh {
    uint32_t kind, hashes;
    uint64_t capacity, items;
    double error, per_item;
    uint64_t bits, bytes;
    uint32_t power; /* of two, which the bits are; 0: they are any number */
    uint32_t unused;
};
_Static_assert(sizeof(struct facts_sh) == TYPE_FLAT_HEAD, "a section's head");
_Static_assert(sizeof(struct layer_sh) == TYPE_FLAT_HEAD, "a section's head");

/* ---- layers ---------------------------------------------------------------------------------- */

/* False: no value may be that large. */
static bool
plan_layer(struct layer_sh *l, uint64_t capacity, double error)
{
    double per_item = -log(error) / LN2_SQUARED, bits = (double)capacity * per_item;
    if (!(bits < TYPE_FLAT_SECTIONS_MAX * 8.0 - 64))
        return false;
    uint64_t bytes = ((uint64_t)bits + 63) / 64 * 8;
    bytes = bytes ? bytes : 8;
    *l = (struct layer_sh){.kind = HEAD_LAYER,
        .hashes = (uint32_t)ceil(LN2 * per_item),
        .capacity = capacity,
        .error = error,
        .per_item = per_item,
        .bits = bytes * 8,
        .bytes = bytes};
    return true;
}

/* A walk over the layers, the oldest first. */
struct layers {
    struct type_flat_cells cells;
    struct facts_sh facts;
    struct layer_sh layer;
    size_t at; /* of the layer's head */
    size_t next;
};

static void
open_layers(struct layers *w, const struct type_at *v)
{
    type_flat_open(&w->cells, v);
    memcpy(&w->facts, type_flat_cell(&w->cells, 0), sizeof w->facts);
    w->next = TYPE_FLAT_HEAD;
}

static bool
next_layer(struct layers *w)
{
    if (w->next + TYPE_FLAT_HEAD > w->cells.value.len)
        return false;
    w->at = w->next;
    type_string_copy(&w->cells.value, w->at, (char *)&w->layer, sizeof w->layer);
    w->next = w->at + TYPE_FLAT_HEAD + w->layer.bytes;
    return true;
}

/* ---- items ----------------------------------------------------------------------------------- */

struct marks {
    uint64_t a, b;
};

static struct marks
marks_of(const struct layers *w, const char *item, size_t n)
{
    uint64_t a = murmur_64(item, n, w->facts.seed);
    return (struct marks){a, murmur_64(item, n, a)};
}

static uint64_t
all_bits(const struct layer_sh *l)
{
    return l->power ? 1ull << l->power : l->bits;
}

static uint64_t
bit_of(const struct layer_sh *l, struct marks m, uint32_t i)
{
    return (m.a + i * m.b) % all_bits(l);
}

/* Where in the value the byte lies that has this bit of the layer. */
static size_t
place_of(const struct layers *w, uint64_t bit)
{
    return w->at + TYPE_FLAT_HEAD + bit / 8;
}

static uint8_t
byte_at(const struct layers *w, uint64_t bit)
{
    return (uint8_t)*type_flat_cell(&w->cells, place_of(w, bit));
}

/* The bits lie far apart. This lets the processor wait for all of them at once. */
static void
prefetch_bits(const struct layers *w, struct marks m)
{
    for (uint32_t i = 0; i < w->layer.hashes; i++)
        __builtin_prefetch(type_flat_cell(&w->cells, place_of(w, bit_of(&w->layer, m, i))));
}

static bool
layer_has(const struct layers *w, struct marks m)
{
    for (uint32_t i = 0; i < w->layer.hashes; i++) {
        uint64_t bit = bit_of(&w->layer, m, i);
        if (!(byte_at(w, bit) >> bit % 8 & 1))
            return false;
    }
    return true;
}

uint64_t
type_bloom_steps(const struct type_at *v, size_t n)
{
    struct layers w;
    open_layers(&w, v);
    uint64_t bits = next_layer(&w) ? (uint64_t)w.facts.layers * w.layer.hashes : 0;
    return 1 + bits / BITS_PER_STEP + n / HASHED_PER_STEP;
}

bool
type_bloom_has(const struct type_at *v, const char *item, size_t n)
{
    struct layers w;
    open_layers(&w, v);
    struct marks m = marks_of(&w, item, n);
    while (next_layer(&w))
        if (layer_has(&w, m))
            return true;
    return false;
}

/* Counts the item in the facts and in the last layer, and sets its bits there. */
static bool
put_item(struct layers *w, struct marks m)
{
    for (uint32_t i = 0; i < w->layer.hashes; i++) {
        uint64_t bit = bit_of(&w->layer, m, i);
        uint8_t old = byte_at(w, bit), new = (uint8_t)(old | 1u << bit % 8);
        if (new != old && !type_flat_set(&w->cells, place_of(w, bit), &new, 1))
            return false;
    }
    w->layer.items++;
    w->facts.items++;
    return type_flat_set(&w->cells, w->at + offsetof(struct layer_sh, items), &w->layer.items,
               sizeof w->layer.items) &&
        type_flat_set(
            &w->cells, offsetof(struct facts_sh, items), &w->facts.items, sizeof w->facts.items);
}

/* The next layer, which becomes the walk's last one. */
static enum type_bloom_added
grow(struct type_at *v, struct layers *w)
{
    struct layer_sh next;
    const struct layer_sh *last = &w->layer;
    if (w->facts.options & OPT_NO_SCALING)
        return TYPE_BLOOM_FULL;
    if (w->facts.growth == 0 || last->capacity > UINT64_MAX / w->facts.growth ||
        !plan_layer(&next, last->capacity * w->facts.growth, last->error * TIGHTER) ||
        w->cells.value.len + TYPE_FLAT_HEAD + next.bytes > TYPE_FLAT_SECTIONS_MAX)
        return TYPE_BLOOM_TOO_BIG;
    uint32_t layers = w->facts.layers + 1;
    if (!type_flat_add(v, (const char *)&next, NULL, next.bytes) ||
        !type_flat_write(v, offsetof(struct facts_sh, layers), &layers, sizeof layers))
        return TYPE_BLOOM_FAILED;
    type_flat_open(&w->cells, v);
    next_layer(w);
    return TYPE_BLOOM_NEW;
}

enum type_bloom_added
type_bloom_add(struct type_at *v, const char *item, size_t n)
{
    struct layers w;
    open_layers(&w, v);
    struct marks m = marks_of(&w, item, n);
    while (next_layer(&w)) {
        if (w.next == w.cells.value.len) /* the last one gets the item */
            prefetch_bits(&w, m);
        if (layer_has(&w, m))
            return TYPE_BLOOM_THERE;
    }
    enum type_bloom_added grew = TYPE_BLOOM_NEW;
    if (w.layer.items >= w.layer.capacity)
        grew = grow(v, &w);
    if (grew != TYPE_BLOOM_NEW)
        return grew;
    return put_item(&w, m) ? TYPE_BLOOM_NEW : TYPE_BLOOM_FAILED;
}

/* ---- the filter ------------------------------------------------------------------------------ */

/* One that grows begins with half the error, so that all layers together keep to it. */
static double
first_error(double error, bool grows)
{
    return grows ? error * TIGHTER : error;
}

bool
type_bloom_fits(uint64_t capacity, double error, bool grows)
{
    struct layer_sh layer;
    return plan_layer(&layer, capacity, first_error(error, grows)) &&
        layer.bytes + 2ul * TYPE_FLAT_HEAD <= TYPE_FLAT_SECTIONS_MAX;
}

bool
type_bloom_make(struct type_at *v, uint64_t capacity, double error, uint32_t growth, bool grows)
{
    struct layer_sh layer;
    struct facts_sh facts = {.kind = HEAD_FACTS,
        .layers = 1,
        .options = OPT_64 | OPT_NO_ROUND | (grows ? 0 : OPT_NO_SCALING),
        .growth = growth,
        .seed = SEED};
    xassert(plan_layer(&layer, capacity, first_error(error, grows)));
    return type_flat_add(v, (const char *)&facts, NULL, 0) &&
        type_flat_add(v, (const char *)&layer, NULL, layer.bytes);
}

void
type_bloom_info(const struct type_at *v, struct type_bloom_info *info)
{
    struct layers w;
    open_layers(&w, v);
    *info = (struct type_bloom_info){.items = w.facts.items,
        .layers = w.facts.layers,
        .growth = w.facts.growth,
        .size = SIZE_HEAD,
        .grows = !(w.facts.options & OPT_NO_SCALING)};
    while (next_layer(&w)) {
        info->capacity += w.layer.capacity;
        info->size += SIZE_LAYER + w.layer.bytes;
    }
}

void
type_bloom_layers(const struct type_at *v,
    void (*tell)(void *arg, const struct type_bloom_layer *layer), void *arg)
{
    struct layers w;
    open_layers(&w, v);
    while (next_layer(&w)) {
        struct type_bloom_layer l = {.bytes = w.layer.bytes,
            .bits = all_bits(&w.layer),
            .capacity = w.layer.capacity,
            .items = w.layer.items,
            .hashes = w.layer.hashes,
            .error = w.layer.error};
        tell(arg, &l);
    }
}

/* ---- files ----------------------------------------------------------------------------------- */

static bool
section(
    const char head[TYPE_FLAT_HEAD], enum type_flat_side side, struct type_sink *to, uint64_t *n)
{
    struct facts_sh f;
    struct layer_sh l;
    memcpy(&f, head, sizeof f);
    memcpy(&l, head, sizeof l);
    bool before = side == TYPE_FLAT_BEFORE;
    if (f.kind == HEAD_FACTS) {
        *n = 0;
        return !before ||
            (type_module_give_number(to, f.items) && type_module_give_number(to, f.layers) &&
                type_module_give_number(to, f.options) && type_module_give_number(to, f.growth));
    }
    *n = l.bytes;
    if (!before)
        return type_module_give_number(to, l.items);
    return type_module_give_number(to, l.capacity) && type_module_give_double(to, l.error) &&
        type_module_give_number(to, l.hashes) && type_module_give_double(to, l.per_item) &&
        type_module_give_number(to, l.bits) && type_module_give_number(to, l.power);
}

/* What is read of a file, and how far: t->state[0] is the number of the next part. */
enum { AT_ITEMS, AT_LAYERS, AT_OPTIONS, AT_GROWTH, AT_LAYER };
enum {
    LAYER_CAPACITY,
    LAYER_ERROR,
    LAYER_HASHES,
    LAYER_PER_ITEM,
    LAYER_BITS,
    LAYER_POWER,
    LAYER_BYTES,
    LAYER_ITEMS,
    LAYER_PARTS
};
#define READ_VERSION 4u /* the first with a growth, and the last */

struct taking {
    struct facts_sh facts;
    struct layer_sh layer;
    uint64_t items; /* of the layers so far */
};

/* The sizes come from RESTORE, and must agree with the bytes (CVE-2026-25589). */
static bool
is_sound(const struct layer_sh *l)
{
    return l->capacity > 0 && l->error > 0 && l->error < 1 && l->bits > 0 &&
        l->bits == l->bytes * 8 && l->power < 64 && (!l->power || 1ull << l->power <= l->bits) &&
        l->hashes == (uint32_t)(int)ceil(LN2 * l->per_item);
}

static bool
take_layer(struct type_take *t, struct taking *k, const struct rdb_piece *p, uint64_t part)
{
    struct layer_sh *l = &k->layer;
    switch (part) {
    case LAYER_CAPACITY:
        *l = (struct layer_sh){.kind = HEAD_LAYER, .capacity = p->count};
        return true;
    case LAYER_ERROR:
        l->error = p->score;
        return true;
    case LAYER_HASHES:
        l->hashes = (uint32_t)p->count;
        return p->count <= UINT16_MAX;
    case LAYER_PER_ITEM:
        l->per_item = p->score;
        return p->score > 0 && p->score < UINT16_MAX;
    case LAYER_BITS:
        l->bits = p->count;
        return true;
    case LAYER_POWER:
        l->power = (uint32_t)p->count;
        return p->count < 64;
    case LAYER_BYTES:
        l->bytes = p->value.len;
        return is_sound(l) &&
            type_flat_add(&t->at, (const char *)l, rdb_string_bytes(&p->value), l->bytes);
    default: {
        struct string_view value;
        type_string_view(&value, t->at.region, t->at.entry);
        size_t at = value.len - l->bytes - TYPE_FLAT_HEAD;
        k->items += p->count;
        return type_flat_write(
            &t->at, at + offsetof(struct layer_sh, items), &p->count, sizeof p->count);
    }
    }
}

static enum rdb_module_opcode
kind_of(uint64_t part)
{
    if (part < AT_LAYER)
        return RDB_MODULE_UINT;
    part = (part - AT_LAYER) % LAYER_PARTS;
    return part == LAYER_BYTES                          ? RDB_MODULE_STRING
        : part == LAYER_ERROR || part == LAYER_PER_ITEM ? RDB_MODULE_DOUBLE
                                                        : RDB_MODULE_UINT;
}

static bool
take(struct type_take *t, const struct rdb_piece *p)
{
    static const struct taking fresh = {.facts = {.kind = HEAD_FACTS, .seed = SEED}};
    uint64_t part = t->state[0]++;
    if (part == 0)
        buf_append(&t->gathered, &fresh, sizeof fresh);
    if (buf_failed(&t->gathered)) {
        t->at.tx->want = SHM_WANT_HEAP;
        return false;
    }
    struct taking *k = (struct taking *)(void *)t->gathered.data;
    if (p->part == RDB_MODULE_EOF) /* behind the last layer */
        return part == AT_LAYER + (uint64_t)k->facts.layers * LAYER_PARTS &&
            k->items == k->facts.items && k->facts.layers > 0;
    if (p->part != kind_of(part) || t->version != READ_VERSION)
        return false;
    switch (part) {
    case AT_ITEMS:
        k->facts.items = p->count;
        return true;
    case AT_LAYERS:
        k->facts.layers = (uint32_t)p->count;
        return p->count <= UINT32_MAX;
    case AT_OPTIONS:
        k->facts.options = (uint32_t)p->count;
        return (p->count & OPT_64) && p->count < 2 * OPT_NO_SCALING;
    case AT_GROWTH:
        k->facts.growth = (uint32_t)p->count;
        return p->count <= UINT32_MAX && type_flat_add(&t->at, (const char *)&k->facts, NULL, 0);
    default:
        return take_layer(t, k, p, (part - AT_LAYER) % LAYER_PARTS);
    }
}

/* ---- pieces ---------------------------------------------------------------------------------- */

#define LAYERS_MAX 65536u /* in a head from outside */

/* RedisBloom's structs, as its clients store them. */
struct __attribute__((packed)) head_facts {
    uint64_t items;
    uint32_t layers, options, growth;
};
struct __attribute__((packed)) head_layer {
    uint64_t bytes, bits, items;
    double error, per_item;
    uint32_t hashes;
    uint64_t capacity;
    uint8_t power;
};

void
type_bloom_head(const struct type_at *v, struct buf *out)
{
    struct layers w;
    open_layers(&w, v);
    struct head_facts facts = {.items = w.facts.items,
        .layers = w.facts.layers,
        .options = w.facts.options,
        .growth = w.facts.growth};
    buf_append(out, &facts, sizeof facts);
    while (next_layer(&w)) {
        struct head_layer l = {.bytes = w.layer.bytes,
            .bits = w.layer.bits,
            .items = w.layer.items,
            .error = w.layer.error,
            .per_item = w.layer.per_item,
            .hashes = w.layer.hashes,
            .capacity = w.layer.capacity,
            .power = (uint8_t)w.layer.power};
        buf_append(out, &l, sizeof l);
    }
}

static bool
read_layer(const char *bytes, struct layer_sh *to)
{
    struct head_layer l;
    memcpy(&l, bytes, sizeof l);
    *to = (struct layer_sh){.kind = HEAD_LAYER,
        .hashes = l.hashes,
        .capacity = l.capacity,
        .items = l.items,
        .error = l.error,
        .per_item = l.per_item,
        .bits = l.bits,
        .bytes = l.bytes,
        .power = l.power};
    return l.per_item > 0 && l.per_item < UINT16_MAX && l.bytes <= TYPE_FLAT_SECTIONS_MAX &&
        is_sound(to);
}

/* Does the head go together, and is there room for what it describes? */
static bool
judge_head(const struct head_facts *facts, const char *layers, size_t n)
{
    struct layer_sh l;
    uint64_t items = 0, bytes = TYPE_FLAT_HEAD;
    if (!(facts->options & OPT_64) || facts->options >= 2 * OPT_NO_SCALING || facts->layers == 0 ||
        facts->layers > LAYERS_MAX || n != facts->layers * sizeof(struct head_layer))
        return false;
    for (uint32_t i = 0; i < facts->layers; i++) {
        if (!read_layer(layers + i * sizeof(struct head_layer), &l))
            return false;
        items += l.items;
        bytes += TYPE_FLAT_HEAD + l.bytes;
        if (bytes > TYPE_FLAT_SECTIONS_MAX)
            return false;
    }
    return items == facts->items;
}

bool
type_bloom_make_from(struct type_at *v, const char *head, size_t n)
{
    struct head_facts h;
    struct layer_sh l;
    if (n < sizeof h)
        return false;
    memcpy(&h, head, sizeof h);
    head += sizeof h;
    if (!judge_head(&h, head, n - sizeof h))
        return false;
    struct facts_sh facts = {.kind = HEAD_FACTS,
        .layers = h.layers,
        .items = h.items,
        .options = h.options,
        .growth = h.growth,
        .seed = SEED};
    bool ok = type_flat_add(v, (const char *)&facts, NULL, 0);
    for (uint32_t i = 0; ok && i < h.layers; i++)
        ok = read_layer(head + i * sizeof(struct head_layer), &l) &&
            type_flat_add(v, (const char *)&l, NULL, l.bytes);
    return ok;
}

bool
type_bloom_piece(const struct type_at *v, uint64_t at, size_t *place, size_t *n)
{
    struct layers w;
    open_layers(&w, v);
    while (next_layer(&w)) {
        if (at < w.layer.bytes) {
            *place = w.at + TYPE_FLAT_HEAD + at;
            *n = w.layer.bytes - at;
            return true;
        }
        at -= w.layer.bytes;
    }
    return false;
}

/* ---- the row --------------------------------------------------------------------------------- */

const struct type_ops type_bloom_ops = {
    .name = "MBbloom--",
    .module = {"MBbloom--", READ_VERSION},
    .encoding = TYPE_FLAT_ENCODINGS,
    .length = type_flat_length,
    .give = type_flat_give,
    .take = take,
    .exceeds = type_flat_exceeds,
    .section = section,
};
