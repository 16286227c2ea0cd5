/* display_text.c - see display_text.h. */
#include "lib/web/display_text.h"

#include <string.h>

#include "lib/base/buf.h"
#include "lib/base/text.h"

#define ELLIPSIS "\xe2\x80\xa6"

/* The bytes of a character that changes how others are shown, or is not seen: marks and overrides
 * of direction, controls beyond ASCII, blanks without width. 0: it is none. */
static size_t
invisible_length(const char *bytes, size_t left)
{
    static const struct {
        const char *from, *to;
    } ranges[] = {{"\xc2\x80", "\xc2\x9f"}, {"\xd8\x9c", "\xd8\x9c"},
        {"\xe2\x80\x8b", "\xe2\x80\x8b"}, {"\xe2\x80\x8e", "\xe2\x80\x8f"},
        {"\xe2\x80\xa8", "\xe2\x80\xae"}, {"\xe2\x81\xa0", "\xe2\x81\xaf"},
        {"\xef\xbb\xbf", "\xef\xbb\xbf"}};
    for (size_t i = 0; i < sizeof ranges / sizeof ranges[0]; i++) {
        size_t n = strlen(ranges[i].from);
        if (n <= left && memcmp(bytes, ranges[i].from, n) >= 0 &&
            memcmp(bytes, ranges[i].to, n) <= 0)
            return n;
    }
    return 0;
}

json_t *
display_text(const char *bytes, size_t len, size_t whole)
{
    struct buf text;
    buf_init(&text);
    size_t wrong = text_first_invalid(bytes, len), covered = 0;
    for (size_t i = 0; i < len; i++) {
        unsigned char c = (unsigned char)bytes[i];
        size_t n = i != wrong ? invisible_length(bytes + i, len - i) : 0;
        covered = n > 0 ? i + n : covered;
        if (i != wrong && i >= covered && c >= 0x20 && c != 0x7f) {
            buf_append(&text, bytes + i, 1);
            continue;
        }
        buf_printf(&text, "\\x%02x", c);
        if (i == wrong)
            wrong += 1 + text_first_invalid(bytes + i + 1, len - i - 1);
    }
    if (whole > len)
        buf_append_str(&text, ELLIPSIS);
    size_t n = buf_pending(&text);
    json_t *s = buf_failed(&text) ? NULL : json_stringn(n ? buf_head(&text) : "", n);
    buf_destroy(&text);
    return s;
}
