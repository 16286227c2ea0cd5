/* cmd_set.h - the functions of rows_set.c, in its order. Contract: call/cmd.h.
 */
#ifndef KVSTASH_COMMAND_CMD_SET_H
#define KVSTASH_COMMAND_CMD_SET_H

#include "runtime/call/command_row.h"

command_fn cmd_sadd, cmd_scard, cmd_sdiff, cmd_sdiffcard, cmd_sdiffstore, cmd_sinter,
    cmd_sintercard, cmd_sinterstore, cmd_sismember, cmd_smembers, cmd_smismember, cmd_smove,
    cmd_spop, cmd_srandmember, cmd_srem, cmd_sscan, cmd_sunion, cmd_sunioncard, cmd_sunionstore;

#endif
