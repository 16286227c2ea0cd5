/* json_compare.c - compares JSON values (see json_compare.h).
 *
 * Recursion follows the nesting of the values, which JSON_DEPTH_MAX bounds.
 */
#include "lib/json/json_compare.h"

#include <stdlib.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "lib/base/xassert.h"
#include "lib/json/json_legacy.h"

#define STEPS_PER_VALUE 4u
#define STEPS_PER_HASHED_NAME 16u
#define BYTES_PER_STEP 32u
#define MEMBERS_FEW 16u /* a search among so many needs no table */

#define ORDER(x, y) (((x) > (y)) - ((x) < (y)))

/* ---- numbers and strings --------------------------------------------------------------------- */

static int
order_numbers(const struct json_token *x, const struct json_token *y, struct json_work *work)
{
    if (x->kind == JSON_DOUBLE || y->kind == JSON_DOUBLE)
        return ORDER(json_token_real(x), json_token_real(y));
    if ((x->kind == JSON_UNSIGNED || y->kind == JSON_UNSIGNED) && x->big != y->big &&
        json_token_real(x) == json_token_real(y) && json_legacy_applies(work))
        return 0;
    if (x->kind != y->kind)
        return x->kind == JSON_UNSIGNED ? 1 : -1;
    return x->kind == JSON_UNSIGNED ? ORDER(x->big, y->big) : ORDER(x->integer, y->integer);
}

/* Two strings or two keys. Compares part by part, and copies nothing. */
static bool
order_texts(const struct json_at *a, const struct json_at *b, int *order, struct json_work *work)
{
    struct json_parts x, y;
    json_parts_begin(&x, a);
    json_parts_begin(&y, b);
    while (json_parts_fill(&x) && json_parts_fill(&y)) {
        uint32_t n = x.n < y.n ? x.n : y.n;
        if (!json_at_count(a, work, 1 + n / BYTES_PER_STEP))
            return false;
        *order = memcmp(x.bytes, y.bytes, n);
        if (*order != 0)
            return true;
        json_parts_take(&x, n);
        json_parts_take(&y, n);
    }
    *order = ORDER(x.left, y.left);
    return true;
}

static bool
equal_texts(const struct json_at *a, const struct json_at *b, struct json_work *work)
{
    int order;
    return order_texts(a, b, &order, work) && order == 0;
}

static bool
is_boolean(const struct json_token *t)
{
    return t->kind == JSON_FALSE || t->kind == JSON_TRUE;
}

bool
json_compare_order(
    const struct json_at *a, const struct json_at *b, int *order, struct json_work *work)
{
    struct json_token x, y;
    json_token_read(json_at_token(a), &x);
    json_token_read(json_at_token(b), &y);
    if (!json_at_count(a, work, STEPS_PER_VALUE))
        return false;
    if (json_token_is_number(&x) && json_token_is_number(&y))
        *order = order_numbers(&x, &y, work);
    else if (is_boolean(&x) && is_boolean(&y))
        *order = ORDER(x.kind, y.kind);
    else
        return x.kind == JSON_STRING && y.kind == JSON_STRING && order_texts(a, b, order, work);
    return true;
}

/* ---- objects --------------------------------------------------------------------------------- */

/* A hash table of the keys from `first` on, with open addressing. */
struct names {
    struct json_at first;
    struct name {
        uint32_t hash;
        uint32_t index, byte; /* of the key; index 0: the slot is free */
    } * slot;
    size_t mask;
    struct buf whole; /* a name that lies in parts */
};

static bool
hash_name(struct names *t, const struct json_at *key, uint32_t *hash, struct json_work *work)
{
    size_t n;
    const char *name = json_at_string(key, &t->whole, &n);
    if (!name)
        return json_work_stop(work, JSON_STOP_MEMORY);
    *hash = (uint32_t)XXH3_64bits_withSeed(name, n, (uintptr_t)t); /* clients cannot know it */
    return json_at_count(key, work, STEPS_PER_HASHED_NAME + n / BYTES_PER_STEP);
}

static bool
list_names(struct names *t, uint32_t members, struct json_work *work)
{
    struct json_at key = t->first;
    for (t->mask = 1; t->mask < 2 * (size_t)members;)
        t->mask = 2 * t->mask + 1;
    t->slot = calloc(t->mask + 1, sizeof *t->slot);
    if (!t->slot)
        return json_work_stop(work, JSON_STOP_MEMORY);
    for (uint32_t hash = 0; members > 0; members--) {
        if (!hash_name(t, &key, &hash, work))
            return false;
        size_t i = hash & t->mask;
        while (t->slot[i].index)
            i = (i + 1) & t->mask;
        t->slot[i] = (struct name){hash, key.index, key.byte};
        json_at_pass(&key);
        json_at_pass(&key);
    }
    return true;
}

/* Moves *found to the key of the same name, among the `members` from t->first on. */
static bool
find_name(struct names *t, uint32_t members, const struct json_at *key, struct json_at *found,
    struct json_work *work)
{
    uint32_t hash = 0;
    *found = t->first;
    for (uint32_t i = 0; members <= MEMBERS_FEW && i < members; i++) {
        if (equal_texts(found, key, work))
            return true;
        json_at_pass(found);
        json_at_pass(found);
    }
    if (members <= MEMBERS_FEW || (!t->slot && !list_names(t, members, work)) ||
        !hash_name(t, key, &hash, work))
        return false;
    for (size_t i = hash & t->mask; t->slot[i].index; i = (i + 1) & t->mask) {
        if (t->slot[i].hash != hash)
            continue;
        json_at_jump(found, t->slot[i].index, t->slot[i].byte, found->depth);
        if (equal_texts(found, key, work))
            return true;
    }
    return false;
}

/* From these keys on, two objects have the same number of members, but not in the same order. */
static bool
equal_unordered(struct json_at key, const struct json_at *others, uint32_t members, bool strict,
    struct json_work *work)
{
    struct names names = {.first = *others};
    struct json_at other;
    uint32_t i = 0;
    for (; i < members && find_name(&names, members, &key, &other, work); i++) {
        json_at_pass(&key);
        json_at_pass(&other);
        if (!json_compare_equal(&key, &other, strict, work))
            break;
        json_at_pass(&key);
    }
    free(names.slot);
    buf_destroy(&names.whole);
    return i == members;
}

/* ---- any values ------------------------------------------------------------------------------ */

/* Two containers of the same kind and count. Most equal objects have the same order. */
static bool
equal_members(struct json_at a, struct json_at b, const struct json_token *head, bool strict,
    struct json_work *work)
{
    json_at_step(&a);
    json_at_step(&b);
    for (uint32_t left = head->count; left > 0; left--) {
        if (head->kind == JSON_OBJECT) {
            if (!equal_texts(&a, &b, work))
                return !work->stop && equal_unordered(a, &b, left, strict, work);
            json_at_pass(&a);
            json_at_pass(&b);
        }
        if (!json_compare_equal(&a, &b, strict, work))
            return false;
        json_at_pass(&a);
        json_at_pass(&b);
    }
    return true;
}

bool
json_compare_equal(
    const struct json_at *a, const struct json_at *b, bool strict, struct json_work *work)
{
    struct json_token x, y;
    json_token_read(json_at_token(a), &x);
    json_token_read(json_at_token(b), &y);
    xassert(x.kind <= JSON_OBJECT && y.kind <= JSON_OBJECT);
    if (!json_at_count(a, work, STEPS_PER_VALUE) || !json_at_count(b, work, 0))
        return false;
    if (x.kind == JSON_UNSIGNED && y.kind == JSON_UNSIGNED)
        return x.big == y.big;
    if (json_token_is_number(&x) && json_token_is_number(&y))
        return !(strict && x.kind != y.kind) && order_numbers(&x, &y, work) == 0;
    if (x.kind != y.kind || x.count != y.count)
        return false;
    if (x.kind == JSON_STRING)
        return x.bytes && y.bytes ? json_work_add(work, x.count / BYTES_PER_STEP) &&
                memcmp(x.bytes, y.bytes, x.count) == 0
                                  : equal_texts(a, b, work);
    return x.count == 0 || equal_members(*a, *b, &x, strict, work);
}
