/* json_print.c - writing JSON (see json_print.h).
 */
#include "lib/json/json_print.h"

#include <math.h>
#include <stdio.h>

#include "lib/base/decimal.h"
#include "lib/base/real.h"

/* ---- numbers --------------------------------------------------------------------------------- */

#define PLAIN_DIGITS_MAX 16 /* in front of the point, before a number gets an exponent */
#define PLAIN_ZEROS_MAX 4   /* behind the point, likewise */
#define EXACT                                                                                      \
    1000000000000000 /* whole numbers below are exact, and so is one divided by a small power */

/* Most doubles have a few decimals: a whole number divided by a power of ten that gives just this double.
 * 15 digits tell doubles apart, so there is no shorter one. 0: it is not such a number. */
static size_t
write_decimals(double v, char *text)
{
    static const double powers[] = {1, 10, 100, 1000, 10000, 100000};
    for (unsigned places = 1; places < sizeof powers / sizeof *powers; places++) {
        double scaled = rint(v * powers[places]);
        if (!(fabs(scaled) < EXACT))
            return 0;
        if (scaled / powers[places] != v || scaled == 0)
            continue;
        int64_t digits = (int64_t)fabs(scaled), power = (int64_t)powers[places];
        size_t n = 0;
        if (v < 0)
            text[n++] = '-';
        n += decimal_write(digits / power, text + n);
        text[n++] = '.';
        for (int64_t rest = digits % power; power > 1; rest %= power)
            text[n++] = (char)('0' + rest / (power /= 10));
        return n;
    }
    return 0;
}

static size_t
write_double(double v, char *text)
{
    char digits[REAL_DIGITS];
    int power;
    size_t n = 0;
    if (signbit(v))
        text[n++] = '-';
    if (v == 0) {
        text[n++] = '0';
        text[n++] = '.';
        text[n++] = '0';
        return n;
    }
    size_t simple = write_decimals(v, text);
    if (simple)
        return simple;
    int count = real_digits(fabs(v), digits, &power), point = power + 1;
    if (count <= point && point <= PLAIN_DIGITS_MAX)
        return n +
            (size_t)sprintf(
                text + n, "%.*s%.*s.0", count, digits, point - count, "0000000000000000");
    if (point > 0 && point <= PLAIN_DIGITS_MAX)
        return n +
            (size_t)sprintf(text + n, "%.*s.%.*s", point, digits, count - point, digits + point);
    if (point <= 0 && point > -PLAIN_ZEROS_MAX - 1)
        return n + (size_t)sprintf(text + n, "0.%.*s%.*s", -point, "0000", count, digits);
    return n +
        (size_t)sprintf(
            text + n, "%c%s%.*se%d", digits[0], count > 1 ? "." : "", count - 1, digits + 1, power);
}

size_t
json_print_number(const struct json_token *t, char text[JSON_NUMBER_CHARS])
{
    if (t->kind == JSON_INTEGER)
        return decimal_write(t->integer, text);
    if (t->kind == JSON_UNSIGNED)
        return (size_t)snprintf(text, JSON_NUMBER_CHARS, "%llu", (unsigned long long)t->big);
    return write_double(t->real, text);
}

/* ---- strings --------------------------------------------------------------------------------- */

/* The letter behind the backslash; 'u': four digits follow; 0: the character stays as it is. */
static char
escape_of(unsigned char c)
{
    static const char control[] = "uuuuuuuubtnufruu";
    if (c < 16)
        return control[c];
    return c < ' ' ? 'u' : c == '"' || c == '\\' ? (char)c : 0;
}

static void
put_escaped(struct buf *out, const char *bytes, size_t n)
{
    size_t from = 0;
    for (size_t i = 0; i < n; i++) {
        char letter = escape_of((unsigned char)bytes[i]), text[8] = {'\\', letter};
        if (!letter)
            continue;
        buf_append(out, bytes + from, i - from);
        from = i + 1;
        if (letter == 'u')
            snprintf(text, sizeof text, "\\u%04x", (unsigned char)bytes[i]);
        buf_append(out, text, letter == 'u' ? 6 : 2);
    }
    buf_append(out, bytes + from, n - from);
}

static uint64_t
escaped_length(const char *bytes, size_t n)
{
    uint64_t length = n;
    for (size_t i = 0; i < n; i++) {
        char letter = escape_of((unsigned char)bytes[i]);
        length += !letter ? 0 : letter == 'u' ? 5 : 1;
    }
    return length;
}

/* ---- tokens ---------------------------------------------------------------------------------- */

static void
put_line(const struct json_print *p)
{
    if (!p->style)
        return;
    buf_append(p->out, p->style->newline, p->style->newline_len);
    for (uint32_t i = 0; i < p->depth; i++)
        buf_append(p->out, p->style->indent, p->style->indent_len);
}

/* What stands between two members, or in front of the first. */
static void
put_between(const struct json_print *p)
{
    if (p->before == JSON_BEFORE_VALUE)
        buf_append(p->out, ",", 1);
    if (p->before == JSON_BEFORE_VALUE || p->before == JSON_BEFORE_OPEN)
        put_line(p);
}

static void
end_key(struct json_print *p)
{
    buf_append(p->out, ":", 1);
    if (p->style)
        buf_append(p->out, p->style->space, p->style->space_len);
    p->before = JSON_BEFORE_KEY;
}

static void
put_end(struct json_print *p, const uint8_t *token)
{
    enum json_kind kind = json_token_ended(token);
    if (kind == JSON_ARRAY || kind == JSON_OBJECT) {
        p->depth--;
        if (p->before == JSON_BEFORE_VALUE)
            put_line(p);
    }
    buf_append(p->out, kind == JSON_ARRAY ? "]" : kind == JSON_OBJECT ? "}" : "\"", 1);
    p->before = JSON_BEFORE_VALUE;
    if (kind == JSON_KEY)
        end_key(p);
}

static void
put_string(struct json_print *p, const struct json_token *t)
{
    buf_append(p->out, "\"", 1);
    if (!t->bytes)
        return; /* its parts follow, and its end mark */
    put_escaped(p->out, t->bytes, t->count);
    buf_append(p->out, "\"", 1);
    p->before = JSON_BEFORE_VALUE;
    if (t->kind == JSON_KEY)
        end_key(p);
}

void
json_print_token(struct json_print *p, const uint8_t *token)
{
    static const char *const words[] = {"null", "false", "true"};
    char number[JSON_NUMBER_CHARS];
    struct json_token t;
    json_token_read(token, &t);
    if (t.kind == JSON_PART) {
        put_escaped(p->out, t.bytes, t.count);
        return;
    }
    if (t.kind == JSON_END) {
        put_end(p, token);
        return;
    }
    put_between(p);
    switch (t.kind) {
    case JSON_STRING:
    case JSON_KEY:
        put_string(p, &t);
        return;
    case JSON_ARRAY:
    case JSON_OBJECT:
        buf_append(p->out, t.kind == JSON_ARRAY ? "[" : "{", 1);
        p->depth++;
        p->before = JSON_BEFORE_OPEN;
        return;
    case JSON_NULL:
    case JSON_FALSE:
    case JSON_TRUE:
        buf_append_str(p->out, words[t.kind]);
        break;
    default:
        buf_append(p->out, number, json_print_number(&t, number));
    }
    p->before = JSON_BEFORE_VALUE;
}

void
json_print_run(struct json_print *p, const uint8_t *run, size_t used)
{
    for (size_t at = 0; at < used; at += json_token_size(run + at))
        json_print_token(p, run + at);
}

void
json_print_value(struct json_print *p, const struct json_at *value)
{
    struct json_at at = *value;
    for (uint32_t left = json_token_below(json_at_token(&at)); left > 0; left--) {
        json_print_token(p, json_at_token(&at));
        json_at_step(&at);
    }
    json_print_token(p, json_at_token(&at));
}

/* ---- lengths --------------------------------------------------------------------------------- */

/* A container's commas count with its head. */
static uint64_t
length_of(const uint8_t *token)
{
    static const uint8_t words[] = {4, 5, 4};
    char number[JSON_NUMBER_CHARS];
    struct json_token t;
    json_token_read(token, &t);
    switch (t.kind) {
    case JSON_NULL:
    case JSON_FALSE:
    case JSON_TRUE:
        return words[t.kind];
    case JSON_ARRAY:
    case JSON_OBJECT:
        return t.count > 1 ? t.count : 1;
    case JSON_PART:
        return escaped_length(t.bytes, t.count);
    case JSON_END:
        return json_token_ended(token) == JSON_KEY ? 2 : 1;
    case JSON_STRING:
    case JSON_KEY:
        return t.bytes ? escaped_length(t.bytes, t.count) + 2 + (t.kind == JSON_KEY) : 1;
    default:
        return json_print_number(&t, number);
    }
}

uint64_t
json_print_length(const uint8_t *run, size_t used)
{
    uint64_t length = 0;
    for (size_t at = 0; at < used; at += json_token_size(run + at))
        length += length_of(run + at);
    return length;
}
