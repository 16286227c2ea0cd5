/* function_register.h - runs a library's text, which calls redis.register_function. For files that
 * include Lua.
 */
#ifndef KVSTASH_LUA_FUNCTION_REGISTER_H
#define KVSTASH_LUA_FUNCTION_REGISTER_H

#include "runtime/lua/lua_both.h"
#include "runtime/lua/script_ops.h"

/* Adds the environment of such texts to a Lua state, before it is sealed. */
void function_register_open(lua_State *lua);
/* script_ops.h, ->load_library. */
void function_register_all(struct script_vm *vm, int function);

#endif
