/* real.c - floating-point numbers as text (contract in real.h).
 *
 * Most scores are whole numbers, whose digits need no arithmetic on fractions.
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
#define PLAIN_MAX 18u                    /* characters whose digits have room in 64 bits */
#define EXACT_MAX (1ull << 53)           /* a double holds each whole number up to this one */

size_t
real_write(double v, char text[REAL_CHARS])
{
    _Static_assert(REAL_CHARS >= DECIMAL_DIGITS, "an integer's digits have room");
    if (fabs(v) < WHOLE_MAX && v == (double)(int64_t)v && !(v == 0 && signbit(v)))
        return decimal_write((int64_t)v, text);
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

/* ---- the fewest digits ---- */

#define DIGITS_MAX 17      /* so many tell any two numbers apart, */
#define DIGITS_SURE 15     /* and of so many none is lost */
#define ZEROS_BEHIND_MAX 7 /* behind the digits of a whole number, before it gets an exponent */
#define PLACES_MAX 6       /* behind the point, likewise; beyond that only from 0.0001 on */
#define EXPONENT_PLAIN_MAX 4

int
real_digits(double v, char digits[REAL_DIGITS], int *power)
{
    char text[REAL_CHARS];
    xassert(isfinite(v)); /* others have no digits */
    int n = isnormal(v) ? DIGITS_SURE : 1;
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

static char *
put(char *to, const char *bytes, int n)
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

size_t
real_write_short(double v, char text[REAL_CHARS])
{
    char digits[REAL_DIGITS], *to = text;
    int power;
    if (v == 0 || !isfinite(v))
        return real_write(v, text);
    if (fabs(v) < PACKED_MAX && v == (double)(int64_t)v)
        return decimal_write((int64_t)v, text);
    if (v < 0)
        *to++ = '-';
    int n = real_digits(fabs(v), digits, &power), last = power - n + 1;
    if (last >= 0 && power < n + ZEROS_BEHIND_MAX) { /* a whole number */
        to = put_zeros(put(to, digits, n), last);
    } else if (last < 0 && (last >= -PLACES_MAX || abs(power) < EXPONENT_PLAIN_MAX)) {
        if (power < 0) {
            to = put_zeros(put(to, "0.", 2), -power - 1);
            to = put(to, digits, n);
        } else {
            to = put(put(to, digits, power + 1), ".", 1);
            to = put(to, digits + power + 1, n - power - 1);
        }
    } else {
        to = put(to, digits, 1);
        if (n > 1)
            to = put(put(to, ".", 1), digits + 1, n - 1);
        to += snprintf(to, (size_t)(text + REAL_CHARS - to), "e%+d", power);
    }
    return (size_t)(to - text);
}

/* ---- reading ---- */

/* strtod on bytes that no NUL follows; *end: how many it has read. */
static double
parse(const char *bytes, size_t n, size_t *end)
{
    char text[TEXT_MAX], *stop;
    memcpy(text, bytes, n);
    text[n] = '\0';
    errno = 0;
    double v = strtod(text, &stop);
    *end = (size_t)(stop - text);
    return v;
}

/* Digits with a point or without one. The double of the digits is exact, and so is the power of ten, so the division rounds
 * once, as strtod does. */
static bool
read_plain(const char *bytes, size_t n, double *v)
{
    static const double powers[] = {1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11,
        1e12, 1e13, 1e14, 1e15, 1e16, 1e17};
    size_t first = n > 0 && bytes[0] == '-', point = n;
    uint64_t digits = 0;
    if (n > PLAIN_MAX)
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
    size_t behind = point < n ? n - point - 1 : 0;
    if (digits > EXACT_MAX || n - first == (point < n))
        return false;
    *v = (double)digits / powers[behind];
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
    *v = parse(bytes, n, &end);
    return end == n && !isnan(*v) && !(errno == ERANGE && (isinf(*v) || *v == 0));
}

bool
real_read_loosely(const char *bytes, size_t n, double *v)
{
    size_t end;
    n = strnlen(bytes, n);
    if (n >= TEXT_MAX)
        return false;
    *v = parse(bytes, n, &end);
    return end == n && !isnan(*v);
}
