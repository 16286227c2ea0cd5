/* cmd_sort.h - SORT and SORT_RO. Contract: server/cmd.h.
 */
#ifndef KVSTASH_COMMAND_CMD_SORT_H
#define KVSTASH_COMMAND_CMD_SORT_H

#include "runtime/server/command_row.h"

command_fn cmd_sort, cmd_sort_ro;

#endif
