/* type_vectors.c - the set, its vectors and its members (contract: type_vectors.h).
 *
 * Process: workers, loaders. Locks: the shard's. Crash: class T. Fails: tx->want.
 */
#include "types/vector/type_vectors.h"

#include <math.h>
#include <stdlib.h>

#include "runtime/value/type_entry.h"
#include "runtime/value/type_keep.h"
#include "runtime/value/type_members.h"
#include "runtime/value/type_root.h"
#include "types/vector/type_vectors_parts.h"
#include "types/vector/type_vectors_save.h"

#define TREE 1              /* the one encoding */
#define BYTES_FROM_DIMS 64u /* fewer floats take as little time as the shortest row of bytes */

/* The value part of the key's entry. */
struct value_sh {
    uint64_t root;
    struct shm_blob_sh places;
    struct type_vectors_sh words;
};

/* ---- the set --------------------------------------------------------------------------------- */

static uint32_t
round_up(uint32_t bytes, uint32_t whole)
{
    return (bytes + whole - 1) / whole * whole;
}

static void
set_lengths(struct type_vectors *s)
{
    const struct type_vectors_sh *w = &s->words;
    uint32_t bytes = round_up(w->dims, TYPE_VECTORS_ROW);
    s->exact = w->code == TYPE_VECTORS_FLOATS
        ? round_up(w->dims * (uint32_t)sizeof(float), TYPE_VECTORS_ROW)
        : w->code == TYPE_VECTORS_BYTES ? bytes
                                        : round_up(w->dims, 64) / 8;
    s->row = s->exact + (w->has_bytes ? bytes : 0);
}

void
type_vectors_open(struct type_vectors *s, struct type_at *at)
{
    struct value_sh value;
    memcpy(&value, shm_entry_value(at->entry), sizeof value);
    *s = (struct type_vectors){.region = at->region,
        .at = at,
        .root = value.root,
        .places = value.places,
        .words = value.words};
    set_lengths(s);
}

/* The words of a new set. */
static struct type_vectors_sh
empty_set(const struct type_vectors_sh *kind)
{
    struct type_vectors_sh words = *kind;
    words.entry = words.free = TYPE_VECTORS_NOBODY;
    words.has_bytes = words.code == TYPE_VECTORS_FLOATS && words.dims >= BYTES_FROM_DIMS;
    return words;
}

void
type_vectors_imagine(struct type_vectors *s, const struct type_vectors_sh *words)
{
    *s = (struct type_vectors){.words = empty_set(words)};
    set_lengths(s);
}

bool
type_vectors_store(struct type_vectors *s)
{
    struct value_sh old, new = {s->root, s->places, s->words};
    char *at = shm_entry_value(s->at->entry);
    memcpy(&old, at, sizeof old);
    if (memcmp(&old, &new, sizeof new) == 0)
        return true;
    if (!shm_tx_note_value(s->at->tx, at, sizeof new))
        return false;
    memcpy(at, &new, sizeof new);
    return true;
}

bool
type_vectors_make(struct type_at *at, const struct type_vectors_sh *words, struct type_vectors *s)
{
    struct value_sh value = {.words = empty_set(words)};
    value.words.made = (uint32_t)atomic_load(&at->region->locks[at->shard].seq);
    value.root = type_root_new(at->tx, at->shard, 0);
    if (!value.root || !at->grow(at, TREE, sizeof value))
        return false;
    memcpy(shm_entry_value(at->entry), &value, sizeof value); /* a fresh block */
    type_vectors_open(s, at);
    return true;
}

struct shm_tree
type_vectors_tree(const struct type_vectors *s)
{
    return shm_tree_of_fields(
        s->at->region, s->at->shard, &type_root(s->region, s->at->entry)->members);
}

uint64_t
type_vectors_count(const struct type_vectors *s)
{
    return type_root(s->region, s->at->entry)->members.count;
}

/* ---- numbers --------------------------------------------------------------------------------- */

bool
type_vectors_place(struct type_vectors *s, uint32_t number, uint64_t word)
{
    return shm_blob_write(s->at->tx, s->at->shard, &s->places, number * sizeof word,
        (const char *)&word, sizeof word);
}

bool
type_vectors_free_number(struct type_vectors *s, uint32_t number)
{
    uint64_t next = s->words.free;
    s->words.free = number;
    return type_vectors_place(s, number, next << 1 | 1);
}

bool
type_vectors_new_number(struct type_vectors *s, uint32_t *number)
{
    *number = s->words.free;
    if (*number != TYPE_VECTORS_NOBODY) {
        s->words.free = (uint32_t)(*word_of(s, *number) >> 1);
        return true;
    }
    if (s->words.used == SHM_BLOB_MAX / sizeof(uint64_t)) {
        s->at->tx->want = SHM_WANT_LIMIT;
        return false;
    }
    *number = s->words.used++;
    return true;
}

/* ---- vectors --------------------------------------------------------------------------------- */

bool
type_vectors_normalize(float *v, uint32_t dims, float *norm)
{
    double sum = 0;
    for (uint32_t i = 0; i < dims; i++)
        sum += (double)v[i] * v[i];
    *norm = sum > 0 ? (float)sqrt(sum) : 1;
    if (!isfinite(sum) || !isfinite(*norm) || *norm == 0)
        return false;
    type_vectors_divide(v, dims, *norm);
    return true;
}

float
type_vectors_round_floats(const struct type_vectors *s, char *code)
{
    xassert(s->words.has_bytes);
    memset(code + s->exact, 0, s->row - s->exact);
    return type_vectors_round((const float *)(void *)code, s->words.dims, code + s->exact);
}

void
type_vectors_seek(
    const struct type_vectors *s, const float *v, float norm, struct type_vectors_sought *q)
{
    uint32_t dims = s->words.dims;
    q->norm = norm;
    q->range = 0;
    memset(q->code, 0, s->exact);
    if (s->words.code == TYPE_VECTORS_BYTES)
        q->range = type_vectors_round(v, dims, q->code);
    if (s->words.code == TYPE_VECTORS_FLOATS)
        memcpy(q->code, v, dims * sizeof *v);
    if (s->words.has_bytes)
        q->range = type_vectors_round_floats(s, q->code);
    for (uint32_t i = 0; s->words.code == TYPE_VECTORS_SIGNS && i < dims; i++)
        if (v[i] > 0)
            q->code[i / 8] = (char)(q->code[i / 8] | 1 << i % 8);
}

void
type_vectors_seek_view(
    const struct type_vectors *s, const struct view *v, struct type_vectors_sought *q)
{
    q->range = v->node.range;
    q->norm = v->node.norm;
    view_copy(s, v, v->code, s->row, q->code);
}

/* The matrix has 1 / sqrt(from) with the sign of an odd or even number of bits that both indexes have. So the
 * product is a Walsh-Hadamard transform, in n log n steps. */
void
type_vectors_reduce(uint32_t from, uint32_t to, float *v)
{
    static float x[TYPE_VECTORS_DIMS_MAX];
    uint32_t n = 1;
    while (n < from)
        n *= 2;
    xassert(n <= TYPE_VECTORS_DIMS_MAX);
    memcpy(x, v, from * sizeof *x);
    memset(x + from, 0, (n - from) * sizeof *x);
    for (uint32_t half = 1; half < n; half *= 2)
        for (uint32_t i = 0; i < n; i++)
            if (!(i & half)) {
                float a = x[i], b = x[i + half];
                x[i] = a + b;
                x[i + half] = a - b;
            }
    for (uint32_t i = 0; i < to; i++)
        v[i] = x[i] / sqrtf((float)from);
}

/* ---- members --------------------------------------------------------------------------------- */

const struct shm_entry_sh *
type_vectors_find(const struct type_vectors *s, const char *name, size_t n)
{
    struct shm_tree t = type_vectors_tree(s);
    struct shm_place place;
    return shm_table_find(&t, shm_table_field_position(s->region, name, n), name, n, &place)
        ? place.entry
        : NULL;
}

const struct shm_entry_sh *
type_vectors_member(const struct type_vectors *s, uint32_t number)
{
    return entry_at(s, word_of(s, number));
}

static struct view
view_of(const struct type_vectors *s, const struct shm_entry_sh *e)
{
    struct view v;
    xassert(view_entry(s, e, &v));
    return v;
}

void
type_vectors_seek_member(
    const struct type_vectors *s, const struct shm_entry_sh *e, struct type_vectors_sought *q)
{
    struct view v = view_of(s, e);
    type_vectors_seek_view(s, &v, q);
}

float
type_vectors_near(
    const struct type_vectors *s, const struct type_vectors_sought *q, const struct shm_entry_sh *e)
{
    struct view v = view_of(s, e);
    return near_view(s, type_vectors_dot_bytes(), q, &v);
}

void
type_vectors_vector(const struct type_vectors *s, const struct shm_entry_sh *e, float *v)
{
    struct view x = view_of(s, e);
    const char *code = view_code(s, &x);
    for (uint32_t i = 0; i < s->words.dims; i++) {
        if (s->words.code == TYPE_VECTORS_SIGNS) {
            v[i] = code[i / 8] >> i % 8 & 1 ? 1 : -1;
            continue;
        }
        if (s->words.code == TYPE_VECTORS_FLOATS)
            memcpy(&v[i], code + i * sizeof *v, sizeof *v);
        else
            v[i] = (float)(signed char)code[i] * x.node.range / 127;
        v[i] *= x.node.norm;
    }
}

const char *
type_vectors_raw(const struct type_vectors *s, const struct shm_entry_sh *e, uint32_t *n,
    float *norm, float *range)
{
    struct view v = view_of(s, e);
    *norm = v.node.norm;
    *range = v.node.range;
    *n = s->words.code == TYPE_VECTORS_FLOATS ? s->words.dims * (uint32_t)sizeof(float)
        : s->words.code == TYPE_VECTORS_BYTES ? s->words.dims
                                              : s->row;
    return view_code(s, &v);
}

struct string_view
type_vectors_attributes(const struct type_vectors *s, const struct shm_entry_sh *e)
{
    static char copy[TYPE_VECTORS_ATTRIBUTES_MAX];
    struct view v = view_of(s, e);
    struct string_view text;
    uint32_t n = v.len - v.attributes;
    xassert(n <= sizeof copy);
    if (v.blob)
        type_vectors_copy_large(s, &v, v.attributes, n, copy);
    type_string_view_bytes(&text, v.blob ? copy : v.at + v.attributes, n);
    return text;
}

uint32_t
type_vectors_level(const struct type_vectors *s, const struct shm_entry_sh *e)
{
    return view_of(s, e).node.level;
}

uint32_t
type_vectors_links(const struct type_vectors *s, const struct shm_entry_sh *e, uint32_t level,
    uint32_t link[TYPE_VECTORS_LINKS_MAX])
{
    struct view v = view_of(s, e);
    return links_of(&v, level, link);
}

/* The member gets an entry of another length: its number leads there. */
bool
type_vectors_set_attributes(
    struct type_vectors *s, const struct shm_entry_sh *e, const char *attributes, size_t n)
{
    struct view v = view_of(s, e);
    struct shm_tx *tx = s->at->tx;
    struct shm_tree t = type_vectors_tree(s);
    struct shm_entry_sh *old = (struct shm_entry_sh *)(uintptr_t)e;
    uint64_t position = shm_table_entry_field_position(s->region, e);
    struct shm_place place;
    struct string_view name;
    struct buf whole = {0};
    const struct member_parts parts = {.node = v.node,
        .code = view_code(s, &v),
        .links = v.at + v.links,
        .links_len = v.node.rest_at - v.links,
        .attributes = attributes,
        .attributes_len = n};
    type_string_view_key(&name, s->region, e);
    const char *bytes = type_string_whole(&name, &whole);
    if (!bytes)
        tx->want = SHM_WANT_HEAP;
    shm_off off = bytes ? type_vectors_new_member(s, bytes, name.len, &parts) : 0;
    buf_destroy(&whole);
    s->words.attributes += (n > 0) - (uint32_t)(v.len > v.attributes);
    return off && shm_table_find_entry(&t, position, e, &place) &&
        shm_table_replace(tx, &place, off) && type_vectors_place(s, v.node.number, off) &&
        shm_keep_release(tx, &t, position, old) && type_vectors_store(s);
}

/* ---- the row --------------------------------------------------------------------------------- */

struct rejoining {
    struct type_vectors *s;
    bool ok;
};

static void
rejoin_member(void *arg, uint64_t position, struct shm_place *place)
{
    struct rejoining *r = arg;
    uint32_t number = view_of(r->s, place->entry).node.number;
    (void)position;
    r->ok = r->ok && type_vectors_place(r->s, number, shm_off_of(r->s->region, place->entry));
}

/* Numbers stay, up to the highest that leads to a member; those below it that lead to nobody are free. Members
 * come in any order, so `places` has holes until all of its numbers are set. */
static bool
rejoin(struct type_at *at)
{
    struct type_vectors s;
    type_vectors_open(&s, at);
    struct rejoining r = {.s = &s, .ok = true};
    struct shm_tree t = type_vectors_tree(&s);
    uint64_t cursor = 0;
    while (shm_table_scan(&t, &cursor, rejoin_member, &r))
        ;
    s.words.free = TYPE_VECTORS_NOBODY;
    s.words.used = (uint32_t)(s.places.len / sizeof(uint64_t));
    for (uint32_t i = s.words.used; r.ok && i-- > 0;) {
        uint64_t word;
        shm_blob_read(s.region, &s.places, i * sizeof word, (char *)&word, sizeof word);
        if (!word)
            r.ok = type_vectors_free_number(&s, i);
    }
    return r.ok && type_vectors_store(&s);
}

static const char *
check(const struct shm_entry_sh *e)
{
    struct value_sh value;
    if (shm_entry_vlen(e) != sizeof value)
        return "a vector set's header has a wrong length";
    memcpy(&value, shm_entry_value(e), sizeof value);
    if (value.words.dims == 0 || value.words.dims > TYPE_VECTORS_DIMS_MAX ||
        value.words.code > TYPE_VECTORS_SIGNS || value.places.len > SHM_BLOB_MAX ||
        (value.words.has_bytes && value.words.code != TYPE_VECTORS_FLOATS))
        return "a vector set's header is damaged";
    return NULL;
}

const struct type_ops type_vectors_ops = {
    .name = "vectorset",
    .has_members = true,
    .blobs = 1,
    .module = {"vectorset", 0},
    .encoding = {[TREE] = {"raw", TYPE_BODY_ROOT}},
    .length = type_members_length,
    .give = type_vectors_give,
    .take = type_vectors_take,
    .exceeds = type_vectors_exceeds,
    .begin = type_vectors_give_begin,
    .member = type_vectors_give_member,
    .rejoin = rejoin,
    .check = check,
};
