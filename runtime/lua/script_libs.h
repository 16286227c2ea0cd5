/* script_libs.h - declares the parts of the scripts' libraries; script_dialect.c and
 * script_dialect53.c put them together.
 */
#ifndef KVSTASH_LUA_SCRIPT_LIBS_H
#define KVSTASH_LUA_SCRIPT_LIBS_H

#include "runtime/lua/lua_both.h"

/* Opens all libraries that scripts have, among the globals; an error if the Lua library has another
 * form than expected. */
void script_dialect_open(lua_State *lua);

#if LUA_VERSION_NUM == 501
bool script_intern_works(
    lua_State *lua); /* has the library the layout that script_intern.c expects? */
void script_guard_open(lua_State *lua); /* limits functions of strings and tables */
#else
bool script_inner53_works(lua_State *lua); /* the same of script_inner53.c */
#endif

/* Opens libraries, and takes these globals away. */
void script_libs_open(lua_State *lua, const luaL_Reg *libraries, const char *const *removed);
/* Adds our own libraries, and the limits of cjson. */
void script_libs_add(lua_State *lua);

extern const luaL_Reg script_random_functions[];
extern const luaL_Reg script_struct_functions[];
extern const luaL_Reg script_msgpack_functions[];

void script_base_open(lua_State *lua); /* functions that respect views; pcall, load */
void script_json_open(lua_State *lua);
/* Gives cjson its default settings again. */
void script_json_reset(lua_State *lua);

/* ---- cjson's arrays with a metatable (script_json_array.c) ---- */

/* Adds decode_array_with_array_mt to the instance of cjson on top. */
void script_json_array_open(lua_State *lua);
/* Does the metatable of the table on top say that it is an array? Needs three places of the
 * stack. */
bool script_json_array_is_marked(lua_State *lua);
/* The text on top is what the library made of the value at 1. Pushes it with [] for each empty
 * table that is marked. */
void script_json_array_restore(lua_State *lua);

/* ---- wrappers of library functions ---- */

/* Wraps the function that the table on top has under this name. The wrapper gets the original's
 * upvalue, and calls it with script_call_wrapped. That call bypasses Lua, so errors name the
 * script's line. */
void script_wrap_function(lua_State *lua, const char *name, lua_CFunction function);
int script_call_wrapped(lua_State *lua);

/* ---- tables that scripts may read and not change ---- */

/* Replaces the table on top with a read-only view of it; nested tables become views too. */
void script_view_push(lua_State *lua);
/* Replaces a view at 1 with the real table, which the script must never get. */
void script_base_unwrap_view(lua_State *lua);
/* Raises an error if the table at 1 is a view. */
void script_base_refuse_view(lua_State *lua);
/* If the value at the index is a view, pushes the table behind it and returns true. */
bool script_view_open(lua_State *lua, int index);
/* Like script_view_push, but it always makes a new view, and none of nested tables.
 * script_view_retarget can change its target. */
void script_view_push_own(lua_State *lua);
/* Makes such a view, below the top, show the table on top, and pops that table. */
void script_view_retarget(lua_State *lua);

#endif
