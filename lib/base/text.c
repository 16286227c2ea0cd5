/* text.c - UTF-16 becomes UTF-8 (see text.h). Source of the forms: RFC 2781, RFC 3629. */
#include "lib/base/text.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define REPLACEMENT 0xFFFDu
#define UTF8_PER_UNIT 3 /* bytes at most for two of UTF-16 */

enum text_form
text_form(const char *bytes, size_t n, size_t *mark)
{
    *mark = n >= 3 && memcmp(bytes, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
    if (*mark || n < 2)
        return TEXT_UTF8;
    *mark = 2;
    if (memcmp(bytes, "\xff\xfe", 2) == 0)
        return TEXT_UTF16_LITTLE;
    if (memcmp(bytes, "\xfe\xff", 2) == 0)
        return TEXT_UTF16_BIG;
    *mark = 0;
    if (n >= 4 && n % 2 == 0 && bytes[0] && !bytes[1] && bytes[2] && !bytes[3])
        return TEXT_UTF16_LITTLE;
    if (n >= 4 && n % 2 == 0 && !bytes[0] && bytes[1] && !bytes[2] && bytes[3])
        return TEXT_UTF16_BIG;
    return TEXT_UTF8;
}

static uint32_t
unit_at(const unsigned char *p, bool big)
{
    return big ? (uint32_t)p[0] << 8 | p[1] : (uint32_t)p[1] << 8 | p[0];
}

static size_t
put(char *to, uint32_t c)
{
    static const unsigned char first[] = {0, 0, 0xC0, 0xE0, 0xF0};
    size_t n = c < 0x80 ? 1 : c < 0x800 ? 2 : c < 0x10000 ? 3 : 4;
    for (size_t i = n; i-- > 1; c >>= 6)
        to[i] = (char)(0x80 | (c & 0x3F));
    to[0] = (char)(first[n == 1 ? 0 : n] | c);
    return n;
}

/* An odd byte at the end is none of a character. */
static size_t
from_utf16(char *to, const char *bytes, size_t n, bool big)
{
    const unsigned char *p = (const unsigned char *)bytes, *end = p + n / 2 * 2;
    size_t len = 0;
    while (p < end) {
        uint32_t c = unit_at(p, big);
        p += 2;
        if (c >= 0xD800 && c < 0xE000) {
            uint32_t low = c < 0xDC00 && p < end ? unit_at(p, big) : 0;
            bool pair = low >= 0xDC00 && low < 0xE000;
            c = pair ? 0x10000 + ((c - 0xD800) << 10) + (low - 0xDC00) : REPLACEMENT;
            p += pair ? 2 : 0;
        }
        len += put(to + len, c);
    }
    return len;
}

/* Lines may end with a carriage return alone. */
static void
mend_lines(char *text, size_t n)
{
    if (memchr(text, '\n', n))
        return;
    for (char *cr = text; (cr = memchr(cr, '\r', n - (size_t)(cr - text)));)
        *cr = '\n';
}

char *
text_decode(const char *bytes, size_t n, size_t *len)
{
    size_t mark;
    enum text_form form = text_form(bytes, n, &mark);
    char *text = malloc(form == TEXT_UTF8 ? n + 1 : n / 2 * UTF8_PER_UNIT + 1);
    if (!text)
        return NULL;
    *len = n - mark;
    if (form == TEXT_UTF8)
        memcpy(text, bytes + mark, *len);
    else
        *len = from_utf16(text, bytes + mark, *len, form == TEXT_UTF16_BIG);
    text[*len] = '\0';
    mend_lines(text, *len);
    return text;
}

/* The bytes of the character that begins with this one; 0: none does. */
static size_t
length_of(unsigned char c)
{
    return c < 0x80             ? 1
        : c >= 0xC2 && c < 0xE0 ? 2
        : (c & 0xF0) == 0xE0    ? 3
        : c >= 0xF0 && c < 0xF5 ? 4
                                : 0;
}

/* Is it a number written longer than it need be, half of a UTF-16 pair, or beyond Unicode? The first two bytes tell. */
static bool
means_nothing(unsigned char first, unsigned char second)
{
    return (first == 0xE0 && second < 0xA0) || (first == 0xED && second >= 0xA0) ||
        (first == 0xF0 && second < 0x90) || (first == 0xF4 && second >= 0x90);
}

size_t
text_first_wrong(const char *bytes, size_t n)
{
    size_t at = 0;
    while (at < n) {
        size_t length = length_of((unsigned char)bytes[at]);
        if (length == 0 || length > n - at)
            return at;
        if (length > 1 && means_nothing((unsigned char)bytes[at], (unsigned char)bytes[at + 1]))
            return at;
        for (size_t i = 1; i < length; i++)
            if ((bytes[at + i] & 0xC0) != 0x80)
                return at;
        at += length;
    }
    return n;
}
