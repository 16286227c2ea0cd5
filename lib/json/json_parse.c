/* json_parse.c - reading JSON (see json_parse.h).
 *
 * One pass with a stack of the open containers. A container's head is written in its long form
 * first, since its length is not known yet; if it closes with few tokens, its content moves up.
 *
 * Names of open objects lie on a stack of their own, with their hashes. When an object ends, a
 * table of its names tells whether one occurs twice.
 *
 * Source of the messages: the replies of RedisJSON, which has them from serde_json.
 */
#include "lib/json/json_parse.h"

#include <math.h>
#include <stdlib.h>
#include <utf8proc.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "lib/base/decimal.h"
#include "lib/base/real.h"
#include "lib/base/text.h"

#define REST_VALUES 10000u /* a millisecond */
#define NUMBER_MAX 5000u   /* characters */
#define EXACT_DIGITS 15    /* so many are exact in a double, */
#define EXACT_POWER 22     /* and so is this power of ten */

struct name {
    uint64_t hash;
    size_t at; /* of the key's token */
};

struct container {
    size_t head;    /* where it begins */
    size_t names;   /* its first name */
    uint32_t first; /* tokens before its content */
    uint32_t count; /* members so far */
    uint8_t kind;
};

struct parser {
    const char *text, *at, *end;
    struct buf *out;
    const struct json_parse *caller;
    uint32_t steps; /* values and escapes so far */
    uint32_t tokens;
    unsigned depth;
    struct buf names; /* struct name, of the open objects */
    struct buf table; /* uint32_t: a name's number and 1, by its hash */
    struct buf plain; /* a string without its escapes, or an object without its duplicate names */
    const char *wrong;
    uint64_t seed; /* of hashes: nobody can choose names that collide */
    struct container open[JSON_DEPTH_MAX];
};

static bool
set_error(struct parser *p, const char *what)
{
    p->wrong = what;
    return false;
}

static inline void
count_step(struct parser *p)
{
    if (++p->steps % REST_VALUES == 0 && p->caller->rest)
        p->caller->rest(p->caller->arg);
}

static inline int
peek(struct parser *p)
{
    while (p->at < p->end && (*p->at == ' ' || *p->at == '\n' || *p->at == '\t' || *p->at == '\r'))
        p->at++;
    return p->at < p->end ? (unsigned char)*p->at : -1;
}

/* ---- strings --------------------------------------------------------------------------------- */

/* An escape that is being read. These functions return what is wrong with it, or NULL. */
struct escape {
    const char *at, *end;
    struct buf *to;
};

static const char *
read_hex(struct escape *e, uint32_t *code)
{
    *code = 0;
    if (e->end - e->at < 4)
        return "EOF while parsing a string";
    for (int i = 0; i < 4; i++) {
        char c = *e->at++;
        int digit = c >= '0' && c <= '9' ? c - '0'
            : c >= 'a' && c <= 'f'       ? c - 'a' + 10
            : c >= 'A' && c <= 'F'       ? c - 'A' + 10
                                         : -1;
        if (digit < 0)
            return "invalid escape";
        *code = *code << 4 | (uint32_t)digit;
    }
    return NULL;
}

/* After \u. Characters beyond 16 bits are two of these. */
static const char *
read_unicode(struct escape *e)
{
    uint32_t code, low;
    const char *wrong = read_hex(e, &code);
    if (wrong)
        return wrong;
    if (code >= 0xDC00 && code < 0xE000)
        return "lone leading surrogate in hex escape";
    if (code >= 0xD800 && code < 0xDC00) {
        if (e->end - e->at < 2 || e->at[0] != '\\' || e->at[1] != 'u')
            return "unexpected end of hex escape";
        e->at += 2;
        wrong = read_hex(e, &low);
        if (wrong)
            return wrong;
        if (low < 0xDC00 || low >= 0xE000)
            return "lone leading surrogate in hex escape";
        code = 0x10000 + ((code - 0xD800) << 10 | (low - 0xDC00));
    }
    uint8_t encoded[4];
    buf_append(e->to, encoded, (size_t)utf8proc_encode_char((int32_t)code, encoded));
    return NULL;
}

static const char *
read_escape(struct escape *e)
{
    static const char known[] = "\"\"\\\\//b\bf\fn\nr\rt\t";
    if (++e->at == e->end)
        return "EOF while parsing a string";
    char c = *e->at++;
    if (c == 'u')
        return read_unicode(e);
    for (const char *k = known; *k; k += 2)
        if (*k == c) {
            buf_append(e->to, k + 1, 1);
            return NULL;
        }
    return "invalid escape";
}

size_t
json_parse_escape(struct buf *to, const char *text, size_t n)
{
    struct escape e = {text, text + n, to};
    return read_escape(&e) ? 0 : (size_t)(e.at - text);
}

/* Skips plain ASCII, which most strings consist of, and which needs no further check. */
static const char *
pass_plain_ascii(const char *at, const char *end)
{
    while (at < end && (signed char)*at >= ' ' && *at != '"' && *at != '\\')
        at++;
    return at;
}

/* After the first quote. *bytes lie in the text, or without their escapes in p->plain. */
static bool
read_string(struct parser *p, const char **bytes, size_t *n)
{
    const char *from = p->at, *start = from;
    unsigned char all = 0; /* bits of all bytes: has it any but ASCII? */
    buf_truncate(&p->plain, 0);
    for (p->at = pass_plain_ascii(from, p->end);; p->at++) {
        if (p->at == p->end)
            return set_error(p, "EOF while parsing a string");
        unsigned char c = (unsigned char)*p->at;
        all |= c;
        if (c == '"')
            break;
        if (c < ' ')
            return set_error(p, "control character (\\u0000-\\u001F) found while parsing a string");
        if (c == '\\') {
            count_step(p);
            buf_append(&p->plain, from, (size_t)(p->at - from));
            struct escape e = {p->at, p->end, &p->plain};
            const char *wrong = read_escape(&e);
            p->at = e.at;
            if (wrong)
                return set_error(p, wrong);
            from = p->at--;
        }
    }
    if (all >= 0x80 && text_first_invalid(start, (size_t)(p->at - start)) < (size_t)(p->at - start))
        return set_error(p, "invalid unicode code point"); /* json_parse replaces this message */
    *bytes = start;
    *n = (size_t)(p->at - start);
    if (from != start) {
        buf_append(&p->plain, from, (size_t)(p->at - from));
        *bytes = p->plain.data;
        *n = p->plain.len;
    }
    p->at++;
    return !buf_failed(&p->plain);
}

/* ---- numbers --------------------------------------------------------------------------------- */

/* A parsed number: its digits as an integer, and the power of ten to multiply them by. */
struct number {
    bool minus, whole;
    bool over; /* `digits` has not room for all */
    uint64_t digits;
    int count; /* of digits, without zeros in front */
    int power;
};

static int
peek_digit(const struct parser *p)
{
    return p->at < p->end && *p->at >= '0' && *p->at <= '9' ? *p->at - '0' : -1;
}

static bool
read_digits(struct parser *p, struct number *n)
{
    if (peek_digit(p) < 0)
        return set_error(p, p->at == p->end ? "EOF while parsing a value" : "invalid number");
    for (int d; (d = peek_digit(p)) >= 0; p->at++) {
        n->count += n->count > 0 || d > 0;
        n->over = n->over || __builtin_mul_overflow(n->digits, 10, &n->digits) ||
            __builtin_add_overflow(n->digits, (uint64_t)d, &n->digits);
        n->power -= !n->whole;
    }
    return true;
}

static bool
read_power(struct parser *p, struct number *n)
{
    int power = 0;
    n->whole = false;
    p->at++;
    bool minus = p->at < p->end && *p->at == '-';
    p->at += minus || (p->at < p->end && *p->at == '+');
    if (peek_digit(p) < 0)
        return set_error(p, p->at == p->end ? "EOF while parsing a value" : "invalid number");
    for (int d; (d = peek_digit(p)) >= 0; p->at++)
        power = power < 100000 ? power * 10 + d : power;
    n->power += minus ? -power : power;
    return true;
}

static bool
put_real(struct parser *p, const struct number *n, const char *from)
{
    static const double powers[] = {1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11,
        1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22};
    double v = (double)n->digits;
    if (n->count > EXACT_DIGITS || n->power > EXACT_POWER || n->power < -EXACT_POWER) {
        if ((size_t)(p->at - from) > NUMBER_MAX)
            return set_error(p, "number out of range");
        (void)real_read(from, (size_t)(p->at - from), &v); /* too small a number becomes 0 */
        if (isinf(v))
            return set_error(p, "number out of range");
    } else {
        v = n->power < 0 ? v / powers[-n->power] : v * powers[n->power];
        v = n->minus ? -v : v;
    }
    json_token_put_double(p->out, v);
    return true;
}

static bool
read_number(struct parser *p)
{
    const char *from = p->at;
    struct number n = {.whole = true};
    int64_t whole;
    n.minus = *p->at == '-';
    p->at += n.minus;
    if (peek_digit(p) == 0 && p->end - p->at > 1 && p->at[1] >= '0' && p->at[1] <= '9')
        return set_error(p, "invalid number");
    if (!read_digits(p, &n))
        return false;
    if (p->at < p->end && *p->at == '.') {
        n.whole = false;
        p->at++;
        if (!read_digits(p, &n))
            return false;
    }
    if (p->at < p->end && (*p->at == 'e' || *p->at == 'E') && !read_power(p, &n))
        return false;
    p->tokens++;
    if (n.whole && decimal_read(from, (size_t)(p->at - from), &whole)) {
        json_token_put_integer(p->out, whole);
        return true;
    }
    if (n.whole && !n.minus && !n.over) {
        json_token_put_unsigned(p->out, n.digits);
        return true;
    }
    return put_real(p, &n, from);
}

/* ---- containers ------------------------------------------------------------------------------ */

static struct container *
innermost_container(struct parser *p)
{
    return &p->open[p->depth - 1];
}

static bool
read_key(struct parser *p)
{
    const char *bytes;
    size_t n;
    int c = peek(p);
    if (c != '"')
        return set_error(p, c < 0 ? "EOF while parsing an object" : "key must be a string");
    p->at++;
    if (!read_string(p, &bytes, &n))
        return false;
    struct name name = {XXH3_64bits_withSeed(bytes, n, p->seed), p->out->len};
    buf_append(&p->names, &name, sizeof name);
    p->tokens += json_token_put_string(p->out, JSON_KEY, bytes, n);
    c = peek(p);
    if (c != ':')
        return set_error(p, c < 0 ? "EOF while parsing an object" : "expected `:`");
    p->at++;
    return !buf_failed(&p->names);
}

static size_t
tokens_size(const uint8_t *run, size_t n)
{
    size_t at = 0;
    while (n-- > 0)
        at += json_token_size(run + at);
    return at;
}

/* The bytes of the key that begins here. */
static size_t
key_size(const uint8_t *run)
{
    return tokens_size(run, 1 + json_token_below(run));
}

/* Sets value[i] to the number of the name whose value name i gets: its own, or that of a later
 * duplicate; SIZE_MAX if it duplicates an earlier name. False: there are no duplicates, or there is
 * no memory. */
static bool
find_duplicate_names(struct parser *p, const struct name *name, size_t n, size_t *value)
{
    size_t room = 4;
    bool found = false;
    const uint8_t *run = (const uint8_t *)p->out->data;
    while (room < 2 * n)
        room *= 2;
    buf_truncate(&p->table, 0);
    if (!buf_reserve(&p->table, room * sizeof(uint32_t)))
        return false;
    uint32_t *slot = (uint32_t *)(void *)p->table.data;
    memset(slot, 0, room * sizeof *slot);
    for (size_t i = 0; i < n; i++) {
        size_t at = name[i].hash & (room - 1), size = 0;
        for (; slot[at]; at = (at + 1) & (room - 1)) {
            const struct name *other = &name[slot[at] - 1];
            if (other->hash != name[i].hash)
                continue;
            size = size ? size : key_size(run + name[i].at);
            if (memcmp(run + other->at, run + name[i].at, size) == 0)
                break;
        }
        if (value)
            value[i] = slot[at] ? SIZE_MAX : i;
        if (value && slot[at])
            value[slot[at] - 1] = i;
        found |= slot[at] != 0;
        if (!slot[at])
            slot[at] = (uint32_t)i + 1;
    }
    return found;
}

/* Writes the object's members again, each name once. */
static bool
drop_duplicate_names(struct parser *p, struct container *o, const struct name *name, size_t n)
{
    size_t from = name[0].at, end = p->out->len;
    size_t *value = calloc(n, sizeof *value);
    if (!value)
        return set_error(p, NULL);
    find_duplicate_names(p, name, n, value);
    buf_truncate(&p->plain, 0);
    o->count = 0;
    for (size_t i = 0; i < n; i++) {
        if (value[i] == SIZE_MAX)
            continue;
        const uint8_t *run = (const uint8_t *)p->out->data;
        size_t key = key_size(run + name[i].at), v = value[i];
        size_t at = name[v].at + key, stop = v + 1 < n ? name[v + 1].at : end;
        buf_append(&p->plain, run + name[i].at, key);
        buf_append(&p->plain, run + at, stop - at);
        o->count++;
    }
    free(value);
    buf_truncate(p->out, from);
    buf_append(p->out, p->plain.data, p->plain.len);
    p->tokens = o->first;
    for (size_t at = 0; at < p->plain.len; p->tokens++)
        at += json_token_size((const uint8_t *)p->plain.data + at);
    return !buf_failed(&p->plain);
}

const char json_parse_too_deep[] = "recursion limit exceeded";

static bool
open_container(struct parser *p, enum json_kind kind)
{
    static const uint8_t room[JSON_HEAD_MAX];
    if (p->depth == JSON_DEPTH_MAX)
        return set_error(p, json_parse_too_deep);
    p->open[p->depth++] = (struct container){
        .head = p->out->len, .names = p->names.len, .first = ++p->tokens, .kind = (uint8_t)kind};
    buf_append(p->out, room, sizeof room);
    p->at++;
    return true;
}

/* At its closing bracket. */
static bool
close_container(struct parser *p)
{
    struct container *o = innermost_container(p);
    uint8_t head[JSON_HEAD_MAX];
    size_t names = (p->names.len - o->names) / sizeof(struct name);
    const struct name *first = (const struct name *)(const void *)(p->names.data + o->names);
    p->at++;
    if (buf_failed(p->out) ||
        (names > 1 && find_duplicate_names(p, first, names, NULL) &&
            !drop_duplicate_names(p, o, first, names)))
        return false;
    buf_truncate(&p->names, o->names);
    json_token_put_end(p->out, o->kind);
    p->tokens++;
    uint32_t size = json_token_write_head(head, o->kind, p->tokens - o->first, o->count, false);
    if (buf_failed(p->out) || buf_failed(&p->table))
        return false;
    char *to = p->out->data + o->head;
    memcpy(to, head, size);
    memmove(to + size, to + sizeof head, p->out->len - o->head - sizeof head);
    p->out->len -= sizeof head - size;
    p->depth--;
    return true;
}

static bool
is_closed_by(const struct parser *p, int c)
{
    return c == (p->open[p->depth - 1].kind == JSON_OBJECT ? '}' : ']');
}

/* ---- values ---------------------------------------------------------------------------------- */

static bool
read_word(struct parser *p, const char *word, enum json_kind kind)
{
    for (const char *w = word; *w; w++, p->at++)
        if (p->at == p->end || *p->at != *w)
            return set_error(p, p->at == p->end ? "EOF while parsing a value" : "expected ident");
    json_token_put_word(p->out, kind);
    p->tokens++;
    return true;
}

static bool
read_text(struct parser *p)
{
    const char *bytes;
    size_t n;
    p->at++;
    if (!read_string(p, &bytes, &n))
        return false;
    p->tokens += json_token_put_string(p->out, JSON_STRING, bytes, n);
    return true;
}

/* A value, or a container's beginning. *whole: it is complete. */
static bool
read_value(struct parser *p, bool *whole)
{
    int c = peek(p);
    *whole = true;
    switch (c) {
    case -1:
        return set_error(p, "EOF while parsing a value");
    case '{':
    case '[':
        if (!open_container(p, c == '{' ? JSON_OBJECT : JSON_ARRAY))
            return false;
        if (is_closed_by(p, peek(p)))
            return close_container(p);
        *whole = false;
        return c == '[' || read_key(p);
    case '"':
        return read_text(p);
    case 'n':
        return read_word(p, "null", JSON_NULL);
    case 't':
        return read_word(p, "true", JSON_TRUE);
    case 'f':
        return read_word(p, "false", JSON_FALSE);
    default:
        return c == '-' || (c >= '0' && c <= '9') ? read_number(p) : set_error(p, "expected value");
    }
}

/* Reads the commas and brackets after a complete value. *done: the text has ended. */
static bool
read_after_value(struct parser *p, bool *done)
{
    while (p->depth > 0) {
        int c = peek(p);
        struct container *o = innermost_container(p);
        bool object = o->kind == JSON_OBJECT;
        o->count++;
        if (c == ',') {
            p->at++;
            return is_closed_by(p, peek(p)) ? set_error(p, "trailing comma")
                                            : !object || read_key(p);
        }
        if (c < 0)
            return set_error(
                p, object ? "EOF while parsing an object" : "EOF while parsing a list");
        if (!is_closed_by(p, c))
            return set_error(p, object ? "expected `,` or `}`" : "expected `,` or `]`");
        if (!close_container(p))
            return false;
    }
    *done = true;
    return peek(p) < 0 || set_error(p, "trailing characters");
}

static void
locate_error(const struct parser *p, struct json_parse *e)
{
    e->what = p->wrong;
    e->line = 1;
    const char *line = p->text;
    for (const char *c = p->text; c < p->at; c++)
        if (*c == '\n') {
            e->line++;
            line = c + 1;
        }
    e->column = (size_t)(p->at - line) + (p->at < p->end);
}

bool
json_parse(struct buf *tokens, const char *text, size_t n, struct json_parse *e)
{
    struct parser p = {.text = text, .at = text, .end = text + n, .out = tokens, .caller = e};
    bool done = false, ok = true;
    p.seed = (uintptr_t)&p ^ (uintptr_t)text;
    while (ok && !done) {
        bool whole;
        count_step(&p);
        ok = read_value(&p, &whole) && (!whole || read_after_value(&p, &done));
    }
    ok = ok && !buf_failed(tokens);
    if (!ok && p.wrong && text_first_invalid(text, n) < n)
        p.wrong = "Couldn't parse as UTF-8 string";
    if (!ok)
        locate_error(&p, e);
    buf_destroy(&p.names);
    buf_destroy(&p.table);
    buf_destroy(&p.plain);
    return ok;
}
