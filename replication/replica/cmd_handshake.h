/* cmd_handshake.h - REPLCONF, PSYNC and SYNC: the commands by which a replica connects. Candidates
 * also request votes with REPLCONF. Contract: call/cmd.h.
 */
#ifndef KVSTASH_REPLICA_CMD_HANDSHAKE_H
#define KVSTASH_REPLICA_CMD_HANDSHAKE_H

#include <stdbool.h>

#include "runtime/call/command_row.h"

command_fn cmd_replconf, cmd_psync, cmd_sync;

/* Has the client described itself with REPLCONF? The reply to its PSYNC depends on that, and no
 * other process has this state. */
struct session;
bool cmd_handshake_has_begun(const struct session *s);

#endif
