/* cmd_role.h - ROLE and REPLICAOF. Contract: server/cmd.h. */
#ifndef KVSTASH_REPLICA_CMD_ROLE_H
#define KVSTASH_REPLICA_CMD_ROLE_H

#include "runtime/server/command_row.h"

command_fn cmd_replicaof, cmd_role;

#endif
