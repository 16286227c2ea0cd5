/* script_dialect53.c - sets up the Lua 5.3 that scripts see: Debian's libraries, in the same
 * sandbox as 5.1 (script_dialect.c).
 *
 *   left out     what reaches outside (io, os, debug, package, require, print, dofile, loadfile),
 *                and string.dump
 *   changed      as in 5.1: pcall returns errors of Redis as texts, load takes no bytecode,
 *                math.random is the same everywhere
 *   replaced     how floats become text, and how long names are hashed (script_inner53.c)
 *   read-only, guarded, added: as in 5.1. Tables have no __gc (script_base.c). cjson, cmsgpack and
 *                struct keep 64 bits.
 *
 * A script that names no version runs here if 5.1 cannot parse it. It may use the names of 5.1, so
 * those exist too.
 *
 * Process: any that runs scripts. Locks: none. Fails: errors of the script.
 */
#include "runtime/lua/script_libs.h"
#include "runtime/lua/script_vm.h"

/* Debian's headers for these two cannot be included by themselves. */
int luaopen_bit(lua_State *lua);
int luaopen_cjson(lua_State *lua);

static const luaL_Reg libraries[] = {
    {"_G", luaopen_base},
    {LUA_TABLIBNAME, luaopen_table},
    {LUA_STRLIBNAME, luaopen_string},
    {LUA_MATHLIBNAME, luaopen_math},
    {LUA_COLIBNAME, luaopen_coroutine},
    {LUA_UTF8LIBNAME, luaopen_utf8},
    {"cjson", luaopen_cjson},
    {"bit", luaopen_bit},
    {NULL, NULL},
};

static const char *const removed[] = {"dofile", "loadfile", "print", NULL};

static const char old_names[] =
    "unpack, math.mod, math.atan2 = table.unpack, math.fmod, math.atan "
    "function table.getn(t) return #t end "
    "function table.maxn(t) local most = 0 for k in next, t do "
    "if math.type(k) and k > most then most = k end end return most end "
    "function table.foreach(t, f) for k, v in next, t do local r = f(k, v) "
    "if r ~= nil then return r end end end "
    "function table.foreachi(t, f) for i = 1, #t do local r = f(i, t[i]) "
    "if r ~= nil then return r end end end "
    "function gcinfo() return collectgarbage('count') // 1 end "
    "string.dump = nil";

/* The library would repeat an empty string as often as asked, which may take for ever. */
static int
string_rep(lua_State *lua)
{
    size_t len, between = 0;
    (void)luaL_checklstring(lua, 1, &len);
    (void)luaL_optlstring(lua, 3, "", &between);
    if (len + between > 0)
        return script_call_wrapped(lua);
    (void)luaL_checkinteger(lua, 2);
    lua_pushliteral(lua, "");
    return 1;
}

void
script_dialect_open(lua_State *lua)
{
    if (!script_inner53_works(lua))
        luaL_error(lua, "the Lua library has another form");
    script_libs_open(lua, libraries, removed);
    script_base_open(lua);
    lua_getglobal(lua, LUA_STRLIBNAME);
    script_wrap_function(lua, "rep", string_rep);
    lua_pop(lua, 1);
    script_libs_add(lua);
    if (luaL_loadstring(lua, old_names) != LUA_OK)
        lua_error(lua);
    lua_call(lua, 0, 0);
}

int
script_vm_load(lua_State *lua, const char *source, size_t n, const char *name)
{
    return luaL_loadbufferx(lua, source, n, name, "t");
}
