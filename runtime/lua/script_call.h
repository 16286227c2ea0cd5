/* script_call.h - calls a compiled script or function (script_ops.h, ->call). */
#ifndef KVSTASH_LUA_SCRIPT_CALL_H
#define KVSTASH_LUA_SCRIPT_CALL_H

#include "runtime/lua/script_ops.h"

bool script_call(struct script_vm *vm);

#endif
