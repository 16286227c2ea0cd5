/* cmd_hyperloglog.h - the functions of rows_hyperloglog.c, in its order. Contract: call/cmd.h.
 */
#ifndef KVSTASH_COMMAND_CMD_HYPERLOGLOG_H
#define KVSTASH_COMMAND_CMD_HYPERLOGLOG_H

#include "runtime/call/command_row.h"

command_fn cmd_pfadd, cmd_pfcount, cmd_pfdebug, cmd_pfmerge, cmd_pfselftest;

#endif
