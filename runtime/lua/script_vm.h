/* script_vm.h - a sandboxed Lua state for scripts: bounded memory, no access to the outside, and a
 * hook that can stop it.
 *
 * For the files that know Lua; the others see script_ops.h. Compiled for both versions of it.
 * script_dialect.c and script_dialect53.c list what scripts get of each version. They get its
 * globals as views that refuse changes; the owner adds the table `redis` and whatever else before
 * script_vm_seal.
 *
 * Errors of a script are Lua errors, and so is lack of memory. Outside of lua_both_protect they
 * would kill the process, so a caller does all that may allocate under it. That is nearly
 * everything: lua_pushcfunction too, and whatever may collect garbage. Calls that only move values
 * need no protection (lua_settop, lua_rawgeti, luaL_unref).
 */
#ifndef KVSTASH_LUA_SCRIPT_VM_H
#define KVSTASH_LUA_SCRIPT_VM_H

#include "runtime/lua/lua_both.h"
#include "runtime/lua/script_ops.h"

/* NULL: no private memory, or a Lua library of another form than script_intern.c or
 * script_inner53.c expects. */
struct script_vm *script_vm_create(struct script_engine *owner, size_t bytes_max);
void script_vm_destroy(struct script_vm *vm);
/* The VM of a state, also of a coroutine's. */
struct script_vm *script_vm_of(lua_State *lua);
/* Stops the running script at its next instruction. The owner resets `stopped`. */
void script_vm_stop(struct script_vm *vm);
/* For slow functions: runs the check that the hook makes every SCRIPT_LOOK_EVERY instructions. It
 * may raise an error. */
void script_vm_look(lua_State *lua);
/* Collects all garbage. */
void script_vm_collect(lua_State *lua);
/* A coroutine begins to run; returns the one that ran until then, which script_vm_leave gets when
 * it goes on. */
lua_State *script_vm_enter(lua_State *lua);
void script_vm_leave(struct script_vm *vm, lua_State *outer);

/* Pushes the chunk as a function, or the error's text; returns the library's status. Bytecode is
 * refused. */
int script_vm_load(lua_State *lua, const char *source, size_t n, const char *name);

/* ---- values that C keeps in the registry, by the address of a variable ---- */

void script_vm_keep(lua_State *lua, const void *key);     /* takes it off the stack */
int script_vm_push_kept(lua_State *lua, const void *key); /* returns its type */

/* ---- globals ---- */

/* From now on reading a name that is not in the table on top is an error of the script. */
void script_vm_refuse_unknown(lua_State *lua);
/* Makes the globals read-only, for all chunks that are loaded from now on. */
void script_vm_seal(struct script_vm *vm);
/* Sets a global to the value on top, sealed or not (KEYS, ARGV). It may raise an error for lack of
 * memory. */
void script_vm_set_global(struct script_vm *vm, const char *name);
/* Pushes the real globals, which scripts must never get. */
void script_vm_push_globals(lua_State *lua);

#endif
