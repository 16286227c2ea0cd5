/* lua_both.h - includes the version of Lua for which a file is compiled, and hides the differences
 * between the C APIs of 5.1 and 5.3.
 *
 * Included by the files that are compiled for both (script_ops.h). Where versions differ in what
 * scripts see, there are files for one version each: script_dialect.c, script_dialect53.c.
 */
#ifndef KVSTASH_LUA_LUA_BOTH_H
#define KVSTASH_LUA_LUA_BOTH_H

#include <stdbool.h>
#include <stdint.h>

#include <lauxlib.h>
#include <lua.h>
#include <lualib.h>

#include "runtime/lua/script_number.h"

#if LUA_VERSION_NUM == 501

#define SCRIPT_OPS script_ops_51 /* the table that these files export */
#define SCRIPT_VERSION SCRIPT_LUA51
#define SCRIPT_ENGINE "LUA"
#define lua_pushglobaltable(lua) lua_pushvalue(lua, LUA_GLOBALSINDEX)

/* Calls the function with the pointer; an error's value is on top then. It takes no memory of its
 * own. */
static inline int
lua_both_protect(lua_State *lua, lua_CFunction function, void *arg)
{
    return lua_cpcall(lua, function, arg);
}

/* Takes the table on top as the globals of all chunks that are loaded from now on. */
static inline void
lua_both_set_globals(lua_State *lua)
{
    lua_replace(lua, LUA_GLOBALSINDEX);
}

/* Takes the table on top as the globals of the chunk at the index. */
static inline void
lua_both_set_globals_of(lua_State *lua, int index)
{
    lua_setfenv(lua, index);
}

/* Gives the chunk on top its globals back: a script of 5.3 may have put others in their place (_ENV
 * = {}). */
static inline void
lua_both_renew_globals(lua_State *lua)
{
    (void)lua;
}

/* Adds functions to the table on top. */
static inline void
lua_both_register(lua_State *lua, const luaL_Reg *functions)
{
    luaL_register(lua, NULL, functions);
}

/* Adds functions to a global table, which is made if it is not there. */
static inline void
lua_both_add_library(lua_State *lua, const char *name, const luaL_Reg *functions)
{
    luaL_register(lua, name, functions);
    lua_pop(lua, 1);
}

/* A whole number as an argument of a library: 5.1 takes 32 bits. */
static inline int64_t
lua_both_check_whole(lua_State *lua, int arg)
{
    return luaL_checkint(lua, arg);
}

/* Is the number at the index an integer, which has all its 64 bits? Version 5.1 has none. */
static inline bool
lua_both_is_integer(lua_State *lua, int index)
{
    (void)lua;
    (void)index;
    return false;
}

/* Pushes a whole number: one of 5.1 keeps 53 bits. */
static inline void
lua_both_push_whole(lua_State *lua, int64_t number)
{
    lua_pushnumber(lua, (lua_Number)number);
}

#else

#define SCRIPT_OPS script_ops_53
#define SCRIPT_VERSION SCRIPT_LUA53
#define SCRIPT_ENGINE "LUA5.3"
#define lua_objlen lua_rawlen
#define luaL_checkint(lua, arg) ((int)luaL_checkinteger(lua, arg))

static inline int
lua_both_protect(lua_State *lua, lua_CFunction function, void *arg)
{
    lua_pushcfunction(lua, function);
    lua_pushlightuserdata(lua, arg);
    return lua_pcall(lua, 1, 0, 0);
}

static inline void
lua_both_set_globals(lua_State *lua)
{
    lua_rawseti(lua, LUA_REGISTRYINDEX, LUA_RIDX_GLOBALS);
}

static inline void
lua_both_set_globals_of(lua_State *lua, int index)
{
    (void)lua_setupvalue(lua, index, 1); /* _ENV is a chunk's first */
}

static inline void
lua_both_renew_globals(lua_State *lua)
{
    lua_rawgeti(lua, LUA_REGISTRYINDEX, LUA_RIDX_GLOBALS);
    lua_both_set_globals_of(lua, -2);
}

static inline void
lua_both_register(lua_State *lua, const luaL_Reg *functions)
{
    luaL_setfuncs(lua, functions, 0);
}

static inline void
lua_both_add_library(lua_State *lua, const char *name, const luaL_Reg *functions)
{
    if (lua_getglobal(lua, name) != LUA_TTABLE) {
        lua_pop(lua, 1);
        lua_newtable(lua);
        lua_pushvalue(lua, -1);
        lua_setglobal(lua, name);
    }
    luaL_setfuncs(lua, functions, 0);
    lua_pop(lua, 1);
}

static inline int64_t
lua_both_check_whole(lua_State *lua, int arg)
{
    return luaL_checkinteger(lua, arg);
}

static inline bool
lua_both_is_integer(lua_State *lua, int index)
{
    return lua_isinteger(lua, index);
}

static inline void
lua_both_push_whole(lua_State *lua, int64_t number)
{
    lua_pushinteger(lua, number);
}

#endif

/* The number at the index, truncated as C does. */
static inline int64_t
lua_both_whole(lua_State *lua, int index)
{
    return lua_both_is_integer(lua, index) ? (int64_t)lua_tointeger(lua, index)
                                           : script_number_whole(lua_tonumber(lua, index));
}

/* Pushes an unsigned whole number; one that no integer can hold becomes a float. */
static inline void
lua_both_push_unsigned(lua_State *lua, uint64_t number)
{
    if (number <= INT64_MAX)
        lua_both_push_whole(lua, (int64_t)number);
    else
        lua_pushnumber(lua, (lua_Number)number);
}

#endif
