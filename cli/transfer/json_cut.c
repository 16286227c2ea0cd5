/* json_cut.c - a long line of JSON, value by value (see json_cut.h).
 *
 * To find where a value ends takes only strings and the depth of brackets. What is inside is looked
 * at when it is cut or read in turn, so nothing that is no JSON is taken for a value.
 */
#include "cli/transfer/json_cut.h"

#include <jansson.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/base64.h"
#include "lib/base/xassert.h"

/* ---- cutting --------------------------------------------------------------------------------- */

static bool
is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

static const char *
skip_blanks(const char *at, const char *end)
{
    while (at < end && is_blank(*at))
        at++;
    return at;
}

struct json_part
json_part_of(const char *text, size_t n)
{
    const char *end = text + n, *at = skip_blanks(text, end);
    while (end > at && is_blank(end[-1]))
        end--;
    return (struct json_part){.at = at, .n = (size_t)(end - at)};
}

/* Behind a string that begins here; NULL: it has no end. */
static const char *
string_end(const char *begin, const char *end)
{
    const char *quote = begin;
    while ((quote = memchr(quote + 1, '"', (size_t)(end - quote - 1)))) {
        const char *slashes = quote;
        while (slashes[-1] == '\\')
            slashes--;
        if ((quote - slashes) % 2 == 0)
            return quote + 1;
    }
    return NULL;
}

/* Behind a value that begins here: where a comma, a closing bracket or a blank follows. */
static const char *
value_end(const char *at, const char *end)
{
    size_t depth = 0;
    for (; at && at < end; at = *at == '"' ? string_end(at, end) : at + 1) {
        bool closes = *at == ']' || *at == '}';
        if (depth == 0 && (closes || *at == ',' || *at == ':' || is_blank(*at)))
            return at;
        depth += *at == '[' || *at == '{';
        depth -= closes;
    }
    return depth == 0 ? at : NULL;
}

struct json_part
json_first(const char *text, size_t n)
{
    const char *end = value_end(text, text + n);
    if (end == text)
        end = memchr(text, '\n', n);
    return (struct json_part){.at = text, .n = end ? (size_t)(end - text) : n};
}

/* Takes a value and what separates it from the next. */
static bool
take(struct json_items *i, char separator, struct json_part *part)
{
    const char *end = value_end(i->at, i->end);
    if (!end || end == i->at)
        return false;
    *part = (struct json_part){.at = i->at, .n = (size_t)(end - i->at)};
    i->at = skip_blanks(end, i->end);
    if (i->at == i->end)
        return separator == ',';
    if (*i->at != separator)
        return false;
    i->at = skip_blanks(i->at + 1, i->end);
    return i->at < i->end; /* nothing may follow only a value */
}

static bool
take_item(struct json_items *i, struct json_part *name, struct json_part *value)
{
    return (!i->object || (*i->at == '"' && take(i, ':', name))) && take(i, ',', value);
}

bool
json_open(struct json_items *items, struct json_part part, char bracket)
{
    struct json_part name, value;
    bool object = bracket == '{';
    if (part.n < 2 || part.at[0] != bracket || part.at[part.n - 1] != (object ? '}' : ']'))
        return false;
    struct json_part inner = json_part_of(part.at + 1, part.n - 2);
    *items = (struct json_items){.at = inner.at, .end = inner.at + inner.n, .object = object};
    struct json_items all = *items;
    for (; all.at < all.end; items->count++)
        if (!take_item(&all, &name, &value))
            return false;
    return true;
}

bool
json_next(struct json_items *items, struct json_part *name, struct json_part *value)
{
    if (items->at == items->end)
        return false;
    xassert(take_item(items, name, value)); /* json_open has seen it */
    return true;
}

bool
json_members(struct json_part object, const char *const names[], struct json_part values[],
    size_t n, json_other_fn *other, void *arg)
{
    struct json_items items;
    struct json_part name = {0}, value;
    char why[JSON_WRONG_MAX];
    memset(values, 0, n * sizeof *values);
    if (!json_open(&items, object, '{'))
        return false;
    while (json_next(&items, &name, &value)) {
        size_t i = 0;
        while (i < n && !json_is(name, names[i]))
            i++;
        if (i == n && json_wrong(value, why))
            return false;
        if (i < n && !values[i].at)
            values[i] = value;
        else
            other(arg, name, value);
    }
    return true;
}

/* ---- reading --------------------------------------------------------------------------------- */

bool
json_is(struct json_part part, const char *text)
{
    return part.n == strlen(text) + 2 && part.at[0] == '"' && part.at[part.n - 1] == '"' &&
        memcmp(part.at + 1, text, part.n - 2) == 0;
}

/* A string that says its bytes as they are. */
static bool
is_plain(struct json_part part)
{
    if (part.n < 2 || part.at[0] != '"' || memchr(part.at, '\\', part.n) ||
        string_end(part.at, part.at + part.n) != part.at + part.n)
        return false;
    bool control = false;
    for (size_t i = 0; i < part.n; i++)
        control |= (unsigned char)part.at[i] < ' ';
    return !control;
}

/* A number that is too large for jansson is JSON all the same. */
static bool
is_too_large(const json_error_t *error)
{
    return json_error_code(error) == json_error_numeric_overflow;
}

static json_t *
load(struct json_part part, size_t flags, json_error_t *error)
{
    return json_loadb(part.at, part.n, JSON_DECODE_ANY | JSON_ALLOW_NUL | flags, error);
}

bool
json_base64(struct json_part part, struct resp_arg *encoded)
{
    struct json_items items;
    struct json_part name = {0}, value;
    if (!json_open(&items, part, '{') || items.count != 1 || !json_next(&items, &name, &value) ||
        !json_is(name, "base64") || !is_plain(value))
        return false;
    *encoded = (struct resp_arg){.data = value.at + 1, .len = value.n - 2};
    return true;
}

static bool
decode(struct json_part part, struct buf *room)
{
    json_error_t error;
    struct resp_arg encoded;
    if (json_base64(part, &encoded))
        return base64_decode(encoded.data, encoded.len, room);
    json_t *string = load(part, 0, &error);
    bool ok = json_is_string(string);
    if (ok)
        buf_append(room, json_string_value(string), json_string_length(string));
    json_decref(string);
    return ok && !buf_failed(room);
}

bool
json_bytes(struct json_part part, struct buf *room, struct resp_arg *bytes)
{
    size_t mark = room->len;
    if (is_plain(part)) {
        *bytes = (struct resp_arg){.data = part.at + 1, .len = part.n - 2};
        return true;
    }
    if (part.n == 0 || (part.at[0] != '"' && part.at[0] != '{') || !decode(part, room))
        return false;
    *bytes = (struct resp_arg){.data = room->data + mark, .len = room->len - mark};
    return true;
}

bool
json_int(struct json_part part, int64_t *number)
{
    json_error_t error;
    json_t *value = load(part, 0, &error);
    bool ok = json_is_integer(value);
    if (ok)
        *number = json_integer_value(value);
    json_decref(value);
    return ok;
}

static bool
has_number_only(struct json_part part)
{
    for (size_t i = 0; i < part.n; i++)
        if (part.at[i] == '\0' || !strchr("+-.0123456789Ee", part.at[i]))
            return false;
    return true;
}

/* One that is too large is infinite. */
bool
json_double(struct json_part part, double *number)
{
    json_error_t error;
    json_t *value = load(part, JSON_DECODE_INT_AS_REAL, &error); /* -0 keeps its sign */
    bool is_real = json_is_real(value),
         ok = is_real || (!value && is_too_large(&error) && has_number_only(part));
    if (ok)
        *number = is_real ? json_real_value(value) : part.at[0] == '-' ? -HUGE_VAL : HUGE_VAL;
    json_decref(value);
    return ok;
}

bool
json_wrong(struct json_part part, char *why)
{
    json_error_t error;
    json_t *value = load(part, JSON_DECODE_INT_AS_REAL, &error);
    bool wrong = !value && !is_too_large(&error) &&
        json_error_code(&error) != json_error_null_byte_in_key;
    if (wrong)
        snprintf(why, JSON_WRONG_MAX, "column %d: %s", error.column, error.text);
    json_decref(value);
    return wrong;
}
