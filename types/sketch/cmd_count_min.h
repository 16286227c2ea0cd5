/* cmd_count_min.h - the functions of rows_count_min.c, in its order. Contract: call/cmd.h.
 */
#ifndef KVSTASH_COMMAND_CMD_COUNT_MIN_H
#define KVSTASH_COMMAND_CMD_COUNT_MIN_H

#include "runtime/call/command_row.h"

command_fn cmd_cms_incrby, cmd_cms_info, cmd_cms_initbydim, cmd_cms_initbyprob, cmd_cms_merge,
    cmd_cms_query;

#endif
