/* json_cbor.c - turns a document in CBOR into JSON text (see json_cbor.h).
 *
 * libcbor would replace only read_head: it knows no typed arrays, its tree takes an allocation for
 * each number, and its streaming decoder needs a callback for each width of each kind of item.
 *
 * Recursion follows the nesting of the document, which JSON_DEPTH_MAX bounds.
 */
#include "lib/json/json_cbor.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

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

/* Runs after each value. */
static bool
goes_on(struct decoder *d)
{
    if (d->how->rest && d->text->len >= d->next_rest) {
        d->how->rest(d->how->arg);
        d->next_rest = d->text->len + REST_BYTES;
    }
    return d->text->len <= d->how->text_max && !buf_failed(d->text);
}

/* ---- numbers --------------------------------------------------------------------------------- */

/* A binary format of IEEE 754's kind. */
struct float_format {
    int exponent_bits, fraction_bits;
};
static const struct float_format float16 = {5, 10}, bfloat16 = {8, 7}, float32 = {8, 23},
                                 float64 = {11, 52};

static const struct float_format *
float_of_width(unsigned bytes)
{
    return bytes == 2 ? &float16 : bytes == 4 ? &float32 : bytes == 8 ? &float64 : NULL;
}

static int
least_exponent(const struct float_format *f)
{
    return 2 - (1 << (f->exponent_bits - 1));
}

/* NAN also for infinities. */
static double
float_value(uint64_t bits, const struct float_format *f)
{
    uint64_t one = 1ull << f->fraction_bits, fraction = bits & (one - 1);
    int highest = (1 << f->exponent_bits) - 1, exponent = (int)(bits >> f->fraction_bits) & highest;
    if (exponent == highest)
        return NAN;
    double v = ldexp((double)(exponent ? one + fraction : fraction),
        least_exponent(f) + (exponent ? exponent - 1 : 0) - f->fraction_bits);
    return bits >> (f->exponent_bits + f->fraction_bits) ? -v : v;
}

/* The nearest number that the format has. v is not 0. */
static double
round_to_format(double v, const struct float_format *f)
{
    int exponent = ilogb(v) > least_exponent(f) ? ilogb(v) : least_exponent(f);
    return ldexp(rint(ldexp(v, f->fraction_bits - exponent)), exponent - f->fraction_bits);
}

/* RedisJSON rounds ties away from 0 in its formats of 16 bits, and to even in that of 32. */
static double
round_to_digits(double v, int digits, bool ties_to_even)
{
    static const double powers[] = {1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11,
        1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22}; /* all exact */
    char text[JSON_NUMBER_CHARS];
    int places = digits - 1 - (int)floor(log10(fabs(v)));
    if (places >= 0 && (size_t)places < sizeof powers / sizeof *powers)
        return (ties_to_even ? rint(v * powers[places]) : round(v * powers[places])) /
            powers[places];
    snprintf(text, sizeof text, "%.*e", digits - 1, v);
    return strtod(text, NULL);
}

/* The decimal with the fewest digits that the format rounds to v. */
static double
shortest_decimal(double v, const struct float_format *f)
{
    if (f == &float64 || !isfinite(v) || v == 0 || (f != &float32 && v == rint(v)))
        return v;
    for (int digits = 1; digits <= 9; digits++) {
        double decimal = round_to_digits(v, digits, f == &float32);
        if (round_to_format(decimal, f) == v)
            return decimal;
    }
    return v;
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
    const struct float_format *real; /* NULL: an integer */
};

static const struct element_type element_types[] = {{64, 1, false, NULL}, {69, 2, false, NULL},
    {70, 4, false, NULL}, {71, 8, false, NULL}, {72, 1, true, NULL}, {77, 2, true, NULL},
    {78, 4, true, NULL}, {79, 8, true, NULL}, {84, 2, true, &float16}, {85, 4, true, &float32},
    {86, 8, true, &float64}, {TAG_BFLOAT16, 2, true, &bfloat16}};

static bool
put_element(struct decoder *d, const uint8_t *bytes, const struct element_type *type)
{
    bool negative = !type->real && type->is_signed && bytes[type->width - 1] >= 0x80;
    uint64_t bits = negative ? UINT64_MAX : 0;
    for (unsigned i = type->width; i-- > 0;)
        bits = bits << 8 | bytes[i];
    return type->real ? put_real(d, shortest_decimal(float_value(bits, type->real), type->real))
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
        if (!put_element(d, bytes + at, type) || !goes_on(d))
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
    for (uint64_t at = 0; at < n && goes_on(d); at += REST_BYTES)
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
        if ((object && !put_key(d)) || !put_item(d, depth + 1) || !goes_on(d))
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
        return put_real(d, float_value(h->argument, float_of_width(h->width)));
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
    return put_item(&d, 0) && goes_on(&d) && d.at == d.end;
}
