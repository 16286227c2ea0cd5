/* rdb_bitmap.c - see rdb_bitmap.h.
 *
 * Debian 12's libroaring has no 64-bit form, and does not validate containers, which clients can
 * send with RESTORE. So this file reads the format itself.
 */
#include "lib/format/rdb_bitmap.h"

enum { COOKIE_PLAIN = 12346, COOKIE_RUNS = 12347 };
#define CONTAINER_BITS 65536u
#define ARRAY_MAX 4096u /* a container with more members is a bitset, unless it has runs */
#define OFFSETS_FROM 4u /* with runs, fewer containers than this have no table of offsets */

static const char too_long[] = "a bitmap must not be longer than 512 MiB";
static const char damaged[] = "a roaring bitmap is damaged";

struct bitmap {
    struct rdb_read r; /* over the buckets */
    uint8_t *bytes;    /* NULL: the bitmap is only checked */
    uint64_t len;      /* of the string */
    uint64_t next;     /* offsets ascend: the least that may come */
};

static uint64_t
load_little_endian(const uint8_t *p, size_t n)
{
    uint64_t number = 0;
    memcpy(&number, p, n);
    return number;
}

/* NULL: the buckets end before. */
static const uint8_t *
next_bytes(struct bitmap *b, uint64_t n)
{
    const uint8_t *p = NULL;
    return rdb_read_bytes(&b->r, n, &p) ? p : NULL;
}

static bool
read_number(struct bitmap *b, size_t n, uint64_t *number)
{
    const uint8_t *p = next_bytes(b, n);
    if (!p)
        return false;
    *number = load_little_endian(p, n);
    return true;
}

/* Sets the bits from first to last. A string has its first bit in the highest place of a byte. */
static bool
set_bits(struct bitmap *b, uint64_t first, uint64_t last)
{
    if (first < b->next || last / 8 >= b->len || last == UINT64_MAX)
        return false;
    b->next = last + 1;
    if (!b->bytes)
        return true;
    const uint8_t head = 0xFF >> first % 8, tail = (uint8_t)(0xFF << (7 - last % 8));
    if (first / 8 == last / 8) {
        b->bytes[first / 8] |= head & tail;
        return true;
    }
    b->bytes[first / 8] |= head;
    memset(b->bytes + first / 8 + 1, 0xFF, last / 8 - first / 8 - 1);
    b->bytes[last / 8] |= tail;
    return true;
}

/* ---- containers: each has `members` offsets from `base` on ---- */

static bool
read_array(struct bitmap *b, uint64_t base, uint64_t members)
{
    uint64_t low;
    for (; members > 0; members--)
        if (!read_number(b, 2, &low) || !set_bits(b, base + low, base + low))
            return false;
    return true;
}

static bool
read_bitset(struct bitmap *b, uint64_t base, uint64_t members)
{
    uint64_t word, found = 0;
    for (uint64_t at = base; at - base < CONTAINER_BITS; at += 64) {
        if (!read_number(b, sizeof word, &word))
            return false;
        for (; word; word &= word - 1, found++) {
            const uint64_t bit = at + (unsigned)__builtin_ctzll(word);
            if (!set_bits(b, bit, bit))
                return false;
        }
    }
    return found == members;
}

static bool
read_runs(struct bitmap *b, uint64_t base, uint64_t members)
{
    uint64_t runs, first, more, found = 0;
    if (!read_number(b, 2, &runs))
        return false;
    for (; runs > 0; runs--, found += 1 + more)
        if (!read_number(b, 2, &first) || !read_number(b, 2, &more) ||
            first + more >= CONTAINER_BITS || !set_bits(b, base + first, base + first + more))
            return false;
    return found == members;
}

/* ---- buckets ---- */

static bool
read_bucket(struct bitmap *b)
{
    const uint8_t *has_runs = NULL;
    uint64_t high, cookie, count;
    if (!read_number(b, 4, &high) || !read_number(b, 4, &cookie))
        return false;
    if ((cookie & 0xFFFF) == COOKIE_RUNS) {
        count = (cookie >> 16) + 1;
        has_runs = next_bytes(b, (count + 7) / 8);
        if (!has_runs)
            return false;
    } else if (cookie != COOKIE_PLAIN || !read_number(b, 4, &count)) {
        return false;
    }
    const uint8_t *heads = next_bytes(b, 4 * count);
    if (!heads || !next_bytes(b, has_runs && count < OFFSETS_FROM ? 0 : 4 * count))
        return false;
    bool ok = true;
    for (uint64_t i = 0; ok && i < count; i++) {
        const uint64_t base = high << 32 | load_little_endian(heads + 4 * i, 2) << 16;
        const uint64_t members = load_little_endian(heads + 4 * i + 2, 2) + 1;
        if (has_runs && has_runs[i / 8] >> i % 8 & 1)
            ok = read_runs(b, base, members);
        else
            ok = (members > ARRAY_MAX ? read_bitset : read_array)(b, base, members);
    }
    return ok;
}

static bool
read_buckets(struct bitmap *b)
{
    uint64_t count = 0;
    bool ok = read_number(b, sizeof count, &count);
    for (; ok && count > 0; count--) /* each takes some bytes, so the loop ends with the data */
        ok = read_bucket(b);
    return ok && rdb_read_left(&b->r) == 0;
}

/* ---- the value ---- */

const char *
rdb_bitmap_exceeds(struct rdb_read value)
{
    uint64_t len = 0;
    return rdb_read_length(&value, &len) && len > RDB_STRING_MAX ? too_long : NULL;
}

/* Fresh pages take no memory until a bit is set in them, so a sparse bitmap stays small. */
static bool
make_zeros(struct rdb_read *r, struct rdb_scratch *bits, uint64_t len)
{
    if (len > RDB_STRING_MAX)
        return rdb_read_fail(r, too_long);
    return rdb_scratch_zeros(r, bits, len + 1);
}

bool
rdb_bitmap_read(struct rdb_read *r, struct rdb_string *s, struct rdb_scratch *bits)
{
    struct rdb_scratch scratch = {0};
    struct rdb_string buckets;
    struct bitmap b = {0};
    const size_t at = r->at;
    bool ok = rdb_read_length(r, &b.len) && (!s || make_zeros(r, bits, b.len)) &&
        rdb_read_string(r, &buckets, &scratch);
    if (ok) {
        b.r = rdb_read_of(rdb_string_bytes(&buckets), 0, buckets.len);
        b.bytes = s ? (uint8_t *)bits->bytes : NULL;
        ok = read_buckets(&b) || rdb_read_fail_at(r, at, damaged);
    }
    if (ok && s)
        rdb_string_set(s, bits->bytes, b.len);
    rdb_scratch_free(&scratch);
    return ok;
}
