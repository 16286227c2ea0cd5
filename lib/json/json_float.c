/* json_float.c - narrow floating-point formats (see json_float.h). */
#include "lib/json/json_float.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/json/json_print.h"

#define REST_TOKENS 4096u /* a millisecond */

const struct json_float json_float16 = {"fp16", 5, 10}, json_bfloat16 = {"bf16", 8, 7},
                        json_float32 = {"fp32", 8, 23}, json_float64 = {"fp64", 11, 52};

/* ---- numbers --------------------------------------------------------------------------------- */

static int
least_exponent(const struct json_float *f)
{
    return 2 - (1 << (f->exponent_bits - 1));
}

double
json_float_value(uint64_t bits, const struct json_float *f)
{
    uint64_t one = 1ull << f->fraction_bits, fraction = bits & (one - 1);
    int highest = (1 << f->exponent_bits) - 1, exponent = (int)(bits >> f->fraction_bits) & highest;
    if (exponent == highest)
        return NAN;
    double v = ldexp((double)(exponent ? one + fraction : fraction),
        least_exponent(f) + (exponent ? exponent - 1 : 0) - f->fraction_bits);
    return bits >> (f->exponent_bits + f->fraction_bits) ? -v : v;
}

/* The nearest number that the format has. v is not 0. */
static double
round_to_format(double v, const struct json_float *f)
{
    int exponent = ilogb(v) > least_exponent(f) ? ilogb(v) : least_exponent(f);
    return ldexp(rint(ldexp(v, f->fraction_bits - exponent)), exponent - f->fraction_bits);
}

/* RedisJSON rounds ties away from 0 in its formats of 16 bits, and to even in that of 32. */
static double
round_to_digits(double v, int digits, bool ties_to_even)
{
    static const double powers[] = {1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11,
        1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22}; /* all exact */
    char text[JSON_NUMBER_CHARS];
    int places = digits - 1 - (int)floor(log10(fabs(v)));
    if (places >= 0 && (size_t)places < sizeof powers / sizeof *powers)
        return (ties_to_even ? rint(v * powers[places]) : round(v * powers[places])) /
            powers[places];
    snprintf(text, sizeof text, "%.*e", digits - 1, v);
    return strtod(text, NULL);
}

double
json_float_shortest(double v, const struct json_float *f)
{
    if (f == &json_float64 || !isfinite(v) || v == 0 || (f != &json_float32 && v == rint(v)))
        return v;
    for (int digits = 1; digits <= 9; digits++) {
        double decimal = round_to_digits(v, digits, f == &json_float32);
        if (round_to_format(decimal, f) == v)
            return decimal;
    }
    return v;
}

/* ---- arrays ---------------------------------------------------------------------------------- */

static bool
is_number(const uint8_t *token)
{
    struct json_token t;
    json_token_read(token, &t);
    return json_token_is_number(&t);
}

/* Appends the number as the format has it. False: it is too large for the format. */
static bool
put_rounded(struct buf *to, const uint8_t *number, const struct json_float *f, bool shortest)
{
    struct json_token t;
    json_token_read(number, &t);
    double v = json_token_real(&t);
    v = v == 0 ? v : round_to_format(v, f);
    if (v != 0 && ilogb(v) > 1 - least_exponent(f))
        return false;
    json_token_put_double(to, shortest ? json_float_shortest(v, f) : v);
    return true;
}

/* The head of a container counts tokens and not bytes, so it stays right. */
bool
json_float_round_arrays(struct buf *to, const uint8_t *run, size_t used, struct json_rounding *how)
{
    const uint8_t *rounded_end = run; /* of the numbers with which the latest array begins */
    uint32_t tokens = 0;
    for (const uint8_t *at = run; at < run + used; at = json_token_next(at)) {
        if (++tokens % REST_TOKENS == 0 && how->rest)
            how->rest(how->arg);
        if (at >= rounded_end) {
            buf_append(to, at, json_token_size(at));
        } else if (!put_rounded(to, at, how->format, json_token_ends(rounded_end))) {
            json_token_read(at, &how->too_large);
            return false;
        }
        if (json_token_kind(at) != JSON_ARRAY)
            continue;
        for (rounded_end = json_token_next(at); is_number(rounded_end);)
            rounded_end = json_token_next(rounded_end);
    }
    return true;
}
