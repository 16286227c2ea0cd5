/* simd_neon.c - the loops of simd.h for arm64, 16 bytes a step. */
#include "lib/base/simd/simd_parts.h"

#ifdef __aarch64__

#include <arm_neon.h>

#define VECTOR sizeof(uint8x16_t)
#define BLOCK (16 * VECTOR) /* so few that no byte of a vector of sums overflows */

static uint64_t
neon_count_bits(const uint8_t *bytes, size_t n)
{
    uint64_t sum = 0;
    for (; n >= BLOCK; n -= BLOCK, bytes += BLOCK) {
        uint8x16_t block = vdupq_n_u8(0);
#pragma GCC unroll 16
        for (size_t i = 0; i < BLOCK; i += VECTOR)
            block += vcntq_u8(vld1q_u8(bytes + i));
        sum += vaddlvq_u8(block);
    }
    return sum + simd_scalar.count_bits(bytes, n);
}

static size_t
neon_skip(const uint8_t *bytes, size_t n, uint8_t value)
{
    const uint8x16_t all = vdupq_n_u8(value);
    size_t i = 0;
    for (; i + 4 * VECTOR <= n; i += 4 * VECTOR) {
        uint8x16x4_t v = vld1q_u8_x4(bytes + i);
        if (vmaxvq_u8((v.val[0] ^ all) | (v.val[1] ^ all) | (v.val[2] ^ all) | (v.val[3] ^ all)))
            break;
    }
    return i + simd_scalar.skip(bytes + i, n - i, value);
}

typedef uint64_t any_vector __attribute__((vector_size(VECTOR), aligned(1), may_alias));

SIMD_INLINE void
combine_with(enum simd_op op, uint8_t *to, const uint8_t *const *from, size_t count, size_t n)
{
    for (size_t at = 0; at < n; at += VECTOR)
        SIMD_COMBINE_STEP(any_vector, op, to, from, count, at);
}

static void
neon_combine(enum simd_op op, uint8_t *to, const uint8_t *const *from, size_t count, size_t n)
{
    size_t whole = n - n % VECTOR;
    SIMD_WITH_CONSTANT_OP(combine_with, op, to, from, count, whole);
    simd_scalar_combine_rest(op, to, from, count, whole, n);
}

/* The loads put the k-th byte, or number, of 16 groups into the k-th vector. */
static void
neon_unpack_max(uint8_t *numbers, const uint8_t *packed, size_t groups)
{
    const uint8x16_t six = vdupq_n_u8(SIMD_VALUES - 1);
    for (; groups >= VECTOR; groups -= VECTOR) {
        uint8x16x3_t p = vld3q_u8(packed);
        uint8x16x4_t v = vld4q_u8(numbers);
        v.val[0] = vmaxq_u8(v.val[0], p.val[0] & six);
        v.val[1] = vmaxq_u8(v.val[1], (p.val[0] >> 6 | p.val[1] << 2) & six);
        v.val[2] = vmaxq_u8(v.val[2], (p.val[1] >> 4 | p.val[2] << 4) & six);
        v.val[3] = vmaxq_u8(v.val[3], p.val[2] >> 2);
        vst4q_u8(numbers, v);
        numbers += VECTOR * SIMD_GROUP_NUMBERS;
        packed += VECTOR * SIMD_GROUP_BYTES;
    }
    simd_scalar.unpack_max(numbers, packed, groups);
}

static void
neon_pack(uint8_t *packed, const uint8_t *numbers, size_t groups)
{
    for (; groups >= VECTOR; groups -= VECTOR) {
        uint8x16x4_t v = vld4q_u8(numbers);
        uint8x16x3_t p;
        p.val[0] = v.val[0] | v.val[1] << 6;
        p.val[1] = v.val[1] >> 2 | v.val[2] << 4;
        p.val[2] = v.val[2] >> 4 | v.val[3] << 2;
        vst3q_u8(packed, p);
        numbers += VECTOR * SIMD_GROUP_NUMBERS;
        packed += VECTOR * SIMD_GROUP_BYTES;
    }
    simd_scalar.pack(packed, numbers, groups);
}

SIMD_INLINE unsigned
block_least(const uint8_t *block)
{
    uint8x16_t v = vld1q_u8(block);
#pragma GCC unroll 16
    for (size_t i = VECTOR; i < BLOCK; i += VECTOR)
        v = vminq_u8(v, vld1q_u8(block + i));
    return vminvq_u8(v);
}

/* Value after value in each block, as in simd_avx2.c. */
static void
neon_histogram(unsigned counts[SIMD_VALUES], const uint8_t *numbers, size_t n)
{
    for (; n >= BLOCK; n -= BLOCK, numbers += BLOCK) {
        unsigned left = BLOCK;
        for (unsigned value = block_least(numbers); left > 0 && value < SIMD_VALUES; value++) {
            uint8x16_t all = vdupq_n_u8((uint8_t)value), equal = vdupq_n_u8(0);
#pragma GCC unroll 16
            for (size_t i = 0; i < BLOCK; i += VECTOR)
                equal -= vceqq_u8(vld1q_u8(numbers + i), all);
            unsigned found = vaddlvq_u8(equal);
            counts[value] += found;
            left -= found;
        }
    }
    simd_scalar.histogram(counts, numbers, n);
}

const struct simd simd_neon = {.count_bits = neon_count_bits,
    .skip = neon_skip,
    .combine = neon_combine,
    .unpack_max = neon_unpack_max,
    .pack = neon_pack,
    .histogram = neon_histogram};

#endif
