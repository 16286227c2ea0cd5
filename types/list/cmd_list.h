/* cmd_list.h - the functions of rows_list.c, in its order. Contract: call/cmd.h.
 */
#ifndef KVSTASH_COMMAND_CMD_LIST_H
#define KVSTASH_COMMAND_CMD_LIST_H

#include "runtime/call/command_row.h"

command_fn cmd_blmove, cmd_blmovem, cmd_blmpop, cmd_blpop, cmd_brpop, cmd_brpoplpush, cmd_lindex,
    cmd_linsert, cmd_llen, cmd_lmove, cmd_lmovem, cmd_lmpop, cmd_lpop, cmd_lpos, cmd_lpush,
    cmd_lpushx, cmd_lrange, cmd_lrem, cmd_lset, cmd_ltrim, cmd_rpop, cmd_rpoplpush, cmd_rpush,
    cmd_rpushx;

#endif
