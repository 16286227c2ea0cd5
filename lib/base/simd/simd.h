/* simd.h - the inner loops of bitmaps and HyperLogLogs, with the processor's vector instructions.
 *
 * Each loop exists in plain C, for AVX2 and for NEON, and all give the same results. The program
 * chooses at run time and names the instructions itself, so a build needs no option for them.
 * Pointers need no alignment, lengths may be 0, and no loop touches a byte outside its arguments.
 *
 * Process: any. Locks: none. Fails: never.
 */
#ifndef KVSTASH_BASE_SIMD_H
#define KVSTASH_BASE_SIMD_H

#include <stddef.h>
#include <stdint.h>

/* Which bits a combination of sources has. */
enum simd_op {
    SIMD_AND,
    SIMD_OR,
    SIMD_XOR,
    SIMD_AND_NOT, /* those of the first that no other has */
    SIMD_NOT,     /* those that none has */
    SIMD_ONE,     /* those that exactly one has */
    SIMD_SEVERAL, /* those that two or more have */
};

/* A group is four numbers of six bits in three bytes, lowest bits first. */
#define SIMD_GROUP_BYTES 3u
#define SIMD_GROUP_NUMBERS 4u
#define SIMD_VALUES 64u /* of six bits */

struct simd {
    /* How many bits are set in n bytes. */
    uint64_t (*count_bits)(const uint8_t *bytes, size_t n);
    /* The index of the first of n bytes that differs from `value`; n if none does. */
    size_t (*skip)(const uint8_t *bytes, size_t n, uint8_t value);
    /* Combines n bytes of `count` sources, at least one. `to` may equal a source, but not overlap
     * one otherwise. It reads them side by side, so their cache misses overlap. */
    void (*combine)(
        enum simd_op op, uint8_t *to, const uint8_t *const *from, size_t count, size_t n);

    /* In the next three, `numbers` has a byte for each number, and all are below SIMD_VALUES. */

    /* Raises each number to its counterpart in the packed groups, where that is higher. */
    void (*unpack_max)(uint8_t *numbers, const uint8_t *packed, size_t groups);
    void (*pack)(uint8_t *packed, const uint8_t *numbers, size_t groups);
    /* Adds to counts[v] how many of the n numbers are v. */
    void (*histogram)(unsigned counts[SIMD_VALUES], const uint8_t *numbers, size_t n);
};

/* Runs on every processor. The others use it for the bytes after their last whole vector. */
extern const struct simd simd_scalar;
extern const struct simd simd_avx2; /* only on amd64 */
extern const struct simd simd_neon; /* only on arm64, where every processor has NEON */

/* The fastest that this processor can run. */
static inline const struct simd *
simd_best(void)
{
#if defined __x86_64__
    return __builtin_cpu_supports("avx2") ? &simd_avx2 : &simd_scalar;
#elif defined __aarch64__
    return &simd_neon;
#else
    return &simd_scalar;
#endif
}

#endif
