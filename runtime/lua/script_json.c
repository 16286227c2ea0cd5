/* script_json.c - guards the library cjson against values that would kill the process.
 *
 * The library exits when its text cannot grow. So this measures a script's value first, in the
 * order in which the library goes through it. Its buffers are not Lua's memory: a long one is given
 * back at once, and the one that a decode loses when Lua's memory runs out in the middle is freed
 * before the next. The linker's --wrap shows that one here.
 *
 * All scripts of a process share the library, so its settings are reset after a script has used one.
 *
 * Process: any that runs scripts. Locks: none. Fails: errors of the script.
 */
#include <limits.h>
#include <math.h>
#include <stdint.h>

#include "runtime/lua/script_libs.h"
#include "runtime/lua/script_vm.h"

#define LEVELS_MAX 8000       /* the library refuses more: Lua's stack ends there */
#define BYTES_MAX (1ul << 29) /* the library counts with int */
#define BYTES_KEPT (1ul << 16)
#define BYTES_OF_CHARACTER 6 /* at most: \u0000 */
#define BYTES_OF_OTHERS 32   /* numbers, commas */
#define BYTES_OF_NULL 5      /* with a comma */

/* Upvalues of encode. The last two are functions that read and change the library's settings. */
enum { SETTINGS = 1, LIBRARY, KEEP_BUFFER, SPARSE_ARRAY, UPVALUES = SPARSE_ARRAY };

static const char long_text; /* key: KEEP_BUFFER of the instance that may have a long buffer */

/* ---- decode ---------------------------------------------------------------------------------- */

struct strbuf;
struct strbuf *__real_strbuf_new(int len);
struct strbuf *__wrap_strbuf_new(int len);
void __real_strbuf_free(struct strbuf *s);
void __wrap_strbuf_free(struct strbuf *s);

static struct strbuf *decoding; /* one text at a time: the library calls no script */

struct strbuf *
__wrap_strbuf_new(int len)
{
    if (decoding)
        __real_strbuf_free(decoding);
    return decoding = __real_strbuf_new(len);
}

void
__wrap_strbuf_free(struct strbuf *s)
{
    if (s == decoding)
        decoding = NULL;
    __real_strbuf_free(s);
}

/* ---- encode ---------------------------------------------------------------------------------- */

struct measure {
    lua_State *lua;
    size_t bytes; /* at least as many as the text has up to here */
    unsigned values;
    bool refused;         /* the library will go no further */
    bool has_empty_array; /* which the library would write as {} */
};

/* The table on top has so many values, and this is its highest key: how many of an array's places
 * are empty? */
static size_t
count_empty(const struct measure *m, lua_Number most, size_t values)
{
    lua_State *lua = m->lua;
    if (most <= (lua_Number)values || most * BYTES_OF_NULL <= (lua_Number)BYTES_KEPT)
        return 0;
    lua_pushvalue(lua, lua_upvalueindex(SPARSE_ARRAY));
    lua_call(lua, 0, 3); /* makes it an object, ratio, safe up to */
    lua_Number ratio = lua_tonumber(lua, -2), safe = lua_tonumber(lua, -1);
    lua_pop(lua, 3);
    lua_Number longest = ratio > 0 ? fmax((lua_Number)values * ratio, safe) : most; /* array */
    /* The library keeps the highest key in an int. If that overflows, it may take any other key. */
    if (most > longest && most <= INT_MAX)
        return 0;
    return (size_t)fmin(fmin(most, longest), (lua_Number)BYTES_MAX);
}

static void measure_value(struct measure *m, unsigned level);

static void
measure_table(struct measure *m, unsigned level)
{
    lua_State *lua = m->lua;
    lua_Number most = 0;
    size_t values = 0;
    bool array = true;
    for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1), values++) {
        lua_Number key = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
        array &= key >= 1 && floor(key) == key;
        most = key > most ? key : most;
        if (lua_type(lua, -2) == LUA_TSTRING)
            m->bytes += lua_objlen(lua, -2) * BYTES_OF_CHARACTER;
        measure_value(m, level + 1);
        if (m->refused || m->bytes > BYTES_MAX) {
            lua_pop(lua, 2);
            return;
        }
    }
    m->has_empty_array |= values == 0 && script_json_array_is_marked(lua);
    if (array)
        m->bytes += count_empty(m, most, values) * BYTES_OF_NULL;
}

/* Adds what the value on top becomes. Recursion ends at LEVELS_MAX. */
static void
measure_value(struct measure *m, unsigned level)
{
    lua_State *lua = m->lua;
    if (++m->values % SCRIPT_LOOK_EVERY == 0)
        script_vm_look(lua);
    m->bytes += BYTES_OF_OTHERS;
    if (lua_type(lua, -1) == LUA_TSTRING)
        m->bytes += lua_objlen(lua, -1) * BYTES_OF_CHARACTER;
    if (!lua_istable(lua, -1))
        return;
    m->refused = level > LEVELS_MAX || !lua_checkstack(lua, 6);
    if (!m->refused)
        measure_table(m, level);
}

/* Sets whether the library keeps its buffer between calls, by the function on top. Returns the
 * previous setting. */
static bool
keep_buffer(lua_State *lua, bool keep)
{
    lua_pushvalue(lua, -1);
    lua_call(lua, 0, 1);
    bool kept = lua_toboolean(lua, -1);
    lua_pop(lua, 1);
    lua_pushvalue(lua, -1);
    lua_pushboolean(lua, keep);
    lua_call(lua, 1, 0);
    return kept;
}

/* A buffer that the library does not keep would be lost at an error; one that it keeps is freed
 * when it is told not to. */
static int
encode_long(lua_State *lua)
{
    if (script_vm_push_kept(lua, &long_text) == LUA_TFUNCTION && keep_buffer(lua, false))
        keep_buffer(lua, true);
    lua_pop(lua, 1);
    lua_pushvalue(lua, lua_upvalueindex(KEEP_BUFFER));
    lua_pushvalue(lua, -1);
    script_vm_keep(lua, &long_text);
    bool kept = keep_buffer(lua, true);
    lua_settop(lua, 1);
    int results = script_call_wrapped(lua);
    lua_pushvalue(lua, lua_upvalueindex(KEEP_BUFFER));
    keep_buffer(lua, false);
    if (kept)
        keep_buffer(lua, true);
    lua_pop(lua, 1);
    return results;
}

static int
json_encode(lua_State *lua)
{
    struct measure m = {.lua = lua};
    if (lua_gettop(lua) != 1)
        return script_call_wrapped(lua);
    measure_value(&m, 1);
    if (m.bytes > BYTES_MAX)
        return luaL_error(lua, "Cannot serialise, the text would be too long");
    int results = m.bytes > BYTES_KEPT ? encode_long(lua) : script_call_wrapped(lua);
    if (m.has_empty_array)
        script_json_array_restore(lua);
    return results;
}

/* ---- settings -------------------------------------------------------------------------------- */

static const char defaults; /* key: a table with the first values of each function of a setting */

static int
json_setting(lua_State *lua)
{
    script_vm_of(lua)->has_json_settings = true;
    return script_call_wrapped(lua);
}

/* Lua 5.1 has no stack for more levels, which is what ends the library's recursion there. */
static int
json_max_depth(lua_State *lua)
{
    if (LUA_VERSION_NUM >= 503 && !lua_isnoneornil(lua, 1))
        luaL_argcheck(lua, luaL_checknumber(lua, 1) <= LEVELS_MAX, 1, "at most 8000 levels");
    return json_setting(lua);
}

static const luaL_Reg settings[] = {
    {"decode_array_with_array_mt", json_setting},
    {"decode_invalid_numbers", json_setting},
    {"decode_max_depth", json_max_depth},
    {"encode_invalid_numbers", json_setting},
    {"encode_keep_buffer", json_setting},
    {"encode_max_depth", json_max_depth},
    {"encode_number_precision", json_setting},
    {"encode_sparse_array", json_setting},
    {NULL, NULL},
};

/* Of the table on top. Without arguments each function returns its values. */
static void
keep_defaults(lua_State *lua)
{
    int library = lua_gettop(lua);
    lua_newtable(lua);
    for (const luaL_Reg *setting = settings; setting->name; setting++) {
        lua_getfield(lua, library, setting->name);
        lua_newtable(lua);
        int values = lua_gettop(lua);
        lua_pushvalue(lua, values - 1);
        lua_call(lua, 0, LUA_MULTRET);
        while (lua_gettop(lua) > values)
            lua_rawseti(lua, values, lua_gettop(lua) - values);
        lua_rawset(lua, library + 1);
    }
    script_vm_keep(lua, &defaults);
}

void
script_json_reset(lua_State *lua)
{
    script_vm_push_kept(lua, &defaults);
    for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1)) {
        int values = lua_gettop(lua), count = (int)lua_objlen(lua, values);
        lua_pushvalue(lua, values - 1);
        for (int i = 1; i <= count; i++)
            lua_rawgeti(lua, values, i);
        lua_call(lua, count, 0);
    }
    lua_pop(lua, 1);
    script_vm_of(lua)->has_json_settings = false;
}

/* ---- the library ----------------------------------------------------------------------------- */

/* Of the table on top. */
static void
put_functions(lua_State *lua)
{
    int library = lua_gettop(lua);
    lua_getfield(lua, library, "encode");
    lua_getupvalue(lua, -1, 1);
    lua_insert(lua, -2);
    lua_getfield(lua, library, "encode_keep_buffer");
    lua_getfield(lua, library, "encode_sparse_array");
    lua_pushcclosure(lua, json_encode, UPVALUES);
    lua_setfield(lua, library, "encode");
    script_json_array_open(lua);
    for (const luaL_Reg *setting = settings; setting->name; setting++)
        script_wrap_function(lua, setting->name, setting->func);
}

static int
json_new(lua_State *lua)
{
    lua_settop(lua, 0);
    script_call_wrapped(lua);
    put_functions(lua);
    return 1;
}

void
script_json_open(lua_State *lua)
{
    lua_getglobal(lua, "cjson");
    put_functions(lua);
    script_wrap_function(lua, "new", json_new);
    keep_defaults(lua);
    lua_pop(lua, 1);
}
