/* script_intern.c - makes Lua 5.1 hash all bytes of a long string.
 *
 * Lua 5.1 keeps each string once, in a table by a hash of its text. The library's hash reads some
 * 32 bytes of it, so that thousands of long names which differ in few places (jobs of one queue,
 * say) share one bucket, where each new one is compared with all. redis-server's Lua hashes all
 * bytes, which also decides in which order pairs() goes through such names.
 *
 * The linker's --wrap puts this function in the place of the library's own. It works on the
 * library's structures, whose form has been the same since 2006; script_intern_works proves it at
 * the start. Strings shorter than 32 bytes are left to the library.
 *
 * Source: the headers of Lua 5.1.5 (lobject.h, lstate.h, lgc.h).
 * Process: any that runs scripts. Locks: none. Fails: lack of memory is an error of the script.
 */
#include <limits.h>
#include <stdint.h>
#include <string.h>

#include "runtime/lua/script_libs.h"

#define HASHED_WHOLE 32 /* bytes; the library looks at all of a shorter string */
#define WHITES 3        /* bits of `marked`: one of two whites is that of garbage */

struct lua_string {
    struct lua_string *next; /* in its place of the table */
    uint8_t type, marked, reserved;
    unsigned hash;
    size_t len;
    char text[];
};
_Static_assert(sizeof(struct lua_string) == 24, "the text follows the header");

struct strings {
    struct lua_string **place;
    uint32_t used;
    int size; /* a power of 2 */
};

struct lua_global {
    struct strings strings;
    lua_Alloc allocate;
    void *arg;
    uint8_t white;
};

struct lua_state {
    void *next;
    uint8_t type, marked, status;
    void *top, *base;
    struct lua_global *global;
};

struct lua_string *__real_luaS_newlstr(lua_State *lua, const char *text, size_t len);
struct lua_string *__wrap_luaS_newlstr(lua_State *lua, const char *text, size_t len);
void *luaM_realloc_(lua_State *lua, void *old, size_t old_size, size_t size);
void luaS_resize(lua_State *lua, int size);

static unsigned
hash_of(const char *text, size_t len)
{
    unsigned hash = (unsigned)len;
    for (size_t i = len; i > 0; i--)
        hash ^= (hash << 5) + (hash >> 2) + (unsigned char)text[i - 1];
    return hash;
}

static struct lua_string *
intern_new_string(lua_State *lua, struct lua_global *g, const char *text, size_t len, unsigned hash)
{
    struct lua_string *s = luaM_realloc_(lua, NULL, 0, sizeof *s + len + 1);
    *s = (struct lua_string){
        .type = LUA_TSTRING, .marked = g->white & WHITES, .hash = hash, .len = len};
    memcpy(s->text, text, len);
    s->text[len] = '\0';
    struct lua_string **place = &g->strings.place[hash & (unsigned)(g->strings.size - 1)];
    s->next = *place;
    *place = s;
    if (++g->strings.used > (uint32_t)g->strings.size && g->strings.size <= INT_MAX / 2)
        luaS_resize(lua, g->strings.size * 2);
    return s;
}

struct lua_string *
__wrap_luaS_newlstr(lua_State *lua, const char *text, size_t len)
{
    if (len < HASHED_WHOLE)
        return __real_luaS_newlstr(lua, text, len);
    struct lua_global *g = ((struct lua_state *)(void *)lua)->global;
    unsigned hash = hash_of(text, len);
    struct lua_string *s = g->strings.place[hash & (unsigned)(g->strings.size - 1)];
    while (s && (s->hash != hash || s->len != len || memcmp(s->text, text, len) != 0))
        s = s->next;
    if (!s)
        return intern_new_string(lua, g, text, len, hash);
    if (s->marked & WHITES & ~g->white) /* it was garbage */
        s->marked ^= WHITES;
    return s;
}

bool
script_intern_works(lua_State *lua)
{
    static const char test[] = "a string that is longer than thirty-two bytes";
    int top = lua_gettop(lua);
    lua_pushstring(lua, test);
    lua_pushlstring(lua, test, 10);
    lua_pushlstring(lua, test + 10, sizeof test - 11);
    lua_concat(lua, 2);
    const struct lua_string *s = (const struct lua_string *)(const void *)(lua_tostring(lua, -1) -
        offsetof(struct lua_string, text));
    bool works = lua_tostring(lua, -1) == lua_tostring(lua, -2) && strcmp(s->text, test) == 0 &&
        s->len == sizeof test - 1 && s->type == LUA_TSTRING && lua_objlen(lua, -1) == s->len;
    lua_settop(lua, top);
    return works;
}
