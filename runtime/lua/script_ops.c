/* script_ops.c - fills the table of functions for the version that this file is compiled for (see
 * script_ops.h).
 */
#include "runtime/lua/script_ops.h"

#include "lib/base/buf.h"
#include "runtime/lua/function_register.h"
#include "runtime/lua/script_api.h"
#include "runtime/lua/script_call.h"
#include "runtime/lua/script_vm.h"

/* ---- what scripts and functions see ---------------------------------------------------------- */

static int
prepare_scripts(lua_State *lua)
{
    script_api_open(lua);
    script_vm_seal(script_vm_of(lua));
    return 0;
}

/* Scripts have these, and functions do not. */
static const char *const removed[] = {"breakpoint", "debug", "replicate_commands"};

static int
prepare_functions(lua_State *lua)
{
    script_api_open(lua);
    lua_getglobal(lua, "redis");
    for (size_t i = 0; i < sizeof removed / sizeof removed[0]; i++) {
        lua_pushnil(lua);
        lua_setfield(lua, -2, removed[i]);
    }
    lua_pushnil(lua);
    lua_setglobal(lua, "__redis__err__handler");
    function_register_open(lua);
    script_vm_seal(script_vm_of(lua));
    return 0;
}

static struct script_vm *
create_vm(struct script_engine *owner, size_t bytes_max, bool functions)
{
    struct script_vm *vm = script_vm_create(owner, bytes_max);
    if (!vm ||
        lua_both_protect(vm->lua, functions ? prepare_functions : prepare_scripts, NULL) == 0)
        return vm;
    script_vm_destroy(vm);
    return NULL;
}

/* ---- memory ---------------------------------------------------------------------------------- */

static int
collect_all(lua_State *lua)
{
    script_vm_collect(lua);
    return 0;
}

static void
collect_garbage(struct script_vm *vm)
{
    if (lua_both_protect(vm->lua, collect_all, NULL) != 0)
        lua_pop(vm->lua, 1);
}

/* ---- compiled functions ---------------------------------------------------------------------- */

struct compile_job {
    const char *text, *name;
    size_t n;
    struct buf *error;
    int function;
};

static int
load_text(lua_State *lua)
{
    struct compile_job *t = lua_touserdata(lua, 1);
    int status = script_vm_load(lua, t->text, t->n, t->name);
    if (status == 0) {
        t->function = luaL_ref(lua, LUA_REGISTRYINDEX);
        return 0;
    }
    buf_append_str(t->error, lua_tostring(lua, -1));
    t->function = status == LUA_ERRSYNTAX ? SCRIPT_UNREADABLE : SCRIPT_NO_ROOM;
    return 0;
}

static int
compile_text(struct script_vm *vm, const char *text, size_t n, const char *name, struct buf *error)
{
    struct compile_job t = {.text = text, .name = name, .n = n, .error = error};
    if (lua_both_protect(vm->lua, load_text, &t) == 0)
        return t.function;
    lua_pop(vm->lua, 1);
    buf_append_str(error, "not enough memory");
    return SCRIPT_NO_ROOM;
}

static void
forget_function(struct script_vm *vm, int function)
{
    luaL_unref(vm->lua, LUA_REGISTRYINDEX, function);
}

const struct script_ops SCRIPT_OPS = {
    .version = SCRIPT_VERSION,
    .engine = SCRIPT_ENGINE,
    .create = create_vm,
    .destroy = script_vm_destroy,
    .collect = collect_garbage,
    .stop = script_vm_stop,
    .compile = compile_text,
    .forget = forget_function,
    .call = script_call,
    .load_library = function_register_all,
};
