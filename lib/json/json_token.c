/* json_token.c - reading and writing tokens (see json_token.h).
 *
 * Process: any. Locks: those of the memory. Fails: memory is the buffer's sticky flag.
 */
#include "lib/json/json_token.h"

#include "lib/base/xassert.h"

enum {
    KEY = 0x40,
    STRING = 0x80,
    WORDS = 0xC0,
    INTEGERS = 0xC3,
    UNSIGNED = 0xC7,
    DOUBLE = 0xC8,
    STRING_8 = 0xC9,
    STRING_16 = 0xCA,
    KEY_8 = 0xCB,
    KEY_16 = 0xCC,
    ARRAY_8 = 0xCD,
    OBJECT_8 = 0xCE,
    ARRAY_32 = 0xCF,
    OBJECT_32 = 0xD0,
    LONG_STRING = 0xD1,
    LONG_KEY = 0xD2,
    PART = 0xD3,
    ENDS = 0xD4,
    INDEXED_OBJECT = 0xD8,
};
#define SHORT 64u

#define FOUR(n) (n), (n) + 1, (n) + 2, (n) + 3
#define SIXTEEN(n) FOUR(n), FOUR((n) + 4), FOUR((n) + 8), FOUR((n) + 12)
#define SHORT_TEXTS SIXTEEN(1), SIXTEEN(17), SIXTEEN(33), SIXTEEN(49)

const uint8_t json_token_sizes[256] = {[0 ... KEY - 1] = 1,
    [KEY] = SHORT_TEXTS,
    [STRING] = SHORT_TEXTS,
    [WORDS] = 1,
    1,
    1,
    [INTEGERS] = 2,
    3,
    5,
    9,
    [UNSIGNED] = 9,
    [DOUBLE] = 9,
    [ARRAY_8] = 3,
    3,
    [ARRAY_32] = 9,
    9,
    9,
    9,
    [ENDS] = 1,
    1,
    1,
    1,
    [INDEXED_OBJECT] = JSON_INDEXED_HEAD_MAX};

static int64_t
read_integer(const uint8_t *p)
{
    int8_t a;
    int16_t b;
    int32_t c;
    int64_t d;
    switch (*p - INTEGERS) {
    case 0:
        memcpy(&a, p + 1, sizeof a);
        return a;
    case 1:
        memcpy(&b, p + 1, sizeof b);
        return b;
    case 2:
        memcpy(&c, p + 1, sizeof c);
        return c;
    default:
        memcpy(&d, p + 1, sizeof d);
        return d;
    }
}

static void
read_head(const uint8_t *p, struct json_token *t)
{
    if (*p <= OBJECT_8) {
        t->below = p[1];
        t->count = p[2];
    } else {
        memcpy(&t->below, p + 1, sizeof t->below);
        memcpy(&t->count, p + 5, sizeof t->count);
    }
}

enum json_kind
json_token_kind(const uint8_t *p)
{
    static const uint8_t kinds[] = {JSON_NULL, JSON_FALSE, JSON_TRUE, JSON_INTEGER, JSON_INTEGER,
        JSON_INTEGER, JSON_INTEGER, JSON_UNSIGNED, JSON_DOUBLE, JSON_STRING, JSON_STRING, JSON_KEY,
        JSON_KEY, JSON_ARRAY, JSON_OBJECT, JSON_ARRAY, JSON_OBJECT, JSON_STRING, JSON_KEY,
        JSON_PART, JSON_END, JSON_END, JSON_END, JSON_END, JSON_OBJECT};
    return *p < KEY   ? JSON_INTEGER
        : *p < STRING ? JSON_KEY
        : *p < WORDS  ? JSON_STRING
                      : (enum json_kind)kinds[*p - WORDS];
}

void
json_token_read_coded(const uint8_t *p, struct json_token *t)
{
    *t = (struct json_token){.kind = (uint8_t)json_token_kind(p), .size = json_token_size(p)};
    if (json_token_opens(p)) {
        read_head(p, t);
    } else if (t->kind == JSON_INTEGER) {
        t->integer = read_integer(p);
    } else if (t->kind == JSON_UNSIGNED || t->kind == JSON_DOUBLE) {
        memcpy(&t->big, p + 1, sizeof t->big);
    } else if (t->kind == JSON_STRING || t->kind == JSON_KEY || t->kind == JSON_PART) {
        uint32_t head = *p == STRING_8 || *p == KEY_8 ? 2 : 3;
        t->count = t->size - head;
        t->bytes = (const char *)p + head;
    }
}

uint32_t
json_run_tokens(const uint8_t *run, size_t used)
{
    uint32_t n = 0;
    for (size_t at = 0; at < used; at += json_token_size(run + at))
        n++;
    return n;
}

uint32_t
json_run_height(const uint8_t *run, size_t used)
{
    uint32_t depth = 0, most = 0;
    for (const uint8_t *p = run; p < run + used; p += json_token_size(p)) {
        if (((*p >= ARRAY_8 && *p <= OBJECT_32) || *p == INDEXED_OBJECT) && ++depth > most)
            most = depth;
        else if (*p == ENDS || *p == ENDS + 1) /* of an array, of an object */
            depth--;
    }
    return most;
}

/* ---- writing --------------------------------------------------------------------------------- */

static inline void
put_token(struct buf *to, uint8_t code, const void *bytes, size_t n)
{
    if ((to->cap - to->len <= n || buf_failed(to)) && !buf_reserve(to, 1 + n))
        return;
    to->data[to->len] = (char)code;
    memcpy(to->data + to->len + 1, bytes, n);
    to->len += 1 + n;
}

void
json_token_put_word(struct buf *to, enum json_kind kind)
{
    put_token(to, (uint8_t)(WORDS + (int)kind), "", 0);
}

void
json_token_put_integer(struct buf *to, int64_t n)
{
    if (n >= 0 && n < (int64_t)SHORT)
        put_token(to, (uint8_t)n, "", 0);
    else if (n == (int8_t)n)
        put_token(to, INTEGERS, &n, 1);
    else if (n == (int16_t)n)
        put_token(to, INTEGERS + 1, &n, 2);
    else if (n == (int32_t)n)
        put_token(to, INTEGERS + 2, &n, 4);
    else
        put_token(to, INTEGERS + 3, &n, 8);
}

void
json_token_write_integer(uint8_t to[JSON_INTEGER_MAX], int64_t n)
{
    to[0] = INTEGERS + 3;
    memcpy(to + 1, &n, sizeof n);
}

void
json_token_put_unsigned(struct buf *to, uint64_t n)
{
    if (n <= INT64_MAX)
        json_token_put_integer(to, (int64_t)n);
    else
        put_token(to, UNSIGNED, &n, sizeof n);
}

void
json_token_put_double(struct buf *to, double n)
{
    put_token(to, DOUBLE, &n, sizeof n);
}

uint32_t
json_token_put_parts(struct buf *to, const char *bytes, size_t n)
{
    uint32_t parts = 0;
    for (uint16_t part; n > 0; bytes += part, n -= part, parts++) {
        part = (uint16_t)(n < JSON_PART_MAX ? n : JSON_PART_MAX);
        put_token(to, PART, &part, sizeof part);
        buf_append(to, bytes, part);
    }
    return parts;
}

/* Splits the text into parts that each fit one token. */
static uint32_t
put_long_string(struct buf *to, enum json_kind kind, const char *bytes, size_t n)
{
    uint8_t head[JSON_HEAD_MAX];
    uint32_t parts = (uint32_t)((n + JSON_PART_MAX - 1) / JSON_PART_MAX);
    buf_append(to, head, json_token_write_head(head, kind, parts + 1, (uint32_t)n, true));
    json_token_put_parts(to, bytes, n);
    json_token_put_end(to, kind);
    return parts + 2;
}

uint32_t
json_token_put_string(struct buf *to, enum json_kind kind, const char *bytes, size_t n)
{
    bool key = kind == JSON_KEY;
    if (n > JSON_PART_MAX)
        return put_long_string(to, kind, bytes, n);
    if (n < SHORT) {
        put_token(to, (uint8_t)((key ? KEY : STRING) + n), n ? bytes : "", n);
        return 1;
    }
    if (n <= UINT8_MAX)
        put_token(to, key ? KEY_8 : STRING_8, &n, 1);
    else
        put_token(to, key ? KEY_16 : STRING_16, &n, 2);
    buf_append(to, bytes, n);
    return 1;
}

uint32_t
json_token_write_head(
    uint8_t to[JSON_HEAD_MAX], enum json_kind kind, uint32_t below, uint32_t count, bool wide)
{
    bool container = kind == JSON_ARRAY || kind == JSON_OBJECT;
    if (container && !wide && below <= UINT8_MAX) {
        to[0] = kind == JSON_ARRAY ? ARRAY_8 : OBJECT_8;
        to[1] = (uint8_t)below;
        to[2] = (uint8_t)count;
        return 3;
    }
    to[0] = kind == JSON_ARRAY ? ARRAY_32
        : kind == JSON_OBJECT  ? OBJECT_32
        : kind == JSON_STRING  ? LONG_STRING
                               : LONG_KEY;
    memcpy(to + 1, &below, sizeof below);
    memcpy(to + 5, &count, sizeof count);
    return JSON_HEAD_MAX;
}

uint32_t
json_token_write_indexed_head(
    uint8_t to[JSON_INDEXED_HEAD_MAX], uint32_t below, uint32_t count, uint32_t id)
{
    uint32_t size = json_token_write_head(to, JSON_OBJECT, below, count, true);
    if (id == 0)
        return size;
    to[0] = INDEXED_OBJECT;
    memcpy(to + size, &id, sizeof id);
    return JSON_INDEXED_HEAD_MAX;
}

void
json_token_put_end(struct buf *to, enum json_kind kind)
{
    xassert(kind >= JSON_STRING && kind <= JSON_KEY);
    put_token(to,
        (uint8_t)(ENDS +
            (kind == JSON_ARRAY           ? 0
                    : kind == JSON_OBJECT ? 1
                    : kind == JSON_STRING ? 2
                                          : 3)),
        "", 0);
}
