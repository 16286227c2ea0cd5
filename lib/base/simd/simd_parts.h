/* simd_parts.h - what the three forms of the loops of simd.h share. */
#ifndef KVSTASH_BASE_SIMD_PARTS_H
#define KVSTASH_BASE_SIMD_PARTS_H

#include "lib/base/simd/simd.h"

/* Also in builds with little optimization. */
#define SIMD_INLINE __attribute__((always_inline)) static inline

/* a op b, of integers or of vectors. */
#define SIMD_APPLY(op, a, b)                                                                       \
    ((op) == SIMD_AND              ? (a) & (b)                                                     \
            : (op) == SIMD_OR      ? (a) | (b)                                                     \
            : (op) == SIMD_XOR     ? (a) ^ (b)                                                     \
            : (op) == SIMD_AND_NOT ? (a) & ~(b)                                                    \
                                   : ~(a))

/* Calls an inline function with `op` as a constant, so that its loop has no branch on `op`. */
#define SIMD_WITH_CONSTANT_OP(function, op, ...)                                                   \
    ((op) == SIMD_AND              ? function(SIMD_AND, __VA_ARGS__)                               \
            : (op) == SIMD_OR      ? function(SIMD_OR, __VA_ARGS__)                                \
            : (op) == SIMD_XOR     ? function(SIMD_XOR, __VA_ARGS__)                               \
            : (op) == SIMD_AND_NOT ? function(SIMD_AND_NOT, __VA_ARGS__)                           \
                                   : function(SIMD_NOT, __VA_ARGS__))

#endif
