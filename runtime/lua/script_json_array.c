/* script_json_array.c - cjson.decode_array_with_array_mt: a decoded array stays an array when it is
 * empty.
 *
 * To Lua [] and {} are the same empty table. With this setting cjson.decode gives each array a
 * metatable whose field __is_cjson_array is true, and cjson.encode writes an empty table with such
 * a metatable as []. The library knows none of this, so the functions here work on the text:
 *
 *     decode    adds an element to each array of the text. A table with an element 1 is then an
 *               array; it loses its last element and gets the metatable.
 *     encode    walks through the value again, beside the text. Each table belongs to the next
 *               opening bracket, and {} becomes [] where the table has the metatable.
 *
 * Source: the documentation of Redis's Lua API. Process: the one that runs scripts. Locks: none.
 * Fails: errors of the script. Recursion is as deep as the library's was for the same value.
 */
#include <string.h>

#include "lib/base/xassert.h"
#include "runtime/lua/script_libs.h"
#include "runtime/lua/script_vm.h"

#define ARRAY_FIELD "__is_cjson_array"
#define PLACES_PER_LEVEL 5 /* of Lua's stack */

/* Upvalues of decode. The first two are those that script_call_wrapped needs. */
enum { SETTINGS = 1, LIBRARY, MARKS_ARRAYS, UPVALUES = MARKS_ARRAYS };

static const char array_metatable; /* key in the registry */

/* The next of these brackets that stands outside of strings; the NUL at the end if there is
 * none. */
static const char *
next_bracket(const char *at, const char *brackets)
{
    for (bool quoted = false; *at; at++) {
        if (quoted && *at == '\\' && at[1])
            at++;
        else if (*at == '"')
            quoted = !quoted;
        else if (!quoted && strchr(brackets, *at))
            break;
    }
    return at;
}

static void
count_table(lua_State *lua, unsigned *tables)
{
    if (++*tables % SCRIPT_LOOK_EVERY == 0)
        script_vm_look(lua);
    luaL_checkstack(lua, PLACES_PER_LEVEL, "too many nested tables");
}

/* ---- decode ---------------------------------------------------------------------------------- */

/* Pushes the text, which is valid JSON, with a 0 at the end of each array. */
static void
push_lengthened(lua_State *lua, const char *text)
{
    luaL_Buffer b;
    luaL_buffinit(lua, &b);
    for (const char *end; *(end = next_bracket(text, "]")); text = end + 1) {
        const char *last = end;
        while (last > text && strchr(" \t\r\n", last[-1]))
            last--;
        luaL_addlstring(&b, text, (size_t)(last - text));
        luaL_addstring(&b, last > text && last[-1] == '[' ? "0]" : ",0]");
    }
    luaL_addstring(&b, text);
    luaL_pushresult(&b);
}

/* The value on top was decoded from such a text. */
static void
mark_arrays(lua_State *lua, unsigned *tables)
{
    if (!lua_istable(lua, -1))
        return;
    count_table(lua, tables);
    int length = (int)lua_objlen(lua, -1);
    if (length > 0) {
        lua_pushnil(lua);
        lua_rawseti(lua, -2, length);
        script_vm_push_kept(lua, &array_metatable);
        lua_setmetatable(lua, -2);
    }
    for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1))
        mark_arrays(lua, tables);
}

/* The library decodes the script's own text first, so that its errors name the right place. */
static int
json_decode(lua_State *lua)
{
    const bool *marks = lua_touserdata(lua, lua_upvalueindex(MARKS_ARRAYS));
    unsigned tables = 0;
    int results = script_call_wrapped(lua);
    if (!*marks || !lua_istable(lua, -1))
        return results;
    lua_settop(lua, 1);
    push_lengthened(lua, lua_tostring(lua, 1));
    lua_replace(lua, 1);
    results = script_call_wrapped(lua);
    mark_arrays(lua, &tables);
    return results;
}

/* Like the library's other switches it takes a boolean, "on" or "off", and returns the setting. */
static int
json_decode_array_with_array_mt(lua_State *lua)
{
    static const char *const words[] = {"off", "on", NULL};
    bool *marks = lua_touserdata(lua, lua_upvalueindex(1));
    luaL_argcheck(lua, lua_gettop(lua) <= 1, 2, "found too many arguments");
    if (lua_isboolean(lua, 1))
        *marks = lua_toboolean(lua, 1);
    else if (!lua_isnoneornil(lua, 1))
        *marks = luaL_checkoption(lua, 1, NULL, words) == 1;
    lua_pushboolean(lua, *marks);
    return 1;
}

static void
make_metatable(lua_State *lua)
{
    if (script_vm_push_kept(lua, &array_metatable) != LUA_TTABLE) {
        lua_createtable(lua, 0, 1);
        lua_pushboolean(lua, 1);
        lua_setfield(lua, -2, ARRAY_FIELD);
        script_view_push(lua); /* all scripts share it */
        script_vm_keep(lua, &array_metatable);
    }
    lua_pop(lua, 1);
}

void
script_json_array_open(lua_State *lua)
{
    int library = lua_gettop(lua);
    make_metatable(lua);
    lua_getfield(lua, library, "decode");
    lua_getupvalue(lua, -1, 1);
    lua_insert(lua, -2);
    *(bool *)lua_newuserdata(lua, sizeof(bool)) = false;
    lua_pushvalue(lua, -1);
    lua_pushcclosure(lua, json_decode_array_with_array_mt, 1);
    lua_setfield(lua, library, "decode_array_with_array_mt");
    lua_pushcclosure(lua, json_decode, UPVALUES);
    lua_setfield(lua, library, "decode");
}

/* ---- encode ---------------------------------------------------------------------------------- */

bool
script_json_array_is_marked(lua_State *lua)
{
    int top = lua_gettop(lua);
    if (!lua_getmetatable(lua, top))
        return false;
    script_view_open(lua, -1);
    lua_pushliteral(lua, ARRAY_FIELD);
    lua_rawget(lua, -2);
    bool marked = lua_toboolean(lua, -1);
    lua_settop(lua, top);
    return marked;
}

struct encoded {
    char *text;
    size_t at; /* after the opening bracket of the last table that the walk has met */
    unsigned tables;
};

static int
highest_index(lua_State *lua)
{
    lua_Number highest = 0;
    for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1))
        if (lua_tonumber(lua, -2) > highest)
            highest = lua_tonumber(lua, -2);
    return (int)highest;
}

/* Walks through the value on top in the library's order. */
static void
restore_arrays(lua_State *lua, struct encoded *e)
{
    if (!lua_istable(lua, -1))
        return;
    count_table(lua, &e->tables);
    size_t open = (size_t)(next_bracket(e->text + e->at, "[{") - e->text);
    if (e->text[open] == '\0') /* a finalizer has changed the value since it was encoded */
        return;
    e->at = open + 1;
    if (e->text[open] == '[') {
        for (int i = 1, n = highest_index(lua); i <= n; i++) {
            lua_rawgeti(lua, -1, i);
            restore_arrays(lua, e);
            lua_pop(lua, 1);
        }
    } else if (e->text[open + 1] != '}') {
        for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1))
            restore_arrays(lua, e);
    } else if (script_json_array_is_marked(lua)) {
        memcpy(e->text + open, "[]", 2);
    }
}

void
script_json_array_restore(lua_State *lua)
{
    size_t n;
    const char *text = lua_tolstring(lua, -1, &n);
    xassert(text != NULL);
    struct encoded e = {.text = memcpy(lua_newuserdata(lua, n + 1), text, n + 1)};
    lua_pushvalue(lua, 1);
    restore_arrays(lua, &e);
    lua_pushlstring(lua, e.text, n);
}
