/* type_list_build.c - builds a whole list, leaf by leaf (runtime/value/type_build.h).
 *
 * The elements of the next leaf wait in private memory, in the form that the leaf will have. Until
 * the list outgrows an entry they are one plain run, and the key has no value. A copy cuts the
 * original's leaves anew, so it is compact even if the original is not.
 *
 * Process: workers, loaders. Locks: the shard's. Crash: class T. Fails: tx->want.
 */
#include "runtime/value/type_build.h"
#include "runtime/value/type_run.h"
#include "types/list/type_list_leaf.h"
#include "types/list/type_list_parts.h"

#define LEAF_OVERHEAD 32u /* bytes of a leaf's head, and of its place in a node */
#define CACHE_LINE 64u

/* It lies in t->gathered. */
struct next_leaf {
    size_t used, count, stride; /* as in struct list_leaf_plan */
    bool refers;
    uint8_t run[TYPE_LIST_LEAF_PLAIN_MAX];
};

/* NULL: tx->want. */
static struct next_leaf *
next_leaf_of(struct type_take *t)
{
    if (t->gathered.len == 0) {
        if (!type_build_reserve(t, &t->gathered, sizeof(struct next_leaf)))
            return NULL;
        t->gathered.len = sizeof(struct next_leaf);
        memset(t->gathered.data, 0, offsetof(struct next_leaf, run));
    }
    return (void *)t->gathered.data;
}

/* ---- leaves ---- */

static inline bool
fits_leaf(size_t used, size_t count)
{
    return used <= TYPE_LIST_LEAF_ROOM ||
        (count <= TYPE_LIST_LEAF_WIDE_COUNT && used <= type_list_leaf_limit(used, count));
}

/* The sizes of large blocks lie far apart. If `all` elements would leave much of theirs unused, the
 * plan has only so many of them as fill a smaller one. The others begin the next leaf, or at the
 * list's end they need one of their own. It reads `run` only if the leaf is plain. */
static struct list_leaf_plan
plan_leaf(struct list_leaf_plan all, const uint8_t *run, bool at_end)
{
    struct list_leaf_plan plan = all;
    size_t least_waste = type_list_leaf_unused(all.used);
    if (least_waste <= 2 * LEAF_OVERHEAD)
        return plan;
    for (size_t used = 0, count = 1; count < all.count; count++) {
        used += all.stride ? all.stride : type_elements_size(run + used);
        if (used < all.used / 2)
            continue;
        const size_t waste = type_list_leaf_unused(used) + LEAF_OVERHEAD +
            (at_end ? type_list_leaf_unused(all.used - used) : 0);
        if (waste < least_waste) {
            least_waste = waste;
            plan.used = used;
            plan.count = count;
        }
    }
    return plan;
}

/* Asks for a leaf's memory, which arrives while the builder works on the leaf before it. */
static void
prefetch_leaf(const void *leaf)
{
    for (size_t at = 0; at < TYPE_LIST_LEAF_BYTES; at += CACHE_LINE)
        __builtin_prefetch((const char *)leaf + at);
}

/* Appends a leaf and returns its run, which the caller writes at once. NULL: tx->want. */
static uint8_t *
append_leaf(struct type_take *t, struct list_leaf_plan plan)
{
    const struct shm_seq s = type_list_seq_of(&t->at);
    struct list_leaf_sh *f = type_list_leaf_new(&s, plan);
    if (!f || !shm_seq_append(&s, &f->head, NULL))
        return NULL;
    prefetch_leaf(f->bytes + f->room); /* the next leaf mostly gets the next block */
    return type_list_leaf_run(f);
}

/* Appends a leaf with at least one of the waiting elements. */
static bool
write_leaf(struct type_take *t, struct next_leaf *b, bool at_end)
{
    const struct list_leaf_plan all = {
        .used = b->used, .count = b->count, .stride = b->stride, .refers = b->refers};
    const struct list_leaf_plan plan = plan_leaf(all, b->run, at_end);
    uint8_t *to = append_leaf(t, plan);
    if (!to)
        return false;
    memcpy(to, b->run, plan.used);
    b->used -= plan.used;
    b->count -= plan.count;
    b->refers = b->refers && b->count > 0;
    memmove(b->run, b->run + plan.used, b->used);
    return true;
}

/* Gives each waiting element of a uniform leaf its trailing size. */
static void
make_plain(struct next_leaf *b)
{
    for (size_t i = b->count; i-- > 0;) {
        uint8_t *to = b->run + i * (b->stride + 1);
        memmove(to, b->run + i * b->stride, b->stride);
        to[b->stride] = (uint8_t)b->stride;
    }
    b->used += b->count;
    b->stride = 0;
}

/* The bytes of the leaf with one more element. */
static size_t
used_with(const struct next_leaf *b, size_t size, size_t stride)
{
    if (b->stride && b->stride == stride)
        return b->used + stride;
    return b->used + (b->stride ? b->count : 0) + size;
}

/* Counts one more element in the next leaf. Returns where the caller writes its `size` bytes; in a
 * uniform leaf the next element overwrites the trailing one. NULL: tx->want. */
static uint8_t *
add_to_leaf(struct type_take *t, struct next_leaf *b, size_t size, bool is_long)
{
    const size_t stride = is_long ? 0 : type_list_leaf_stride_for(size);
    while (b->count > 0 && !fits_leaf(used_with(b, size, stride), b->count + 1))
        if (!write_leaf(t, b, false))
            return NULL;
    if (b->count == 0)
        b->stride = stride;
    else if (b->stride && b->stride != stride)
        make_plain(b);
    xassert(b->used + size <= sizeof b->run);
    uint8_t *to = b->run + b->used;
    b->used += b->stride ? b->stride : size;
    b->count++;
    b->refers |= is_long;
    return to;
}

/* The list outgrows its entry: the plain run so far goes into leaves. */
static bool
begin_sequence(struct type_take *t, struct next_leaf *b)
{
    uint8_t run[TYPE_ELEMENTS_ENTRY_MAX];
    const size_t used = b->used;
    xassert(used <= sizeof run);
    memcpy(run, b->run, used);
    b->used = b->count = 0;
    if (!type_list_seq_begin(&t->at))
        return false;
    for (size_t at = 0, size; at < used; at += size) {
        size = type_elements_size(run + at);
        uint8_t *to = add_to_leaf(t, b, size, false);
        if (!to)
            return false;
        bytes_copy((char *)to, (const char *)run + at, size);
    }
    return true;
}

/* As add_to_leaf, also while the list may still fit an entry. */
static uint8_t *
add_to_list(struct type_take *t, struct next_leaf *b, size_t size, bool is_long)
{
    if (!t->at.entry && !is_long && b->used + size <= TYPE_ELEMENTS_ENTRY_MAX) {
        b->count++;
        b->used += size;
        return b->run + b->used - size;
    }
    return t->at.entry || begin_sequence(t, b) ? add_to_leaf(t, b, size, is_long) : NULL;
}

bool
type_list_build_add(struct type_take *t, const char *bytes, size_t n)
{
    struct type_element e;
    struct next_leaf *b = next_leaf_of(t);
    type_element_of(&e, bytes, n);
    uint8_t *to = b ? add_to_list(t, b, e.size, type_element_is_long(&e)) : NULL;
    if (!to || !type_element_store(t->at.tx, t->at.shard, &e))
        return false;
    type_element_write(to, &e);
    return true;
}

static bool
write_pack(struct type_at *v, const struct next_leaf *b)
{
    const uint32_t count = (uint32_t)b->count;
    if (!v->grow(v, TYPE_LIST_PACK, TYPE_RUN_HEAD + b->used))
        return false;
    memcpy(shm_entry_value(v->entry), &count, sizeof count); /* a fresh block: no notes */
    memcpy(type_run_bytes(v->entry), b->run, b->used);
    return true;
}

bool
type_list_build_finish(struct type_take *t)
{
    struct next_leaf *b = (void *)t->gathered.data;
    if (t->gathered.len == 0)
        return true;
    if (!t->at.entry)
        return write_pack(&t->at, b);
    while (b->count > 0)
        if (!write_leaf(t, b, true))
            return false;
    return true;
}

/* ---- copies ---- */

/* Adds the element at offset `at` of a leaf. */
static bool
copy_element(struct type_take *t, struct next_leaf *b, const struct list_leaf_sh *f, size_t at)
{
    const uint8_t *element = type_list_leaf_run(f) + at;
    const size_t step = type_list_leaf_step(f, at);
    if (element[0] == TYPE_ELEMENT_BLOB) {
        struct string_view view;
        type_elements_view(&view, t->at.region, element);
        const char *bytes = type_string_whole(&view, &t->table[0]);
        return bytes && type_list_build_add(t, bytes, view.len);
    }
    uint8_t *to = add_to_list(t, b, step + (f->stride != 0), false);
    return to && type_list_leaf_unpack(f, at, at + step, to);
}

/* Adds at once those elements of a plain leaf, from offset `at` on, that the next leaf takes as they
 * are. Returns their bytes. */
static size_t
copy_plain(struct next_leaf *b, const struct list_leaf_sh *f, size_t at)
{
    const uint8_t *run = type_list_leaf_run(f) + at;
    const size_t left = type_list_leaf_used(f) - at;
    size_t bytes = 0, count = b->count;
    while (bytes < left) {
        const size_t with = bytes + type_elements_size(run + bytes);
        if (!fits_leaf(b->used + with, count + 1))
            break;
        bytes = with;
        count++;
    }
    xassert(b->used + bytes <= sizeof b->run);
    memcpy(b->run + b->used, run, bytes);
    b->used += bytes;
    b->count = count;
    return bytes;
}

/* The same if the next leaf is uniform. It stops at an element of another size. */
static size_t
copy_equal_sizes(struct next_leaf *b, const struct list_leaf_sh *f, size_t at)
{
    const uint8_t *run = type_list_leaf_run(f);
    const size_t stride = b->stride, all = type_list_leaf_used(f);
    size_t end = at, used = b->used, count = b->count;
    while (end < all && type_elements_size(run + end) == stride + 1 &&
        fits_leaf(used + stride, count + 1)) {
        bytes_copy((char *)b->run + used, (const char *)run + end, stride);
        end += stride + 1;
        used += stride;
        count++;
    }
    xassert(used <= sizeof b->run);
    b->used = used;
    b->count = count;
    return end - at;
}

/* Adds the elements of a uniform leaf from offset `at` on; the waiting ones have the same stride.
 * Those that complete a leaf go straight into it, and only the others wait. */
static bool
copy_uniform(struct type_take *t, struct next_leaf *b, const struct list_leaf_sh *f, size_t at)
{
    const uint8_t *run = type_list_leaf_run(f);
    const size_t stride = f->stride, end = type_list_leaf_used(f);
    const size_t most = type_list_leaf_limit(stride, 1) / stride;
    const struct list_leaf_plan full = {.used = most * stride, .count = most, .stride = stride};
    while (b->used + end - at >= full.used) {
        const struct list_leaf_plan plan = plan_leaf(full, NULL, false);
        const size_t waiting = b->used < plan.used ? b->used : plan.used;
        uint8_t *to = append_leaf(t, plan);
        if (!to)
            return false;
        memcpy(to, b->run, waiting);
        memcpy(to + waiting, run + at, plan.used - waiting);
        at += plan.used - waiting;
        b->used -= waiting;
        memmove(b->run, b->run + waiting, b->used);
    }
    xassert(b->used + end - at <= sizeof b->run);
    memcpy(b->run + b->used, run + at, end - at);
    b->used += end - at;
    b->count = b->used / stride;
    b->stride = stride;
    return true;
}

static bool
copy_leaf(struct type_take *t, struct next_leaf *b, const struct list_leaf_sh *f)
{
    for (size_t at = 0; at < type_list_leaf_used(f);) {
        if (t->at.entry && f->stride && (b->count == 0 || b->stride == f->stride))
            return copy_uniform(t, b, f, at);
        if (!copy_element(t, b, f, at))
            return false;
        at += type_list_leaf_step(f, at);
        if (t->at.entry && !f->stride && !f->head.refers)
            at += b->stride ? copy_equal_sizes(b, f, at) : copy_plain(b, f, at);
    }
    return true;
}

static bool
outgrows_entry(const struct shm_seq *s)
{
    struct shm_path p;
    size_t bytes = 0;
    shm_seq_at(s, 0, &p);
    do
        bytes += type_list_leaf_used((const void *)p.leaf);
    while (bytes <= TYPE_ELEMENTS_ENTRY_MAX && shm_seq_next(s, &p));
    return bytes > TYPE_ELEMENTS_ENTRY_MAX;
}

bool
type_list_build_copy(struct type_take *t, const struct type_at *from)
{
    const struct shm_seq s = type_list_seq_of(from);
    struct next_leaf *b = next_leaf_of(t);
    struct shm_path p;
    if (!b || (outgrows_entry(&s) && !begin_sequence(t, b)))
        return false;
    shm_seq_at(&s, 0, &p);
    for (bool more = true; more;) {
        const struct list_leaf_sh *f = (const void *)p.leaf;
        more = shm_seq_next(&s, &p);
        prefetch_leaf(p.leaf);
        if (!copy_leaf(t, b, f))
            return false;
    }
    return true;
}
