/* simd_scalar.c - the loops of simd.h in plain C, a word at a time. */
#include "lib/base/simd/simd_parts.h"

#include <string.h>

#define WORD sizeof(uint64_t)

SIMD_INLINE uint64_t
load_word(const uint8_t *bytes)
{
    uint64_t word;
    memcpy(&word, bytes, WORD);
    return word;
}

SIMD_INLINE uint64_t
count_words(const uint8_t *bytes, size_t n)
{
    uint64_t sum = 0;
    size_t i = 0;
    for (; i + WORD <= n; i += WORD)
        sum += (uint64_t)__builtin_popcountll(load_word(bytes + i));
    for (; i < n; i++)
        sum += (uint64_t)__builtin_popcount(bytes[i]);
    return sum;
}

#ifdef __x86_64__
/* Many virtual machines offer POPCNT without AVX2. */
__attribute__((target("popcnt"))) static uint64_t
popcnt_count_bits(const uint8_t *bytes, size_t n)
{
    return count_words(bytes, n);
}
#endif

static uint64_t
scalar_count_bits(const uint8_t *bytes, size_t n)
{
#ifdef __x86_64__
    if (__builtin_cpu_supports("popcnt"))
        return popcnt_count_bits(bytes, n);
#endif
    return count_words(bytes, n);
}

static size_t
scalar_skip(const uint8_t *bytes, size_t n, uint8_t value)
{
    size_t i = 0;
    while (i + WORD <= n && load_word(bytes + i) == value * 0x0101010101010101ull)
        i += WORD;
    while (i < n && bytes[i] == value)
        i++;
    return i;
}

typedef uint64_t any_word __attribute__((aligned(1), may_alias));

SIMD_INLINE void
combine_with(
    enum simd_op op, uint8_t *to, const uint8_t *const *from, size_t count, size_t at, size_t n)
{
    for (; at + WORD <= n; at += WORD)
        SIMD_COMBINE_STEP(any_word, op, to, from, count, at);
    for (; at < n; at++)
        SIMD_COMBINE_STEP(uint8_t, op, to, from, count, at);
}

void
simd_scalar_combine_rest(
    enum simd_op op, uint8_t *to, const uint8_t *const *from, size_t count, size_t at, size_t n)
{
    SIMD_WITH_CONSTANT_OP(combine_with, op, to, from, count, at, n);
}

static void
scalar_combine(enum simd_op op, uint8_t *to, const uint8_t *const *from, size_t count, size_t n)
{
    simd_scalar_combine_rest(op, to, from, count, 0, n);
}

static void
scalar_unpack_max(uint8_t *numbers, const uint8_t *packed, size_t groups)
{
    for (; groups > 0; groups--, packed += SIMD_GROUP_BYTES) {
        uint32_t four = packed[0] | (uint32_t)packed[1] << 8 | (uint32_t)packed[2] << 16;
        for (unsigned k = 0; k < SIMD_GROUP_NUMBERS; k++, four /= SIMD_VALUES, numbers++)
            *numbers = four % SIMD_VALUES > *numbers ? four % SIMD_VALUES : *numbers;
    }
}

static void
scalar_pack(uint8_t *packed, const uint8_t *numbers, size_t groups)
{
    for (; groups > 0; groups--, packed += SIMD_GROUP_BYTES, numbers += SIMD_GROUP_NUMBERS) {
        packed[0] = (uint8_t)(numbers[0] | numbers[1] << 6);
        packed[1] = (uint8_t)(numbers[1] >> 2 | numbers[2] << 4);
        packed[2] = (uint8_t)(numbers[2] >> 4 | numbers[3] << 2);
    }
}

static void
scalar_histogram(unsigned counts[SIMD_VALUES], const uint8_t *numbers, size_t n)
{
    for (size_t i = 0; i < n; i++)
        counts[numbers[i] % SIMD_VALUES]++;
}

const struct simd simd_scalar = {.count_bits = scalar_count_bits,
    .skip = scalar_skip,
    .combine = scalar_combine,
    .unpack_max = scalar_unpack_max,
    .pack = scalar_pack,
    .histogram = scalar_histogram};
