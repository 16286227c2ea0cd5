/* script_inner53.c - replaces some of Lua 5.3's own functions, by the linker's --wrap (module.am).
 *
 *   lua_resume          reports which coroutine runs (script_vm.c)
 *   lua_geti            checks whether the script must stop. Every loop of the library `table`
 *                       calls it, and may be long or, by a false __len, endless
 *   luaO_tostring,      write a float without ".0", as with LUA_COMPAT_FLOATSTRING. Scripts build
 *   luaL_tolstring      names of keys: 'user:' .. ARGV[1] + 1 must not be "user:11.0"
 *   luaL_checkinteger,  truncate a number that is not whole, as 5.1 does, and do not refuse it:
 *   luaL_optinteger     string.sub(s, 1, #s / 2)
 *   luaS_hashlongstr    hashes all bytes, or long names that differ in few places would collide
 *   luaS_hash,          seed a new state, and choose table.sort's pivots. They are the same in
 *   time, clock         every process, so that a script that runs again does the same
 *
 * It works on the library's structures, whose layout is the same in all releases of 5.3;
 * script_inner53_works checks that at the start.
 *
 * Source: the headers of Lua 5.3.6 (lobject.h).
 * Process: any that runs scripts. Locks: none. Fails: as the functions that they replace.
 */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "runtime/lua/script_libs.h"
#include "runtime/lua/script_vm.h"

#define NUMBER_TEXT 32
#define SEED 0x6b765374u

/* A value as the library has it on its stack. */
struct lua_value {
    union {
        void *object;
        lua_Number number;
    } is;
    int tag;
};
#define TAG_FLOAT LUA_TNUMBER
#define TAG_OBJECT (1 << 6)

/* `hashed`, `hash` and `len` are those of a string of more than 40 bytes. */
struct lua_string {
    void *next;
    uint8_t type, marked, hashed, short_len;
    unsigned hash;
    size_t len;
    char text[];
};
_Static_assert(sizeof(struct lua_string) == 24, "the text follows the header");

int __real_lua_resume(lua_State *lua, lua_State *from, int args);
int __wrap_lua_resume(lua_State *lua, lua_State *from, int args);
int __real_lua_geti(lua_State *lua, int index, lua_Integer i);
int __wrap_lua_geti(lua_State *lua, int index, lua_Integer i);
void __real_luaO_tostring(lua_State *lua, struct lua_value *value);
void __wrap_luaO_tostring(lua_State *lua, struct lua_value *value);
const char *__real_luaL_tolstring(lua_State *lua, int index, size_t *n);
const char *__wrap_luaL_tolstring(lua_State *lua, int index, size_t *n);
lua_Integer __real_luaL_checkinteger(lua_State *lua, int arg);
lua_Integer __wrap_luaL_checkinteger(lua_State *lua, int arg);
lua_Integer __wrap_luaL_optinteger(lua_State *lua, int arg, lua_Integer otherwise);
struct lua_string *luaS_newlstr(lua_State *lua, const char *text, size_t n);
unsigned __wrap_luaS_hashlongstr(struct lua_string *s);
unsigned __wrap_luaS_hash(const char *text, size_t n, unsigned seed);
time_t __wrap_time(time_t *to);
clock_t __wrap_clock(void);

/* ---- what runs ------------------------------------------------------------------------------- */

/* It returns, also after an error. */
int
__wrap_lua_resume(lua_State *lua, lua_State *from, int args)
{
    lua_State *outer = script_vm_enter(lua);
    int status = __real_lua_resume(lua, from, args);
    script_vm_leave(script_vm_of(lua), outer);
    return status;
}

int
__wrap_lua_geti(lua_State *lua, int index, lua_Integer i)
{
    static unsigned calls;
    if (++calls % SCRIPT_LOOK_EVERY == 0)
        script_vm_look(lua);
    return __real_lua_geti(lua, index, i);
}

/* ---- numbers --------------------------------------------------------------------------------- */

void
__wrap_luaO_tostring(lua_State *lua, struct lua_value *value)
{
    char text[NUMBER_TEXT];
    if (value->tag != TAG_FLOAT) {
        __real_luaO_tostring(lua, value);
        return;
    }
    int n = snprintf(text, sizeof text, LUA_NUMBER_FMT, value->is.number);
    struct lua_string *s = luaS_newlstr(lua, text, (size_t)n);
    value->is.object = s;
    value->tag = s->type | TAG_OBJECT;
}

const char *
__wrap_luaL_tolstring(lua_State *lua, int index, size_t *n)
{
    if (lua_type(lua, index) != LUA_TNUMBER)
        return __real_luaL_tolstring(lua, index, n);
    lua_pushvalue(lua, index);
    return lua_tolstring(lua, -1, n);
}

lua_Integer
__wrap_luaL_checkinteger(lua_State *lua, int arg)
{
    if (lua_isinteger(lua, arg) || !lua_isnumber(lua, arg))
        return __real_luaL_checkinteger(lua, arg);
    int whole;
    lua_Integer number = lua_tointegerx(lua, arg, &whole); /* also of text */
    return whole ? number : script_number_whole(lua_tonumber(lua, arg));
}

lua_Integer
__wrap_luaL_optinteger(lua_State *lua, int arg, lua_Integer otherwise)
{
    return lua_isnoneornil(lua, arg) ? otherwise : __wrap_luaL_checkinteger(lua, arg);
}

/* ---- hashes ---------------------------------------------------------------------------------- */

unsigned
__wrap_luaS_hashlongstr(struct lua_string *s)
{
    if (s->hashed)
        return s->hash;
    unsigned hash = SEED ^ (unsigned)s->len;
    for (size_t i = s->len; i > 0; i--)
        hash ^= (hash << 5) + (hash >> 2) + (unsigned char)s->text[i - 1];
    s->hashed = 1;
    return s->hash = hash;
}

/* Only a new state calls it from another object file, for its seed, which would mix in addresses
 * and the time. */
unsigned
__wrap_luaS_hash(const char *text, size_t n, unsigned seed)
{
    (void)text;
    (void)n;
    (void)seed;
    return SEED;
}

time_t
__wrap_time(time_t *to)
{
    if (to)
        *to = SEED;
    return SEED;
}

clock_t
__wrap_clock(void)
{
    return 0;
}

/* ---- the form of the library ----------------------------------------------------------------- */

bool
script_inner53_works(lua_State *lua)
{
    static const char test[] = "a string that is longer than the forty bytes of a short one";
    lua_pushnumber(lua, 5);
    bool works = strcmp(lua_tostring(lua, -1), "5") == 0;
    lua_pushstring(lua, test);
    const struct lua_string *s = (const struct lua_string *)(const void *)(lua_tostring(lua, -1) -
        offsetof(struct lua_string, text));
    works = works && s->len == sizeof test - 1 && !s->hashed && (s->type & 0xf) == LUA_TSTRING;
    lua_newtable(lua);
    lua_pushvalue(lua, -2);
    lua_pushboolean(lua, 1);
    lua_rawset(lua, -3);
    works = works && s->hashed == 1;
    lua_pop(lua, 3);
    return works;
}
