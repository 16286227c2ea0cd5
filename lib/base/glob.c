/* glob.c - matching without recursion: where the text fails to match, the last star takes one character more.
 * So no pattern can overflow the stack (CVE-2024-31228). */
#include "lib/base/glob.h"

#define COUNT_EVERY 4096u /* bytes of the pattern */

/* Does the class that begins at p[0] == '[' hold c? *used gets the bytes of the class. */
static bool
in_class(const char *p, size_t plen, unsigned char c, size_t *used)
{
    size_t i = 1;
    bool negated = i < plen && p[i] == '^', hit = false;
    i += negated;
    for (; i < plen && p[i] != ']'; i++) {
        if (p[i] == '\\' && i + 1 < plen)
            hit |= (unsigned char)p[++i] == c;
        else if (i + 2 < plen && p[i + 1] == '-') {
            unsigned char a = (unsigned char)p[i], b = (unsigned char)p[i + 2];
            hit |= a <= b ? c >= a && c <= b : c >= b && c <= a;
            i += 2;
        } else
            hit |= (unsigned char)p[i] == c;
    }
    *used = i < plen ? i + 1 : plen; /* a class that is not closed ends with the pattern */
    return hit != negated;
}

/* Does the pattern's next element, which is no star, match c? */
static bool
match_one(const char *p, size_t plen, unsigned char c, size_t *used)
{
    *used = 1;
    if (p[0] == '?')
        return true;
    if (p[0] == '[')
        return in_class(p, plen, c, used);
    if (p[0] == '\\' && plen > 1) {
        *used = 2;
        return (unsigned char)p[1] == c;
    }
    return (unsigned char)p[0] == c;
}

static inline bool
is_literal(char c)
{
    return c != '*' && c != '?' && c != '[' && c != '\\';
}

/* Inlined, so that glob_match, which has no `count`, does not pay for counting. */
static inline __attribute__((always_inline)) bool
match_text(const char *pattern, size_t plen, const char *text, size_t len, glob_count_fn *count, void *arg, size_t *read)
{
    size_t p = 0, t = 0, used, star = (size_t)-1, star_text = 0;
    if (len == 0) /* as in Redis, whose commands take "*" for no pattern */
        return plen == 0;
    while (t < len && t < plen && is_literal(pattern[t])) { /* most patterns begin with a prefix */
        if (pattern[t] != text[t])
            return false;
        p = ++t;
    }
    for (*read = t; t < len; *read += used) {
        if (count && *read >= COUNT_EVERY) {
            if (!count(arg, *read))
                return false;
            *read = 0;
        }
        used = 1;
        if (p < plen && pattern[p] == '*') {
            star = ++p;
            star_text = t;
        } else if (p < plen && match_one(pattern + p, plen - p, (unsigned char)text[t], &used)) {
            p += used;
            t++;
        } else if (star != (size_t)-1) {
            p = star;
            t = ++star_text;
        } else {
            *read += used;
            return false;
        }
    }
    for (; p < plen && pattern[p] == '*'; p++)
        ++*read;
    return p == plen;
}

bool
glob_match(const char *pattern, size_t plen, const char *text, size_t len)
{
    size_t read = 0;
    return match_text(pattern, plen, text, len, NULL, NULL, &read);
}

bool
glob_match_counted(const char *pattern, size_t plen, const char *text, size_t len, glob_count_fn *count, void *arg)
{
    size_t read = 0;
    const bool matches = match_text(pattern, plen, text, len, count, arg, &read);
    return count(arg, read) && matches;
}

bool
glob_covers_prefix(const char *pattern, size_t plen, const char *prefix, size_t len)
{
    bool ends_open = false, only_stars = true;
    for (size_t p = 0, used = 1; p < plen; p += ends_open ? 1 : used) {
        ends_open = pattern[p] == '*';
        only_stars &= ends_open;
        if (!ends_open)
            match_one(pattern + p, plen - p, 0, &used);
    }
    return ends_open && (only_stars || glob_match(pattern, plen, prefix, len));
}
