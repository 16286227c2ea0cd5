/* script_source.h - rewrites long strings in a script's source, so that Debian's Lua 5.1 accepts
 * them.
 *
 * Debian's Lua refuses a long string that has "[[" in it ("nesting of [[...]] is deprecated"),
 * which redis-server's takes. Such strings and comments get other brackets: [=[ and ]=].
 */
#ifndef KVSTASH_LUA_SCRIPT_SOURCE_H
#define KVSTASH_LUA_SCRIPT_SOURCE_H

#include <stdbool.h>
#include <stddef.h>

#include <lua.h>

/* Pushes the rewritten text. False: it needs no change, and nothing was pushed. */
bool script_source_push(lua_State *lua, const char *source, size_t n);

#endif
