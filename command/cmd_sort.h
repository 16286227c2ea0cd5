/* cmd_sort.h - SORT and SORT_RO. Contract: call/cmd.h.
 */
#ifndef KVSTASH_COMMAND_CMD_SORT_H
#define KVSTASH_COMMAND_CMD_SORT_H

#include "runtime/call/command_row.h"

command_fn cmd_sort, cmd_sort_ro;

#endif
