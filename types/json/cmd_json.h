/* cmd_json.h - the functions of rows_json.c, in its order. Contract: call/cmd.h.
 */
#ifndef KVSTASH_COMMAND_CMD_JSON_H
#define KVSTASH_COMMAND_CMD_JSON_H

#include "runtime/call/command_row.h"

command_fn cmd_json_arrappend, cmd_json_arrindex, cmd_json_arrinsert, cmd_json_arrlen,
    cmd_json_arrpop, cmd_json_arrtrim, cmd_json_clear, cmd_json_debug_help, cmd_json_debug_memory,
    cmd_json_del, cmd_json_get, cmd_json_merge, cmd_json_mget, cmd_json_mset, cmd_json_numincrby,
    cmd_json_nummultby, cmd_json_numpowby, cmd_json_objkeys, cmd_json_objlen, cmd_json_resp,
    cmd_json_set, cmd_json_strappend, cmd_json_strlen, cmd_json_toggle, cmd_json_type;

#endif
