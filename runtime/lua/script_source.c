/* script_source.c - finds long strings, and changes their brackets (see script_source.h).
 *
 * Most scripts have no two "[[" and are taken as they are. In the others this distinguishes quoted
 * strings, long strings and comments. Line numbers stay the same.
 *
 * Source: the reference manual of Lua 5.1, 2.1.
 * Process: any that runs scripts. Locks: none. Fails: memory is an error of the script.
 */
#include "runtime/lua/script_source.h"

#include <stdbool.h>
#include <string.h>

#include <lauxlib.h>

#define LEVEL_MAX 32 /* equals signs; a text that has them all in it is left as it is */

/* A long string or comment: [==[text]==] */
struct long_string {
    const char *text, *close, *behind; /* close == behind: it has no end */
    size_t level;
};

/* The long bracket that opens at `at`; false: there is none. */
static bool
read_long_string(const char *at, const char *end, struct long_string *l)
{
    const char *open = at + 1;
    while (open < end && *open == '=')
        open++;
    if (open >= end || *open != '[')
        return false;
    *l = (struct long_string){
        .text = open + 1, .close = end, .behind = end, .level = (size_t)(open - at) - 1};
    for (const char *p = open + 1; (p = memchr(p, ']', (size_t)(end - p))) != NULL; p++) {
        const char *close = p + 1;
        while (close < end && *close == '=')
            close++;
        if ((size_t)(close - p) - 1 != l->level || close == end || *close != ']')
            continue;
        l->close = p;
        l->behind = close + 1;
        break;
    }
    return true;
}

static const char *
skip_quoted(const char *at, const char *end)
{
    char quote = *at++;
    while (at < end && *at != quote && *at != '\n')
        at += *at == '\\' && at + 1 < end ? 2 : 1;
    return at < end ? at + 1 : end;
}

/* The next long string or comment from *at on, and where it opens; false: there is none. */
static bool
next_long_string(const char **at, const char *end, struct long_string *l)
{
    const char *p = *at;
    while (p < end) {
        if (*p == '[' && read_long_string(p, end, l)) {
            *at = p;
            return true;
        }
        if (*p == '"' || *p == '\'') {
            p = skip_quoted(p, end);
        } else if (end - p > 1 && p[0] == '-' && p[1] == '-') {
            p += 2;
            if (p < end && *p == '[' && read_long_string(p, end, l))
                continue;
            p = p < end ? memchr(p, '\n', (size_t)(end - p)) : NULL;
            p = p ? p : end;
        } else {
            p++;
        }
    }
    return false;
}

static bool
has_open(const char *text, const char *end)
{
    return memmem(text, (size_t)(end - text), "[[", 2) != NULL;
}

/* Returns a number of equals signs that no bracket in the text has; 0: it has all. */
static size_t
free_level(const struct long_string *l)
{
    char close[LEVEL_MAX + 2] = "]";
    for (size_t level = 1; level <= LEVEL_MAX; level++) {
        close[level] = '=';
        close[level + 1] = ']';
        if (!memmem(l->text, (size_t)(l->close - l->text), close, level + 2))
            return level;
    }
    return 0;
}

static void
add_bracket(luaL_Buffer *to, char bracket, size_t level)
{
    luaL_addchar(to, bracket);
    while (level-- > 0)
        luaL_addchar(to, '=');
    luaL_addchar(to, bracket);
}

bool
script_source_push(lua_State *lua, const char *source, size_t n)
{
    const char *at = source, *end = source + n, *first = memmem(source, n, "[[", 2);
    struct long_string l;
    luaL_Buffer text;
    if (!first || !has_open(first + 2, end))
        return false;
    luaL_buffinit(lua, &text);
    while (next_long_string(&at, end, &l)) {
        size_t level = l.level == 0 && l.close < l.behind && has_open(l.text, l.close)
            ? free_level(&l)
            : l.level;
        luaL_addlstring(&text, source, (size_t)(at - source));
        add_bracket(&text, '[', level);
        luaL_addlstring(&text, l.text, (size_t)(l.close - l.text));
        if (l.close < l.behind)
            add_bracket(&text, ']', level);
        source = at = l.behind;
    }
    luaL_addlstring(&text, source, (size_t)(end - source));
    luaL_pushresult(&text);
    return true;
}
