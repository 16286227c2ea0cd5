/* ft_vector.h - the elements of vectors, their distances, and codes that bound a distance quickly.
 *
 * L2 is the square of the Euclidean distance, IP is 1 less the product, COSINE is 1 less the
 * cosine (1 if a vector is all zeros). Sums are doubles; the result is rounded to a float unless
 * the elements are FLOAT64.
 *
 * From FT_CODED_DIM dimensions on, a segment does not have a vector x, but its code c of one byte
 * for each element, with x = step * c + e. For COSINE x has the length 1. The Euclidean distance of
 * two codes then differs from that of their vectors by at most |e1| + |e2|; for their product Cauchy
 * and Schwarz give a bound. So a scan of the codes rules out all but a few vectors.
 */
#ifndef KVSTASH_SEARCH_INDEX_FT_VECTOR_H
#define KVSTASH_SEARCH_INDEX_FT_VECTOR_H

#include "search/index/ft_schema.h"

#define FT_CODED_DIM 64u
#define FT_CODE_ALIGNMENT 64u

struct ft_code_scale {
    double step, norm, lost; /* norm is |step * c|, lost is |e| */
};

struct ft_bounds {
    double low, high;
};

/* Of one vector, as a hash has it: little-endian elements. */
uint32_t ft_vector_bytes(const struct ft_vector_format *f);
static inline uint64_t
ft_vector_hash(struct ft_text bytes)
{
    return ft_text_hash(bytes, 0);
}
/* The bytes need no alignment. */
void ft_vector_decode(const struct ft_vector_format *f, const char *bytes, double *numbers);
/* Writes element i. False: its type does not have that number. */
bool ft_vector_encode(const struct ft_vector_format *f, double number, uint32_t i, char *bytes);
bool ft_vector_is_finite(const struct ft_vector_format *f, const double *numbers);
/* Never NaN. */
double ft_vector_distance(const struct ft_vector_format *f, const double *a, const double *b);

/* Of one code: a multiple of FT_CODE_ALIGNMENT; 0: such vectors have none. */
uint32_t ft_code_bytes(const struct ft_vector_format *f);
struct ft_code_scale ft_code_make(
    const struct ft_vector_format *f, const double *numbers, int8_t *code);
/* From the product of two codes: the distance of their vectors lies within these. Never NaN. */
struct ft_bounds ft_code_bounds(const struct ft_vector_format *f, const struct ft_code_scale *a,
    const struct ft_code_scale *b, int32_t product);

#endif
