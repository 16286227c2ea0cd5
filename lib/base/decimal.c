/* decimal.c - integers as decimal text (see decimal.h).
 *
 * Only one text stands for each number, so whoever reads one and writes it again has the same bytes; that is what lets a
 * string be kept as an integer.
 */
#include "lib/base/decimal.h"

#include <endian.h>
#include <string.h>

#include "lib/base/apart.h"

#define SURE_MAX 18u /* so many characters stand for no number beyond 64 bits */

APART bool
decimal_read_short(const char *bytes, size_t n, int64_t *number)
{
    bool negative = n > 0 && bytes[0] == '-';
    size_t i = negative;
    uint64_t v = 0, limit = negative ? (uint64_t)INT64_MAX + 1 : INT64_MAX;
    if (n == 1 && bytes[0] == '0') {
        *number = 0;
        return true;
    }
    if (i >= n || bytes[i] < '1' || bytes[i] > '9')
        return false;
    for (; i < n; i++) {
        unsigned digit = (unsigned)bytes[i] - '0';
        if (digit > 9 || (n > SURE_MAX && v > (limit - digit) / 10))
            return false;
        v = v * 10 + digit;
    }
    *number = negative ? (int64_t)(0 - v) : (int64_t)v;
    return true;
}

#define EIGHT_DIGITS 100000000u

/* With leading zeros. The parts of a word are divided side by side: two by 100, then four by 10. */
static inline void
write_eight_digits(uint32_t number, char *digits)
{
    const uint64_t fours = number / 10000 | (uint64_t)(number % 10000) << 32;
    const uint64_t hundreds = fours * 5243 >> 19 & UINT64_C(0x0000007f0000007f);
    const uint64_t twos = hundreds | (fours - 100 * hundreds) << 16;
    const uint64_t tens = twos * 103 >> 10 & UINT64_C(0x000f000f000f000f);
    const uint64_t text = htole64(tens | (twos - 10 * tens) << 8 | UINT64_C(0x3030303030303030));
    memcpy(digits, &text, sizeof text);
}

/* At most eight, two at a time: a division takes longer than all else here. */
static inline size_t
write_few_digits(uint32_t number, char *digits)
{
    static const char pairs[] = "00010203040506070809101112131415161718192021222324252627282930313233343536373839"
                                "40414243444546474849505152535455565758596061626364656667686970717273747576777879"
                                "8081828384858687888990919293949596979899";
    size_t n = 1;
    for (uint32_t power = 10; number >= power; power *= 10)
        n++;
    char *end = digits + n;
    for (; number >= 100; number /= 100) {
        end -= 2;
        memcpy(end, pairs + (size_t)(number % 100) * 2, 2);
    }
    if (number >= 10)
        memcpy(end - 2, pairs + (size_t)number * 2, 2);
    else
        end[-1] = (char)('0' + number);
    return n;
}

size_t
decimal_write_unsigned(uint64_t number, char digits[DECIMAL_CHARS_MAX])
{
    if (number < EIGHT_DIGITS)
        return write_few_digits((uint32_t)number, digits);
    const uint64_t high = number / EIGHT_DIGITS;
    size_t n = write_few_digits((uint32_t)(high < EIGHT_DIGITS ? high : high / EIGHT_DIGITS), digits);
    if (high >= EIGHT_DIGITS) {
        write_eight_digits((uint32_t)(high % EIGHT_DIGITS), digits + n);
        n += 8;
    }
    write_eight_digits((uint32_t)(number % EIGHT_DIGITS), digits + n);
    return n + 8;
}

size_t
decimal_write(int64_t number, char digits[DECIMAL_DIGITS])
{
    if (number >= 0)
        return decimal_write_unsigned((uint64_t)number, digits);
    digits[0] = '-';
    return 1 + decimal_write_unsigned(0 - (uint64_t)number, digits + 1);
}

size_t
decimal_write_padded(int64_t number, char digits[DECIMAL_DIGITS])
{
    uint64_t text;
    if (number <= 0 || number >= EIGHT_DIGITS)
        return decimal_write(number, digits);
    write_eight_digits((uint32_t)number, (char *)&text);
    const unsigned zeros = (unsigned)__builtin_ctzll(le64toh(text) & UINT64_C(0x0f0f0f0f0f0f0f0f)) / 8;
    text = htole64(le64toh(text) >> 8 * zeros);
    memcpy(digits, &text, sizeof text);
    return sizeof text - zeros;
}
