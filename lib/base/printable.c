/* printable.c - see printable.h. */
#include "lib/base/printable.h"

#include <stdio.h>
#include <string.h>

#define ESCAPED_MAX 4u /* characters for one byte */

static size_t
put_escaped_byte(char *to, unsigned char c)
{
    static const char from[] = "\r\n\t\"'\\", as[] = "rnt\"'\\";
    const char *known = c ? strchr(from, c) : NULL;
    if (known) {
        to[0] = '\\';
        to[1] = as[known - from];
        return 2;
    }
    if (c < ' ' || c > '~')
        return (size_t)sprintf(to, "\\x%02x", c);
    to[0] = (char)c;
    return 1;
}

size_t
printable(char *to, size_t room, const char *bytes, size_t n)
{
    size_t len = 0;
    for (size_t i = 0; i < n && len + ESCAPED_MAX < room; i++)
        len += put_escaped_byte(to + len, (unsigned char)bytes[i]);
    to[len] = '\0';
    return len;
}
