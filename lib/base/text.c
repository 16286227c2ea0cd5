/* text.c - text files as UTF-8 (see text.h). */
#include "lib/base/text.h"

#include <errno.h>
#include <iconv.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <utf8proc.h>

#include "lib/base/bytes.h"

#define UTF8_PER_UNIT 3 /* bytes at most for two of UTF-16 */

bool
text_is_utf16(const char *bytes, size_t n)
{
    return n >= 2 && (memcmp(bytes, "\xff\xfe", 2) == 0 || memcmp(bytes, "\xfe\xff", 2) == 0);
}

static char *
from_utf16(const char *bytes, size_t n, size_t *len)
{
    size_t room = n / 2 * UTF8_PER_UNIT;
    iconv_t converter = iconv_open("UTF-8", "UTF-16");
    if ((intptr_t)converter == -1)
        return NULL;
    char *text = malloc(room + 1), *to = text, *from = (char *)bytes;
    const bool ok = text && iconv(converter, &from, &n, &to, &room) != (size_t)-1;
    iconv_close(converter);
    if (!ok) {
        errno = text ? EILSEQ : ENOMEM;
        free(text);
        return NULL;
    }
    *len = (size_t)(to - text);
    return text;
}

static char *
from_utf8(const char *bytes, size_t n, size_t *len)
{
    const size_t mark = bytes_order_mark(bytes, n);
    char *text = malloc(n + 1);
    *len = n - mark;
    return text ? memcpy(text, bytes + mark, *len) : NULL;
}

/* Lines may end with a carriage return alone. */
static void
convert_line_ends(char *text, size_t n)
{
    if (memchr(text, '\n', n))
        return;
    for (char *cr = text; (cr = memchr(cr, '\r', n - (size_t)(cr - text)));)
        *cr = '\n';
}

char *
text_decode(const char *bytes, size_t n, size_t *len)
{
    char *text = text_is_utf16(bytes, n) ? from_utf16(bytes, n, len) : from_utf8(bytes, n, len);
    if (!text)
        return NULL;
    text[*len] = '\0';
    convert_line_ends(text, *len);
    return text;
}

size_t
text_first_invalid(const char *bytes, size_t n)
{
    size_t at = 0;
    while (at < n) {
        const uint8_t *next = (const uint8_t *)bytes + at;
        const ssize_t length = *next < 0x80
            ? 1
            : utf8proc_iterate(next, (ssize_t)(n - at), &(int32_t){0});
        if (length < 0)
            break;
        at += (size_t)length;
    }
    return at;
}
