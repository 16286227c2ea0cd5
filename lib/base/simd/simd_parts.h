/* simd_parts.h - what the three forms of the loops of simd.h share. */
#ifndef KVSTASH_BASE_SIMD_PARTS_H
#define KVSTASH_BASE_SIMD_PARTS_H

#include "lib/base/simd/simd.h"

/* Also in builds with little optimization. */
#define SIMD_INLINE __attribute__((always_inline)) static inline

/* Combines the sources' bytes at `at` into `to`, as one integer or vector of this type. The type
 * must need no alignment, and may alias. */
#define SIMD_COMBINE_STEP(type, op, to, from, count, at)                                           \
    do {                                                                                           \
        type bits = *(const type *)((from)[0] + (at)), several = {0};                              \
        for (size_t source = 1; source < (count); source++) {                                      \
            const type next = *(const type *)((from)[source] + (at));                              \
            several |= bits & next;                                                                \
            if ((op) == SIMD_AND)                                                                  \
                bits &= next;                                                                      \
            else if ((op) == SIMD_AND_NOT)                                                         \
                bits &= ~next;                                                                     \
            else if ((op) == SIMD_XOR)                                                             \
                bits ^= next;                                                                      \
            else                                                                                   \
                bits |= next;                                                                      \
        }                                                                                          \
        if ((op) == SIMD_NOT)                                                                      \
            bits = ~bits;                                                                          \
        if ((op) == SIMD_ONE)                                                                      \
            bits &= ~several;                                                                      \
        if ((op) == SIMD_SEVERAL)                                                                  \
            bits = several;                                                                        \
        *(type *)((to) + (at)) = bits;                                                             \
    } while (0)

/* Calls an inline function with `op` as a constant, so that its loop has no branch on `op`. */
#define SIMD_WITH_CONSTANT_OP(function, op, ...)                                                   \
    ((op) == SIMD_AND              ? function(SIMD_AND, __VA_ARGS__)                               \
            : (op) == SIMD_OR      ? function(SIMD_OR, __VA_ARGS__)                                \
            : (op) == SIMD_XOR     ? function(SIMD_XOR, __VA_ARGS__)                               \
            : (op) == SIMD_AND_NOT ? function(SIMD_AND_NOT, __VA_ARGS__)                           \
            : (op) == SIMD_NOT     ? function(SIMD_NOT, __VA_ARGS__)                               \
            : (op) == SIMD_ONE     ? function(SIMD_ONE, __VA_ARGS__)                               \
                                   : function(SIMD_SEVERAL, __VA_ARGS__))

/* The scalar `combine` for the bytes from `at` to before n. */
void simd_scalar_combine_rest(
    enum simd_op op, uint8_t *to, const uint8_t *const *from, size_t count, size_t at, size_t n);

#endif
