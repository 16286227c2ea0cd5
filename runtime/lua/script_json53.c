/* script_json53.c - 64-bit integers in cjson, which knows doubles alone.
 *
 * The library reads a number with fpconv_strtod and gives it to lua_pushnumber; it gets one from
 * lua_tonumberx and writes it with fpconv_g_fmt. The linker's --wrap puts these functions in the
 * place of those, for cjson alone (module.am). The first of each pair notes an integer, and the
 * second takes it.
 *
 * Source: lua-cjson 2.1.0, json_append_number and json_next_number_token.
 * Process: any that runs scripts. Locks: none. Fails: as the functions that they stand for.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "runtime/lua/lua_both.h"

#define NUMBER_TEXT 32 /* bytes that the library has ready */

/* One text at a time: the library calls no script in between. */
static struct {
    bool is_integer;
    lua_Integer integer;
} noted;

double __real_fpconv_strtod(const char *text, char **end);
double __wrap_fpconv_strtod(const char *text, char **end);
int __real_fpconv_g_fmt(char *text, double number, int precision);
int __wrap_fpconv_g_fmt(char *text, double number, int precision);
void __wrap_lua_pushnumber(lua_State *lua, lua_Number number);
lua_Number __wrap_lua_tonumberx(lua_State *lua, int index, int *is_number);

double
__wrap_fpconv_strtod(const char *text, char **end)
{
    char *digits_end;
    double number = __real_fpconv_strtod(text, end);
    errno = 0;
    noted.integer = strtoll(text, &digits_end, 10);
    noted.is_integer = digits_end == *end && digits_end != text && errno == 0;
    return number;
}

void
__wrap_lua_pushnumber(lua_State *lua, lua_Number number)
{
    if (noted.is_integer)
        lua_pushinteger(lua, noted.integer);
    else
        lua_pushnumber(lua, number);
}

lua_Number
__wrap_lua_tonumberx(lua_State *lua, int index, int *is_number)
{
    noted.is_integer = lua_isinteger(lua, index);
    noted.integer = lua_tointeger(lua, index);
    return lua_tonumberx(lua, index, is_number);
}

int
__wrap_fpconv_g_fmt(char *text, double number, int precision)
{
    if (noted.is_integer)
        return snprintf(text, NUMBER_TEXT, "%lld", (long long)noted.integer);
    return __real_fpconv_g_fmt(text, number, precision);
}
