/* cmd_wait.h - WAIT and WAITAOF: a client waits until followers have what it has written, or until
 * disks have it. Contract: call/cmd.h.
 *
 * The goal is an offset of the stream (replica/tickets.h). Followers are asked what they have; as
 * soon as one answers, the replicator wakes the workers whose clients wait. For this server's own
 * disk the goal is the newest ticket of all clients: to note each client's own would cost all of
 * them.
 *
 * Process: workers. Locks: CHANNELS, at a wait's end. Crash: as other waits (clients/waiting.h).
 */
#ifndef KVSTASH_REPLICA_CMD_WAIT_H
#define KVSTASH_REPLICA_CMD_WAIT_H

#include "runtime/call/command_row.h"

struct engine;

command_fn cmd_wait, cmd_waitaof;

/* Each turn of a worker: ends the waits that followers, or the disk, have answered; and all waits,
 * when this server begins to follow another one. */
void cmd_wait_turn(struct engine *e);

#endif
