/* script_number.c - truncates doubles as x86-64 does (see script_number.h).
 *
 * C leaves open what becomes of numbers that are too large. redis-server answers what the processor
 * makes of them, x86-64's, and so do these.
 */
#include "runtime/lua/script_number.h"

int64_t
script_number_whole(double number)
{
    if (number >= -0x1p63 && number < 0x1p63)
        return (int64_t)number;
    return INT64_MIN; /* what the processor makes of the others, and so of infinities and NaN */
}

uint64_t
script_number_unsigned(double number)
{
    if (number >= 0x1p63)
        return number < 0x1p64 ? (uint64_t)number : 0;
    return (uint64_t)script_number_whole(number);
}
