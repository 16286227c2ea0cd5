/* conf_source.c - the tokens of libconfig's syntax (see conf_source.h). */
#include "lib/base/conf/conf_source.h"

#include <ctype.h>
#include <string.h>

void
conf_source_skip_blanks(struct conf_source *s)
{
    while (s->at < s->end) {
        size_t left = (size_t)(s->end - s->at);
        if (isspace((unsigned char)*s->at)) {
            s->at++;
        } else if (*s->at == '#' || (left > 1 && s->at[0] == '/' && s->at[1] == '/')) {
            const char *newline = memchr(s->at, '\n', left);
            s->at = newline ? newline + 1 : s->end;
        } else if (left > 1 && s->at[0] == '/' && s->at[1] == '*') {
            const char *close = memmem(s->at + 2, left - 2, "*/", 2);
            s->at = close ? close + 2 : s->end;
        } else {
            return;
        }
    }
}

static bool
skip_string(struct conf_source *s)
{
    for (s->at++; s->at < s->end && *s->at != '"'; s->at++)
        if (*s->at == '\\' && s->at + 1 < s->end)
            s->at++;
    if (s->at >= s->end)
        return false;
    s->at++;
    return true;
}

static bool
is_word(char c)
{
    return isalnum((unsigned char)c) || c == '-' || c == '_' || c == '*' || c == '+' || c == '.';
}

bool
conf_source_skip_token(struct conf_source *s)
{
    if (s->at >= s->end)
        return false;
    if (*s->at == '"')
        return skip_string(s);
    if (!is_word(*s->at)) {
        s->at++;
        return true;
    }
    while (s->at < s->end && is_word(*s->at))
        s->at++;
    return true;
}
