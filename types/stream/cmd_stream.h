/* cmd_stream.h - the functions of rows_stream.c, in its order. Contract: call/cmd.h.
 */
#ifndef KVSTASH_COMMAND_CMD_STREAM_H
#define KVSTASH_COMMAND_CMD_STREAM_H

#include "runtime/call/command_row.h"

command_fn cmd_xack, cmd_xackdel, cmd_xadd, cmd_xautoclaim, cmd_xcfgset, cmd_xclaim, cmd_xdel,
    cmd_xdelex, cmd_xgroup_create, cmd_xgroup_createconsumer, cmd_xgroup_delconsumer,
    cmd_xgroup_destroy, cmd_xgroup_setid, cmd_xidmprecord, cmd_xinfo_consumers, cmd_xinfo_groups,
    cmd_xinfo_stream, cmd_xlen, cmd_xnack, cmd_xpending, cmd_xrange, cmd_xread, cmd_xreadgroup,
    cmd_xrevrange, cmd_xsetid, cmd_xtrim;

#endif
