/* ft_functions.c - the functions of expressions (see ft_functions.h). */
#include "search/base/ft_functions.h"

#include <math.h>
#include <string.h>
#include <time.h>

#include "search/base/ft_words.h"

#define SECONDS_MAX 0x1p48 /* the years up to there fit an int */
#define TIME_CHARS 1024u

static bool
string_argument(struct ft_call *c, size_t i, struct ft_text *text)
{
    if (c->arguments[i].kind != FT_STRING)
        return ft_fail(c->work, "Invalid type for argument %zu in function '%s': expected a string",
            i, c->function->name);
    *text = c->arguments[i].text;
    return true;
}

static bool
number_argument(struct ft_call *c, size_t i, double *number)
{
    return (ft_value_to_number(&c->arguments[i], number) && !isnan(*number)) ||
        ft_fail(c->work, "Invalid type for argument %zu in function '%s': expected a number", i,
            c->function->name);
}

static bool
call_math(struct ft_call *c)
{
    double number;
    c->result = ft_number(
        ft_value_to_number(c->arguments, &number) ? c->function->math(number) : NAN);
    return true;
}

static bool
call_to_number(struct ft_call *c)
{
    c->result.kind = FT_NUMBER;
    return number_argument(c, 0, &c->result.number);
}

/* ---- strings ---- */

static bool
call_to_str(struct ft_call *c)
{
    c->result.kind = FT_STRING;
    return ft_value_to_text(c->arguments, &c->result.text, c->work);
}

static bool
call_change_case(struct ft_call *c)
{
    if (c->arguments->kind != FT_STRING)
        return true;
    c->result = *c->arguments;
    return (c->function->part ? ft_keep_upper : ft_keep_lower)(c->work, &c->result.text);
}

static bool
call_strlen(struct ft_call *c)
{
    struct ft_text text;
    if (!string_argument(c, 0, &text))
        return false;
    c->result = ft_number((double)text.len);
    return true;
}

/* Bytes. An offset below 0 counts from the end; a length below 0 leaves that many out there. */
static bool
call_substr(struct ft_call *c)
{
    struct ft_text text;
    double offset, len;
    if (!string_argument(c, 0, &text) || !number_argument(c, 1, &offset) ||
        !number_argument(c, 2, &len))
        return false;
    double all = (double)text.len;
    offset = fmin(fmax(trunc(offset) + (trunc(offset) < 0 ? all : 0), 0), all);
    len = fmin(fmax(trunc(len) + (trunc(len) < 0 ? all - offset : 0), 0), all - offset);
    c->result = ft_string((struct ft_text){text.bytes + (size_t)offset, (size_t)len});
    return true;
}

static bool
call_startswith(struct ft_call *c)
{
    struct ft_text text, prefix;
    if (!string_argument(c, 0, &text) || !string_argument(c, 1, &prefix))
        return false;
    c->result = ft_number(ft_text_begins(text, prefix));
    return true;
}

/* Counts the occurrences, which may overlap. */
static bool
call_contains(struct ft_call *c)
{
    struct ft_text text, part;
    if (!string_argument(c, 0, &text) || !string_argument(c, 1, &part))
        return false;
    c->result = ft_number(part.len ? 0 : (double)text.len + 1);
    const char *at = text.bytes, *end = text.bytes + text.len;
    for (; part.len && (at = memmem(at, (size_t)(end - at), part.bytes, part.len)); at++) {
        c->result.number++;
        if (!ft_step(c->work, 1 + part.len / 8))
            return false;
    }
    return true;
}

/* Adds the length of the formatted text to *len, and writes the text there unless `to` is NULL. */
static bool
format_into(struct ft_call *c, struct ft_text format, char *to, size_t *len)
{
    size_t next = 1;
    for (size_t i = 0; i < format.len; i++) {
        struct ft_text piece = {format.bytes + i, 1};
        if (format.bytes[i] == '%' && ++i == format.len)
            return ft_fail(c->work, "Bad format string!");
        if (*piece.bytes == '%' && format.bytes[i] != '%') {
            if (format.bytes[i] != 's')
                return ft_fail(c->work, "Unknown format specifier passed");
            if (next == c->count)
                return ft_fail(c->work, "Not enough arguments for format");
            const struct ft_value *argument = &c->arguments[next++];
            if (argument->kind == FT_NULL)
                piece = FT_TEXT("(null)");
            else if (!ft_value_to_text(argument, &piece, c->work))
                return false;
        }
        if (to)
            memcpy(to + *len, piece.bytes, piece.len);
        *len += piece.len;
    }
    return true;
}

static bool
call_format(struct ft_call *c)
{
    struct ft_text format;
    size_t len = 0;
    if (!string_argument(c, 0, &format) || !format_into(c, format, NULL, &len))
        return false;
    char *bytes = ft_alloc_raw(c->work, len, 1);
    c->result = ft_string((struct ft_text){bytes, 0});
    return bytes && format_into(c, format, bytes, &c->result.text.len);
}

static bool
call_split(struct ft_call *c)
{
    struct ft_text rest, piece, separators = FT_TEXT(","), strip = FT_TEXT(" ");
    if (!string_argument(c, 0, &rest) || (c->count > 1 && !string_argument(c, 1, &separators)) ||
        (c->count > 2 && !string_argument(c, 2, &strip)) ||
        !ft_step(c->work, rest.len * (1 + (separators.len + strip.len) / 64)))
        return false;
    struct ft_value *items = NULL;
    size_t count = 0;
    while (ft_text_split(&rest, separators, &piece)) {
        while (piece.len && memchr(strip.bytes, piece.bytes[piece.len - 1], strip.len))
            piece.len--;
        for (; piece.len && memchr(strip.bytes, *piece.bytes, strip.len); piece.len--)
            piece.bytes++;
        if (!piece.len)
            continue;
        if (!(items = ft_grow(c->work, items, count, sizeof *items)))
            return false;
        items[count++] = ft_string(piece);
    }
    return ft_list(items, count, &c->result, c->work);
}

/* ---- times ---- */

enum time_part {
    MINUTE,
    HOUR,
    DAY,
    MONTH,
    DAY_OF_WEEK,
    DAY_OF_MONTH,
    DAY_OF_YEAR,
    MONTH_OF_YEAR,
    YEAR
};

static bool
time_argument(const struct ft_call *c, struct tm *t)
{
    double number;
    if (!ft_value_to_number(c->arguments, &number) || !(fabs(number) < SECONDS_MAX))
        return false;
    time_t seconds = (time_t)number;
    return gmtime_r(&seconds, t) != NULL;
}

static bool
call_time_part(struct ft_call *c)
{
    struct tm t;
    if (!time_argument(c, &t) || t.tm_year < 70)
        return true;
    int part = c->function->part;
    const int numbers[] = {[DAY_OF_WEEK] = t.tm_wday,
        [DAY_OF_MONTH] = t.tm_mday,
        [DAY_OF_YEAR] = t.tm_yday,
        [MONTH_OF_YEAR] = t.tm_mon,
        [YEAR] = t.tm_year + 1900};
    t.tm_sec = 0;
    t.tm_min = part >= HOUR ? 0 : t.tm_min;
    t.tm_hour = part >= DAY ? 0 : t.tm_hour;
    t.tm_mday = part >= MONTH ? 1 : t.tm_mday;
    c->result = ft_number(part > MONTH ? numbers[part] : (double)timegm(&t));
    return true;
}

/* Copies a string argument for the C library. */
static bool
terminated_argument(struct ft_call *c, size_t i, char to[TIME_CHARS])
{
    struct ft_text text;
    if (!string_argument(c, i, &text))
        return false;
    if (text.len >= TIME_CHARS)
        return ft_fail(c->work, "Argument %zu in function '%s' has more than %u bytes", i,
            c->function->name, TIME_CHARS - 1);
    memcpy(to, text.bytes, text.len);
    to[text.len] = 0;
    return true;
}

static bool
call_timefmt(struct ft_call *c)
{
    char format[TIME_CHARS] = "%FT%TZ", written[TIME_CHARS];
    struct tm t;
    if (c->count > 1 && !terminated_argument(c, 1, format))
        return false;
    size_t len = time_argument(c, &t) ? strftime(written, sizeof written, format, &t) : 0;
    struct ft_text text = {written, len};
    if (!len)
        return true;
    if (!ft_keep(c->work, &text))
        return false;
    c->result = ft_string(text);
    return true;
}

static bool
call_parsetime(struct ft_call *c)
{
    char text[TIME_CHARS], format[TIME_CHARS];
    struct tm t = {.tm_mday = 1};
    if (!terminated_argument(c, 0, text) || !terminated_argument(c, 1, format))
        return false;
    if (!strptime(text, format, &t))
        return true;
    const long offset_s = t.tm_gmtoff; /* timegm clears it */
    c->result = ft_number((double)(timegm(&t) - offset_s));
    return true;
}

/* ---- places ---- */

bool
ft_place_read(struct ft_text text, struct geo_place *place)
{
    struct ft_text rest = ft_text_trim(text), first;
    return ft_text_split(&rest, FT_TEXT(", "), &first) &&
        ft_number_read(first, &place->longitude) &&
        ft_number_read(ft_text_trim(rest), &place->latitude) && geo_is_place(*place);
}

/* A place is one string, or two numbers. */
static bool
place_argument(const struct ft_call *c, size_t *i, struct geo_place *place)
{
    const struct ft_value *first = &c->arguments[*i];
    if (*i < c->count && first->kind == FT_STRING && ft_place_read(first->text, place)) {
        *i += 1;
        return true;
    }
    *i += 2;
    return *i <= c->count && ft_value_to_number(first, &place->longitude) &&
        ft_value_to_number(first + 1, &place->latitude) && geo_is_place(*place);
}

static bool
call_geodistance(struct ft_call *c)
{
    struct geo_place a, b;
    size_t i = 0;
    bool valid = place_argument(c, &i, &a) && place_argument(c, &i, &b) && i == c->count;
    c->result = ft_number(valid ? round(geo_distance(a, b) * 100) / 100 : NAN);
    return true;
}

static const struct ft_function functions[] = {
    {"abs", 1, 1, call_math, fabs, 0},
    {"ceil", 1, 1, call_math, ceil, 0},
    {"exp", 1, 1, call_math, exp, 0},
    {"floor", 1, 1, call_math, floor, 0},
    {"log", 1, 1, call_math, log, 0},
    {"log2", 1, 1, call_math, log2, 0},
    {"sqrt", 1, 1, call_math, sqrt, 0},
    {"to_number", 1, 1, call_to_number, NULL, 0},
    {"to_str", 1, 1, call_to_str, NULL, 0},
    {"lower", 1, 1, call_change_case, NULL, false},
    {"upper", 1, 1, call_change_case, NULL, true},
    {"strlen", 1, 1, call_strlen, NULL, 0},
    {"substr", 3, 3, call_substr, NULL, 0},
    {"startswith", 2, 2, call_startswith, NULL, 0},
    {"contains", 2, 2, call_contains, NULL, 0},
    {"format", 1, UINT16_MAX, call_format, NULL, 0},
    {"split", 1, 3, call_split, NULL, 0},
    {"minute", 1, 1, call_time_part, NULL, MINUTE},
    {"hour", 1, 1, call_time_part, NULL, HOUR},
    {"day", 1, 1, call_time_part, NULL, DAY},
    {"month", 1, 1, call_time_part, NULL, MONTH},
    {"dayofweek", 1, 1, call_time_part, NULL, DAY_OF_WEEK},
    {"dayofmonth", 1, 1, call_time_part, NULL, DAY_OF_MONTH},
    {"dayofyear", 1, 1, call_time_part, NULL, DAY_OF_YEAR},
    {"monthofyear", 1, 1, call_time_part, NULL, MONTH_OF_YEAR},
    {"year", 1, 1, call_time_part, NULL, YEAR},
    {"timefmt", 1, 2, call_timefmt, NULL, 0},
    {"parsetime", 2, 2, call_parsetime, NULL, 0},
    {"geodistance", 2, 4, call_geodistance, NULL, 0},
};

const struct ft_function *
ft_function_find(struct ft_text name)
{
    for (size_t i = 0; i < sizeof functions / sizeof *functions; i++)
        if (ft_text_is(name, functions[i].name))
            return &functions[i];
    return NULL;
}
