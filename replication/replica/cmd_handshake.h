/* cmd_link.h - REPLCONF, PSYNC and SYNC: a follower comes. Contract: call/cmd.h. */
#ifndef KVSTASH_REPLICA_CMD_HANDSHAKE_H
#define KVSTASH_REPLICA_CMD_HANDSHAKE_H

#include <stdbool.h>

#include "runtime/call/command_row.h"

command_fn cmd_replconf, cmd_psync, cmd_sync;

/* Has the client said something of itself with REPLCONF? What it gets at PSYNC depends on that, and no
 * other process knows it. */
struct session;
bool cmd_handshake_has_begun(const struct session *s);

#endif
