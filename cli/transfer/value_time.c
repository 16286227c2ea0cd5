/* value_time.c - names and values of expiry times (see value_time.h). */
#include "cli/transfer/value_time.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define NAME_MAX_BYTES 40u
#define TEXT_MAX_BYTES 40u
#define SPAN_S_MAX 1e9    /* 31 years: more seconds are those since 1970 */
#define SPAN_MS_MAX 1e12  /* the same in milliseconds */
#define POINT_S_MAX 1e11  /* the year 5138: more are milliseconds */
#define POINT_MS_MAX 9e15 /* what a double holds exactly */

struct meaning {
    bool point, ms;
};

/* ---- names ------------------------------------------------------------------------------------ */

/* Small letters alone: expires_at, expiresAt and Expires-At are one name. */
static void
plain_name(struct json_part name, char plain[NAME_MAX_BYTES])
{
    size_t n = 0;
    for (size_t i = 0; i < name.n && n < NAME_MAX_BYTES - 1; i++)
        if (!strchr("\"_- ", name.at[i]))
            plain[n++] = (char)tolower((unsigned char)name.at[i]);
    plain[n] = '\0';
}

/* Steps over one of the words; a longer word stands before those that it begins with. */
static bool
skip_word(const char **at, const char *const words[])
{
    for (; *words; words++)
        if (strncmp(*at, *words, strlen(*words)) == 0) {
            *at += strlen(*words);
            return true;
        }
    return false;
}

static bool
read_name(const char *at, struct meaning *m)
{
    static const char *const owner[] = {"key", NULL}, *const in_ms[] = {"p", NULL},
                             *const stems[] = {"ttl", "timetolive", "expiration", "expires",
                                 "expired", "expire", "expiry", "ex", NULL},
                             *const option[] = {"x", NULL},
                             *const points[] = {"at", "timestamp", "time", "date", "on", NULL},
                             *const spans[] = {"in", NULL},
                             *const ms[] = {"milliseconds", "millis", "msec", "ms", NULL},
                             *const seconds[] = {"seconds", "secs", "sec", "s", "unix", NULL};
    skip_word(&at, owner);
    m->ms = skip_word(&at, in_ms);
    /* px, pxat */
    if (!(m->ms && skip_word(&at, option)) && !skip_word(&at, stems))
        return false;
    m->point = skip_word(&at, points);
    skip_word(&at, spans);
    if (skip_word(&at, ms))
        m->ms = true;
    else
        skip_word(&at, seconds);
    return *at == '\0';
}

/* ---- values ----------------------------------------------------------------------------------- */

/* 2026-01-31T12:00:00.5+01:00 in milliseconds since 1970. */
static bool
read_date(const char *text, double *ms)
{
    struct tm tm = {0};
    double seconds;
    int n = 0, hours = 0, minutes = 0;
    char mark, sign;
    if (sscanf(text, "%4d-%2d-%2d%c%2d:%2d:%lf%n", &tm.tm_year, &tm.tm_mon, &tm.tm_mday, &mark,
            &tm.tm_hour, &tm.tm_min, &seconds, &n) != 7 ||
        !strchr("Tt ", mark) || !(seconds >= 0 && seconds < 61))
        return false;
    if (tm.tm_mon < 1 || tm.tm_mon > 12 || tm.tm_mday < 1 || tm.tm_mday > 31 || tm.tm_hour > 23 ||
        tm.tm_min > 59)
        return false;
    text += n;
    if (strcmp(text, "Z") != 0 && strcmp(text, "z") != 0 &&
        (sscanf(text, "%c%2d:%2d%n", &sign, &hours, &minutes, &n) != 3 || text[n] ||
            !strchr("+-", sign)))
        return false;
    tm.tm_year -= 1900;
    tm.tm_mon--;
    int64_t zone = (hours * 60 + minutes) * 60;
    *ms = ((double)(timegm(&tm) - (*text == '-' ? -zone : zone)) + seconds) * 1000;
    return true;
}

/* A number, also in quotes, in the meaning's unit; or a date, in milliseconds. */
static bool
read_value(struct json_part value, struct meaning *m, double *number)
{
    char text[TEXT_MAX_BYTES];
    if (value.n < 2 || value.at[0] != '"')
        return json_double(value, number);
    struct json_part inner = {.at = value.at + 1, .n = value.n - 2};
    if (inner.n >= sizeof text)
        return false;
    snprintf(text, sizeof text, "%.*s", (int)inner.n, inner.at);
    if (!read_date(text, number))
        return inner.n > 0 && json_double(inner, number);
    *m = (struct meaning){.point = true, .ms = true};
    return true;
}

static double
point_of(double number, struct meaning m, int64_t now_ms)
{
    if (!m.point && number < (m.ms ? SPAN_MS_MAX : SPAN_S_MAX))
        return (double)now_ms + (m.ms ? number : number * 1000);
    return m.ms || number >= POINT_S_MAX ? number : number * 1000;
}

static bool
says_never(struct json_part value)
{
    static const char *const words[] = {"null", "false", "\"\""};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        if (value.n == strlen(words[i]) && memcmp(value.at, words[i], value.n) == 0)
            return true;
    return false;
}

enum value_time
value_time_read(struct json_part name, struct json_part value, int64_t now_ms, int64_t *expires_ms)
{
    char plain[NAME_MAX_BYTES] = "";
    struct meaning m;
    double number;
    plain_name(name, plain);
    if (!read_name(plain, &m))
        return strstr(plain, "ttl") || strstr(plain, "expir") ? VALUE_TIME_WRONG : VALUE_TIME_OTHER;
    if (says_never(value))
        return VALUE_TIME_NEVER;
    if (!read_value(value, &m, &number))
        return VALUE_TIME_WRONG;
    if (number <= 0)
        return VALUE_TIME_NEVER;
    number = point_of(number, m, now_ms);
    if (!(number < POINT_MS_MAX))
        return VALUE_TIME_WRONG;
    *expires_ms = (int64_t)number;
    return VALUE_TIME_GIVEN;
}
