/* ft_vector.c - elements, distances and codes of vectors (see ft_vector.h).
 *
 * Source of the formats of 16 bits: IEEE 754 (binary16); bfloat16 is the upper half of a float.
 */
#include "search/index/ft_vector.h"

#include <float.h>
#include <math.h>
#include <string.h>

#define SLACK 1e-6 /* covers the rounding of a distance to a float, and that of the sums */

static const uint8_t element_bytes[] = {[FT_FLOAT32] = 4,
    [FT_FLOAT64] = 8,
    [FT_FLOAT16] = 2,
    [FT_BFLOAT16] = 2,
    [FT_INT8] = 1,
    [FT_UINT8] = 1};

uint32_t
ft_vector_bytes(const struct ft_vector_format *f)
{
    return f->dim * element_bytes[f->element];
}

static double
from_float16(uint16_t bits)
{
    unsigned exponent = bits >> 10 & 31, fraction = bits & 1023;
    double size = exponent == 31 ? INFINITY
        : exponent               ? (1024 + fraction) * 0x1p-25 * (1u << exponent)
                                 : fraction * 0x1p-24;
    return bits >> 15 ? -size : size;
}

/* The number is below 65520, from where on it would round to infinity. */
static uint16_t
to_float16(double number)
{
    int exponent = fabs(number) < 0x1p-14 ? -14 : ilogb(number);
    long units = lrint(ldexp(fabs(number), 10 - exponent));
    return (uint16_t)((signbit(number) ? 0x8000 : 0) + ((exponent + 14) << 10) + units);
}

static double
decode_narrow(enum ft_element element, const char *bytes, size_t i)
{
    if (element == FT_INT8 || element == FT_UINT8)
        return element == FT_INT8 ? (int8_t)bytes[i] : (uint8_t)bytes[i];
    uint16_t bits;
    memcpy(&bits, bytes + 2 * i, sizeof bits);
    if (element == FT_FLOAT16)
        return from_float16(bits);
    uint32_t wide = (uint32_t)bits << 16;
    float number;
    memcpy(&number, &wide, sizeof number);
    return number;
}

void
ft_vector_decode(const struct ft_vector_format *f, const char *bytes, double *numbers)
{
    size_t dim = f->dim;
    if (f->element == FT_FLOAT64) {
        memcpy(numbers, bytes, dim * sizeof *numbers);
    } else if (f->element == FT_FLOAT32) {
        for (size_t i = 0; i < dim; i++) {
            float number;
            memcpy(&number, bytes + i * sizeof number, sizeof number);
            numbers[i] = number;
        }
    } else {
        for (size_t i = 0; i < dim; i++)
            numbers[i] = decode_narrow(f->element, bytes, i);
    }
}

bool
ft_vector_encode(const struct ft_vector_format *f, double number, uint32_t i, char *bytes)
{
    static const double least[] = {-FLT_MAX, -DBL_MAX, -65519, -3.38e38, INT8_MIN, 0};
    static const double most[] = {FLT_MAX, DBL_MAX, 65519, 3.38e38, INT8_MAX, UINT8_MAX};
    if (!(number >= least[f->element] && number <= most[f->element]))
        return false;
    char *to = bytes + (size_t)i * element_bytes[f->element];
    if (f->element == FT_FLOAT64) {
        memcpy(to, &number, sizeof number);
        return true;
    }
    if (f->element == FT_INT8 || f->element == FT_UINT8) {
        *to = (char)(int)number;
        return number == trunc(number);
    }
    float single = (float)number;
    uint32_t bits;
    memcpy(&bits, &single, sizeof bits);
    if (f->element == FT_FLOAT16)
        bits = to_float16(number);
    if (f->element == FT_BFLOAT16)
        bits = (bits + 0x7fff + (bits >> 16 & 1)) >> 16; /* to the nearest, ties to even */
    memcpy(to, &bits, element_bytes[f->element]);
    return true;
}

bool
ft_vector_is_finite(const struct ft_vector_format *f, const double *numbers)
{
    for (uint32_t i = 0; i < f->dim; i++)
        if (!isfinite(numbers[i]))
            return false;
    return true;
}

typedef double two __attribute__((vector_size(2 * sizeof(double)), aligned(sizeof(double))));

/* Of the products of a and b, or of the squares of their differences. Four sums run side by
 * side, so that no addition waits for the one before it. */
static inline __attribute__((always_inline)) double
sum_over(const double *a, const double *b, size_t n, bool differences)
{
    const two *x = (const void *)a, *y = (const void *)b;
    two low = {0}, high = {0};
    for (size_t i = 0; i < n / 4; i++, x += 2, y += 2) {
        low += differences ? (x[0] - y[0]) * (x[0] - y[0]) : x[0] * y[0];
        high += differences ? (x[1] - y[1]) * (x[1] - y[1]) : x[1] * y[1];
    }
    double first = low[0];
    for (size_t i = n - n % 4; i < n; i++)
        first += differences ? (a[i] - b[i]) * (a[i] - b[i]) : a[i] * b[i];
    return first + low[1] + (high[0] + high[1]);
}

double
ft_vector_distance(const struct ft_vector_format *f, const double *a, const double *b)
{
    double distance;
    if (f->metric == FT_L2) {
        distance = sum_over(a, b, f->dim, true);
    } else if (f->metric == FT_IP) {
        distance = 1 - sum_over(a, b, f->dim, false);
    } else {
        double norms = sqrt(sum_over(a, a, f->dim, false) * sum_over(b, b, f->dim, false));
        distance = norms > 0 ? 1 - sum_over(a, b, f->dim, false) / norms : 1;
        distance = distance < 0 ? 0 : distance;
    }
    return isnan(distance) ? INFINITY : f->element == FT_FLOAT64 ? distance : (float)distance;
}

/* ---- codes ---- */

uint32_t
ft_code_bytes(const struct ft_vector_format *f)
{
    return f->dim < FT_CODED_DIM ? 0 : (f->dim + FT_CODE_ALIGNMENT - 1) & ~(FT_CODE_ALIGNMENT - 1);
}

struct ft_code_scale
ft_code_make(const struct ft_vector_format *f, const double *numbers, int8_t *code)
{
    double largest = 0, lost = 0;
    for (uint32_t i = 0; i < f->dim; i++)
        largest = fabs(numbers[i]) > largest ? fabs(numbers[i]) : largest;
    memset(code, 0, ft_code_bytes(f));
    /* Outside these sizes squares overflow or vanish: NaN makes the bounds infinite. */
    if (largest < 0x1p-200 || largest > 0x1p200)
        return (struct ft_code_scale){NAN, NAN, NAN};
    double step = largest / INT8_MAX, per_step = 1 / step;
    int64_t squares = 0;
    for (uint32_t i = 0; i < f->dim; i++) {
        code[i] = (int8_t)(numbers[i] * per_step + copysign(0.5, numbers[i]));
        lost += (numbers[i] - code[i] * step) * (numbers[i] - code[i] * step);
        squares += code[i] * code[i];
    }
    double unit = f->metric == FT_COSINE ? sqrt(sum_over(numbers, numbers, f->dim, false)) : 1;
    return (struct ft_code_scale){
        step / unit, step / unit * sqrt((double)squares), sqrt(lost) / unit};
}

struct ft_bounds
ft_code_bounds(const struct ft_vector_format *f, const struct ft_code_scale *a,
    const struct ft_code_scale *b, int32_t product)
{
    const double dot = a->step * b->step * product;
    double low, high;
    if (f->metric == FT_IP) {
        const double error = a->lost * (b->norm + b->lost) + b->lost * a->norm +
            SLACK * (a->norm * b->norm + 1);
        low = 1 - dot - error;
        high = 1 - dot + error;
    } else { /* at length 1, COSINE is half of L2 */
        const double share = f->metric == FT_COSINE ? 0.5 : 1;
        const double gap = sqrt(fabs(a->norm * a->norm + b->norm * b->norm - 2 * dot));
        const double error = a->lost + b->lost + SLACK * (a->norm + b->norm);
        low = gap > error ? share * (gap - error) * (gap - error) - FLT_MIN : 0;
        high = share * (gap + error) * (gap + error) + FLT_MIN;
    }
    /* A distance beyond the floats is infinite. The comparisons fail for NaN, too. */
    return (struct ft_bounds){low >= -FLT_MAX ? low : -INFINITY, high <= FLT_MAX ? high : INFINITY};
}
