/* function_register.c - redis.register_function, and the text of a library that calls it.
 *
 * Each text has a table of globals of its own, which all its functions share: a view
 * (script_libs.h). While the text runs it shows the environment for loading; afterwards it shows
 * what scripts see.
 *
 * Source: redis-server's documentation of functions, and what version 7.0.15 answers.
 * Process: workers, loaders. Locks: none. Fails: see function_library.h; lack of memory is an error
 * too.
 */
#include "runtime/lua/function_register.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/base/xassert.h"
#include "runtime/config/redis_version.h"
#include "runtime/lua/function_library.h"
#include "runtime/lua/script_libs.h"
#include "runtime/lua/script_reply.h"
#include "runtime/lua/script_vm.h"

static const char environment; /* key: the globals of a text that is loaded */

static struct function_loading *
loading_of(lua_State *lua)
{
    return script_vm_of(lua)->owner->loading;
}

static _Noreturn void
raise_error(lua_State *lua, const char *text)
{
    script_reply_push_error(lua, text, strlen(text));
    lua_error(lua);
    never_reached("lua_error jumps");
}

/* The arguments of redis.register_function, as stack indexes; 0: not given. */
struct registration {
    int name, description, callback;
    uint32_t flags;
};

static uint32_t
flag_of(const char *name)
{
    for (const struct script_flag_name *f = script_flag_names; f->name; f++)
        if (strcasecmp(f->name, name) == 0)
            return f->flag;
    return 0;
}

/* The list of words on top. */
static uint32_t
read_flags(lua_State *lua)
{
    uint32_t flags = 0;
    for (int i = 1; lua_rawgeti(lua, -1, i), !lua_isnil(lua, -1); i++) {
        uint32_t flag = lua_isstring(lua, -1) ? flag_of(lua_tostring(lua, -1)) : 0;
        if (!flag)
            raise_error(lua, "unknown flag given");
        flags |= flag;
        lua_pop(lua, 1);
    }
    lua_pop(lua, 1);
    return flags;
}

static int
read_text(lua_State *lua, const char *error)
{
    if (!lua_isstring(lua, -1))
        raise_error(lua, error);
    return lua_gettop(lua);
}

/* One named argument, whose value is on top; true: it is needed later, and stays there. */
static bool
read_named(lua_State *lua, const char *name, struct registration *r)
{
    if (strcasecmp(name, "function_name") == 0) {
        r->name = read_text(
            lua, "function_name argument given to redis.register_function must be a string");
    } else if (strcasecmp(name, "description") == 0) {
        r->description = read_text(
            lua, "description argument given to redis.register_function must be a string");
    } else if (strcasecmp(name, "callback") == 0) {
        if (!lua_isfunction(lua, -1))
            raise_error(
                lua, "callback argument given to redis.register_function must be a function");
        r->callback = lua_gettop(lua);
    } else if (strcasecmp(name, "flags") == 0) {
        if (!lua_istable(lua, -1))
            raise_error(lua,
                "flags argument to redis.register_function must be a table representing function "
                "flags");
        r->flags = read_flags(lua);
        return false;
    } else {
        raise_error(lua, "unknown argument given to redis.register_function");
    }
    return true;
}

static void
read_table(lua_State *lua, struct registration *r)
{
    if (!lua_istable(lua, 1))
        raise_error(lua,
            "calling redis.register_function with a single argument is only applicable to Lua "
            "table "
            "(representing named arguments).");
    lua_pushnil(lua);
    while (lua_next(lua, 1)) {
        if (!lua_isstring(lua, -2))
            raise_error(lua, "named argument key given to redis.register_function is not a string");
        luaL_checkstack(lua, 4, "too many arguments");
        lua_pushvalue(lua, -2); /* lua_tostring may convert the copy; lua_next needs the key */
        const char *name = lua_tostring(lua, -1);
        lua_insert(lua, -3); /* text, key, value */
        if (read_named(lua, name, r))
            lua_pushvalue(lua, -2);
        else
            lua_pop(lua, 1);
    }
    if (!r->name)
        raise_error(lua, "redis.register_function must get a function name argument");
    if (!r->callback)
        raise_error(lua, "redis.register_function must get a callback argument");
}

static void
read_pair(lua_State *lua, struct registration *r)
{
    if (!lua_isstring(lua, 1))
        raise_error(lua, "first argument to redis.register_function must be a string");
    if (!lua_isfunction(lua, 2))
        raise_error(lua, "second argument to redis.register_function must be a function");
    r->name = 1;
    r->callback = 2;
}

static void
copy_description(lua_State *lua, struct function *f, int at)
{
    const char *text = lua_tolstring(lua, at, &f->description_len);
    f->description = malloc(f->description_len + 1);
    if (!f->description)
        raise_error(lua, "out of process memory for functions");
    memcpy(f->description, text, f->description_len);
}

static int
register_function(lua_State *lua)
{
    struct registration r = {0};
    int n = lua_gettop(lua);
    size_t len;
    struct function_loading *job = loading_of(lua);
    if (!job)
        raise_error(lua, "redis.register_function can only be called on FUNCTION LOAD command");
    if (n < 1 || n > 2)
        raise_error(lua, "wrong number of arguments to redis.register_function");
    if (n == 1)
        read_table(lua, &r);
    else
        read_pair(lua, &r);
    const char *name = lua_tolstring(lua, r.name, &len);
    const char *wrong;
    struct function *f = function_loading_add(job, name, len, &wrong);
    if (!f)
        raise_error(lua, wrong);
    f->flags = r.flags;
    if (r.description)
        copy_description(lua, f, r.description);
    lua_pushvalue(lua, r.callback);
    f->ref = luaL_ref(lua, LUA_REGISTRYINDEX);
    return 0;
}

/* The fields of the table `redis` that a text sees while it loads. */
static const char *const shared[] = {"log", "LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING",
    "REDIS_VERSION", "REDIS_VERSION_NUM"};

void
function_register_open(lua_State *lua)
{
    lua_newtable(lua);
    lua_newtable(lua);
    lua_getglobal(lua, "redis");
    for (size_t i = 0; i < sizeof shared / sizeof shared[0]; i++) {
        lua_getfield(lua, -1, shared[i]);
        lua_setfield(lua, -3, shared[i]);
    }
    lua_pop(lua, 1);
    lua_pushcfunction(lua, register_function);
    lua_setfield(lua, -2, "register_function");
    script_vm_refuse_unknown(lua);
    if (script_vm_of(lua)->owner->control->redis_number >= REDIS_7_4) {
        lua_pushvalue(lua, -1);
        lua_setfield(lua, -3, "server");
    }
    lua_setfield(lua, -2, "redis");
    script_vm_refuse_unknown(lua);
    script_view_push(lua);
    script_vm_keep(lua, &environment);
}

/* ---- a text ---------------------------------------------------------------------------------- */

/* Runs the chunk at 1. */
static int
run_text(lua_State *lua)
{
    script_vm_push_kept(lua, &environment);
    script_view_push_own(lua);
    lua_pushvalue(lua, -1);
    lua_both_set_globals_of(lua, 1);
    lua_insert(lua, 1);
    lua_call(lua, 0, 0);
    script_vm_push_globals(lua);
    script_view_retarget(lua);
    return 0;
}

/* The error on top, in Redis's words. */
static void
append_register_error(lua_State *lua, struct buf *error)
{
    buf_append_str(error, "Error registering functions: ");
    if (lua_istable(lua, -1)) { /* its text begins with a code */
        lua_pushliteral(lua, "err");
        lua_rawget(lua, -2);
    } else {
        buf_append_str(error, "ERR ");
    }
    if (lua_isstring(lua, -1))
        buf_append_str(error, lua_tostring(lua, -1));
}

static int
load_library(lua_State *lua)
{
    const struct function_loading *job = loading_of(lua);
    const int *function = lua_touserdata(lua, 1);
    lua_pushcfunction(lua, run_text);
    lua_rawgeti(lua, LUA_REGISTRYINDEX, *function);
    int status = lua_pcall(lua, 1, 0, 0);
    if (script_vm_of(lua)->stopped)
        buf_append_str(job->error, "Error registering functions: ERR FUNCTION LOAD timeout");
    else if (status != 0)
        append_register_error(lua, job->error);
    else if (!job->library->first)
        buf_append_str(job->error, "No functions registered");
    return 0;
}

void
function_register_all(struct script_vm *vm, int function)
{
    if (lua_both_protect(vm->lua, load_library, &function) == 0)
        return;
    lua_pop(vm->lua, 1);
    buf_append_str(vm->owner->loading->error, "out of process memory for functions");
}
