/* test_print.c - print_to and real_write_fixed write what the C library writes. */
#include <criterion/criterion.h>
#include <limits.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/print.h"
#include "lib/base/rand.h"
#include "lib/base/real.h"
#include "lib/base/test_record.h"

#define ROOM 400u

/* With room for all, for nothing, and for each part of the text. */
__attribute__((format(printf, 1, 2))) static void
expect_same(const char *format, ...)
{
    int whole = 0;
    for (size_t room = 0; room <= (size_t)whole + 2; room++) {
        char ours[ROOM], theirs[ROOM];
        va_list ap, again;
        memset(ours, '#', ROOM);
        memset(theirs, '#', ROOM);
        va_start(ap, format);
        va_copy(again, ap);
        int n = print_to(room ? ours : NULL, room, format, ap);
        whole = vsnprintf(theirs, room, format, again);
        va_end(again);
        va_end(ap);
        if (whole + 2 >= (int)ROOM || n != whole || memcmp(ours, theirs, ROOM) != 0)
            cr_assert_fail("\"%s\" with room for %zu: %.*s", format, room, (int)room, ours);
    }
}

Test(print, conversions)
{
    expect_same("%s", "");
    expect_same("no conversion");
    expect_same("%s:%s\r\n", "name", "100%d");
    expect_same("%d %d %d %u", 0, INT_MIN, INT_MAX, UINT_MAX);
    expect_same("%ld %ld %lu%%", LONG_MIN, LONG_MAX, ULONG_MAX);
    expect_same("%c%c%c", 'a', 0, 0xe9);
    expect_same("%.0f %.0f %.0f %.2f%c %.9f", 0.5, 1.5, -0.0, 1023.999, 'K', -1e-300);
    expect_same("%.2f %.0f %.1f", 9999999999999.999, 0x1p64, 1e300);
    expect_same("%d %.2f %.2f", 1, (double)INFINITY, (double)NAN);
}

Test(print, conversions_of_the_library)
{
    expect_same("%s %06lu %s", "a", 12ul, "b");
    expect_same("%u %.*s %zu %llu %lx", 1u, 2, "abc", (size_t)3, 4ull, 255ul);
    expect_same("%d %.17f %f %.2g %.2s %lf", 1, 0.1, 0.2, 0.3, "abc", 0.4);
    expect_same("%-4d|%+d|%5s", 1, 2, "x");
}

/* Numbers of every size, and some with few bits, which lie halfway between two texts. */
Test(print, fixed_places)
{
    struct rand r = {{test_record_seed() + 1, 0x9e3779b97f4a7c15}};
    for (unsigned i = 0; i < 200000; i++) {
        char ours[REAL_CHARS + 1], theirs[ROOM];
        unsigned places = (unsigned)rand_below(&r, REAL_PLACES_MAX + 1);
        double v = i % 2 ? ldexp((double)(rand_next(&r) >> 11), -10 - (int)rand_below(&r, 140))
                         : ldexp((double)rand_below(&r, 1 << 20), -(int)rand_below(&r, 20));
        v = i % 5 ? v : nextafter(v, i % 3 ? 0 : INFINITY);
        v = i % 7 < 3 ? -v : v;
        ours[real_write_fixed(v, places, ours)] = '\0';
        snprintf(theirs, sizeof theirs, "%.*f", (int)places, v);
        if (strcmp(ours, theirs) != 0)
            cr_assert_fail("%a with %u places: %s, not %s", v, places, ours, theirs);
    }
}
