/* decimal.c - integers as decimal text (see decimal.h).
 *
 * Only one text stands for each number, so whoever reads one and writes it again has the same bytes; that is what lets a
 * string be kept as an integer.
 */
#include "lib/base/decimal.h"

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

/* Two digits at a time: a division takes longer than all else here. */
size_t
decimal_write_unsigned(uint64_t number, char digits[DECIMAL_CHARS_MAX])
{
    static const char pairs[] = "00010203040506070809101112131415161718192021222324252627282930313233343536373839"
                                "40414243444546474849505152535455565758596061626364656667686970717273747576777879"
                                "8081828384858687888990919293949596979899";
    size_t n = 1;
    for (uint64_t power = 10; n < DECIMAL_CHARS_MAX && number >= power; power *= 10)
        n++;
    char *end = digits + n;
    for (; number >= 100; number /= 100) {
        end -= 2;
        memcpy(end, pairs + number % 100 * 2, 2);
    }
    if (number >= 10)
        memcpy(end - 2, pairs + number * 2, 2);
    else
        end[-1] = (char)('0' + number);
    return n;
}

size_t
decimal_write(int64_t number, char digits[DECIMAL_DIGITS])
{
    if (number >= 0)
        return decimal_write_unsigned((uint64_t)number, digits);
    digits[0] = '-';
    return 1 + decimal_write_unsigned(0 - (uint64_t)number, digits + 1);
}
