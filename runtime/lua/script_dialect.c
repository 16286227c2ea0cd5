/* script_dialect.c - sets up the Lua 5.1 that scripts see, to match that of redis-server 7.0.15.
 *
 * The library is Debian's Lua 5.1, which is built with the same compatibility options as Redis's
 * own (string.gfind, math.mod, `arg`, nested long strings). Scripts get it with these differences:
 *
 *   left out     what reaches outside (io, os, debug, require, print, dofile, loadfile), and what
 *                Redis leaves out (getfenv, setfenv, newproxy)
 *   changed      pcall returns errors of Redis as texts; load and loadstring take no bytecode;
 *                math.random is Redis's, the same on every machine
 *   replaced     the hash of strings (script_intern.c), brackets of long strings (script_source.c)
 *   read-only    globals and libraries are views (script_view.c), also for functions that bypass
 *                metatables (script_base.c)
 *   guarded      functions with which a script could kill the process, or hold it for minutes
 *                (script_guard.c, script_json.c)
 *   added        Debian's cjson and bit; our own struct and cmsgpack
 *
 * Process: any that runs scripts. Locks: none. Fails: errors of the script.
 */
#include "runtime/lua/script_libs.h"
#include "runtime/lua/script_source.h"
#include "runtime/lua/script_vm.h"

/* Debian's headers for these two cannot be included by themselves. */
int luaopen_bit(lua_State *lua);
int luaopen_cjson(lua_State *lua);

static const luaL_Reg libraries[] = {
    {"_G", luaopen_base},
    {LUA_TABLIBNAME, luaopen_table},
    {LUA_STRLIBNAME, luaopen_string},
    {LUA_MATHLIBNAME, luaopen_math},
    {"cjson", luaopen_cjson},
    {"bit", luaopen_bit},
    {NULL, NULL},
};

/* With getfenv and setfenv a script could change what other users' scripts run (CVE-2025-46818).
 * newproxy would give it finalizers (CVE-2024-46981). */
static const char *const removed[] = {
    "dofile", "getfenv", "loadfile", "newproxy", "print", "setfenv", NULL};

void
script_dialect_open(lua_State *lua)
{
    if (!script_intern_works(lua))
        luaL_error(lua, "the Lua library has another form");
    script_libs_open(lua, libraries, removed);
    script_base_open(lua);
    script_guard_open(lua);
    script_libs_add(lua);
}

/* By the linker's --wrap. It returns, also after an error. */
int __real_lua_resume(lua_State *lua, int args);
int __wrap_lua_resume(lua_State *lua, int args);

int
__wrap_lua_resume(lua_State *lua, int args)
{
    lua_State *outer = script_vm_enter(lua);
    int status = __real_lua_resume(lua, args);
    script_vm_leave(script_vm_of(lua), outer);
    return status;
}

int
script_vm_load(lua_State *lua, const char *source, size_t n, const char *name)
{
    int result = lua_gettop(lua) + 1;
    /* The library's parser does not keep the name from being collected (CVE-2025-49844). */
    lua_pushstring(lua, name);
    if (n > 0 && *source == LUA_SIGNATURE[0]) { /* after a blank, bytecode is read as text */
        lua_pushliteral(lua, " ");
        lua_pushlstring(lua, source, n);
        lua_concat(lua, 2);
        source = lua_tolstring(lua, -1, &n);
    } else if (script_source_push(lua, source, n)) {
        source = lua_tolstring(lua, -1, &n);
    }
    int status = luaL_loadbuffer(lua, source, n, name);
    lua_replace(lua, result);
    lua_settop(lua, result);
    return status;
}
