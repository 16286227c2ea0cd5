/* script_libs.c - opens the libraries of scripts: what both versions of Lua have in common.
 *
 * Process: any that runs scripts. Locks: none. Fails: errors of the script.
 */
#include "runtime/lua/script_libs.h"

#include <string.h>

#define HEX_DIGITS_MAX 8
#define LAST_BITS 0x1.8p52 /* adding it moves a double's whole part into the lowest bits */

void
script_libs_open(lua_State *lua, const luaL_Reg *libraries, const char *const *removed)
{
    for (const luaL_Reg *library = libraries; library->name; library++) {
        lua_pushcfunction(lua, library->func);
        lua_pushstring(lua, library->name);
        lua_call(lua, 1, 1);
        lua_setglobal(lua, library->name); /* not all do it themselves */
    }
    lua_pushglobaltable(lua);
    for (const char *const *name = removed; *name; name++) {
        lua_pushnil(lua);
        lua_setfield(lua, -2, *name);
    }
    lua_pop(lua, 1);
}

/* The library takes the last 32 bits for the number of digits, and cannot negate the smallest one
 * (CVE-2024-31449). */
static int
bit_tohex(lua_State *lua)
{
    if (lua_isnumber(lua, 1) && lua_isnumber(lua, 2)) {
        double n = lua_tonumber(lua, 2) + LAST_BITS;
        uint64_t bits;
        memcpy(&bits, &n, sizeof bits);
        if ((uint32_t)bits == 1u << 31) {
            lua_pushinteger(lua, -HEX_DIGITS_MAX);
            lua_replace(lua, 2);
        }
    }
    return script_call_wrapped(lua);
}

void
script_libs_add(lua_State *lua)
{
    lua_getglobal(lua, "bit");
    script_wrap_function(lua, "tohex", bit_tohex);
    lua_pop(lua, 1);
    script_json_open(lua);
    lua_both_add_library(lua, LUA_MATHLIBNAME, script_random_functions);
    lua_both_add_library(lua, "struct", script_struct_functions);
    lua_both_add_library(lua, "cmsgpack", script_msgpack_functions);
    lua_getglobal(lua, "cmsgpack");
    lua_pushliteral(lua, "cmsgpack");
    lua_setfield(lua, -2, "_NAME");
    lua_pushliteral(lua, "lua-cmsgpack 0.4.0"); /* the version that it imitates */
    lua_setfield(lua, -2, "_VERSION");
    lua_pop(lua, 1);
}

/* ---- wrappers of library functions ---- */

void
script_wrap_function(lua_State *lua, const char *name, lua_CFunction function)
{
    lua_getfield(lua, -1, name);
    if (!lua_getupvalue(lua, -1, 1))
        lua_pushnil(lua);
    lua_insert(lua, -2);
    lua_pushcclosure(lua, function, 2);
    lua_setfield(lua, -2, name);
}

int
script_call_wrapped(lua_State *lua)
{
    return lua_tocfunction(lua, lua_upvalueindex(2))(lua);
}
