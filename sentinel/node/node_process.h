/* node_process.h - configures and starts a cluster agent, and runs its modules from the event loop.
 *
 * One pass over all modules is a turn. This file calls all other files here, and none of them calls
 * it.
 *
 * Process: sentinel, as a cluster's node.
 */
#ifndef KVSTASH_SENTINEL_NODE_PROCESS_H
#define KVSTASH_SENTINEL_NODE_PROCESS_H

#include "sentinel/node/node.h"

/* Call this before the configuration file is read. */
void node_open(struct sentinel *s);
/* Takes a line `node NAME WORD ...` of that file. On an error it fills `why` and returns false. */
bool node_set(struct sentinel *s, int argc, char *const *argv, char *why, size_t size);
/* After that file: reads ID and slots from cluster-config-file. On an error it fills `why` and
 * returns false. */
bool node_begin(struct sentinel *s, char *why, size_t size);
/* Call this just before the event loop starts. */
void node_start(struct sentinel *s);
/* Each turn. */
void node_turn(struct sentinel *s);
void node_close(struct sentinel *s);

#endif
