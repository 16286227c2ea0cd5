/* script_base.c - replaces Lua's base functions: those that bypass metatables, so that they respect
 * read-only tables (script_view.c); and pcall and load, which differ in Redis.
 *
 * Process: any that runs scripts. Locks: none. Fails: errors of the script.
 */
#include "runtime/lua/script_libs.h"
#include "runtime/lua/script_vm.h"

/* ---- tables and their views ------------------------------------------------------------------ */

void
script_base_unwrap_view(lua_State *lua)
{
    luaL_checktype(lua, 1, LUA_TTABLE);
    if (script_view_open(lua, 1))
        lua_replace(lua, 1);
}

/* The error names no line, like redis-server's when a function tries the write. */
void
script_base_refuse_view(lua_State *lua)
{
    luaL_checktype(lua, 1, LUA_TTABLE);
    if (!script_view_open(lua, 1))
        return;
    lua_pushliteral(lua, "Attempt to modify a readonly table");
    lua_error(lua);
}

static int
base_next(lua_State *lua)
{
    script_base_unwrap_view(lua);
    lua_settop(lua, 2);
    if (lua_next(lua, 1))
        return 2;
    lua_pushnil(lua);
    return 1;
}

/* Upvalues: the library's next, which is faster, and the one above. */
static int
base_pairs(lua_State *lua)
{
#if LUA_VERSION_NUM >= 503
    luaL_checkany(lua, 1);
    if (luaL_getmetafield(lua, 1, "__pairs") != LUA_TNIL) {
        lua_pushvalue(lua, 1);
        lua_call(lua, 1, 3);
        return 3;
    }
#endif
    luaL_checktype(lua, 1, LUA_TTABLE);
    lua_settop(lua, 1);
    lua_pushvalue(lua, lua_upvalueindex(1 + script_view_open(lua, 1)));
    lua_pushvalue(lua, 1);
    lua_pushnil(lua);
    return 3;
}

static int
base_rawget(lua_State *lua)
{
    script_base_unwrap_view(lua);
    luaL_checkany(lua, 2);
    lua_settop(lua, 2);
    lua_rawget(lua, 1);
    return 1;
}

static int
base_rawset(lua_State *lua)
{
    script_base_refuse_view(lua);
    luaL_checkany(lua, 2);
    luaL_checkany(lua, 3);
    lua_settop(lua, 3);
    lua_rawset(lua, 1);
    return 1;
}

#if LUA_VERSION_NUM == 501
#define set_metatable(lua) lua_setmetatable(lua, 1)
#else
/* Lua 5.3 calls a table's __gc at any time, such as during another script, and nothing can stop it
 * then. It looks for __gc only when the metatable is set, so this hides the field at that moment
 * (CVE-2024-46981). */
static void
set_metatable(lua_State *lua)
{
    lua_settop(lua, 2);
    lua_pushliteral(lua, "__gc");
    if (!lua_istable(lua, 2) || (lua_pushvalue(lua, -1), lua_rawget(lua, 2)) == LUA_TNIL) {
        lua_settop(lua, 2);
        lua_setmetatable(lua, 1);
        return;
    }
    lua_pushvalue(lua, 3); /* metatable, name, function, name */
    lua_pushnil(lua);
    lua_rawset(lua, 2);
    lua_pushvalue(lua, 2);
    lua_setmetatable(lua, 1);
    lua_rawset(lua, 2);
    lua_settop(lua, 1);
}
#endif

static int
base_setmetatable(lua_State *lua)
{
    int type = lua_type(lua, 2);
    luaL_checktype(lua, 1, LUA_TTABLE);
    luaL_argcheck(lua, type == LUA_TNIL || type == LUA_TTABLE, 2, "nil or table expected");
    script_base_refuse_view(lua);
    if (luaL_getmetafield(lua, 1, "__metatable"))
        return luaL_error(lua, "cannot change a protected metatable");
    lua_settop(lua, 2);
    set_metatable(lua);
    return 1;
}

/* ---- source text ----------------------------------------------------------------------------- */

/* Returns a load's results: the function, or nil and the error. */
static int
load_result(lua_State *lua, int status)
{
    if (status == 0)
        return 1;
    lua_pushnil(lua);
    lua_insert(lua, -2);
    return 2;
}

static int
base_loadstring(lua_State *lua)
{
    size_t n;
    const char *source = luaL_checklstring(lua, 1, &n);
    return load_result(lua, script_vm_load(lua, source, n, luaL_optstring(lua, 2, source)));
}

/* Loads from a function that returns pieces. It reads all pieces before the parser starts: if the
 * parser called the function, that could have the chunk's name collected (CVE-2025-49844). */
static int
load_pieces(lua_State *lua)
{
    luaL_Buffer whole;
    size_t n;
    const char *name = luaL_optstring(lua, 2, "=(load)");
    luaL_checktype(lua, 1, LUA_TFUNCTION);
    lua_settop(lua, 4);
    luaL_buffinit(lua, &whole);
    for (;;) {
        lua_pushvalue(lua, 1);
        lua_call(lua, 0, 1);
        if (!lua_isstring(lua, -1) && !lua_isnil(lua, -1))
            return luaL_error(lua, "reader function must return a string");
        const char *piece = lua_tolstring(lua, -1, &n);
        if (!piece || n == 0)
            break;
        luaL_addvalue(&whole);
    }
    lua_pop(lua, 1);
    luaL_pushresult(&whole);
    const char *source = lua_tolstring(lua, -1, &n);
    return load_result(lua, script_vm_load(lua, source, n, name));
}

#if LUA_VERSION_NUM == 501
#define base_load load_pieces
#else
/* It also takes a text, and the chunk's globals. */
static int
base_load(lua_State *lua)
{
    bool globals = !lua_isnone(lua, 4);
    lua_settop(lua, 4);
    int results = lua_isstring(lua, 1) ? base_loadstring(lua) : load_pieces(lua);
    if (results == 1 && globals) {
        lua_pushvalue(lua, 4);
        lua_both_set_globals_of(lua, -2);
    }
    return results;
}
#endif

/* ---- errors ---------------------------------------------------------------------------------- */

/* Returns a call's results. An error of Redis is a table, but older scripts expect a text. */
static int
pcall_result(lua_State *lua, bool ok)
{
    if (!ok && lua_istable(lua, -1)) {
        lua_getfield(lua, -1, "err");
        if (lua_isstring(lua, -1))
            lua_replace(lua, -2);
        else
            lua_pop(lua, 1);
    }
    lua_pushboolean(lua, ok);
    lua_insert(lua, 1);
    return lua_gettop(lua);
}

#if LUA_VERSION_NUM == 501
#define CALL(lua, n) lua_pcall(lua, n, LUA_MULTRET, 0)
#else
/* The function has yielded, and ends now. */
static int
pcall_continuation(lua_State *lua, int status, lua_KContext context)
{
    (void)context;
    return pcall_result(lua, status == LUA_OK || status == LUA_YIELD);
}
#define CALL(lua, n) lua_pcallk(lua, n, LUA_MULTRET, 0, 0, pcall_continuation)
#endif

static int
base_pcall(lua_State *lua)
{
    luaL_checkany(lua, 1);
    return pcall_result(lua, CALL(lua, lua_gettop(lua) - 1) == 0);
}

/* Upvalue: the script's handler. */
static int
handle_error(lua_State *lua)
{
    if (script_vm_of(lua)->stopped)
        return 1;
    lua_pushvalue(lua, lua_upvalueindex(1));
    lua_insert(lua, 1);
    lua_call(lua, lua_gettop(lua) - 1, 1);
    return 1;
}

/* Lua does not interrupt the handler of an error that an interruption raised, so an endless handler
 * could not be stopped. */
static int
base_xpcall(lua_State *lua)
{
    if (lua_isfunction(lua, 2)) {
        lua_pushvalue(lua, 2);
        lua_pushcclosure(lua, handle_error, 1);
        lua_replace(lua, 2);
    }
    return script_call_wrapped(lua);
}

static const luaL_Reg functions[] = {
    {"load", base_load},
    {"loadstring", base_loadstring},
    {"next", base_next},
    {"pcall", base_pcall},
    {"rawget", base_rawget},
    {"rawset", base_rawset},
    {"setmetatable", base_setmetatable},
    {NULL, NULL},
};

void
script_base_open(lua_State *lua)
{
    lua_getglobal(lua, "next");
    lua_pushglobaltable(lua);
    lua_both_register(lua, functions);
    lua_insert(lua, -2);
    lua_getfield(lua, -2, "next");
    lua_pushcclosure(lua, base_pairs, 2);
    lua_setfield(lua, -2, "pairs");
    script_wrap_function(lua, "xpcall", base_xpcall);
    lua_pop(lua, 1);
}
