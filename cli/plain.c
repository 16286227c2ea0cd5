/* plain.c - text for people that holds what somebody else wrote (see plain.h). */
#include "cli/plain.h"

#include "lib/base/buf.h"
#include "lib/base/text.h"

void
plain_vprintf(FILE *to, const char *format, va_list ap)
{
    struct buf text;
    buf_init(&text);
    buf_vprintf(&text, format, ap);
    const char *s = buf_failed(&text) ? NULL : text.data, *end = s + (s ? text.len : 0);
    const char *wrong = s + text_first_invalid(s, (size_t)(end - s));
    for (; s < end; s++) {
        unsigned char c = (unsigned char)*s;
        if (s != wrong && (c == '\n' || (c >= ' ' && c != 0x7f)))
            fputc(c, to);
        else
            fprintf(to, "\\x%02x", c);
        if (s == wrong)
            wrong += 1 + text_first_invalid(s + 1, (size_t)(end - s - 1));
    }
    buf_destroy(&text);
}

void
plain_printf(FILE *to, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    plain_vprintf(to, format, ap);
    va_end(ap);
}
