/* script_libs.h - what the libraries of scripts consist of; script_dialect.c and script_dialect53.c put them together. */
#ifndef KVSTASH_LUA_SCRIPT_LIBS_H
#define KVSTASH_LUA_SCRIPT_LIBS_H

#include "runtime/lua/lua_both.h"

/* Opens all libraries that scripts have, among the globals; an error if the Lua library has another form than expected. */
void script_dialect_open(lua_State *lua);

#if LUA_VERSION_NUM == 501
bool script_intern_works(
    lua_State *lua);                    /* has the library the form that script_intern.c expects? */
void script_guard_open(lua_State *lua); /* limits in front of functions of strings and others */
#else
bool script_inner53_works(lua_State *lua); /* the same of script_inner53.c */
#endif

/* Opens libraries, and takes these globals away. */
void script_libs_open(lua_State *lua, const luaL_Reg *libraries, const char *const *removed);
/* Adds what is our own, and limits in front of cjson. */
void script_libs_add(lua_State *lua);

extern const luaL_Reg script_random_functions[];
extern const luaL_Reg script_struct_functions[];
extern const luaL_Reg script_msgpack_functions[];

void script_base_open(lua_State *lua); /* what knows views; pcall, load */
void script_json_open(lua_State *lua);

/* ---- cjson's arrays with a metatable (script_json_array.c) ---- */

/* Adds decode_array_with_array_mt to the instance of cjson on top. */
void script_json_array_open(lua_State *lua);
/* Does the metatable of the table on top say that it is an array? Needs three places of the stack. */
bool script_json_array_is_marked(lua_State *lua);
/* The text on top is what the library made of the value at 1. Pushes it with [] for each empty table
 * that is marked. */
void script_json_array_restore(lua_State *lua);

/* ---- functions in front of a library's ---- */

/* Puts a function in front of the one that the table on top has under this name. It gets the upvalue of the other, and goes on to
 * it with script_behind_call: that is no call by Lua, so errors tell the script's line. */
void script_behind_put(lua_State *lua, const char *name, lua_CFunction function);
int script_behind_call(lua_State *lua);

/* ---- tables that scripts may read and not change ---- */

/* Puts in the place of the table on top a view of it that refuses changes; tables in it are views as well. */
void script_view_push(lua_State *lua);
/* Puts the real table in the place of a view at 1. It must not get into the script's hands. */
void script_base_look_behind(lua_State *lua);
/* An error if the table at 1 is a view. */
void script_base_refuse_view(lua_State *lua);
/* If the value at the index is a view, pushes the table behind it and returns true. */
bool script_view_open(lua_State *lua, int index);
/* The same for the table alone, and each time anew; what it shows can be changed. */
void script_view_push_own(lua_State *lua);
/* Has such a view, below the top, show the table on top from now on; takes that off. */
void script_view_turn(lua_State *lua);

#endif
