/* type_list_leaf.c - see type_list_leaf.h. */
#include "types/list/type_list_leaf.h"

#include "shm/index/shm_blob.h"

#define HEAD sizeof(struct list_leaf_sh)
#define CACHE_LINE 64u
#define STRIDE_MAX 127u /* the trailing size of such an element is one byte: the stride */
/* Mean sizes of elements, in bytes, from which leaves have 4 KiB, 8 KiB, and a single element. */
#define WIDE_FROM 32u
#define WIDEST_FROM 128u
#define SINGLE_FROM 1024u
/* A leaf may leave so many bytes unused, or at an end of the list this part of the whole list. */
#define SPARE_BYTES 256u
#define SPARE_PART 64u
/* Small leaves use few size classes, because each class takes a span. */
#define SMALL_BYTES 1024u
#define SMALL_STEP 256u

/* ---- forms ---- */

static bool
may_be_uniform(size_t element_size)
{
    return element_size <= STRIDE_MAX + 1;
}

size_t
type_list_leaf_stride_for(size_t size)
{
    return may_be_uniform(size) ? size - 1 : 0;
}

size_t
type_list_leaf_seek(const struct list_leaf_sh *f, size_t i)
{
    if (f->stride)
        return i * f->stride;
    const uint8_t *run = type_list_leaf_run(f);
    const size_t used = type_list_leaf_used(f), count = f->head.count;
    if (used > TYPE_LIST_LEAF_ROOM && i > 1 && i + 1 < count) {
        /* Otherwise each step over a long element would wait for its own cache miss. */
        const size_t about = used * i / count, end = i <= count / 2 ? about : used;
        for (size_t at = i <= count / 2 ? 0 : about; at < end; at += CACHE_LINE)
            __builtin_prefetch(run + at);
    }
    return type_elements_seek(run, used, count, i);
}

void
type_list_leaf_write(const struct list_leaf_sh *f, uint8_t *to, const struct type_element *e)
{
    if (!f->stride) {
        type_element_write(to, e);
        return;
    }
    memcpy(to, e->head, e->nhead);
    if (e->content)
        bytes_copy((char *)to + e->nhead, e->bytes, e->len);
}

uint8_t *
type_list_leaf_unpack(const struct list_leaf_sh *f, size_t from, size_t end, uint8_t *to)
{
    const uint8_t *run = type_list_leaf_run(f);
    const size_t stride = f->stride;
    if (!stride) {
        memcpy(to, run + from, end - from);
        return to + (end - from);
    }
    for (size_t at = from; at < end; at += stride, to += stride + 1) {
        bytes_copy((char *)to, (const char *)run + at, stride);
        to[stride] = (uint8_t)stride;
    }
    return to;
}

/* ---- fresh leaves ---- */

size_t
type_list_leaf_limit(size_t used, size_t count)
{
    if (used < count * WIDE_FROM || used >= count * SINGLE_FROM)
        return TYPE_LIST_LEAF_ROOM;
    if (used < count * WIDEST_FROM)
        return SHM_BLOCK_MAX / 2 - HEAD;
    /* Elements of a few sizes leave much of the largest block unused, and fill a middle one. */
    const size_t mean = used / count, middle = shm_class_size_for(SHM_BLOCK_MAX / 2 + 1) - HEAD;
    return TYPE_LIST_LEAF_ROOM_MAX % mean > 2 * SPARE_BYTES && middle % mean < SPARE_BYTES
        ? middle
        : TYPE_LIST_LEAF_ROOM_MAX;
}

static size_t
allowed_spare(const struct shm_seq *s, const struct list_leaf_plan *plan)
{
    const size_t part = s->sh->count * (plan->used / plan->count) / SPARE_PART;
    return plan->growth != LIST_GROWS_INSIDE && part > SPARE_BYTES ? part : SPARE_BYTES;
}

/* The room of the smallest leaf that holds `used` bytes. */
static size_t
least_room(size_t used)
{
    const size_t bytes = HEAD + used;
    if (bytes < SMALL_BYTES)
        return (bytes + SMALL_STEP - 1) / SMALL_STEP * SMALL_STEP - HEAD;
    return shm_class_size_for(bytes) - HEAD;
}

size_t
type_list_leaf_unused(size_t used)
{
    return least_room(used) - used;
}

/* With room for further whole elements of the mean size, within the leaf's limit. */
static size_t
planned_room(const struct shm_seq *s, const struct list_leaf_plan *plan)
{
    const size_t limit = type_list_leaf_limit(plan->used, plan->count);
    if (plan->growth == LIST_GROWS_NOT || plan->used >= limit)
        return least_room(plan->used);
    const size_t mean = plan->used / plan->count, spare = allowed_spare(s, plan);
    const size_t more = spare < limit - plan->used ? spare : limit - plan->used;
    return least_room(plan->used + more / mean * mean);
}

bool
type_list_leaf_should_grow(
    const struct shm_seq *s, const struct list_leaf_sh *f, const struct list_leaf_plan *plan)
{
    return f->room - type_list_leaf_used(f) > SPARE_BYTES ||
        least_room(plan->used) - plan->used <= allowed_spare(s, plan);
}

bool
type_list_leaf_is_oversized(const struct shm_seq *s, const struct list_leaf_plan *plan, size_t room)
{
    const size_t gain = 2 * allowed_spare(s, plan);
    return room > plan->used + gain && room > planned_room(s, plan) + gain;
}

struct list_leaf_sh *
type_list_leaf_new(const struct shm_seq *s, struct list_leaf_plan plan)
{
    xassert(plan.count > 0 && plan.used >= plan.count && plan.used <= TYPE_LIST_LEAF_ROOM_MAX);
    const size_t bytes = HEAD + planned_room(s, &plan);
    struct list_leaf_sh *f = (void *)shm_seq_leaf_new(s, bytes, TYPE_LIST_LEAF);
    if (!f)
        return NULL;
    f->room = (uint16_t)(bytes - HEAD);
    f->from = plan.growth == LIST_GROWS_AT_HEAD ? (uint16_t)(f->room - plan.used) : 0;
    f->to = (uint16_t)(f->from + plan.used);
    f->stride = (uint16_t)plan.stride;
    f->head.count = (uint16_t)plan.count;
    f->head.refers = plan.refers;
    return f;
}

struct list_leaf_sh *
type_list_leaf_pack(
    const struct shm_seq *s, const uint8_t *run, size_t used, size_t count, bool refers)
{
    const size_t size = type_elements_size(run);
    bool uniform = !refers && used == count * size && may_be_uniform(size);
    for (size_t at = size; uniform && at < used; at += size)
        uniform = type_elements_size(run + at) == size;
    const struct list_leaf_plan plan = {.used = uniform ? used - count : used,
        .count = count,
        .stride = uniform ? size - 1 : 0,
        .refers = refers};
    struct list_leaf_sh *f = type_list_leaf_new(s, plan);
    if (!f)
        return NULL;
    char *to = (char *)type_list_leaf_run(f);
    if (!uniform)
        memcpy(to, run, used);
    for (size_t i = 0; uniform && i < count; i++)
        bytes_copy(to + i * plan.stride, (const char *)run + i * size, plan.stride);
    return f;
}

/* ---- blobs, which only plain leaves have, and checks ---- */

static bool
free_blobs(struct shm_tx *tx, unsigned shard, const struct shm_leaf_sh *leaf)
{
    const struct list_leaf_sh *f = (const void *)leaf;
    struct type_element_blob_sh b;
    for (const uint8_t *p = type_list_leaf_run(f), *end = f->bytes + f->to; p < end;
         p += type_elements_size(p))
        if (type_elements_blob(p, &b) && !shm_blob_free(tx, shard, &b.blob))
            return false;
    return true;
}

static void
each_blob(struct shm_leaf_sh *leaf, shm_leaf_blob_fn *fn, void *arg)
{
    struct list_leaf_sh *f = (void *)leaf;
    if (!leaf->refers)
        return;
    for (uint8_t *p = f->bytes + f->from; p < f->bytes + f->to; p += type_elements_size(p))
        if (p[0] == TYPE_ELEMENT_BLOB)
            fn(arg, p + 1);
}

static bool
is_sound_uniform(const struct list_leaf_sh *f)
{
    uint8_t element[STRIDE_MAX + 1] = {0};
    const size_t used = type_list_leaf_used(f), stride = f->stride;
    if (!may_be_uniform(stride + 1) || f->head.refers || used != f->head.count * stride ||
        used + f->head.count > TYPE_LIST_LEAF_PLAIN_MAX)
        return false;
    for (size_t at = 0; at < used; at += stride) {
        type_list_leaf_unpack(f, at, at + stride, element);
        if (element[0] == TYPE_ELEMENT_BLOB ||
            type_elements_check(element, stride + 1) != stride + 1)
            return false;
    }
    return true;
}

static const char *
check_leaf(const struct shm_region *r, const struct shm_leaf_sh *leaf, size_t room, shm_ref_fn *fn,
    void *arg)
{
    const struct list_leaf_sh *f = (const void *)leaf;
    struct type_element_blob_sh b;
    unsigned count = 0;
    (void)r;
    if (f->from > f->to || f->to > f->room || HEAD + f->room > room)
        return "a leaf of a list has invalid bounds";
    if (!fn)
        return NULL;
    if (f->stride)
        return is_sound_uniform(f) ? NULL : "a uniform leaf of a list is damaged";
    for (size_t at = f->from, n; at < f->to; at += n, count++) {
        if (!(n = type_elements_check(f->bytes + at, f->to - at)))
            return "an element of a list is damaged";
        if (!type_elements_blob(f->bytes + at, &b))
            continue;
        if (!f->head.refers || b.blob.len <= TYPE_ELEMENT_MAX || b.blob.len > SHM_BLOB_MAX)
            return "a long element of a list is damaged";
        fn(arg, SHM_REF_BLOB, b.blob.root, &b.blob);
    }
    return count == leaf->count ? NULL : "a leaf of a list has a wrong element count";
}

void
type_list_init(void)
{
    static const struct shm_leaf_ops ops = {
        .free = free_blobs, .check = check_leaf, .blobs = each_blob};
    shm_seq_set_leaf_ops(TYPE_LIST_LEAF, &ops);
}
