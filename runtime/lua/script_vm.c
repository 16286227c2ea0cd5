/* script_vm.c - creates Lua states, and limits their memory (see script_vm.h).
 *
 * Lua collects garbage in steps as its heap grows, and not because memory is short. So the
 * allocator notices when much is in use, and interrupts the next instruction, where a full
 * collection is possible. Each coroutine has its own hook, so the linker's --wrap of lua_resume
 * reports here which one runs.
 *
 * Process: any that runs scripts. Locks: none. Fails: creation returns NULL; later errors are
 * Lua's.
 */
#include "runtime/lua/script_vm.h"

#include <stdlib.h>
#include <string.h>

#include "runtime/lua/script_libs.h"

/* A library function counts as one instruction, but most slow ones allocate much. */
#define LOOK_AFTER_BYTES (256u << 10)

static const char globals; /* key: the table behind the view that scripts see */

/* ---- checking the running script ---- */

static void instruction_hook(lua_State *lua, lua_Debug *event);

/* Interrupts what runs at its next instruction. */
static void
interrupt_script(const struct script_vm *vm)
{
    lua_sethook(vm->running, instruction_hook, LUA_MASKCOUNT, 1);
}

static void
switch_coroutine(struct script_vm *vm, lua_State *lua)
{
    vm->running = lua;
    if (vm->stopped || vm->bytes > vm->collect_at)
        interrupt_script(vm);
}

lua_State *
script_vm_enter(lua_State *lua)
{
    struct script_vm *vm = script_vm_of(lua);
    lua_State *outer = vm->running;
    switch_coroutine(vm, lua);
    return outer;
}

void
script_vm_leave(struct script_vm *vm, lua_State *outer)
{
    switch_coroutine(vm, outer);
}

void
script_vm_look(lua_State *lua)
{
    struct script_vm *vm = script_vm_of(lua);
    if (vm->bytes > vm->collect_at)
        script_vm_collect(lua);
    vm->allocated = 0;
    if (vm->look && !vm->stopped)
        vm->look(vm);
    lua_sethook(lua, instruction_hook, LUA_MASKCOUNT, vm->stopped ? 1 : SCRIPT_LOOK_EVERY);
    if (!vm->stopped)
        return;
    lua_pushliteral(lua, "the script was stopped");
    lua_error(lua);
}

static void
instruction_hook(lua_State *lua, lua_Debug *event)
{
    (void)event;
    script_vm_look(lua);
}

void
script_vm_stop(struct script_vm *vm)
{
    vm->stopped = true;
    interrupt_script(vm);
}

/* ---- memory ---------------------------------------------------------------------------------- */

void
script_vm_collect(lua_State *lua)
{
    struct script_vm *vm = script_vm_of(lua);
    lua_gc(lua, LUA_GCCOLLECT, 0);
    /* the next time when half is used, or half of what is left now */
    size_t half = vm->bytes_max / 2, next = vm->bytes + (vm->bytes_max - vm->bytes) / 2;
    vm->collect_at = next > half ? next : half;
}

static void *
allocate_for_lua(void *arg, void *old, size_t old_size, size_t size)
{
    struct script_vm *vm = arg;
    if (!old)
        old_size = 0; /* version 5.3 passes the block's type there */
    if (size > old_size && size - old_size > vm->bytes_max - vm->bytes)
        return NULL;
    void *new = script_blocks_resize(&vm->blocks, old, old_size, size);
    if (!new &&size <= old_size && size > 0)
        new = old; /* Lua takes for granted that a block can shrink, and would end the process */
    if (new || size == 0)
        vm->bytes += size - old_size;
    if (vm->bytes > vm->bytes_most)
        vm->bytes_most = vm->bytes;
    vm->allocated += size;
    if ((vm->bytes > vm->collect_at || vm->allocated > LOOK_AFTER_BYTES) && vm->running)
        interrupt_script(vm);
    return new;
}

/* ---- the VM ---------------------------------------------------------------------------------- */

struct script_vm *
script_vm_of(lua_State *lua)
{
    void *vm;
    (void)lua_getallocf(lua, &vm);
    return vm;
}

static int
open_libraries(lua_State *lua)
{
    script_dialect_open(lua);
    /* Creates the texts that the library needs when memory is short, and the head of luaL_unref's
     * list, so that they need no memory later. */
    lua_pushliteral(lua, "error in error handling");
    luaL_ref(lua, LUA_REGISTRYINDEX);
    lua_pushinteger(lua, 0);
    lua_rawseti(lua, LUA_REGISTRYINDEX, 0);
    return 0;
}

struct script_vm *
script_vm_create(struct script_engine *owner, size_t bytes_max)
{
    struct script_vm *vm = calloc(1, sizeof *vm);
    if (!vm)
        return NULL;
    vm->ops = &SCRIPT_OPS;
    vm->owner = owner;
    vm->bytes_max = bytes_max;
    vm->collect_at = bytes_max / 2;
    vm->lua = vm->running = lua_newstate(allocate_for_lua, vm);
    if (vm->lua && lua_both_protect(vm->lua, open_libraries, NULL) == 0) {
        lua_sethook(vm->lua, instruction_hook, LUA_MASKCOUNT, SCRIPT_LOOK_EVERY);
        return vm;
    }
    script_vm_destroy(vm);
    return NULL;
}

static int
collect_all(lua_State *lua)
{
    lua_gc(lua, LUA_GCCOLLECT, 0);
    return 0;
}

void
script_vm_destroy(struct script_vm *vm)
{
    if (vm && vm->lua) {
        /* lua_close must not run finalizers in the middle of a collection (CVE-2024-46981). */
        (void)lua_both_protect(vm->lua, collect_all, NULL);
        lua_close(vm->lua);
    }
    if (vm)
        script_blocks_destroy(&vm->blocks);
    free(vm);
}

/* ---- kept values ----------------------------------------------------------------------------- */

/* Nothing writes through the key. */
static void
push_key(lua_State *lua, const void *key)
{
    lua_pushlightuserdata(lua, (void *)(uintptr_t)key);
}

void
script_vm_keep(lua_State *lua, const void *key)
{
    push_key(lua, key);
    lua_insert(lua, -2);
    lua_rawset(lua, LUA_REGISTRYINDEX);
}

int
script_vm_push_kept(lua_State *lua, const void *key)
{
    push_key(lua, key);
    lua_rawget(lua, LUA_REGISTRYINDEX);
    return lua_type(lua, -1);
}

/* ---- globals --------------------------------------------------------------------------------- */

static int
refuse_unknown_global(lua_State *lua)
{
    if (!lua_isstring(lua, 2))
        return luaL_error(
            lua, "Second argument to luaProtectedTableError must be a string or number");
    return luaL_error(
        lua, "Script attempted to access nonexistent global variable '%s'", lua_tostring(lua, 2));
}

void
script_vm_refuse_unknown(lua_State *lua)
{
    lua_createtable(lua, 0, 1);
    lua_pushcfunction(lua, refuse_unknown_global);
    lua_setfield(lua, -2, "__index");
    lua_setmetatable(lua, -2);
}

void
script_vm_seal(struct script_vm *vm)
{
    lua_State *lua = vm->lua;
    lua_pushglobaltable(lua);
    script_vm_refuse_unknown(lua);
    lua_pushvalue(lua, -1);
    script_vm_keep(lua, &globals);
    script_view_push(lua);
    lua_both_set_globals(lua);
    /* the metatable that all strings share: scripts get a view of it (CVE-2025-46818) */
    lua_pushliteral(lua, "");
    lua_getmetatable(lua, -1);
    lua_createtable(lua, 0, 1);
    lua_getglobal(lua, "string");
    lua_pushvalue(lua, -1);
    lua_setfield(lua, -4, "__index");
    lua_setfield(lua, -2, "__index");
    script_view_push(lua);
    lua_setfield(lua, -2, "__metatable");
    lua_pop(lua, 2);
}

void
script_vm_push_globals(lua_State *lua)
{
    if (script_vm_push_kept(lua, &globals) == LUA_TTABLE)
        return;
    lua_pop(lua, 1);
    lua_pushglobaltable(lua);
}

void
script_vm_set_global(struct script_vm *vm, const char *name)
{
    lua_State *lua = vm->lua;
    script_vm_push_globals(lua);
    lua_insert(lua, -2);
    lua_pushstring(lua, name);
    lua_insert(lua, -2);
    lua_rawset(lua, -3);
    lua_pop(lua, 1);
}
