/* script_struct.c - the library `struct` of Redis's scripts: values packed into strings as C lays
 * them out.
 *
 *   options   > < big, little endian   ! n alignment (a power of 2)   x a zero byte
 *             b B h H l L T i I        integers of 1, 2, 8, 8, n or 4 bytes; capitals are unsigned
 *             f d                      float, double    s string with a zero after it    cn n
 *             characters (c0: all of them)
 *
 * Source: the documentation of Lua's struct library, and what redis-server 7.0.15 answers.
 * Process: any that runs scripts. Locks: none. Fails: errors of the script.
 */
#include <ctype.h>
#include <limits.h>
#include <stdint.h>
#include <string.h>

#include "runtime/lua/script_libs.h"

#define INTEGER_BYTES_MAX 32
#define ALIGN_MAX 8

/* A format, read option by option. */
struct form {
    lua_State *lua;
    const char *at;
    size_t position; /* bytes packed or read so far */
    size_t align;
    bool big;
    char option;
    size_t size, pad; /* of the option that was read last; pad: bytes in front of it */
};

static void
form_open(struct form *f, lua_State *lua)
{
    *f = (struct form){.lua = lua, .at = luaL_checkstring(lua, 1), .align = 1};
}

static size_t
read_number(struct form *f, size_t otherwise)
{
    if (!isdigit((unsigned char)*f->at))
        return otherwise;
    int n = 0;
    for (; isdigit((unsigned char)*f->at); f->at++) {
        int digit = *f->at - '0';
        if (n > INT_MAX / 10 || n * 10 > INT_MAX - digit)
            luaL_error(f->lua, "integral size overflow");
        n = n * 10 + digit;
    }
    return (size_t)n;
}

static size_t
read_size(struct form *f)
{
    size_t size;
    switch (f->option) {
    case 'b':
    case 'B':
    case 'x':
        return 1;
    case 'h':
    case 'H':
        return sizeof(short);
    case 'l':
    case 'L':
    case 'T':
        return sizeof(long);
    case 'f':
        return sizeof(float);
    case 'd':
        return sizeof(double);
    case 'c':
        return read_number(f, 1);
    case 'i':
    case 'I':
        size = read_number(f, sizeof(int));
        if (size > INTEGER_BYTES_MAX)
            luaL_error(f->lua, "integral size %d is larger than limit of %d", (int)size,
                INTEGER_BYTES_MAX);
        return size;
    default:
        return 0;
    }
}

/* Applies an option that stands for no data. */
static void
apply_control_option(struct form *f)
{
    switch (f->option) {
    case ' ':
        return;
    case '>':
    case '<':
        f->big = f->option == '>';
        return;
    case '!':
        f->align = read_number(f, ALIGN_MAX);
        if (f->align == 0 || (f->align & (f->align - 1)))
            luaL_error(f->lua, "alignment %d is not a power of 2", (int)f->align);
        return;
    default:
        luaL_argerror(f->lua, 1, lua_pushfstring(f->lua, "invalid format option '%c'", f->option));
    }
}

/* The next option; false at the end. */
static bool
form_next(struct form *f)
{
    if (*f->at == '\0')
        return false;
    f->option = *f->at++;
    f->size = read_size(f);
    size_t align = f->size < f->align ? f->size : f->align;
    f->pad = f->size && f->option != 'c' ? (align - (f->position & (align - 1))) & (align - 1) : 0;
    f->position += f->pad;
    return true;
}

/* Reverses the bytes if the format is big endian. */
static void
swap_if_big_endian(const struct form *f, char *bytes, size_t n)
{
    for (size_t i = 0; f->big && i < n / 2; i++) {
        char low = bytes[i];
        bytes[i] = bytes[n - 1 - i];
        bytes[n - 1 - i] = low;
    }
}

/* ---- pack ------------------------------------------------------------------------------------ */

static void
add_integer(const struct form *f, luaL_Buffer *out, int arg)
{
    char bytes[INTEGER_BYTES_MAX] = {0};
    lua_Number number = luaL_checknumber(f->lua, arg);
    uint64_t value = lua_both_is_integer(f->lua, arg) ? (uint64_t)lua_tointeger(f->lua, arg)
                                                      : script_number_unsigned(number);
    memcpy(bytes, &value, sizeof value);
    swap_if_big_endian(f, bytes, f->size);
    luaL_addlstring(out, bytes, f->size);
}

static void
add_float(const struct form *f, luaL_Buffer *out, lua_Number number)
{
    char bytes[sizeof number];
    float small = (float)number;
    memcpy(bytes, f->option == 'f' ? (void *)&small : (void *)&number, f->size);
    swap_if_big_endian(f, bytes, f->size);
    luaL_addlstring(out, bytes, f->size);
}

static void
add_string(struct form *f, luaL_Buffer *out, int arg)
{
    size_t n;
    const char *s = luaL_checklstring(f->lua, arg, &n);
    if (f->size == 0)
        f->size = n;
    luaL_argcheck(f->lua, n >= f->size, arg + 1, "string too short");
    luaL_addlstring(out, s, f->size);
    if (f->option != 's')
        return;
    luaL_addchar(out, '\0');
    f->size++;
}

static int
struct_pack(lua_State *lua)
{
    struct form f;
    luaL_Buffer out;
    int arg = 2;
    form_open(&f, lua);
    lua_pushnil(lua); /* keeps arguments and the buffer's pieces apart */
    luaL_buffinit(lua, &out);
    while (form_next(&f)) {
        for (size_t i = 0; i < f.pad; i++)
            luaL_addchar(&out, '\0');
        if (f.option == 'x')
            luaL_addchar(&out, '\0');
        else if (strchr("fd", f.option))
            add_float(&f, &out, luaL_checknumber(lua, arg++));
        else if (strchr("cs", f.option))
            add_string(&f, &out, arg++);
        else if (f.size || strchr("iI", f.option))
            add_integer(&f, &out, arg++);
        else
            apply_control_option(&f);
        f.position += f.size;
    }
    luaL_pushresult(&out);
    return 1;
}

/* ---- unpack ---------------------------------------------------------------------------------- */

static void
push_integer(const struct form *f, const char *data)
{
    char bytes[INTEGER_BYTES_MAX] = {0};
    uint64_t value;
    memcpy(bytes, data, f->size);
    swap_if_big_endian(f, bytes, f->size);
    memcpy(&value, bytes, sizeof value);
    unsigned unused = f->size < sizeof value ? 64 - 8 * (unsigned)f->size : 0;
    if (isupper((unsigned char)f->option))
        lua_both_push_unsigned(f->lua, value);
    else
        lua_both_push_whole(f->lua, unused < 64 ? (int64_t)(value << unused) >> unused : 0);
}

static lua_Number
float_at(const struct form *f, const char *data)
{
    char bytes[sizeof(double)];
    float small;
    double large;
    memcpy(bytes, data, f->size);
    swap_if_big_endian(f, bytes, f->size);
    memcpy(&small, bytes, sizeof small);
    if (f->option == 'f')
        return (lua_Number)small;
    memcpy(&large, bytes, sizeof large);
    return large;
}

/* Checks that the option fits into n bytes. c0 takes its size from the previous result, which it
 * removes. */
static void
check_room(struct form *f, size_t n, int *results)
{
    luaL_argcheck(f->lua, f->size <= n && f->position <= n - f->size, 2, "data string too short");
    if (f->option != 'c' || f->size > 0)
        return;
    if (*results == 0 || !lua_isnumber(f->lua, -1))
        luaL_error(f->lua, "format 'c0' needs a previous size");
    f->size = (size_t)script_number_whole(lua_tonumber(f->lua, -1));
    lua_pop(f->lua, 1);
    --*results;
    luaL_argcheck(f->lua, f->size <= n && f->position <= n - f->size, 2, "data string too short");
}

static void
push_terminated(struct form *f, const char *data, size_t n)
{
    const char *end = memchr(data + f->position, '\0', n - f->position);
    if (!end)
        luaL_error(f->lua, "unfinished string in data");
    f->size = (size_t)(end - (data + f->position)) + 1;
    lua_pushlstring(f->lua, data + f->position, f->size - 1);
}

static int
struct_unpack(lua_State *lua)
{
    struct form f;
    size_t n;
    int results = 0;
    form_open(&f, lua);
    const char *data = luaL_checklstring(lua, 2, &n);
    lua_Integer from = luaL_optinteger(lua, 3, 1);
    /* negative ones are beyond any text */
    luaL_argcheck(lua, from != 0, 3, "offset must be 1 or greater");
    f.position = (size_t)from - 1;
    while (form_next(&f)) {
        check_room(&f, n, &results);
        luaL_checkstack(lua, 2, "too many results");
        const char *at = data + f.position;
        results++;
        if (f.option == 'c')
            lua_pushlstring(lua, at, f.size);
        else if (f.option == 's')
            push_terminated(&f, data, n);
        else if (strchr("fd", f.option))
            lua_pushnumber(lua, float_at(&f, at));
        else if (f.option != 'x' && (f.size || strchr("iI", f.option)))
            push_integer(&f, at);
        else {
            results--;
            if (f.option != 'x')
                apply_control_option(&f);
        }
        f.position += f.size;
    }
    lua_pushinteger(lua, (lua_Integer)f.position + 1);
    return results + 1;
}

static int
struct_size(lua_State *lua)
{
    struct form f;
    form_open(&f, lua);
    while (form_next(&f)) {
        luaL_argcheck(lua, f.option != 's', 1, "option 's' has no fixed size");
        luaL_argcheck(lua, f.option != 'c' || f.size > 0, 1, "option 'c0' has no fixed size");
        if (!isalnum((unsigned char)f.option))
            apply_control_option(&f);
        f.position += f.size;
    }
    lua_pushinteger(lua, (lua_Integer)f.position);
    return 1;
}

const luaL_Reg script_struct_functions[] = {
    {"pack", struct_pack},
    {"size", struct_size},
    {"unpack", struct_unpack},
    {NULL, NULL},
};
