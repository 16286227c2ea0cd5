/* script_source.h - source text on its way into the library.
 *
 * Debian's Lua refuses a long string that has "[[" in it ("nesting of [[...]] is deprecated"), which redis-server's takes. Such strings
 * and comments get other brackets: [=[ and ]=].
 */
#ifndef KVSTASH_LUA_SCRIPT_SOURCE_H
#define KVSTASH_LUA_SCRIPT_SOURCE_H

#include <stdbool.h>
#include <stddef.h>

#include <lua.h>

/* Pushes the text as the library takes it. False: it does so as it is, and nothing was pushed. */
bool script_source_push(lua_State *lua, const char *source, size_t n);

#endif
