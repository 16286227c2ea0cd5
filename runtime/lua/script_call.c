/* script_call.c - calls a compiled script or function, and turns its result or error into the
 * reply.
 *
 * Process: any that runs scripts. Locks: those of the commands that it calls. Fails: see
 * script_ops.h.
 */
#include "runtime/lua/script_call.h"

#include <string.h>

#include "runtime/lua/script_api.h"
#include "runtime/lua/script_libs.h"
#include "runtime/lua/script_reply.h"
#include "runtime/lua/script_run.h"
#include "runtime/lua/script_vm.h"

/* The capacity of a table that has got n elements one by one. The operator # depends on it. */
static int
table_capacity(int n)
{
    return n <= 1 ? n : 1 << (32 - __builtin_clz((unsigned)n - 1));
}

/* The request's arguments from..to as a table. */
static void
push_arguments(struct cmd *c, lua_State *lua, int from, int to)
{
    lua_createtable(lua, table_capacity(to - from), 0);
    for (int i = from; i < to; i++) {
        lua_pushlstring(lua, cmd_arg(c, i), cmd_arg_len(c, i));
        lua_rawseti(lua, -2, i - from + 1);
    }
}

/* Pushes the table's own field: a metatable's functions would run where nobody can stop them. */
static const char *
text_of(lua_State *lua, int table, const char *field)
{
    lua_pushstring(lua, field);
    lua_rawget(lua, table);
    return lua_tostring(lua, -1);
}

/* The reply is the table at 1: has its error been counted? */
static void
look_for_counted(lua_State *lua)
{
    struct script_engine *s = script_vm_of(lua)->owner;
    lua_pushliteral(lua, SCRIPT_COUNTED);
    lua_rawget(lua, 1);
    const char *text = lua_toboolean(lua, -1) ? text_of(lua, 1, "err") : NULL;
    if (text)
        script_calls_passed_on(&s->calls, text, strlen(text));
}

/* Replies with the error at 1. */
static void
reply_error(lua_State *lua)
{
    const struct script_run *r = script_vm_of(lua)->owner->run;
    struct cmd *c = r->block.outer;
    const char *name = r->what->name;
    if (!lua_istable(lua, 1)) {
        const char *text = lua_isstring(lua, 1) ? lua_tostring(lua, 1) : "execution failure";
        cmd_error(c, "ERR Error running script %s, %.100s", name, text);
        return;
    }
    look_for_counted(lua);
    const char *text = text_of(lua, 1, "err"), *source = text_of(lua, 1, "source"),
               *line = text_of(lua, 1, "line");
    if (source && line)
        cmd_error(c, "%s script: %s, on %s:%s.", text ? text : "ERR", name, source, line);
    else
        cmd_error(c, "%s", text ? text : "ERR");
}

/* Replies with the result at 1. */
static void
reply_result(lua_State *lua)
{
    const struct script_run *r = script_vm_of(lua)->owner->run;
    if (lua_istable(lua, 1)) {
        look_for_counted(lua);
        lua_settop(lua, 1);
    }
    script_reply_write(lua, r->block.outer->out, r->resp);
}

/* Calls the function with its keys and arguments, and replies unless it was stopped. */
static int
call_and_reply(lua_State *lua)
{
    struct script_vm *vm = script_vm_of(lua);
    const struct script_run *r = vm->owner->run;
    struct cmd *c = r->block.outer;
    int keys = SCRIPT_FIRST_KEY + r->what->nkeys;
    if (vm->has_json_settings)
        script_json_reset(lua);
    script_api_push_explain(lua);
    int explain = lua_gettop(lua);
    lua_rawgeti(lua, LUA_REGISTRYINDEX, r->what->function);
    if (r->what->eval)
        lua_both_renew_globals(lua);
    push_arguments(c, lua, SCRIPT_FIRST_KEY, keys);
    if (r->what->eval)
        script_vm_set_global(vm, "KEYS");
    push_arguments(c, lua, keys, c->argc);
    if (r->what->eval)
        script_vm_set_global(vm, "ARGV");
    int status = lua_pcall(lua, r->what->eval ? 0 : 2, 1, explain);
    lua_replace(lua, 1);
    lua_settop(lua, 1);
    if (!r->stopped)
        (status == 0 ? reply_result : reply_error)(lua);
    return 0;
}

bool
script_call(struct script_vm *vm)
{
    if (lua_both_protect(vm->lua, call_and_reply, NULL) == 0)
        return true;
    lua_pop(vm->lua, 1);
    return false;
}
