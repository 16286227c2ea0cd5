/* leader_port.h - starts and controls the proxy for `leader-port`, which forwards clients without
 * Sentinel support to the group's primary.
 *
 * A separate process serves the port (forwarder.h). The sentinel starts it, and sends it the
 * primary's address and the settings.
 *
 * Process: sentinel. Locks: none. Fails: the sentinel exits if its forwarder does, so that its
 * server or its service manager starts both again.
 */
#ifndef KVSTASH_SENTINEL_LEADER_PORT_H
#define KVSTASH_SENTINEL_LEADER_PORT_H

#include <stddef.h>

#include "sentinel/sentinel.h"

/* Starts the forwarder if the port is set, and waits until it listens. It forks, so the sentinel
 * must have no threads yet. False, with the reason. */
bool leader_port_open(struct sentinel *s, char *why, size_t size);
/* Each turn: sends changed settings to the forwarder. */
void leader_port_turn(struct sentinel *s);
/* Waits up to a second for replies that are under way, and closes all connections. */
void leader_port_close(struct sentinel *s);

#endif
