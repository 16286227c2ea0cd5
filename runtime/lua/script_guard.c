/* script_guard.c - limits the functions of Lua 5.1's libraries that a script could use to kill the
 * process, or to hold it for minutes without an instruction at which it could be stopped.
 *
 * Process: any that runs scripts. Locks: none. Fails: errors of the script.
 */
#include <limits.h>
#include <stdint.h>
#include <string.h>

#include "runtime/lua/script_libs.h"
#include "runtime/lua/script_vm.h"

#define LONG_SUBJECT 4096  /* bytes; a search in more takes far longer than an instruction */
#define PATTERN_DEEP 10000 /* repeatable parts of a pattern: each takes C stack in the library */
#define BYTES_OF_VALUE 16  /* in a table */

/* find, match, gmatch, gsub */
static int
string_search(lua_State *lua)
{
    size_t n, deep = 0;
    const char *pattern = lua_tolstring(lua, 2, &n);
    for (size_t i = 0; pattern && n > PATTERN_DEEP && i < n; i++)
        deep += pattern[i] != '\0' && strchr("*+-?(", pattern[i]) != NULL;
    if (deep > PATTERN_DEEP)
        return luaL_error(lua, "pattern too complex");
    if (lua_type(lua, 1) == LUA_TSTRING && lua_objlen(lua, 1) > LONG_SUBJECT)
        script_vm_look(lua);
    return script_call_wrapped(lua);
}

/* The library appends piece by piece, also empty ones, and checks memory only as it goes. */
static int
string_rep(lua_State *lua)
{
    const struct script_vm *vm = script_vm_of(lua);
    size_t len;
    (void)luaL_checklstring(lua, 1, &len);
    int n = luaL_checkint(lua, 2);
    if (len == 0 || n <= 0) {
        lua_pushliteral(lua, "");
        return 1;
    }
    if (len > vm->bytes_max / (size_t)n) {
        lua_pushliteral(lua, "not enough memory");
        return lua_error(lua);
    }
    return script_call_wrapped(lua);
}

/* The library counts the results in an int, and its compiler may drop the check for an overflow
 * (CVE-2025-46817). */
static int
base_unpack(lua_State *lua)
{
    luaL_checktype(lua, 1, LUA_TTABLE);
    int from = luaL_optint(lua, 2, 1);
    int to = lua_isnoneornil(lua, 3) ? (int)lua_objlen(lua, 1) : luaL_checkint(lua, 3);
    int64_t n = (int64_t)to - from + 1;
    if (n <= 0)
        return 0;
    if (n > INT_MAX || !lua_checkstack(lua, (int)n))
        return luaL_error(lua, "too many results to unpack");
    for (int64_t i = from; i <= to; i++)
        lua_rawgeti(lua, 1, (int)i);
    return (int)n;
}

/* The library shifts every index after the place, also empty ones. */
static int
table_insert(lua_State *lua)
{
    script_base_refuse_view(lua);
    if (lua_gettop(lua) == 3 && lua_isnumber(lua, 2)) {
        int64_t moves = (int64_t)lua_objlen(lua, 1) - (int)lua_tointeger(lua, 2);
        if (moves > (int64_t)(script_vm_of(lua)->bytes_max / BYTES_OF_VALUE)) {
            lua_pushliteral(lua, "not enough memory");
            return lua_error(lua);
        }
    }
    return script_call_wrapped(lua);
}

static int
table_foreach(lua_State *lua)
{
    script_base_unwrap_view(lua);
    return script_call_wrapped(lua);
}

static const struct {
    const char *library, *name;
    lua_CFunction function;
} guards[] = {
    {"string", "find", string_search},
    {"string", "gfind", string_search},
    {"string", "gmatch", string_search},
    {"string", "gsub", string_search},
    {"string", "match", string_search},
    {"string", "rep", string_rep},
    {"table", "foreach", table_foreach},
    {"table", "insert", table_insert},
};

void
script_guard_open(lua_State *lua)
{
    for (size_t i = 0; i < sizeof guards / sizeof guards[0]; i++) {
        lua_getglobal(lua, guards[i].library);
        script_wrap_function(lua, guards[i].name, guards[i].function);
        lua_pop(lua, 1);
    }
    lua_pushcfunction(lua, base_unpack);
    lua_setglobal(lua, "unpack");
}
