/* cmd_cuckoo.h - the functions of rows_cuckoo.c, in its order. Contract: call/cmd.h.
 */
#ifndef KVSTASH_COMMAND_CMD_CUCKOO_H
#define KVSTASH_COMMAND_CMD_CUCKOO_H

#include "runtime/call/command_row.h"

command_fn cmd_cf_add, cmd_cf_addnx, cmd_cf_compact, cmd_cf_count, cmd_cf_debug, cmd_cf_del,
    cmd_cf_exists, cmd_cf_info, cmd_cf_insert, cmd_cf_insertnx, cmd_cf_loadchunk, cmd_cf_mexists,
    cmd_cf_reserve, cmd_cf_scandump;

#endif
