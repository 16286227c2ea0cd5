/* type_set_build.c - builds a whole set (runtime/value/type_build.h).
 *
 * The members wait in t->gathered, each a byte with its length and then its bytes. At the end they
 * are sorted, which also finds those that came twice, and become the integers of an entry or the
 * leaves of a sequence. A set of another encoding, or one with too many members to wait, gets them
 * one by one in the order in which they came.
 *
 * Process: workers, loaders. Locks: the shard's. Crash: class T. Fails: tx->want.
 */
#include <sys/param.h>

#include "lib/base/decimal.h"
#include "runtime/value/type_build.h"
#include "runtime/value/type_run.h"
#include "types/set/type_set_leaf.h"
#include "types/set/type_set_seq.h"

#define GATHERED_BYTES_MAX (4u << 20)
#define INTEGERS_MAX (TYPE_SET_INTS_MAX / sizeof(int16_t)) /* more fit no entry */
#define SIGN (1ull << 63)
/* A leaf gets at least so many members, and up to so many more by chance. Leaves of one size would
 * all grow in step later (see choose_pivot in type_set_seq.c). */
#define LEAF_LEAST 40u
#define LEAF_SPREAD 16u
#define REST_EVERY 1024u /* members */

/* Uses of struct type_take's state; the first is the row's (type_set.c). */
enum { GATHERED = 1, ONE_BY_ONE };

_Static_assert(TYPE_SET_SHORT_MAX <= UINT8_MAX, "a length fits a byte");

static struct set_member
member_at(const struct type_take *t, size_t at)
{
    return (struct set_member){
        .bytes = t->gathered.data + at + 1, .len = (uint8_t)t->gathered.data[at]};
}

static bool
add_one_by_one(struct type_take *t)
{
    const bool is_small = t->count > 0 && t->count <= TYPE_SET_RUN_MAX;
    struct set_member m;
    t->state[ONE_BY_ONE] = true;
    for (size_t at = 0; is_small && at < t->gathered.len; at += 1 + m.len) {
        m = member_at(t, at);
        if (at > 0)
            type_run_expect(&t->at, m.bytes, m.len);
    }
    for (size_t at = 0; at < t->gathered.len; at += 1 + m.len) {
        m = member_at(t, at);
        if (type_set_add(&t->at, m.bytes, m.len) < 0)
            return false;
        t->at.expect = 0;
    }
    buf_destroy(&t->gathered);
    return true;
}

bool
type_set_build_add(struct type_take *t, const char *bytes, size_t n)
{
    struct buf *all = &t->gathered;
    if (!t->state[ONE_BY_ONE] &&
        (n > TYPE_SET_SHORT_MAX || t->count > TYPE_BUILD_MAX ||
            t->state[GATHERED] == TYPE_BUILD_MAX || all->len + n >= GATHERED_BYTES_MAX) &&
        !add_one_by_one(t))
        return false;
    if (t->state[ONE_BY_ONE])
        return type_set_add(&t->at, bytes, n) >= 0;
    if (!type_build_reserve(t, all, 1 + n))
        return false;
    all->data[all->len] = (char)n;
    bytes_copy(all->data + all->len + 1, bytes, n);
    all->len += 1 + n;
    t->state[GATHERED]++;
    return true;
}

/* ---- sorting ---- */

static bool
begins_with_integer(const struct type_take *t)
{
    const struct set_member first = member_at(t, 0);
    int64_t number;
    return decimal_read(first.bytes, first.len, &number);
}

/* Makes an item for each member, with its number as the key. False: one is no integer. */
static bool
key_by_number(struct type_take *t)
{
    struct type_build_item *item = type_build_items(t);
    struct set_member m;
    int64_t number;
    for (size_t at = 0; at < t->gathered.len; at += 1 + m.len) {
        m = member_at(t, at);
        if (!decimal_read(m.bytes, m.len, &number))
            return false;
        *item++ = (struct type_build_item){(uint64_t)number ^ SIGN, at};
    }
    return true;
}

/* Leaves one sorted item for each number at the array's front, and returns how many. 0: there are
 * more than `most`. It inserts, because a union of similar sets repeats few numbers often. */
static size_t
sort_few_numbers(struct type_take *t, size_t most)
{
    struct type_build_item *items = type_build_items(t);
    size_t n = 0;
    for (size_t i = 0; i < type_build_item_count(t); i++) {
        const struct type_build_item item = items[i];
        size_t at = n > 0 && items[n - 1].key < item.key ? n : 0;
        for (size_t end = n; at < end;) {
            const size_t middle = (at + end) / 2;
            if (items[middle].key < item.key)
                at = middle + 1;
            else
                end = middle;
        }
        if (at < n && items[at].key == item.key)
            continue;
        if (n == most)
            return 0;
        memmove(items + at + 1, items + at, (n++ - at) * sizeof *items);
        items[at] = item;
    }
    return n;
}

static void
key_by_hash(struct type_take *t)
{
    struct type_build_item *items = type_build_items(t);
    for (size_t i = 0, at = 0; at < t->gathered.len; i++) {
        const struct set_member m = member_at(t, at);
        items[i].key = shm_table_field_position(t->at.region, m.bytes, m.len);
        items[i].ref = at;
        at += 1 + m.len;
        if (i % REST_EVERY == 0)
            shm_region_rest(t->at.region);
    }
}

/* Leaves one sorted item for each member at the array's front, and returns how many. 0: the keys of
 * two different members are equal but for their last TYPE_SET_KEY_SHIFT bits. */
static size_t
drop_repeated(struct type_take *t)
{
    struct type_build_item *items = type_build_items(t);
    size_t n = 1;
    for (size_t i = 1; i < type_build_item_count(t); i++) {
        if (items[i].key >> TYPE_SET_KEY_SHIFT != items[n - 1].key >> TYPE_SET_KEY_SHIFT) {
            items[n++] = items[i];
            continue;
        }
        const struct set_member a = member_at(t, items[i].ref), b = member_at(t, items[n - 1].ref);
        if (a.len != b.len || !bytes_equal(a.bytes, b.bytes, a.len))
            return 0;
    }
    return n;
}

/* ---- writing ---- */

static int64_t
number_of(const struct type_build_item *item)
{
    return (int64_t)(item->key ^ SIGN);
}

/* Bytes for each of n sorted integers. */
static unsigned
width_of(const struct type_build_item *items, size_t n)
{
    const unsigned low = type_set_int_width(number_of(&items[0]));
    const unsigned high = type_set_int_width(number_of(&items[n - 1]));
    return low > high ? low : high;
}

static bool
write_integers(struct type_at *v, const struct type_build_item *items, size_t n)
{
    const unsigned width = width_of(items, n);
    if (!v->grow(v, TYPE_SET_INTS, 1 + n * width))
        return false;
    char *to = shm_entry_value(v->entry); /* a fresh block: no notes */
    *to++ = (char)width;
    for (size_t i = 0; i < n; i++) {
        const int64_t number = number_of(&items[i]);
        memcpy(to + i * width, &number, width);
    }
    return true;
}

static bool
write_leaves(struct type_take *t, size_t n)
{
    const struct type_build_item *items = type_build_items(t);
    struct set_member some[TYPE_SET_LEAF_SLOTS];
    if (!type_set_seq_begin(&t->at))
        return false;
    for (size_t done = 0, taken; done < n; done += taken) {
        const size_t left = n - done;
        const size_t most = left < TYPE_SET_LEAF_SLOTS ? left : TYPE_SET_LEAF_SLOTS;
        size_t least = LEAF_LEAST + items[done].key % LEAF_SPREAD;
        if (left < 2 * least) /* the last leaf is not to be almost empty */
            least = left == most ? left : left / 2;
        for (size_t i = 0; i < most; i++) {
            some[i] = member_at(t, items[done + i].ref);
            some[i].hash = items[done + i].key;
        }
        if ((taken = type_set_seq_append(&t->at, some, least, most)) == 0)
            return false;
    }
    return true;
}

bool
type_set_build_finish(struct type_take *t)
{
    const size_t gathered = t->state[GATHERED], bytes = gathered * sizeof(struct type_build_item);
    const uint64_t intset_max = (uint64_t)t->at.limits.entries;
    if (t->state[ONE_BY_ONE] || gathered == 0)
        return true;
    if (gathered <= TYPE_SET_RUN_MAX && !begins_with_integer(t))
        return add_one_by_one(t);
    if (!type_build_reserve(t, &t->table[0], bytes))
        return false;
    t->table[0].len = bytes;
    const bool are_integers = intset_max > 0 && key_by_number(t);
    if (are_integers) {
        const size_t n = sort_few_numbers(t, MIN(intset_max, INTEGERS_MAX));
        if (n > 0 && n * width_of(type_build_items(t), n) <= TYPE_SET_INTS_MAX)
            return write_integers(&t->at, type_build_items(t), n);
    }
    if (gathered > TYPE_SET_RUN_MAX) {
        key_by_hash(t);
        if (!type_build_sort(t, NULL))
            return false;
        const size_t n = drop_repeated(t);
        if (n > TYPE_SET_RUN_MAX && (!are_integers || n > intset_max))
            return write_leaves(t, n);
    }
    return add_one_by_one(t);
}
