/* script_api.h - the table `redis` of scripts: redis.call and its kin.
 *
 * Process: workers, loaders. Locks: those of the script that runs. Fails: errors of the script.
 */
#ifndef KVSTASH_LUA_SCRIPT_API_H
#define KVSTASH_LUA_SCRIPT_API_H

#include "runtime/lua/lua_both.h"

/* Adds the globals. */
void script_api_open(lua_State *lua);
/* Pushes the message handler, which makes an error {err =, source =, line =}. */
void script_api_push_explain(lua_State *lua);

#endif
