/* json_text.c - strings of JSON (see json_text.h). */
#include "lib/base/json_text.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/text.h"

#define PART 4096
#define ESCAPED_MAX 6 /* bytes for one: \u0001 */

static char *
put_escaped(char *to, unsigned char c)
{
    static const char known[] = "\"\"\\\\\bb\ff\nn\rr\tt";
    for (const char *k = known; *k; k += 2)
        if ((unsigned char)k[0] == c) {
            *to++ = '\\';
            *to++ = k[1];
            return to;
        }
    return to + sprintf(to, "\\u%04x", c);
}

/* Writes the text up to `stop`; all of it ends at `end`. *wrong: the next invalid byte. */
static char *
put_part(char *to, const char *text, const char *stop, const char *end, const char **wrong)
{
    for (; text < stop; text++) {
        unsigned char c = (unsigned char)*text;
        if (text == *wrong) {
            to = stpcpy(to, "\\ufffd");
            *wrong = text + 1 + text_first_invalid(text + 1, (size_t)(end - text - 1));
        } else if (c < ' ' || c == '"' || c == '\\' || c == 127) {
            to = put_escaped(to, c);
        } else {
            *to++ = (char)c;
        }
    }
    return to;
}

char *
json_text_put(char *to, const char *text)
{
    const char *end = text + strlen(text);
    const char *wrong = text + text_first_invalid(text, (size_t)(end - text));
    *to++ = '"';
    to = put_part(to, text, end, end, &wrong);
    *to++ = '"';
    return to;
}

/* Works in parts, so that it never reserves six times the size of a large value. */
void
json_text_append_bytes(struct buf *out, const char *bytes, size_t n)
{
    const char *end = bytes + n, *wrong = bytes + text_first_invalid(bytes, n);
    buf_append(out, "\"", 1);
    while (bytes < end && buf_reserve(out, ESCAPED_MAX * PART)) {
        const char *stop = end - bytes > PART ? bytes + PART : end;
        char *to = out->data + out->len;
        out->len += (size_t)(put_part(to, bytes, stop, end, &wrong) - to);
        bytes = stop;
    }
    buf_append(out, "\"", 1);
}

void
json_text_append(struct buf *out, const char *text)
{
    json_text_append_bytes(out, text, strlen(text));
}
