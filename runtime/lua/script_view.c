/* script_view.c - tables that scripts may read and not change: globals, libraries, the strings'
 * metatable.
 *
 * Redis's own Lua has a flag in each table; library 5.3 has not. So scripts get a view: an empty
 * table whose metatable reads from the real one and refuses to write. Functions that bypass
 * metatables (next, rawget, rawset, ...) have replacements that respect views (script_base.c).
 *
 * Process: any that runs scripts. Locks: none. Fails: errors of the script.
 */
#include "runtime/lua/script_libs.h"
#include "runtime/lua/script_vm.h"

static const char behind; /* key in a view's metatable: the table that it shows */
static const char views;  /* key in the registry: the view of each table */
static const char guard;  /* key in the registry: what getmetatable shows of every view */

static int
refuse_write(lua_State *lua)
{
    return luaL_error(lua, "Attempt to modify a readonly table");
}

static void
push_target_key(lua_State *lua)
{
    lua_pushlightuserdata(lua, (void *)(uintptr_t)&behind);
}

bool
script_view_open(lua_State *lua, int index)
{
    if (!lua_getmetatable(lua, index))
        return false;
    push_target_key(lua);
    lua_rawget(lua, -2);
    bool is_view = lua_istable(lua, -1);
    lua_remove(lua, -2);
    if (!is_view)
        lua_pop(lua, 1);
    return is_view;
}

/* Pushes the view of the table on top, if there is one already. */
static bool
find_view(lua_State *lua)
{
    if (script_vm_push_kept(lua, &views) != LUA_TTABLE) {
        lua_pop(lua, 1);
        lua_newtable(lua);
        lua_pushvalue(lua, -1);
        script_vm_keep(lua, &views);
    }
    lua_pushvalue(lua, -2);
    lua_rawget(lua, -2);
    bool found = lua_istable(lua, -1);
    lua_remove(lua, -2);
    if (!found)
        lua_pop(lua, 1);
    return found;
}

/* Makes the metatable on top show the table below it. */
static void
set_view_target(lua_State *lua)
{
    push_target_key(lua);
    lua_pushvalue(lua, -3);
    lua_rawset(lua, -3);
    lua_pushvalue(lua, -2);
    lua_setfield(lua, -2, "__index");
}

/* The same, and it refuses writes. */
static void
make_metatable(lua_State *lua)
{
    set_view_target(lua);
    lua_pushcfunction(lua, refuse_write);
    lua_setfield(lua, -2, "__newindex");
}

/* A script that could change a view's metatable would change the globals of all scripts. So
 * getmetatable returns an empty view, which is its own metatable. */
static void
push_guard(lua_State *lua)
{
    if (script_vm_push_kept(lua, &guard) == LUA_TTABLE)
        return;
    lua_pop(lua, 1);
    lua_newtable(lua);
    lua_newtable(lua);
    lua_newtable(lua);
    make_metatable(lua);
    lua_remove(lua, -2);
    lua_pushvalue(lua, -2);
    lua_setfield(lua, -2, "__metatable");
    lua_setmetatable(lua, -2);
    lua_pushvalue(lua, -1);
    script_vm_keep(lua, &guard);
}

/* Pushes a new view of the table on top. */
static void
make_view(lua_State *lua)
{
    lua_newtable(lua);
    lua_pushvalue(lua, -2);
    lua_createtable(lua, 0, 4);
    make_metatable(lua);
    push_guard(lua);
    lua_setfield(lua, -2, "__metatable");
    lua_remove(lua, -2);
    lua_setmetatable(lua, -2);
}

static void
note_view(lua_State *lua)
{
    script_vm_push_kept(lua, &views);
    lua_pushvalue(lua, -3);
    lua_pushvalue(lua, -3);
    lua_rawset(lua, -3);
    lua_pop(lua, 1);
}

void
script_view_push(lua_State *lua)
{
    luaL_checkstack(lua, 12, "a table of tables");
    if (find_view(lua)) {
        lua_remove(lua, -2);
        return;
    }
    make_view(lua);
    note_view(lua); /* before its contents, which may lead back here */
    lua_pushnil(lua);
    int key = lua_gettop(lua);
    while (lua_next(lua, -3)) { /* table, view, key, value */
        if (lua_istable(lua, -1) && !script_view_open(lua, -1)) {
            script_view_push(lua);
            lua_pushvalue(lua, -2);
            lua_insert(lua, -2);
            lua_rawset(lua, -5); /* a field that is there may change during a walk */
        } else {
            lua_settop(lua, key);
        }
    }
    lua_remove(lua, -2);
}

void
script_view_push_own(lua_State *lua)
{
    make_view(lua);
    lua_remove(lua, -2);
}

void
script_view_retarget(lua_State *lua)
{
    lua_getmetatable(lua, -2);
    set_view_target(lua);
    lua_pop(lua, 2);
}
