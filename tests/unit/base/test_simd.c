/* test_simd.c - the vector loops give what the scalar ones give, at every length and alignment.
 *
 * A loop that writes is compared over the whole buffer, so a byte too many shows. For reads beyond
 * the end, one of the alignments puts the input before a page that nobody may touch.
 */
#include <criterion/criterion.h>
#include <string.h>
#include <sys/mman.h>

#include "lib/base/crc.h"
#include "lib/base/rand.h"
#include "lib/base/simd/simd.h"
#include "lib/base/test_record.h"

#define LONGEST 800u   /* three blocks of the widest loop, and a rest */
#define ALIGNMENTS 32u /* the widest vector */
#define ROOM 65536u    /* whole pages on every machine */
#define SPAN (LONGEST + 2 * ALIGNMENTS)

static struct rand draws;
static uint8_t *first_end, *second_end; /* of two inputs */

static uint8_t *
guarded_end(void)
{
    uint8_t *pages = mmap(
        NULL, 2 * (size_t)ROOM, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    cr_assert(pages != MAP_FAILED && mprotect(pages + ROOM, ROOM, PROT_NONE) == 0);
    return pages + ROOM;
}

static void
set_up(void)
{
    draws = (struct rand){{test_record_seed() + 1, 0x9e3779b97f4a7c15}};
    first_end = guarded_end();
    second_end = guarded_end();
}

TestSuite(simd, .init = set_up);

/* Numbers from `least` on, of `values` different ones. */
static void
draw(uint8_t *to, size_t n, unsigned least, unsigned values)
{
    for (size_t i = 0; i < n; i++)
        to[i] = (uint8_t)(least + rand_below(&draws, values));
}

/* Calls `check` for every length and alignment, with new inputs for each length. */
static void
each_shape(size_t longest, unsigned values, bool (*check)(size_t n, size_t shift))
{
    for (size_t n = 0; n <= longest; n++) {
        unsigned spread = n % 3 ? values : 1 + (unsigned)rand_below(&draws, 4);
        draw(first_end - SPAN, SPAN, n % 2 ? values - spread : 0, spread);
        draw(second_end - SPAN, SPAN, 0, 256);
        for (size_t shift = 0; shift < ALIGNMENTS; shift++)
            if (!check(n, shift))
                cr_assert_fail("length %zu, %zu bytes before the end", n, shift);
    }
}

static bool
counts_bits(size_t n, size_t shift)
{
    const uint8_t *bytes = first_end - shift - n;
    uint64_t bits = 0;
    for (size_t i = 0; i < n; i++)
        bits += (uint64_t)__builtin_popcount(bytes[i]);
    return simd_scalar.count_bits(bytes, n) == bits && simd_best()->count_bits(bytes, n) == bits;
}

Test(simd, count_bits)
{
    each_shape(LONGEST, 256, counts_bits);
    memset(first_end - ROOM, 0xff, ROOM);
    cr_assert_eq(simd_best()->count_bits(first_end - ROOM, ROOM), 8ull * ROOM);
}

static bool
skips(size_t n, size_t shift)
{
    uint8_t *bytes = first_end - shift - n, value = shift % 2 ? 0xff : 0;
    memset(bytes, value, n);
    bool right = simd_scalar.skip(bytes, n, value) == n && simd_best()->skip(bytes, n, value) == n;
    for (size_t at = n; at > 0;) { /* ever earlier differences */
        at = rand_below(&draws, at);
        bytes[at] ^= 1u << rand_below(&draws, 8);
        right &= simd_scalar.skip(bytes, n, value) == at &&
            simd_best()->skip(bytes, n, value) == at;
    }
    return right;
}

Test(simd, skip)
{
    each_shape(LONGEST / 2, 256, skips);
}

/* Byte i of the result, from how many sources have each bit. */
static uint8_t
combined(enum simd_op op, const uint8_t *const *from, size_t count, size_t i)
{
    uint8_t had_by[5] = {0xff}; /* exactly so many sources */
    for (size_t source = 0; source < count; source++)
        for (size_t k = source + 2; k-- > 0;)
            had_by[k] = (had_by[k] & ~from[source][i]) | (k ? had_by[k - 1] & from[source][i] : 0);
    const uint8_t results[] = {[SIMD_AND] = had_by[count],
        [SIMD_OR] = ~had_by[0],
        [SIMD_XOR] = had_by[1] | had_by[3],
        [SIMD_AND_NOT] = had_by[1] & from[0][i],
        [SIMD_NOT] = had_by[0],
        [SIMD_ONE] = had_by[1],
        [SIMD_SEVERAL] = ~(had_by[0] | had_by[1])};
    return results[op];
}

static bool
combines_with(const struct simd *simd, enum simd_op op, size_t n, size_t shift)
{
    const uint8_t *from[] = {first_end - shift - n, second_end - shift * 7 % ALIGNMENTS - n,
        second_end - SPAN + shift, first_end - SPAN};
    const size_t count = 1 + (shift + n) % 4;
    uint8_t expected[SPAN] = {0}, got[SPAN] = {0}, *to = got + shift * 3 % ALIGNMENTS;
    for (size_t i = 0; i < n; i++)
        expected[to - got + i] = combined(op, from, count, i);
    if (shift % 5 < count)
        from[shift % 5] = memcpy(to, from[shift % 5], n);
    simd->combine(op, to, from, count, n);
    return memcmp(got, expected, SPAN) == 0;
}

static bool
combines(size_t n, size_t shift)
{
    bool right = true;
    for (enum simd_op op = SIMD_AND; op <= SIMD_SEVERAL; op++)
        right &= combines_with(&simd_scalar, op, n, shift) &&
            combines_with(simd_best(), op, n, shift);
    return right;
}

Test(simd, combine)
{
    each_shape(LONGEST / 4, 256, combines);
}

static bool
unpacks(size_t groups, size_t shift)
{
    const uint8_t *packed = second_end - shift - groups * SIMD_GROUP_BYTES;
    uint8_t expected[SPAN], got[SPAN];
    memcpy(expected, first_end - SPAN, SPAN);
    memcpy(got, expected, SPAN);
    simd_scalar.unpack_max(expected + shift, packed, groups);
    simd_best()->unpack_max(got + shift, packed, groups);
    return memcmp(got, expected, SPAN) == 0;
}

Test(simd, unpack_max)
{
    each_shape(LONGEST / SIMD_GROUP_NUMBERS, SIMD_VALUES, unpacks);
}

static bool
packs(size_t groups, size_t shift)
{
    const uint8_t *numbers = first_end - shift - groups * SIMD_GROUP_NUMBERS;
    uint8_t expected[SPAN], got[SPAN], again[SPAN] = {0};
    memcpy(expected, second_end - SPAN, SPAN);
    memcpy(got, expected, SPAN);
    simd_scalar.pack(expected + shift, numbers, groups);
    simd_best()->pack(got + shift, numbers, groups);
    simd_scalar.unpack_max(again, got + shift, groups);
    return memcmp(got, expected, SPAN) == 0 &&
        memcmp(again, numbers, groups * SIMD_GROUP_NUMBERS) == 0;
}

Test(simd, pack)
{
    each_shape(LONGEST / SIMD_GROUP_NUMBERS, SIMD_VALUES, packs);
}

static bool
counts_values(size_t n, size_t shift)
{
    unsigned expected[SIMD_VALUES] = {1, 2, 3}, got[SIMD_VALUES] = {1, 2, 3};
    simd_scalar.histogram(expected, first_end - shift - n, n);
    simd_best()->histogram(got, first_end - shift - n, n);
    return memcmp(got, expected, sizeof got) == 0;
}

Test(simd, histogram)
{
    each_shape(LONGEST, SIMD_VALUES, counts_values);
}

static bool
sums(size_t n, size_t shift)
{
    const uint64_t before = rand_next(&draws);
    return crc64(before, second_end - shift - n, n) ==
        crc64_tables(before, second_end - shift - n, n);
}

Test(simd, crc64)
{
    each_shape(LONGEST, 256, sums);
}
