/* print.c - the common conversions of printf (see print.h). */
#include "lib/base/print.h"

#include <limits.h>
#include <math.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/decimal.h"
#include "lib/base/real.h"

struct text {
    char *to;
    size_t room; /* bytes at `to`, with the NUL */
    size_t len;  /* of the whole text, even if it does not fit */
};

static inline void
put_bytes(struct text *t, const char *bytes, size_t n)
{
    if (t->len < t->room)
        memcpy(t->to + t->len, bytes, n < t->room - t->len ? n : t->room - t->len);
    t->len += n;
}

/* Writes the conversion that begins at f, after its percent sign, and returns the rest of the
 * format. NULL: the library must do it. */
static inline const char *
write_conversion(struct text *t, const char *f, va_list *ap)
{
    char digits[REAL_CHARS];
    const bool is_long = f[0] == 'l' && (f[1] == 'd' || f[1] == 'u');
    f += is_long;
    if (*f == 'u') {
        uint64_t v = is_long ? va_arg(*ap, unsigned long) : va_arg(*ap, unsigned);
        put_bytes(t, digits, decimal_write_unsigned(v, digits));
    } else if (*f == 'd') {
        put_bytes(t, digits, decimal_write(is_long ? va_arg(*ap, long) : va_arg(*ap, int), digits));
    } else if (*f == 's') {
        const char *s = va_arg(*ap, const char *);
        if (!s)
            return NULL;
        put_bytes(t, s, strlen(s));
    } else if (*f == 'c' || *f == '%') {
        digits[0] = (char)(*f == 'c' ? va_arg(*ap, int) : '%');
        put_bytes(t, digits, 1);
    } else if (f[0] == '.' && f[1] >= '0' && f[1] <= '9' && f[2] == 'f') {
        double v = va_arg(*ap, double);
        if (!(fabs(v) < REAL_FIXED_MAX))
            return NULL;
        put_bytes(t, digits, real_write_fixed(v, (unsigned)(f[1] - '0'), digits));
        f += 2;
    } else {
        return NULL;
    }
    return f + 1;
}

int
print_to(char *to, size_t room, const char *format, va_list ap)
{
    struct text t = {.to = to, .room = room};
    const char *f = format;
    va_list own;
    va_copy(own, ap);
    while (f && *f) {
        const char *percent = strchrnul(f, '%');
        put_bytes(&t, f, (size_t)(percent - f));
        f = *percent ? write_conversion(&t, percent + 1, &own) : percent;
    }
    va_end(own);
    if (!f || t.len > INT_MAX)
        return vsnprintf(to, room, format, ap);
    if (room > 0)
        to[t.len < room ? t.len : room - 1] = '\0';
    return (int)t.len;
}
