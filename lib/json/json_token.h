/* json_token.h - a JSON document as a run of tokens, in the order of its text.
 *
 *     {"name": "Ann", "tags": [7, true]}
 *
 *     object  key "name"  "Ann"  key "tags"  array  7  true  end  end
 *
 *   byte        token                          after it
 *   00 .. 3F    a number, 0 .. 63
 *   40 .. 7F    a key of 0 .. 63 bytes         the bytes
 *   80 .. BF    a string of 0 .. 63 bytes      the bytes
 *   C0 C1 C2    null, false, true
 *   C3 .. C6    an integer                     1, 2, 4, 8 bytes
 *   C7          an integer above INT64_MAX     8 bytes
 *   C8          a double                       8 bytes
 *   C9 CA       a string                       its length in 1 or 2 bytes, the bytes
 *   CB CC       a key                          likewise
 *   CD CE       an array, an object            u8 tokens below it, u8 members
 *   CF D0       an array, an object            u32 tokens below it, u32 members
 *   D1 D2       a long string, a long key      u32 tokens below it, u32 bytes
 *   D3          a part of these                u16 length, the bytes
 *   D4 .. D7    the end of an array, object, long string, long key
 *   D8          an object that has an index    as D0, and u32 the index's number (json_walk.h)
 *
 * The tokens below a token end with its end mark, so a reader skips a value by a count, and a
 * token's text follows from it and the one in front of it alone (json_print.h). Numbers are
 * little-endian; no token is aligned, none is longer than JSON_TOKEN_MAX.
 *
 * Strings are UTF-8, without the escapes of the text. Runs lie in the region and are trusted; input
 * from outside is text, which json_parse.h checks.
 */
#ifndef KVSTASH_JSON_JSON_TOKEN_H
#define KVSTASH_JSON_JSON_TOKEN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "lib/base/buf.h"

/* The most nested containers; with their members that makes 128 levels, as in RedisJSON. */
#define JSON_DEPTH_MAX 127u
#define JSON_PART_MAX 1000u /* bytes of a string that lies in one token */
#define JSON_TOKEN_MAX 1003u

enum json_kind {
    JSON_NULL,
    JSON_FALSE,
    JSON_TRUE,
    JSON_INTEGER,
    JSON_UNSIGNED, /* above INT64_MAX */
    JSON_DOUBLE,
    JSON_STRING,
    JSON_ARRAY,
    JSON_OBJECT,
    JSON_KEY,
    JSON_PART,
    JSON_END, /* of any of the four */
};

struct json_token {
    uint8_t kind;      /* enum json_kind */
    uint32_t size;     /* bytes of the token itself */
    uint32_t below;    /* tokens that belong to it, the end mark among them; 0: it is alone */
    uint32_t count;    /* members of a container, bytes of a string or key */
    const char *bytes; /* of a string, key or part; NULL: they are in the parts below */
    union {
        int64_t integer;
        uint64_t big; /* JSON_UNSIGNED */
        double real;
    };
};

/* The part of json_token_read for first bytes from C0 on. */
void json_token_read_coded(const uint8_t *p, struct json_token *t);
static inline void
json_token_read(const uint8_t *p, struct json_token *t)
{
    if (*p < 0x40)
        *t = (struct json_token){.kind = JSON_INTEGER, .size = 1, .integer = *p};
    else if (*p < 0xC0)
        *t = (struct json_token){.kind = *p < 0x80 ? JSON_KEY : JSON_STRING,
            .size = 1u + (*p & 63u),
            .count = *p & 63u,
            .bytes = (const char *)p + 1};
    else
        json_token_read_coded(p, t);
}
static inline bool
json_token_is_number(const struct json_token *t)
{
    return t->kind >= JSON_INTEGER && t->kind <= JSON_DOUBLE;
}
static inline double
json_token_real(const struct json_token *number)
{
    return number->kind == JSON_INTEGER ? (double)number->integer
        : number->kind == JSON_UNSIGNED ? (double)number->big
                                        : number->real;
}
/* Its kind alone. */
enum json_kind json_token_kind(const uint8_t *p);

/* The sizes of tokens, to step over them without reading them. */
extern const uint8_t json_token_sizes[256]; /* by the first byte; 0: a length follows */
static inline uint32_t
json_token_size(const uint8_t *p)
{
    uint16_t n;
    if (__builtin_expect(json_token_sizes[*p], 1))
        return json_token_sizes[*p];
    if (*p == 0xC9 || *p == 0xCB)
        return 2u + p[1];
    memcpy(&n, p + 1, sizeof n);
    return 3u + n;
}
/* The token after this one, for loops that pass many. The table of sizes makes each token wait for
 * two loads. These branches are predicted well in most documents: they take half the time. */
static inline const uint8_t *
json_token_next(const uint8_t *p)
{
    size_t code = *p;
    if (code - 0x40 < 0x80)
        return p + 1 + (code & 63);
    if (code - 0xD4 < 4)
        return p + 1;
    if (code - 0xCD < 2)
        return p + 3;
    if (code == 0xC8)
        return p + 9;
    return p + json_token_size(p);
}
/* Does it begin something that has an end mark? */
static inline bool
json_token_opens(const uint8_t *p)
{
    return *p >= 0xCD && (*p <= 0xD2 || *p == 0xD8);
}
static inline bool
json_token_ends(const uint8_t *p)
{
    return *p >= 0xD4 && *p <= 0xD7;
}
static inline uint32_t
json_token_below(const uint8_t *p)
{
    uint32_t n;
    if (!json_token_opens(p))
        return 0;
    if (*p < 0xCF)
        return p[1];
    memcpy(&n, p + 1, sizeof n);
    return n;
}
/* The number of an object's index; 0: the token has none. */
static inline uint32_t
json_token_index_id(const uint8_t *p)
{
    uint32_t id = 0;
    if (*p == 0xD8)
        memcpy(&id, p + 9, sizeof id);
    return id;
}
static inline bool
json_token_is_part(const uint8_t *p)
{
    return *p == 0xD3;
}
/* The kind of token that an end mark closes. */
static inline enum json_kind
json_token_ended(const uint8_t *p)
{
    static const uint8_t kinds[] = {JSON_ARRAY, JSON_OBJECT, JSON_STRING, JSON_KEY};
    return (enum json_kind)kinds[*p - 0xD4];
}

/* The number of a run's tokens, and the depth to which its containers are nested. */
uint32_t json_run_tokens(const uint8_t *run, size_t used);
uint32_t json_run_height(const uint8_t *run, size_t used);

/* ---- appending to a buffer ---- */

void json_token_put_word(struct buf *to, enum json_kind kind); /* null, false, true */
void json_token_put_integer(struct buf *to, int64_t n);
void json_token_put_unsigned(struct buf *to, uint64_t n);
void json_token_put_double(struct buf *to, double n);
/* A string or key of any length; returns how many tokens it took. */
uint32_t json_token_put_string(struct buf *to, enum json_kind kind, const char *bytes, size_t n);
/* Parts of a long string, each of them full but the last; returns how many. */
uint32_t json_token_put_parts(struct buf *to, const char *bytes, size_t n);
/* Writes the head of a container or of a long string; returns its size. `wide`: it uses the long
 * form even if the short one would do. */
#define JSON_HEAD_MAX 9u
uint32_t json_token_write_head(
    uint8_t to[JSON_HEAD_MAX], enum json_kind kind, uint32_t below, uint32_t count, bool wide);
/* The head of an object with the index `id`, or a wide one without an index for 0; returns its
 * size. */
#define JSON_INDEXED_HEAD_MAX 13u
uint32_t json_token_write_indexed_head(
    uint8_t to[JSON_INDEXED_HEAD_MAX], uint32_t below, uint32_t count, uint32_t id);
/* Writes an integer in its longest form, where no buffer is at hand. */
#define JSON_INTEGER_MAX 9u
void json_token_write_integer(uint8_t to[JSON_INTEGER_MAX], int64_t n);
void json_token_put_end(struct buf *to, enum json_kind kind);

#endif
