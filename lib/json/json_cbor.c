/* json_cbor.c - turns a document in CBOR into JSON text (see json_cbor.h).
 *
 * libcbor would replace only read_head: it knows no typed arrays, its tree takes an allocation for
 * each number, and its streaming decoder needs a callback for each width of each kind of item.
 *
 * Recursion follows the nesting of the document, which JSON_DEPTH_MAX bounds.
 */
#include "lib/json/json_cbor.h"

#include <math.h>

#include "lib/json/json_float.h"
#include "lib/json/json_print.h"

#define REST_BYTES (64u << 10) /* of text between two calls of `rest` */
#define TAG_BFLOAT16 65536u

enum major { UNSIGNED, NEGATIVE, BYTES, TEXT, ARRAY, MAP, TAG, SIMPLE };
enum { SIMPLE_FALSE = 20, SIMPLE_TRUE, SIMPLE_NULL };

struct decoder {
    const uint8_t *at, *end;
    struct buf *text;
    const struct json_cbor *how;
    size_t next_rest; /* length of the text */
};

struct head {
    enum major major;
    unsigned width; /* bytes of the argument; 0: it was in the first byte */
    uint64_t argument;
};

static bool
read_head(struct decoder *d, struct head *h)
{
    if (d->at == d->end)
        return false;
    unsigned info = *d->at & 31;
    *h = (struct head){.major = *d->at++ >> 5, .argument = info < 24 ? info : 0};
    h->width = info < 24 ? 0 : 1u << (info - 24);
    if (h->width > sizeof h->argument || h->width > (size_t)(d->end - d->at))
        return false;
    for (unsigned i = 0; i < h->width; i++)
        h->argument = h->argument << 8 | *d->at++;
    return true;
}

/* Takes the content of a string. NULL: the input is shorter. */
static const uint8_t *
take_bytes(struct decoder *d, uint64_t n)
{
    const uint8_t *bytes = d->at;
    if (n > (size_t)(d->end - d->at))
        return NULL;
    d->at += n;
    return bytes;
}

/* Runs after each value, and reports progress. False: the text is too long, or memory is short. */
static bool
check_progress(struct decoder *d)
{
    if (d->how->rest && d->text->len >= d->next_rest) {
        d->how->rest(d->how->arg);
        d->next_rest = d->text->len + REST_BYTES;
    }
    return d->text->len <= d->how->text_max && !buf_failed(d->text);
}

/* ---- numbers --------------------------------------------------------------------------------- */

static const struct json_float *
float_of_width(unsigned bytes)
{
    return bytes == 2 ? &json_float16
        : bytes == 4  ? &json_float32
        : bytes == 8  ? &json_float64
                      : NULL;
}

static bool
put_number(struct decoder *d, struct json_token number)
{
    char text[JSON_NUMBER_CHARS];
    if (number.kind == JSON_DOUBLE && !isfinite(number.real))
        return false; /* JSON has no such numbers */
    buf_append(d->text, text, json_print_number(&number, text));
    return true;
}

static bool
put_real(struct decoder *d, double v)
{
    return put_number(d, (struct json_token){.kind = JSON_DOUBLE, .real = v});
}

static bool
put_integer(struct decoder *d, uint64_t bits, bool negative)
{
    bool big = !negative && bits > INT64_MAX;
    return put_number(
        d, (struct json_token){.kind = big ? JSON_UNSIGNED : JSON_INTEGER, .big = bits});
}

/* ---- typed arrays ---------------------------------------------------------------------------- */

struct element_type {
    uint32_t tag;
    uint8_t width; /* bytes */
    bool is_signed;
    const struct json_float *real; /* NULL: an integer */
};

static const struct element_type element_types[] = {{64, 1, false, NULL}, {69, 2, false, NULL},
    {70, 4, false, NULL}, {71, 8, false, NULL}, {72, 1, true, NULL}, {77, 2, true, NULL},
    {78, 4, true, NULL}, {79, 8, true, NULL}, {84, 2, true, &json_float16},
    {85, 4, true, &json_float32}, {86, 8, true, &json_float64},
    {TAG_BFLOAT16, 2, true, &json_bfloat16}};

static bool
put_element(struct decoder *d, const uint8_t *bytes, const struct element_type *type)
{
    bool negative = !type->real && type->is_signed && bytes[type->width - 1] >= 0x80;
    uint64_t bits = negative ? UINT64_MAX : 0;
    for (unsigned i = type->width; i-- > 0;)
        bits = bits << 8 | bytes[i];
    return type->real
        ? put_real(d, json_float_shortest(json_float_value(bits, type->real), type->real))
        : put_integer(d, bits, negative);
}

static bool
put_typed_array(struct decoder *d, uint64_t tag)
{
    const struct element_type *type = NULL;
    struct head h;
    for (size_t i = 0; i < sizeof element_types / sizeof *element_types; i++)
        if (element_types[i].tag == tag)
            type = &element_types[i];
    if (!type || !read_head(d, &h) || h.major != BYTES || h.argument % type->width != 0)
        return false;
    const uint8_t *bytes = take_bytes(d, h.argument);
    if (!bytes)
        return false;
    buf_append(d->text, "[", 1);
    for (uint64_t at = 0; at < h.argument; at += type->width) {
        buf_append(d->text, ",", at > 0);
        if (!put_element(d, bytes + at, type) || !check_progress(d))
            return false;
    }
    buf_append(d->text, "]", 1);
    return true;
}

/* ---- items ----------------------------------------------------------------------------------- */

static bool put_item(struct decoder *d, unsigned depth);

static bool
put_text(struct decoder *d, uint64_t n)
{
    const char *bytes = (const char *)take_bytes(d, n);
    if (!bytes)
        return false;
    buf_append(d->text, "\"", 1);
    for (uint64_t at = 0; at < n && check_progress(d); at += REST_BYTES)
        json_print_escaped(d->text, bytes + at, n - at < REST_BYTES ? n - at : REST_BYTES);
    buf_append(d->text, "\"", 1);
    return true;
}

static bool
put_key(struct decoder *d)
{
    struct head h;
    bool ok = read_head(d, &h) && h.major == TEXT && put_text(d, h.argument);
    buf_append(d->text, ":", 1);
    return ok;
}

/* Each member takes a byte at least, so a false count ends with the input. */
static bool
put_container(struct decoder *d, uint64_t members, bool object, unsigned depth)
{
    if (depth == JSON_DEPTH_MAX)
        return false;
    buf_append(d->text, object ? "{" : "[", 1);
    for (uint64_t i = 0; i < members; i++) {
        buf_append(d->text, ",", i > 0);
        if ((object && !put_key(d)) || !put_item(d, depth + 1) || !check_progress(d))
            return false;
    }
    buf_append(d->text, object ? "}" : "]", 1);
    return true;
}

/* A single float is narrow only if that loses nothing, so it keeps all its digits. */
static bool
put_simple(struct decoder *d, const struct head *h)
{
    static const char *const words[] = {"false", "true", "null"};
    if (float_of_width(h->width))
        return put_real(d, json_float_value(h->argument, float_of_width(h->width)));
    if (h->width || h->argument < SIMPLE_FALSE || h->argument > SIMPLE_NULL)
        return false;
    buf_append_str(d->text, words[h->argument - SIMPLE_FALSE]);
    return true;
}

static bool
put_item(struct decoder *d, unsigned depth)
{
    struct head h;
    if (!read_head(d, &h))
        return false;
    switch (h.major) {
    case UNSIGNED:
        return put_integer(d, h.argument, false);
    case NEGATIVE:
        return h.argument <= INT64_MAX && put_integer(d, ~h.argument, true);
    case TEXT:
        return put_text(d, h.argument);
    case ARRAY:
    case MAP:
        return put_container(d, h.argument, h.major == MAP, depth);
    case TAG:
        return put_typed_array(d, h.argument);
    case SIMPLE:
        return put_simple(d, &h);
    default:
        return false;
    }
}

bool
json_cbor_to_text(struct buf *text, const uint8_t *cbor, size_t n, const struct json_cbor *how)
{
    struct decoder d = {.at = cbor, .end = cbor + n, .text = text, .how = how};
    return put_item(&d, 0) && check_progress(&d) && d.at == d.end;
}
