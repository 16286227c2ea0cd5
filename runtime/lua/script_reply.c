/* script_reply.c - converts between RESP and Lua values (see script_reply.h).
 *
 * Source: redis-server's documentation of its Lua API, "Data type conversion", and what version
 * 7.0.15 answers.
 * Process: any that runs scripts. Locks: none. Fails: pushing may raise Lua errors for lack of
 * memory.
 */
#include "runtime/lua/script_reply.h"

#include <stdlib.h>
#include <string.h>

#include "runtime/lua/script_vm.h"

#define NESTING_MAX 1990 /* of what a script returns; redis-server's stack ends there */
#define REPLY_PART 2     /* times the scripts' memory; a longer reply repeats values */
#define SAFE_DIGITS 18   /* so many cannot overflow */
#define FORMAT_BYTES 3   /* of a verbatim string, and a colon */

/* ---- a reply as a value ---------------------------------------------------------------------- */

struct line {
    const char *text;
    size_t n;
    const char *behind;
};

static struct line
read_line(const char *at)
{
    /* A line has no other CR. A sanitizer's strstr would scan the whole reply for each line. */
    const char *end = rawmemchr(at, '\r');
    return (struct line){.text = at, .n = (size_t)(end - at), .behind = end + 2};
}

/* The server has written this number itself, so it needs none of strtoll's costly checks. */
static int64_t
number_of(struct line line)
{
    bool negative = line.text[0] == '-';
    uint64_t n = 0;
    for (size_t i = negative; i < line.n; i++)
        n = n * 10 + (uint64_t)(line.text[i] - '0');
    return (int64_t)(negative ? 0 - n : n);
}

/* {name = text} */
static void
push_named(lua_State *lua, const char *name, const char *text, size_t n)
{
    lua_createtable(lua, 0, 1);
    lua_pushlstring(lua, text, n);
    lua_setfield(lua, -2, name);
}

static bool
is_line_end(char c)
{
    return c == '\r' || c == '\n';
}

void
script_reply_push_error(lua_State *lua, const char *text, size_t n)
{
    bool signed_text = n > 0 && text[0] == '-';
    const char *blank = signed_text ? memchr(text, ' ', n) : NULL;
    const char *from = blank ? blank + 1 : text + signed_text, *end = text + n;
    while (end > from && is_line_end(end[-1]))
        end--;
    while (from < end && is_line_end(*from))
        from++;
    lua_createtable(lua, 0, 1);
    if (blank)
        lua_pushlstring(lua, text + 1, (size_t)(blank - text));
    else
        lua_pushliteral(lua, "ERR ");
    lua_pushlstring(lua, from, (size_t)(end - from));
    lua_concat(lua, 2);
    lua_setfield(lua, -2, "err");
}

static const char *
push_string(lua_State *lua, struct line head, bool verbatim)
{
    size_t n = (size_t)number_of(head);
    if (head.text[0] == '-') {
        lua_pushboolean(lua, 0);
        return head.behind;
    }
    if (verbatim) {
        lua_createtable(lua, 0, 1);
        lua_createtable(lua, 0, 2);
        lua_pushlstring(lua, head.behind, FORMAT_BYTES);
        lua_setfield(lua, -2, "format");
        lua_pushlstring(lua, head.behind + FORMAT_BYTES + 1, n - FORMAT_BYTES - 1);
        lua_setfield(lua, -2, "string");
        lua_setfield(lua, -2, "verbatim_string");
    } else {
        lua_pushlstring(lua, head.behind, n);
    }
    return head.behind + n + 2;
}

static const char *
push_array(lua_State *lua, struct line head)
{
    long n = number_of(head);
    const char *at = head.behind;
    if (n < 0) {
        lua_pushboolean(lua, 0);
        return at;
    }
    lua_newtable(lua); /* grown as redis-server grows it: # and pairs depend on that */
    for (long i = 1; i <= n; i++) {
        at = script_reply_push(lua, at);
        lua_rawseti(lua, -2, (int)i);
    }
    return at;
}

/* {map = {key = value ...}} or {set = {member = true ...}} */
static const char *
push_keyed(lua_State *lua, struct line head, bool map)
{
    long n = number_of(head);
    const char *at = head.behind;
    lua_createtable(lua, 0, 1);
    lua_newtable(lua);
    for (; n > 0; n--) {
        at = script_reply_push(lua, at);
        if (map)
            at = script_reply_push(lua, at);
        else
            lua_pushboolean(lua, 1);
        lua_settable(lua, -3);
    }
    lua_setfield(lua, -2, map ? "map" : "set");
    return at;
}

const char *
script_reply_push(lua_State *lua, const char *at)
{
    struct line line = read_line(at + 1);
    luaL_checkstack(lua, 6, "a reply's values");
    switch (*at) {
    case '$':
    case '=':
        return push_string(lua, line, *at == '=');
    case '*':
        return push_array(lua, line);
    case '%':
    case '~':
        return push_keyed(lua, line, *at == '%');
    case '|':
        at = push_keyed(lua, line, true); /* attributes are dropped */
        lua_pop(lua, 1);
        return script_reply_push(lua, at);
    case ':':
        lua_both_push_whole(
            lua, line.n <= SAFE_DIGITS ? number_of(line) : strtoll(line.text, NULL, 10));
        break;
    case '+':
        push_named(lua, "ok", line.text, line.n);
        break;
    case '-':
        script_reply_push_error(lua, at, line.n + 1);
        break;
    case '#':
        lua_pushboolean(lua, line.text[0] == 't');
        break;
    case ',':
        lua_createtable(lua, 0, 1);
        lua_pushnumber(lua, strtod(line.text, NULL));
        lua_setfield(lua, -2, "double");
        break;
    case '(':
        push_named(lua, "big_number", line.text, line.n);
        break;
    default: /* '_' */
        lua_pushnil(lua);
    }
    return line.behind;
}

/* ---- a value as a reply ---------------------------------------------------------------------- */

struct writer {
    lua_State *lua;
    struct resp_out *out;
    int version;
    unsigned values;
    size_t bytes_end; /* of what `out` may hold */
};

static void write_value(struct writer *w, unsigned level);

/* Pushes the field of the table on top, if it is of this type; else pushes nothing. */
static bool
take_field(lua_State *lua, const char *name, int type)
{
    lua_pushstring(lua, name);
    lua_rawget(lua, -2);
    if (lua_type(lua, -1) == type)
        return true;
    lua_pop(lua, 1);
    return false;
}

/* Text in one line of the protocol: line ends become blanks, also after a NUL. Otherwise a script
 * could add replies of its own (CVE-2025-67733). */
static void
write_line(struct writer *w, const char *text, size_t n,
    void (*write)(struct resp_out *, const char *, size_t))
{
    char *copy = malloc(n + 1);
    if (!copy) {
        w->out->buf->failed = true;
        return;
    }
    memcpy(copy, text, n);
    copy[n] = '\0';
    for (size_t i = 0; i < n; i++)
        if (is_line_end(copy[i]))
            copy[i] = ' ';
    write(w->out, copy, n);
    free(copy);
}

static void
write_status(struct resp_out *out, const char *text, size_t n)
{
    (void)n;
    resp_out_simple(out, text);
}

static bool
write_verbatim(struct writer *w)
{
    lua_State *lua = w->lua;
    size_t n;
    if (!take_field(lua, "verbatim_string", LUA_TTABLE))
        return false;
    int top = lua_gettop(lua);
    lua_pushliteral(lua, "format");
    lua_rawget(lua, -2);
    lua_pushliteral(lua, "string");
    lua_rawget(lua, -3);
    bool whole = lua_type(lua, -1) == LUA_TSTRING && lua_type(lua, -2) == LUA_TSTRING;
    if (whole) {
        char format[FORMAT_BYTES + 1] = "   ";
        const char *text = lua_tolstring(lua, -1, &n), *given = lua_tostring(lua, -2);
        memcpy(format, given, strnlen(given, FORMAT_BYTES));
        resp_out_verbatim(w->out, format, text, n);
    }
    lua_settop(lua, top - 1);
    return whole;
}

static bool
write_keyed(struct writer *w, const char *name, unsigned level)
{
    lua_State *lua = w->lua;
    bool map = name[0] == 'm';
    size_t n = 0;
    if (!take_field(lua, name, LUA_TTABLE))
        return false;
    struct resp_deferred place = resp_out_deferred_begin(w->out);
    for (lua_pushnil(lua); lua_next(lua, -2); n++) {
        lua_pushvalue(lua, -2);
        write_value(w, level + 1);
        if (map)
            write_value(w, level + 1);
        else
            lua_pop(lua, 1);
    }
    (map ? resp_out_deferred_map : resp_out_deferred_set)(w->out, place, n);
    lua_pop(lua, 1);
    return true;
}

static void
write_array(struct writer *w, unsigned level)
{
    struct resp_deferred place = resp_out_deferred_begin(w->out);
    int n = 0;
    while (lua_rawgeti(w->lua, -1, n + 1), !lua_isnil(w->lua, -1)) {
        write_value(w, level + 1);
        n++;
    }
    lua_pop(w->lua, 1);
    resp_out_deferred_array(w->out, place, (size_t)n);
}

/* Tables of one field stand for what Lua has no type for. */
static void
write_table(struct writer *w, unsigned level)
{
    lua_State *lua = w->lua;
    const char *text;
    size_t n;
    if (take_field(lua, "err", LUA_TSTRING)) {
        text = lua_tolstring(lua, -1, &n);
        resp_out_error_bytes(w->out, text, strnlen(text, n));
    } else if (take_field(lua, "ok", LUA_TSTRING)) {
        text = lua_tolstring(lua, -1, &n);
        write_line(w, text, strnlen(text, n), write_status);
    } else if (take_field(lua, "double", LUA_TNUMBER)) {
        resp_out_double(w->out, lua_tonumber(lua, -1));
    } else if (take_field(lua, "big_number", LUA_TSTRING)) {
        text = lua_tolstring(lua, -1, &n);
        write_line(w, text, n, resp_out_bignum);
    } else {
        if (!write_verbatim(w) && !write_keyed(w, "map", level) && !write_keyed(w, "set", level))
            write_array(w, level);
        return;
    }
    lua_pop(lua, 1);
}

/* A few tables that contain each other many times would make an endless reply. */
static void
check_reply_length(struct writer *w)
{
    if (++w->values % SCRIPT_LOOK_EVERY == 0)
        script_vm_look(w->lua);
    if (w->out->buf->len <= w->bytes_end)
        return;
    lua_pushliteral(w->lua, "not enough memory");
    lua_error(w->lua);
}

/* Writes the value on top and takes it off. Recursion ends at NESTING_MAX. */
static void
write_value(struct writer *w, unsigned level)
{
    lua_State *lua = w->lua;
    size_t n;
    check_reply_length(w);
    if (level > NESTING_MAX || !lua_checkstack(lua, 6)) {
        resp_out_error(w->out, "ERR reached lua stack limit");
        lua_pop(lua, 1);
        return;
    }
    switch (lua_type(lua, -1)) {
    case LUA_TSTRING: {
        const char *text = lua_tolstring(lua, -1, &n);
        resp_out_bulk(w->out, text, n);
        break;
    }
    case LUA_TNUMBER:
        resp_out_int(w->out, lua_both_whole(lua, -1));
        break;
    case LUA_TBOOLEAN:
        if (w->version == 3)
            resp_out_bool(w->out, lua_toboolean(lua, -1));
        else if (lua_toboolean(lua, -1))
            resp_out_int(w->out, 1);
        else
            resp_out_null(w->out);
        break;
    case LUA_TTABLE:
        write_table(w, level);
        break;
    default:
        resp_out_null(w->out);
    }
    lua_pop(lua, 1);
}

void
script_reply_write(lua_State *lua, struct resp_out *out, int version)
{
    size_t bytes_max = REPLY_PART * script_vm_of(lua)->bytes_max;
    struct writer w = {
        .lua = lua, .out = out, .version = version, .bytes_end = out->buf->len + bytes_max};
    write_value(&w, 0);
}
