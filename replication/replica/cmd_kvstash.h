/* cmd_kvstash.h - the KVSTASH commands that kvstash-sentinel sends to a server (managed.h).
 * Contract: call/cmd.h.
 */
#ifndef KVSTASH_REPLICA_CMD_KVSTASH_H
#define KVSTASH_REPLICA_CMD_KVSTASH_H

#include "runtime/call/command_row.h"

extern const struct command_row command_rows_kvstash[];

command_fn cmd_kvstash_engine, cmd_kvstash_group, cmd_kvstash_in_sync, cmd_kvstash_lease,
    cmd_kvstash_role, cmd_kvstash_state;

#endif
