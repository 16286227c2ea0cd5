/* time_text.c - see time_text.h. */
#include "lib/base/time_text.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#define DIGITS "0123456789"
#define BLANKS " \t\r\n"
#define SECONDS_DIGITS_MAX 11u /* more are milliseconds, or a date without its dashes */

/* A longer form stands before its own prefixes. A blank matches any number of blanks. */
static const char *const forms[] = {"%Y-%m-%dT%H:%M:%S", "%Y-%m-%dt%H:%M:%S", "%Y-%m-%d %H:%M:%S",
    "%Y-%m-%dT%H:%M", "%Y-%m-%dt%H:%M", "%Y-%m-%d %H:%M", "%Y-%m-%d", "%Y%m%dT%H%M%S",
    "%d %b %Y %H:%M:%S"};

static const char *
skip_fraction_and_blanks(const char *at)
{
    if ((*at == '.' || *at == ',') && strspn(at + 1, DIGITS) > 0)
        at += 1 + strspn(at + 1, DIGITS);
    return at + strspn(at, BLANKS);
}

static bool
read_seconds(const char *text, int64_t *second)
{
    text += *text == '@';
    size_t n = strspn(text, DIGITS);
    if (n == 0 || n > SECONDS_DIGITS_MAX || *skip_fraction_and_blanks(text + n))
        return false;
    *second = strtoll(text, NULL, 10);
    return true;
}

/* Z, UTC, GMT, +01, +0100 or +01:00, and nothing after it. */
static bool
read_zone(const char *text, long *east_s)
{
    struct tm zone = {0};
    const char *end = NULL;
    if (strncasecmp(text, "UTC", 3) == 0 || strncasecmp(text, "GMT", 3) == 0)
        end = text + 3;
    else if (*text == 'z')
        end = text + 1;
    else
        end = strptime(text, "%z", &zone);
    *east_s = zone.tm_gmtoff;
    return end && !end[strspn(end, BLANKS)];
}

static bool
is_same_clock(const struct tm *a, const struct tm *b)
{
    return a->tm_mday == b->tm_mday && a->tm_hour == b->tm_hour && a->tm_min == b->tm_min;
}

/* mktime moves a time that does not exist with the given kind of time, summer or winter. */
static enum time_text_result
from_local(const struct tm *typed, int64_t *second)
{
    unsigned meanings = 0;
    for (int summer = 0; summer < 2; summer++) {
        struct tm tm = *typed;
        tm.tm_isdst = summer;
        time_t t = mktime(&tm);
        if (is_same_clock(&tm, typed) && (meanings == 0 || t != *second)) {
            *second = t;
            meanings++;
        }
    }
    return meanings == 1 ? TIME_TEXT_LOCAL : TIME_TEXT_UNCLEAR;
}

enum time_text_result
time_text_read(const char *text, int64_t *second)
{
    struct tm typed;
    const char *rest = NULL;
    long east_s;
    text += strspn(text, BLANKS);
    if (read_seconds(text, second))
        return TIME_TEXT_EXACT;
    for (size_t i = 0; i < sizeof forms / sizeof forms[0] && !rest; i++) {
        typed = (struct tm){0};
        rest = strptime(text, forms[i], &typed);
    }
    if (!rest || typed.tm_year < 70)
        return TIME_TEXT_BAD;
    struct tm utc = typed;
    time_t t = timegm(&utc);
    if (!is_same_clock(&utc, &typed)) /* the 30th of February */
        return TIME_TEXT_BAD;
    rest = skip_fraction_and_blanks(rest);
    if (!*rest)
        return from_local(&typed, second);
    if (!read_zone(rest, &east_s))
        return TIME_TEXT_BAD;
    *second = t - east_s;
    return TIME_TEXT_EXACT;
}

const char *
time_text_utc(int64_t second, char text[TIME_TEXT_MAX])
{
    struct tm tm;
    if (!gmtime_r(&(time_t){second}, &tm) || !strftime(text, TIME_TEXT_MAX, "%FT%TZ", &tm))
        snprintf(text, TIME_TEXT_MAX, "%lld", (long long)second);
    return text;
}

const char *
time_text_zone(int64_t second, char text[TIME_TEXT_MAX])
{
    struct tm tm;
    if (!localtime_r(&(time_t){second}, &tm) || !strftime(text, TIME_TEXT_MAX, "%Z, %z", &tm))
        snprintf(text, TIME_TEXT_MAX, "unknown");
    return text;
}
