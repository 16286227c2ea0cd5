/* cmd_script.h - the functions of rows_scripting.c. Contract: call/cmd.h, call/command_row.h.
 */
#ifndef KVSTASH_LUA_CMD_SCRIPT_H
#define KVSTASH_LUA_CMD_SCRIPT_H

#include "runtime/call/command_row.h"

command_fn cmd_eval, cmd_eval_ro, cmd_evalsha, cmd_evalsha_ro, cmd_fcall, cmd_fcall_ro,
    cmd_function_delete, cmd_function_dump, cmd_function_flush, cmd_function_kill,
    cmd_function_list, cmd_function_load, cmd_function_restore, cmd_function_stats,
    cmd_script_debug, cmd_script_exists, cmd_script_flush, cmd_script_kill, cmd_script_load,
    cmd_script_show;

command_fn cmd_eval_remains;

uint64_t cmd_eval_declared(struct engine *e, int argc, const struct resp_arg *argv);
uint64_t cmd_evalsha_declared(struct engine *e, int argc, const struct resp_arg *argv);
uint64_t cmd_fcall_declared(struct engine *e, int argc, const struct resp_arg *argv);

#endif
