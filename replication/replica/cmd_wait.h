/* cmd_wait.h - WAIT and WAITAOF: a client waits until replicas or disks have its writes. Contract:
 * call/cmd.h.
 *
 * The goal is an offset in the replication stream (replica/tickets.h). The server asks its replicas
 * for acknowledgements; as soon as one answers, the replicator wakes the workers whose clients
 * wait. For this server's own disk the goal is the newest ticket of all clients, because recording
 * each client's own would slow all of them down.
 *
 * Process: workers. Locks: CHANNELS, at a wait's end. Crash: as other waits (clients/waiting.h).
 */
#ifndef KVSTASH_REPLICA_CMD_WAIT_H
#define KVSTASH_REPLICA_CMD_WAIT_H

#include "runtime/call/command_row.h"

struct engine;

command_fn cmd_wait, cmd_waitaof;

/* A worker calls this in each turn. It ends the waits that replicas or the disk have satisfied, and
 * all waits when this server becomes a replica. */
void cmd_wait_turn(struct engine *e);

#endif
