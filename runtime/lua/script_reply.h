/* script_reply.h - converts replies of commands to Lua values, and a script's result to a reply, as
 * redis-server does.
 *
 *   reply                    Lua                               Lua                      reply
 *   integer                  number (5.3: an integer)          number                   integer
 *   (cut)
 *   string                   string                            string                   string
 *   status, error            {ok=}, {err=}                     {ok=}, {err=}            status,
 *   error
 *   array                    table 1 .. n                      other table              array up to
 *   the first nil
 *   null                     false; RESP3: nil                 nil                      null
 *   map, set, double,        {map=}, {set=}, {double=},        the same, true, false    the same;
 *   RESP2: what stands for them
 *   big number, verbatim     {big_number=}, {verbatim_string={string=, format=}}
 */
#ifndef KVSTASH_LUA_SCRIPT_REPLY_H
#define KVSTASH_LUA_SCRIPT_REPLY_H

#include "runtime/lua/lua_both.h"
#include "lib/resp/resp_write.h"

/* Pushes the reply that begins at `at` as a Lua value, and returns its end. The server wrote the
 * reply, so it is complete, and nested no deeper than replies of commands are. */
const char *script_reply_push(lua_State *lua, const char *at);
/* Pushes {err = "CODE text"}, as scripts get errors. The text may begin with "-CODE "; else the
 * code is ERR. */
void script_reply_push_error(lua_State *lua, const char *text, size_t n);
/* Writes the value on top as a reply and takes it off. `version`: 2 or 3, what the script has
 * chosen (redis.setresp). Raises no Lua errors. */
void script_reply_write(lua_State *lua, struct resp_out *out, int version);

#endif
