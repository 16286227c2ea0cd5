/* cmd_role.h - ROLE, REPLICAOF and KVSTASH TAKEOVER. Contract: call/cmd.h. */
#ifndef KVSTASH_REPLICA_CMD_ROLE_H
#define KVSTASH_REPLICA_CMD_ROLE_H

#include "runtime/call/command_row.h"

command_fn cmd_kvstash_takeover, cmd_replicaof, cmd_role;

#endif
