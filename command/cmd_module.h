/* cmd_module.h - functions of MODULE's subcommands. Contract: server/cmd.h. */
#ifndef KVSTASH_COMMAND_CMD_MODULE_H
#define KVSTASH_COMMAND_CMD_MODULE_H

#include "runtime/server/command_row.h"

command_fn cmd_module_list, cmd_module_load, cmd_module_unload;

#endif
