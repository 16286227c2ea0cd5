/* simd_avx2.c - the loops of simd.h for amd64, 32 bytes a step.
 *
 * A function clears the upper halves of the registers before it calls the scalar loop: the compiler
 * does that only from -O2 on, and code without AVX runs slowly until somebody has.
 */
#include "lib/base/simd/simd_parts.h"

#ifdef __x86_64__

#include <immintrin.h>

#define AVX2 __attribute__((target("avx2")))
#define VECTOR sizeof(__m256i)
#define GROUPS (VECTOR / SIMD_GROUP_NUMBERS) /* whose numbers fill a vector */
#define BLOCK (8 * VECTOR)                   /* so few that no byte of a vector of sums overflows */

AVX2 SIMD_INLINE __m256i
load(const uint8_t *bytes)
{
    return _mm256_loadu_si256((const void *)bytes);
}

AVX2 SIMD_INLINE void
store(uint8_t *bytes, __m256i v)
{
    _mm256_storeu_si256((void *)bytes, v);
}

/* Four sums of eight bytes each. */
AVX2 SIMD_INLINE __m256i
widen(__m256i bytes)
{
    return _mm256_sad_epu8(bytes, _mm256_setzero_si256());
}

AVX2 SIMD_INLINE uint64_t
total(__m256i words)
{
    __m128i two = _mm_add_epi64(_mm256_castsi256_si128(words), _mm256_extracti128_si256(words, 1));
    return (uint64_t)(_mm_cvtsi128_si64(two) + _mm_extract_epi64(two, 1));
}

/* Each half of a byte looks up how many bits it has. */
AVX2 static uint64_t
avx2_count_bits(const uint8_t *bytes, size_t n)
{
    const __m256i bits = _mm256_broadcastsi128_si256(
        _mm_setr_epi8(0, 1, 1, 2, 1, 2, 2, 3, 1, 2, 2, 3, 2, 3, 3, 4));
    const __m256i half = _mm256_set1_epi8(0x0f);
    __m256i sums = _mm256_setzero_si256();
    for (; n >= BLOCK; n -= BLOCK, bytes += BLOCK) {
        __m256i block = _mm256_setzero_si256();
#pragma GCC unroll 8
        for (size_t i = 0; i < BLOCK; i += VECTOR) {
            __m256i v = load(bytes + i);
            __m256i low = _mm256_shuffle_epi8(bits, v & half);
            __m256i high = _mm256_shuffle_epi8(bits, _mm256_srli_epi16(v, 4) & half);
            block = _mm256_add_epi8(block, _mm256_add_epi8(low, high));
        }
        sums = _mm256_add_epi64(sums, widen(block));
    }
    uint64_t sum = total(sums);
    _mm256_zeroupper();
    return sum + simd_scalar.count_bits(bytes, n);
}

AVX2 static size_t
avx2_skip(const uint8_t *bytes, size_t n, uint8_t value)
{
    const __m256i all = _mm256_set1_epi8((char)value);
    size_t i = 0;
    for (; i + 2 * VECTOR <= n; i += 2 * VECTOR) {
        __m256i differ = (load(bytes + i) ^ all) | (load(bytes + i + VECTOR) ^ all);
        if (!_mm256_testz_si256(differ, differ))
            break;
    }
    _mm256_zeroupper();
    return i + simd_scalar.skip(bytes + i, n - i, value);
}

typedef uint64_t any_vector __attribute__((vector_size(VECTOR), aligned(1), may_alias));

AVX2 SIMD_INLINE void
combine_with(enum simd_op op, uint8_t *to, const uint8_t *const *from, size_t count, size_t n)
{
    for (size_t at = 0; at < n; at += VECTOR)
        SIMD_COMBINE_STEP(any_vector, op, to, from, count, at);
}

AVX2 static void
avx2_combine(enum simd_op op, uint8_t *to, const uint8_t *const *from, size_t count, size_t n)
{
    size_t whole = n - n % VECTOR;
    SIMD_WITH_CONSTANT_OP(combine_with, op, to, from, count, whole);
    _mm256_zeroupper();
    simd_scalar_combine_rest(op, to, from, count, whole, n);
}

/* A step reads 24 bytes as two halves that overlap, gives each group four bytes, and shifts each
 * number into its own. */
AVX2 static void
avx2_unpack_max(uint8_t *numbers, const uint8_t *packed, size_t groups)
{
    const __m256i spread = _mm256_set_m128i(
        _mm_setr_epi8(4, 5, 6, -1, 7, 8, 9, -1, 10, 11, 12, -1, 13, 14, 15, -1),
        _mm_setr_epi8(0, 1, 2, -1, 3, 4, 5, -1, 6, 7, 8, -1, 9, 10, 11, -1));
    const __m256i low_two = _mm256_set1_epi32(0x00000fff), high_two = _mm256_set1_epi32(0x0fff0000);
    const __m256i low_one = _mm256_set1_epi16(0x003f), high_one = _mm256_set1_epi16(0x3f00);
    for (; groups >= GROUPS; groups -= GROUPS) {
        __m256i v = _mm256_loadu2_m128i((const void *)(packed + 8), (const void *)packed);
        v = _mm256_shuffle_epi8(v, spread);
        v = (v & low_two) | (_mm256_slli_epi32(v, 4) & high_two);
        v = (v & low_one) | (_mm256_slli_epi16(v, 2) & high_one);
        store(numbers, _mm256_max_epu8(v, load(numbers)));
        numbers += VECTOR;
        packed += GROUPS * SIMD_GROUP_BYTES;
    }
    _mm256_zeroupper();
    simd_scalar.unpack_max(numbers, packed, groups);
}

/* Two multiplications join numbers into pairs and pairs into groups; shuffles close the gaps. */
AVX2 static void
avx2_pack(uint8_t *packed, const uint8_t *numbers, size_t groups)
{
    const __m256i gather = _mm256_broadcastsi128_si256(
        _mm_setr_epi8(0, 1, 2, 4, 5, 6, 8, 9, 10, 12, 13, 14, -1, -1, -1, -1));
    for (; groups >= GROUPS; groups -= GROUPS) {
        __m256i v = _mm256_maddubs_epi16(load(numbers), _mm256_set1_epi16(SIMD_VALUES << 8 | 1));
        v = _mm256_madd_epi16(v, _mm256_set1_epi32(SIMD_VALUES * SIMD_VALUES << 16 | 1));
        v = _mm256_shuffle_epi8(v, gather);
        v = _mm256_permutevar8x32_epi32(v, _mm256_setr_epi32(0, 1, 2, 4, 5, 6, 3, 7));
        _mm_storeu_si128((void *)packed, _mm256_castsi256_si128(v));
        _mm_storeu_si64(packed + 16, _mm256_extracti128_si256(v, 1));
        numbers += VECTOR;
        packed += GROUPS * SIMD_GROUP_BYTES;
    }
    _mm256_zeroupper();
    simd_scalar.pack(packed, numbers, groups);
}

AVX2 SIMD_INLINE unsigned
block_least(const uint8_t *block)
{
    __m256i v = load(block);
#pragma GCC unroll 8
    for (size_t i = VECTOR; i < BLOCK; i += VECTOR)
        v = _mm256_min_epu8(v, load(block + i));
    __m128i half = _mm_min_epu8(_mm256_castsi256_si128(v), _mm256_extracti128_si256(v, 1));
    half = _mm_min_epu8(half, _mm_srli_epi16(half, 8)); /* eight numbers of 16 bits */
    return (uint8_t)_mm_cvtsi128_si32(_mm_minpos_epu16(half));
}

/* The registers of a HyperLogLog have few different values, so this counts value after value in
 * a block, from its least one on, until none is left. */
AVX2 static void
avx2_histogram(unsigned counts[SIMD_VALUES], const uint8_t *numbers, size_t n)
{
    for (; n >= BLOCK; n -= BLOCK, numbers += BLOCK) {
        unsigned left = BLOCK;
        for (unsigned value = block_least(numbers); left > 0 && value < SIMD_VALUES; value++) {
            __m256i all = _mm256_set1_epi8((char)value), equal = _mm256_setzero_si256();
#pragma GCC unroll 8
            for (size_t i = 0; i < BLOCK; i += VECTOR)
                equal = _mm256_sub_epi8(equal, _mm256_cmpeq_epi8(load(numbers + i), all));
            unsigned found = (unsigned)total(widen(equal));
            counts[value] += found;
            left -= found;
        }
    }
    _mm256_zeroupper();
    simd_scalar.histogram(counts, numbers, n);
}

const struct simd simd_avx2 = {.count_bits = avx2_count_bits,
    .skip = avx2_skip,
    .combine = avx2_combine,
    .unpack_max = avx2_unpack_max,
    .pack = avx2_pack,
    .histogram = avx2_histogram};

#endif
