/* test_time_text.c - times as people type them. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <time.h>

#include "lib/base/time_text.h"

#define WINTER 1700000000 /* 2023-11-14T22:13:20Z */
#define SUMMER 1690000000 /* 2023-07-22T04:26:40Z */

static const struct {
    const char *text;
    enum time_text_result result;
    int64_t second;
} cases[] = {
    {"1700000000", TIME_TEXT_EXACT, WINTER},
    {" @1700000000.999\r\n", TIME_TEXT_EXACT, WINTER},
    {"2023-11-14T22:13:20Z", TIME_TEXT_EXACT, WINTER},
    {"2023-11-14t22:13:20z", TIME_TEXT_EXACT, WINTER},
    {"2023-11-14 22:13:20 UTC", TIME_TEXT_EXACT, WINTER},
    {"2023-11-14T23:13:20,5+01:00", TIME_TEXT_EXACT, WINTER},
    {"2023-11-14 17:13:20.123456789 -0500", TIME_TEXT_EXACT, WINTER},
    {"2023-11-15T03:43:20+05:30", TIME_TEXT_EXACT, WINTER},
    {"2023-11-15T00:13+02", TIME_TEXT_EXACT, WINTER - 20},
    {"20231114T221320Z", TIME_TEXT_EXACT, WINTER},
    {"2023-11-14T23:13:20", TIME_TEXT_LOCAL, WINTER},
    {"2023-07-22 06:26:40", TIME_TEXT_LOCAL, SUMMER},
    {"14 Nov 2023 23:13:20.042", TIME_TEXT_LOCAL, WINTER},
    {"2023-11-15", TIME_TEXT_LOCAL, WINTER + 2800},
    {"2023-10-29T02:30:00+02:00", TIME_TEXT_EXACT, 1698539400},
    {"2023-10-29T02:30:00", TIME_TEXT_UNCLEAR, 0},
    {"2023-03-26T02:30:00", TIME_TEXT_UNCLEAR, 0},
    {"", TIME_TEXT_BAD, 0},
    {"-5", TIME_TEXT_BAD, 0},
    {"1700000000000", TIME_TEXT_BAD, 0},
    {"14:05", TIME_TEXT_BAD, 0},
    {"yesterday", TIME_TEXT_BAD, 0},
    {"23-11-14 22:13", TIME_TEXT_BAD, 0},
    {"2023-02-30T10:00Z", TIME_TEXT_BAD, 0},
    {"2023-11-14T25:00", TIME_TEXT_BAD, 0},
    {"2023-11-14T22:13:20 EST", TIME_TEXT_BAD, 0},
    {"2023-11-14T22:13:20 UTC+1", TIME_TEXT_BAD, 0},
    {"2023-11-14 10:13 PM", TIME_TEXT_BAD, 0},
};

static void
set_zone(const char *zone)
{
    setenv("TZ", zone, 1);
    tzset();
}

Test(time_text, forms)
{
    set_zone("CET-1CEST,M3.5.0,M10.5.0/3");
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        int64_t second = 0;
        cr_assert_eq(time_text_read(cases[i].text, &second), cases[i].result, "%s", cases[i].text);
        cr_assert(cases[i].second == 0 || second == cases[i].second, "%s", cases[i].text);
    }
}

Test(time_text, zones_without_summer_time)
{
    char text[TIME_TEXT_MAX];
    int64_t second;
    set_zone("UTC");
    cr_assert_eq(time_text_read("2023-07-22 04:26:40", &second), TIME_TEXT_LOCAL);
    cr_assert_eq(second, SUMMER);
    cr_assert_str_eq(time_text_utc(second, text), "2023-07-22T04:26:40Z");
    set_zone("JST-9");
    cr_assert_eq(time_text_read("2023-07-22 13:26:40", &second), TIME_TEXT_LOCAL);
    cr_assert_eq(second, SUMMER);
    cr_assert_str_eq(time_text_zone(second, text), "JST, +0900");
}
