/* json.c - what the programs tell as JSON (see json.h). */
#include "cli/json.h"

#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <utf8proc.h>

#include "lib/base/text.h"

json_t *
json_bytes_text(const char *bytes, size_t n)
{
    struct buf text;
    size_t right = text_first_invalid(bytes, n);
    if (right == n)
        return json_stringn_nocheck(bytes, n);
    buf_init(&text);
    for (; n > 0; right = text_first_invalid(bytes, n)) {
        buf_append(&text, bytes, right);
        if (right == n)
            break;
        uint8_t encoded[4];
        buf_append(&text, encoded, (size_t)utf8proc_encode_char((uint8_t)bytes[right], encoded));
        bytes += right + 1;
        n -= right + 1;
    }
    json_t *string = buf_failed(&text) ? NULL
                                       : json_stringn_nocheck(buf_head(&text), buf_pending(&text));
    buf_destroy(&text);
    return string;
}

void
json_put_text(struct buf *to, const char *bytes, size_t n)
{
    bool right = text_first_invalid(bytes, n) == n;
    json_put(to, json_bytes_text(bytes, n), right ? 0 : JSON_ENSURE_ASCII);
}

void
json_put_number(struct buf *to, double number)
{
    char text[40];
    int digits = DBL_DIG;
    if (!isfinite(number)) {
        buf_append_str(to, isnan(number) ? "\"nan\"" : number > 0 ? "\"inf\"" : "\"-inf\"");
        return;
    }
    do {
        snprintf(text, sizeof text, "%.*g", digits, number);
    } while (strtod(text, NULL) != number && ++digits <= DBL_DECIMAL_DIG);
    buf_append_str(to, text);
}
