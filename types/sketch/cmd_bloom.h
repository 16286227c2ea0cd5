/* cmd_bloom.h - the functions of rows_bloom.c, in its order. Contract: call/cmd.h.
 */
#ifndef KVSTASH_COMMAND_CMD_BLOOM_H
#define KVSTASH_COMMAND_CMD_BLOOM_H

#include "runtime/call/command_row.h"

command_fn cmd_bf_add, cmd_bf_card, cmd_bf_debug, cmd_bf_exists, cmd_bf_info, cmd_bf_insert,
    cmd_bf_loadchunk, cmd_bf_madd, cmd_bf_mexists, cmd_bf_reserve, cmd_bf_scandump;

#endif
