/* traceparent.c - reading traceparents (see traceparent.h).
 *
 * Versions after 00 may have more after the flags, and the standard says to read only the fields
 * of 00.
 */
#include "lib/base/traceparent.h"

#include <string.h>

#define LENGTH 55u
enum { AT_ID = 3, AT_SPAN = 36, AT_FLAGS = 53 };

static const char digits[] = "0123456789abcdef";

/* Two lower-case digits, or -1. */
static int
byte_at(const char *text)
{
    const char *high = text[0] ? strchr(digits, text[0]) : NULL;
    const char *low = text[1] ? strchr(digits, text[1]) : NULL;
    return high && low ? (int)((high - digits) << 4 | (low - digits)) : -1;
}

/* False: one of n bytes is not written in two digits. */
static bool
read_bytes(uint8_t *to, const char *text, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        int byte = byte_at(text + 2 * i);
        if (byte < 0)
            return false;
        to[i] = (uint8_t)byte;
    }
    return true;
}

const char *
traceparent_read(struct traceparent *t, const char *text, size_t n)
{
    static const uint8_t zero[TRACEPARENT_ID];
    uint8_t version, span[8];
    struct traceparent read = {.span = 0};
    if (n < LENGTH)
        return "it is too short";
    if (text[2] != '-' || text[AT_SPAN - 1] != '-' || text[AT_FLAGS - 1] != '-')
        return "it is not in the form version-traceid-parentid-flags";
    if (!read_bytes(&version, text, 1) || version == 0xff)
        return "its version is invalid";
    if (version == 0 ? n > LENGTH : n > LENGTH && text[LENGTH] != '-')
        return "it is too long";
    if (!read_bytes(read.id, text + AT_ID, sizeof read.id) ||
        !read_bytes(span, text + AT_SPAN, sizeof span) ||
        !read_bytes(&read.flags, text + AT_FLAGS, 1))
        return "it has characters other than lower-case hexadecimal digits";
    for (size_t i = 0; i < sizeof span; i++)
        read.span = read.span << 8 | span[i];
    if (read.span == 0 || memcmp(read.id, zero, sizeof zero) == 0)
        return "an all-zero ID is invalid";
    *t = read;
    return NULL;
}

void
traceparent_id_text(const struct traceparent *t, char text[TRACEPARENT_ID_TEXT])
{
    for (size_t i = 0; i < TRACEPARENT_ID; i++) {
        *text++ = digits[t->id[i] >> 4];
        *text++ = digits[t->id[i] & 15];
    }
    *text = '\0';
}

void
traceparent_span_text(uint64_t span, char text[TRACEPARENT_SPAN_TEXT])
{
    for (unsigned shift = 64; shift > 0;)
        *text++ = digits[span >> (shift -= 4) & 15];
    *text = '\0';
}
