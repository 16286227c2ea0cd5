/* real.c - floating-point numbers as text (contract in real.h).
 *
 * Most scores are whole numbers, whose digits need no arithmetic on fractions. Most other numbers
 * are of a size at which 128-bit integers give their digits exactly, much faster than printf.
 */
#include "lib/base/real.h"

#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/decimal.h"
#include "lib/base/xassert.h"

#define WHOLE_MAX 1e17                   /* "%.17g" writes an exponent from here on */
#define PACKED_MAX 4611686018427387904.0 /* 2^62 */
#define TEXT_MAX 5120u                   /* longer texts are no numbers */
#define PLAIN_MAX 19u                    /* characters whose digits have room in 64 bits */
#define EXACT_MAX (1ull << 53)           /* a double holds each whole number up to this one */

#define DIGITS_MAX 17   /* so many tell any two numbers apart, */
#define DIGITS_SURE 15  /* and so many always survive a round trip */
#define USUAL_MIN 1e-10 /* numbers from here on, */
#define USUAL_MAX 1e15  /* and below this one, have their digits from `round_usual` */
#define PLAIN_MIN 1e-4  /* "%.17g" writes an exponent below this */
#define FRACTION_BITS 52

/* ---- digits without printf ---- */

/* A number of n digits, of which the first one counts 10^power. */
struct rounded {
    uint64_t digits;
    int power;
    bool reads_back; /* as the same double */
};

static uint64_t
power_of_5(int k)
{
    static const uint64_t powers[] = {1, 5, 25, 125, 625, 3125, 15625, 78125, 390625, 1953125,
        9765625, 48828125, 244140625, 1220703125, 6103515625, 30517578125, 152587890625,
        762939453125, 3814697265625, 19073486328125, 95367431640625, 476837158203125,
        2384185791015625, 11920928955078125, 59604644775390625, 298023223876953125,
        1490116119384765625, 7450580596923828125};
    xassert(k >= 0 && k <= 27); /* 5^27 < 2^63 */
    return powers[k];
}

/* Rounds a usual number to n digits, DIGITS_SURE at least, with ties to even as printf does.
 * For v = m * 2^e the digits are v * 10^k = m * 5^k / 2^-(e + k), and that product is exact. */
static inline struct rounded
round_usual(double v, int n)
{
    const uint64_t one = 1ull << FRACTION_BITS, limit = power_of_5(n) << n;
    uint64_t bits;
    memcpy(&bits, &v, sizeof bits);
    int binary = (int)(bits >> FRACTION_BITS) - 1023;
    uint64_t m = one | bits % one;
    /* 1233 / 4096 is log10(2). The result is right, or one too low. */
    for (int power = (binary * 1233) >> 12;; power++) {
        int k = n - 1 - power, shift = FRACTION_BITS - binary - k;
        unsigned __int128 exact = (unsigned __int128)m * power_of_5(k);
        uint64_t digits = (uint64_t)(exact >> shift);
        if (digits >= limit)
            continue;
        unsigned __int128 unit = (unsigned __int128)1 << shift, rest = exact & (unit - 1);
        bool up = 2 * rest + digits % 2 > unit;
        /* The next double is 5^k away; below a power of two, half as far. */
        bool reads_back = (up ? unit - rest : rest) * (!up && m == one ? 4 : 2) < power_of_5(k);
        return digits + up == limit ? (struct rounded){limit / 10, power + 1, reads_back}
                                    : (struct rounded){digits + up, power, reads_back};
    }
}

/* Writes the digits without the zeros at their end, and returns how many. */
static int
write_digits(struct rounded r, char digits[REAL_DIGITS])
{
    char text[DECIMAL_DIGITS];
    int n = (int)decimal_write((int64_t)r.digits, text);
    while (text[n - 1] == '0')
        n--;
    memcpy(digits, text, (size_t)n);
    return n;
}

static char *
put_bytes(char *to, const char *bytes, int n)
{
    memcpy(to, bytes, (size_t)n);
    return to + n;
}

static char *
put_zeros(char *to, int n)
{
    memset(to, '0', (size_t)n);
    return to + n;
}

/* Writes n digits of which some stand after the point. */
static char *
put_fraction(char *to, const char *digits, int n, int power)
{
    if (power < 0)
        return put_bytes(put_zeros(put_bytes(to, "0.", 2), -power - 1), digits, n);
    to = put_bytes(put_bytes(to, digits, power + 1), ".", 1);
    return put_bytes(to, digits + power + 1, n - power - 1);
}

/* ---- all digits ---- */

size_t
real_write(double v, char text[REAL_CHARS])
{
    _Static_assert(REAL_CHARS >= DECIMAL_DIGITS, "an integer's digits have room");
    if (fabs(v) < WHOLE_MAX && v == (double)(int64_t)v && !(v == 0 && signbit(v)))
        return decimal_write((int64_t)v, text);
    if (fabs(v) >= PLAIN_MIN && fabs(v) < USUAL_MAX) {
        char digits[REAL_DIGITS];
        struct rounded r = round_usual(fabs(v), DIGITS_MAX);
        int count = write_digits(r, digits);
        return (size_t)(put_fraction(put_bytes(text, "-", v < 0), digits, count, r.power) - text);
    }
    int n = snprintf(text, REAL_CHARS, "%.17g", v);
    xassert(n > 0 && n < (int)REAL_CHARS);
    return (size_t)n;
}

size_t
real_write_packed(double v, char text[REAL_CHARS])
{
    if (fabs(v) <= PACKED_MAX && v == (double)(int64_t)v)
        return decimal_write((int64_t)v, text);
    return real_write(v, text);
}

/* ---- a fixed number of places ---- */

/* The fraction is m * 2^e, so its digits are m * 5^places / 2^-(e + places); that product is
 * exact. */
size_t
real_write_fixed(double v, unsigned places, char text[REAL_CHARS])
{
    xassert(fabs(v) < REAL_FIXED_MAX && places <= REAL_PLACES_MAX);
    const uint64_t one = 1ull << FRACTION_BITS, limit = power_of_5((int)places) << places;
    uint64_t whole = (uint64_t)fabs(v), digits = 0, bits;
    const double fraction = fabs(v) - (double)whole;
    memcpy(&bits, &fraction, sizeof bits);
    const int shift = FRACTION_BITS + 1023 - (int)(bits >> FRACTION_BITS) - (int)places;
    if (shift < 127) { /* else the fraction is far below half of the last digit */
        unsigned __int128 exact = (unsigned __int128)(one | bits % one) * power_of_5((int)places);
        unsigned __int128 unit = (unsigned __int128)1 << shift, rest = exact & (unit - 1);
        digits = (uint64_t)(exact >> shift);
        digits += 2 * rest + (places ? digits : whole) % 2 > unit; /* ties go to even */
    }
    char *to = put_bytes(text, "-", signbit(v) != 0), padded[DECIMAL_DIGITS];
    to += decimal_write_unsigned(whole + digits / limit, to);
    if (places > 0) {
        decimal_write_unsigned(limit + digits % limit, padded); /* a 1, then all places */
        to = put_bytes(put_bytes(to, ".", 1), padded + 1, (int)places);
    }
    return (size_t)(to - text);
}

/* ---- the fewest digits ---- */

#define TRAILING_ZEROS_MAX 7 /* after the digits of a whole number, before it gets an exponent */
#define PLACES_MAX 6         /* after the point, likewise; beyond that only from 0.0001 on */
#define EXPONENT_PLAIN_MAX 4

int
real_digits(double v, char digits[REAL_DIGITS], int *power)
{
    char text[REAL_CHARS];
    xassert(isfinite(v)); /* infinities and NaN have no digits */
    int n = isnormal(v) ? DIGITS_SURE : 1;
    if (v >= USUAL_MIN && v < USUAL_MAX) {
        struct rounded r = round_usual(v, n);
        while (!r.reads_back && n < DIGITS_MAX)
            r = round_usual(v, ++n);
        *power = r.power;
        return write_digits(r, digits);
    }
    do
        snprintf(text, sizeof text, "%.*e", n - 1, v);
    while (strtod(text, NULL) != v && ++n <= DIGITS_MAX);
    n = n > DIGITS_MAX ? DIGITS_MAX : n;
    digits[0] = text[0];
    memcpy(digits + 1, text + 2, (size_t)n - 1);
    *power = (int)strtol(strchr(text, 'e') + 1, NULL, 10);
    while (n > 1 && digits[n - 1] == '0')
        n--;
    return n;
}

size_t
real_write_short(double v, char text[REAL_CHARS])
{
    char digits[REAL_DIGITS];
    int power;
    if (v == 0 || !isfinite(v))
        return real_write(v, text);
    if (fabs(v) < PACKED_MAX && v == (double)(int64_t)v)
        return decimal_write((int64_t)v, text);
    const int n = real_digits(fabs(v), digits, &power);
    return real_write_digits(v < 0, digits, n, power, text);
}

size_t
real_write_digits(bool is_negative, const char *digits, int n, int power, char text[REAL_CHARS])
{
    const int last = power - n + 1;
    char *to = text;
    if (is_negative)
        *to++ = '-';
    if (last >= 0 && power < n + TRAILING_ZEROS_MAX) { /* a whole number */
        to = put_zeros(put_bytes(to, digits, n), last);
    } else if (last < 0 && (last >= -PLACES_MAX || abs(power) < EXPONENT_PLAIN_MAX)) {
        to = put_fraction(to, digits, n, power);
    } else {
        to = put_bytes(to, digits, 1);
        if (n > 1)
            to = put_bytes(put_bytes(to, ".", 1), digits + 1, n - 1);
        to += snprintf(to, (size_t)(text + REAL_CHARS - to), "e%+d", power);
    }
    return (size_t)(to - text);
}

/* ---- reading ---- */

/* strtod for bytes without a NUL; *end: how many it has read. */
static double
parse_with_strtod(const char *bytes, size_t n, size_t *end)
{
    char text[TEXT_MAX], *stop;
    memcpy(text, bytes, n);
    text[n] = '\0';
    errno = 0;
    double v = strtod(text, &stop);
    *end = (size_t)(stop - text);
    return v;
}

/* digits / 10^places, rounded once, as strtod does. If a double holds the digits, a division does
 * that, because the power is exact too. Else integers give 63 bits of the quotient or 64, of which
 * the last one says whether more follow. */
static double
divide_exactly(uint64_t digits, int places)
{
    uint64_t five = power_of_5(places);
    if (digits <= EXACT_MAX)
        return (double)digits / (double)(five << places);
    int shift = __builtin_clzll(digits) + 63 - __builtin_clzll(five);
    unsigned __int128 wide = (unsigned __int128)digits << shift;
    uint64_t quotient = (uint64_t)(wide / five);
    bool is_exact = (uint64_t)wide == quotient * five;
    return ldexp((double)(quotient | !is_exact), -shift - places);
}

/* Reads digits with or without a point. */
static bool
read_plain(const char *bytes, size_t n, double *v)
{
    size_t first = n > 0 && bytes[0] == '-', point = n;
    uint64_t digits = 0;
    if (n - first > PLAIN_MAX)
        return false;
    for (size_t i = first; i < n; i++) {
        unsigned digit = (unsigned char)bytes[i] - (unsigned)'0';
        if (digit <= 9)
            digits = digits * 10 + digit;
        else if (bytes[i] == '.' && point == n)
            point = i;
        else
            return false;
    }
    size_t places = point < n ? n - point - 1 : 0;
    if (n - first == (point < n))
        return false;
    *v = divide_exactly(digits, (int)places);
    *v = first ? -*v : *v;
    return true;
}

bool
real_read(const char *bytes, size_t n, double *v)
{
    int64_t whole;
    size_t end;
    if (decimal_read(bytes, n, &whole)) {
        *v = (double)whole;
        return true;
    }
    if (read_plain(bytes, n, v))
        return true;
    if (n == 0 || n >= TEXT_MAX || isspace((unsigned char)bytes[0]))
        return false;
    *v = parse_with_strtod(bytes, n, &end);
    return end == n && !isnan(*v) && !(errno == ERANGE && (isinf(*v) || *v == 0));
}

bool
real_read_loosely(const char *bytes, size_t n, double *v)
{
    size_t end;
    n = strnlen(bytes, n);
    if (n >= TEXT_MAX)
        return false;
    *v = parse_with_strtod(bytes, n, &end);
    return end == n && !isnan(*v);
}
