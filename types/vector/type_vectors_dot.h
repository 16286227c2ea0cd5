/* type_vectors_dot.h - how near two vectors are, by the fastest instructions that the processor has.
 *
 * Plain loops, of which the compiler makes vector instructions: once for each kind of processor, chosen
 * when the program runs. Rows are whole multiples of 64 bytes and end with zeros, so there is no rest to
 * look at. Stored rows may lie anywhere; what is sought is aligned.
 *
 * x86-64 multiplies unsigned by signed bytes. With VNNI the stored bytes get a bias of 128. AVX2 would cut
 * such large sums off: there the stored bytes lose their signs, and the sought ones get them.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_TYPES_TYPE_VECTORS_DOT_H
#define KVSTASH_TYPES_TYPE_VECTORS_DOT_H

#include <stdint.h>

#define TYPE_VECTORS_ROW 64u /* rows are multiples of so many bytes */

/* The sum of products of n bytes; those of `sought` are -127 to 127. */
typedef int32_t type_vectors_dot_fn(const void *stored, const void *sought, uint32_t n);
/* Number i of the ways that this processor can run, the fastest one first. NULL: there are fewer. */
type_vectors_dot_fn *type_vectors_dot_way(unsigned i);
/* The fastest one. */
type_vectors_dot_fn *type_vectors_dot_bytes(void);
/* Of n floats. */
float type_vectors_dot_floats(const void *stored, const float *sought, uint32_t n);
/* Divides n floats. */
void type_vectors_divide(float *v, uint32_t n, float by);
/* Scales n finite floats so that the largest magnitude, which it returns, is 127, and rounds them. */
float type_vectors_round(const float *restrict v, uint32_t n, char *restrict to);
/* How many of 64 * n bits differ. */
uint32_t type_vectors_differing(const void *stored, const uint64_t *sought, uint32_t n);

#endif
