/* type_pack.c - pairs in plain memory (see type_pack.h). Fails: never; sizes are the caller's promise. */
#include "runtime/value/type_pack.h"

#include <string.h>

#include "lib/base/bytes.h"

#define LONG_MARK 255u
#define INTEGER_MARK 128u

/* ---- lengths ---- */

static size_t
length_bytes(size_t n, bool integers)
{
    return n < (integers ? INTEGER_MARK : LONG_MARK) ? 1 : 5;
}

/* Has no branch on the kind of string, which a search could not predict. */
static inline const uint8_t *
length_read(const uint8_t *p, bool integers, size_t *n)
{
    uint32_t v;
    if (__builtin_expect(*p < LONG_MARK, 1)) {
        *n = *p & (integers ? INTEGER_MARK - 1 : LONG_MARK);
        return p + 1;
    }
    memcpy(&v, p + 1, sizeof v);
    *n = v;
    return p + 5;
}

static inline bool
marks_integer(const uint8_t *p, bool integers)
{
    return *p >= INTEGER_MARK && *p < LONG_MARK && integers;
}

static uint8_t *
length_write(uint8_t *p, size_t n, bool integers, bool is_integer)
{
    uint32_t v = (uint32_t)n;
    if (length_bytes(n, integers) == 1) {
        *p = (uint8_t)(is_integer ? INTEGER_MARK + n : n);
        return p + 1;
    }
    *p = LONG_MARK;
    memcpy(p + 1, &v, sizeof v);
    return p + 5;
}

/* ---- integers ---- */

/* False: the string is no integer, and stays as it is. */
static inline bool
integer_encode(const char **bytes, size_t *n, char *buffer)
{
    int64_t number;
    if (*n == 0 || **bytes > '9' || !decimal_read(*bytes, *n, &number))
        return false;
    memcpy(buffer, &number, sizeof number);
    *bytes = buffer;
    *n = sizeof number - (size_t)__builtin_clrsbll(number) / 8;
    return true;
}

/* Loads the word that ends with the integer; the shift extends its sign. */
static inline size_t
integer_render(const char *bytes, size_t n, char digits[TYPE_STRING_DIGITS])
{
    int64_t word;
    memcpy(&word, bytes + n - sizeof word, sizeof word);
    return decimal_write_padded(word >> 8 * (sizeof word - n), digits);
}

void
type_pack_encode(struct type_pair *pair, bool integers, struct type_pair_buffer *buffer)
{
    pair->integers = integers;
    pair->field_is_integer = integers && integer_encode(&pair->field, &pair->flen, buffer->field);
    pair->value_is_integer = integers && integer_encode(&pair->value, &pair->vlen, buffer->value);
    pair->size = length_bytes(pair->flen, integers) + pair->flen +
        length_bytes(pair->vlen, integers) + pair->vlen;
}

void
type_pack_decode(struct type_pair *pair, struct type_pair_buffer *buffer)
{
    if (pair->field_is_integer) {
        pair->flen = integer_render(pair->field, pair->flen, buffer->field);
        pair->field = buffer->field;
    }
    if (pair->value_is_integer) {
        pair->vlen = integer_render(pair->value, pair->vlen, buffer->value);
        pair->value = buffer->value;
    }
    pair->field_is_integer = pair->value_is_integer = false;
}

static inline void
view_stored(struct string_view *v, const char *bytes, size_t n, bool is_integer)
{
    v->region = NULL;
    v->bytes = bytes;
    v->len = n;
    if (is_integer) {
        v->bytes = NULL;
        v->blob.root = (uintptr_t)bytes;
        v->len = integer_render(bytes, n, v->digits);
    }
}

void
type_pack_view(const struct type_pair *pair, struct string_view *field, struct string_view *value)
{
    if (field)
        view_stored(field, pair->field, pair->flen, pair->field_is_integer);
    view_stored(value, pair->value, pair->vlen, pair->value_is_integer);
}

/* ---- pairs ---- */

size_t
type_pack_size(size_t flen, size_t vlen)
{
    return length_bytes(flen, false) + flen + length_bytes(vlen, false) + vlen;
}

void
type_pack_read(const uint8_t *p, bool integers, struct type_pair *pair)
{
    size_t flen, vlen;
    const uint8_t *field = length_read(p, integers, &flen);
    const uint8_t *value = length_read(field + flen, integers, &vlen);
    pair->field_is_integer = marks_integer(p, integers);
    pair->value_is_integer = marks_integer(field + flen, integers);
    pair->field = (const char *)field;
    pair->value = (const char *)value;
    pair->flen = flen;
    pair->vlen = vlen;
    pair->size = (size_t)(value - p) + vlen;
    pair->integers = integers;
}

size_t
type_pack_write(uint8_t *to, const struct type_pair *pair)
{
    uint8_t *p = length_write(to, pair->flen, pair->integers, pair->field_is_integer);
    memcpy(p, pair->field, pair->flen);
    p = length_write(p + pair->flen, pair->vlen, pair->integers, pair->value_is_integer);
    memcpy(p, pair->value, pair->vlen);
    return (size_t)(p - to) + pair->vlen;
}

size_t
type_pack_find(const uint8_t *pairs, size_t used, const struct type_pair *sought, struct type_pair *pair)
{
    const bool integers = sought->integers;
    for (const uint8_t *p = pairs, *end = pairs + used; p < end;) {
        size_t flen, vlen;
        const uint8_t *field = length_read(p, integers, &flen);
        if (flen == sought->flen && bytes_equal((const char *)field, sought->field, flen) &&
            marks_integer(p, integers) == sought->field_is_integer) {
            type_pack_read(p, integers, pair);
            return (size_t)(p - pairs);
        }
        p = length_read(field + flen, integers, &vlen);
        p += vlen;
    }
    return used;
}

size_t
type_pack_compose(uint8_t *to, const uint8_t *pairs, size_t used, size_t at, size_t old_size, const struct type_pair *pair)
{
    if (used == 0) /* a new hash: pairs may be NULL */
        return pair ? type_pack_write(to, pair) : 0;
    memcpy(to, pairs, at);
    size_t n = at + (pair ? type_pack_write(to + at, pair) : 0);
    memcpy(to + n, pairs + at + old_size, used - at - old_size);
    return n + used - at - old_size;
}

size_t
type_pack_edit(uint8_t *pairs, size_t used, size_t at, size_t old_size, const struct type_pair *pair)
{
    size_t new_size = pair ? pair->size : 0;
    memmove(pairs + at + new_size, pairs + at + old_size, used - at - old_size);
    if (pair)
        type_pack_write(pairs + at, pair);
    return used - old_size + new_size;
}
