/* grisu.c - see grisu.h. */
#include "lib/base/grisu.h"

#include <math.h>

#include "lib/base/decimal.h"
#include "lib/base/xassert.h"

#define FRACTION_BITS_MAX 60 /* of a scaled number, so that ten times its fraction fits a word */

/* 10^decimal is about significand * 2^binary. Redis has every eighth power, and the choice
 * counts. */
static const struct power {
    uint64_t significand;
    int binary, decimal;
} powers[] = {
    {0xfd87b5f28300ca0e, -157, -28},
    {0xbce5086492111aeb, -130, -20},
    {0x8cbccc096f5088cc, -103, -12},
    {0xd1b71758e219652c, -77, -4},
    {0x9c40000000000000, -50, 4},
    {0xe8d4a51000000000, -24, 12},
};

/* The number digits * 10^exponent. */
struct decimal {
    uint64_t digits;
    int exponent;
};

static uint64_t
scale(uint64_t significand, const struct power *p)
{
    return (uint64_t)(((unsigned __int128)significand * p->significand + (1ull << 63)) >> 64);
}

/* The shortest prefix of `high` that is at most `width` lower, moved towards the value, which is
 * `distance` lower. All three have `point` bits of fraction. */
static struct decimal
shorten(uint64_t high, uint64_t width, uint64_t distance, int point)
{
    uint64_t unit = 1ull << point;
    struct decimal d = {0};
    for (; unit <= high / 10 && high % (unit * 10) <= width; unit *= 10)
        d.exponent++;
    uint64_t rest = high % unit;
    for (d.digits = high / unit; d.exponent < 0 ? rest >= width : rest > width; d.exponent--) {
        d.digits = d.digits * 10 + (rest * 10 >> point);
        rest = rest * 10 & (unit - 1);
        width *= 10;
        distance *= 10;
    }
    for (; rest < distance && width - rest >= unit && distance - rest > unit / 2; rest += unit)
        d.digits--;
    return d;
}

static struct decimal
decimal_of(double v)
{
    int binary;
    const uint64_t value = (uint64_t)ldexp(frexp(v, &binary), 64), half_gap = 1u << 10;
    const struct power *p = powers;
    while (-binary - p->binary > FRACTION_BITS_MAX)
        p++;
    const uint64_t high = scale(value + half_gap, p) - 1;
    const uint64_t low = scale(value - (value == 1ull << 63 ? half_gap / 2 : half_gap), p) + 1;
    struct decimal d = shorten(high, high - low, high - scale(value, p), -binary - p->binary);
    d.exponent -= p->decimal;
    return d;
}

/* Redis writes some whole numbers as integers, and all outside this range with an exponent. */
static bool
needs_grisu(double size)
{
    return size >= 1e-7 && size < 1e25 && (size > 0x1p62 || size != floor(size));
}

size_t
grisu_write(double v, char text[REAL_CHARS])
{
    char digits[DECIMAL_CHARS_MAX];
    if (!needs_grisu(fabs(v)))
        return fabs(v) == 0x1p62 ? real_write_packed(v, text) : real_write_short(v, text);
    const struct decimal d = decimal_of(fabs(v));
    const int n = (int)decimal_write_unsigned(d.digits, digits);
    xassert(n <= (int)REAL_DIGITS);
    return real_write_digits(v < 0, digits, n, d.exponent + n - 1, text);
}
