/* json_print.c - writing JSON (see json_print.h).
 */
#include "lib/json/json_print.h"

#include <math.h>
#include <stdio.h>

#include "lib/base/decimal.h"
#include "lib/base/real.h"

/* ---- numbers --------------------------------------------------------------------------------- */

#define PLAIN_DIGITS_MAX 16 /* in front of the point, before a number gets an exponent */
#define PLAIN_ZEROS_MAX 4   /* after the point, likewise */
/* Whole numbers below this are exact, also when divided by a small power of ten. */
#define EXACT 1000000000000000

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

#define ESCAPED_MAX 6u /* characters of one byte: \u001f */

/* The letter after the backslash; 'u': four digits follow; 0: the character stays as it is. */
static const char escapes[256] =
    {[0 ... 7] = 'u', 'b', 't', 'n', 'u', 'f', 'r', [14 ... 31] = 'u', ['"'] = '"', ['\\'] = '\\'};

/* Returns the end of what it wrote. */
static inline char *
write_escaped(char *to, const char *bytes, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        unsigned char c = (unsigned char)bytes[i];
        if (__builtin_expect(!escapes[c], 1)) {
            *to++ = (char)c;
            continue;
        }
        *to++ = '\\';
        *to++ = escapes[c];
        if (escapes[c] == 'u') {
            *to++ = '0';
            *to++ = '0';
            *to++ = (char)('0' + (c >> 4));
            *to++ = "0123456789abcdef"[c & 15];
        }
    }
    return to;
}

void
json_print_escaped(struct buf *out, const char *bytes, size_t n)
{
    if (n > 0 && buf_reserve(out, n * ESCAPED_MAX))
        out->len = (size_t)(write_escaped(out->data + out->len, bytes, n) - out->data);
}

static uint64_t
escaped_length(const char *bytes, size_t n)
{
    uint64_t length = n;
    for (size_t i = 0; i < n; i++) {
        char letter = escapes[(unsigned char)bytes[i]];
        length += !letter ? 0 : letter == 'u' ? 5 : 1;
    }
    return length;
}

/* ---- tokens ---------------------------------------------------------------------------------- */

/* The most that a token becomes, without blanks: a comma, quotes and a colon around its bytes. */
#define TOKEN_TEXT_MAX (JSON_PART_MAX * ESCAPED_MAX + 4u)

static inline char *
write_end(struct json_print *p, char *to, enum json_kind ended)
{
    p->depth -= ended == JSON_ARRAY || ended == JSON_OBJECT;
    p->before = ended == JSON_KEY ? JSON_BEFORE_KEY : JSON_BEFORE_VALUE;
    *to++ = ended == JSON_ARRAY ? ']' : ended == JSON_OBJECT ? '}' : '"';
    if (ended == JSON_KEY)
        *to++ = ':';
    return to;
}

/* Writes a token without the comma and blanks around it. Returns the end of what it wrote. */
static inline __attribute__((always_inline)) char *
write_token(struct json_print *p, char *to, const uint8_t *token)
{
    static const char words[][8] = {"null", "false", "true"};
    struct json_token t;
    json_token_read(token, &t);
    switch (t.kind) {
    case JSON_PART:
        return write_escaped(to, t.bytes, t.count);
    case JSON_END:
        return write_end(p, to, json_token_ended(token));
    case JSON_STRING:
    case JSON_KEY:
        *to++ = '"';
        if (t.bytes)
            return write_end(p, write_escaped(to, t.bytes, t.count), t.kind);
        return to; /* its parts follow, and its end mark */
    case JSON_ARRAY:
    case JSON_OBJECT:
        *to++ = t.kind == JSON_ARRAY ? '[' : '{';
        p->depth++;
        p->before = JSON_BEFORE_OPEN;
        return to;
    case JSON_NULL:
    case JSON_FALSE:
    case JSON_TRUE:
        p->before = JSON_BEFORE_VALUE;
        memcpy(to, words[t.kind], sizeof *words);
        return to + 4 + (t.kind == JSON_FALSE);
    default:
        p->before = JSON_BEFORE_VALUE;
        return to + json_print_number(&t, to);
    }
}

/* Parts and end marks continue an earlier token. */
static inline bool
begins_member(const uint8_t *token)
{
    return !json_token_ends(token) && !json_token_is_part(token);
}

static void
put_line(const struct json_print *p, uint32_t depth)
{
    buf_append(p->out, p->style->newline, p->style->newline_len);
    for (uint32_t i = 0; i < depth; i++)
        buf_append(p->out, p->style->indent, p->style->indent_len);
}

static void
put_styled(struct json_print *p, const uint8_t *token)
{
    bool after_value = p->before == JSON_BEFORE_VALUE;
    enum json_kind ended = json_token_ends(token) ? json_token_ended(token) : JSON_NULL;
    if (begins_member(token)) {
        buf_append(p->out, ",", after_value);
        if (after_value || p->before == JSON_BEFORE_OPEN)
            put_line(p, p->depth);
    } else if (after_value && (ended == JSON_ARRAY || ended == JSON_OBJECT)) {
        put_line(p, p->depth - 1);
    }
    if (!buf_reserve(p->out, TOKEN_TEXT_MAX))
        return;
    p->out->len = (size_t)(write_token(p, p->out->data + p->out->len, token) - p->out->data);
    if (ended == JSON_KEY || (json_token_kind(token) == JSON_KEY && !json_token_opens(token)))
        buf_append(p->out, p->style->space, p->style->space_len);
}

/* Prints as many tokens as the buffer has room for, one at least. Works on copies, because each
 * store of a character would make the compiler read the originals again. */
static const uint8_t *
put_plain(struct json_print *p, const uint8_t *token, const uint8_t *end, size_t enough)
{
    if (!buf_reserve(p->out, TOKEN_TEXT_MAX))
        return end;
    struct json_print state = *p;
    size_t room = p->out->cap - TOKEN_TEXT_MAX;
    char *to = p->out->data + p->out->len, *stop = p->out->data + (room < enough ? room : enough);
    do {
        if (state.before == JSON_BEFORE_VALUE && begins_member(token))
            *to++ = ',';
        to = write_token(&state, to, token);
        token += json_token_size(token);
    } while (token < end && to < stop);
    *p = state;
    p->out->len = (size_t)(to - p->out->data);
    return token;
}

size_t
json_print_some(struct json_print *p, const uint8_t *run, size_t used, size_t enough)
{
    const uint8_t *token = run;
    do {
        if (p->style) {
            put_styled(p, token);
            token += json_token_size(token);
        } else {
            token = put_plain(p, token, run + used, enough);
        }
    } while (token < run + used && p->out->len < enough);
    return (size_t)(token - run);
}

void
json_print_token(struct json_print *p, const uint8_t *token)
{
    json_print_some(p, token, json_token_size(token), 0);
}

void
json_print_run(struct json_print *p, const uint8_t *run, size_t used)
{
    if (used > 0)
        json_print_some(p, run, used, SIZE_MAX);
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
token_text_length(const uint8_t *token)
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
        length += token_text_length(run + at);
    return length;
}
