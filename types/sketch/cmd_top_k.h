/* cmd_top_k.h - the functions of rows_top_k.c, in its order. Contract: call/cmd.h.
 */
#ifndef KVSTASH_COMMAND_CMD_TOP_K_H
#define KVSTASH_COMMAND_CMD_TOP_K_H

#include "runtime/call/command_row.h"

command_fn cmd_topk_add, cmd_topk_count, cmd_topk_incrby, cmd_topk_info, cmd_topk_list,
    cmd_topk_query, cmd_topk_reserve;

#endif
