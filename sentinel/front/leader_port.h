/* leader_port.h - a port that leads to the group's leader, for clients that know no sentinel.
 *
 * The bytes of each connection go to the leader and back as they are, TLS too. When the leader
 * changes, all connections are closed, and the clients connect again. While nobody leads, new
 * connections wait for some seconds: a follower would refuse their writes.
 *
 * Process: sentinel, in a thread of its own, since the main loop may wait for a disk or a name
 * server. Locks: one around the leader's address. Fails: the connection is closed.
 */
#ifndef KVSTASH_SENTINEL_LEADER_PORT_H
#define KVSTASH_SENTINEL_LEADER_PORT_H

#include <stddef.h>

#include "sentinel/sentinel.h"

/* Does nothing without the setting. False, with the reason. */
bool leader_port_open(struct sentinel *s, char *why, size_t size);
/* Applies a new `bind` and `bind-source-addr`; connections stay open. False, with the reason: the
 * thread has stopped, and the process must exit. */
bool leader_port_listen_again(struct sentinel *s, char *why, size_t size);
/* Each turn: tells the thread who leads. */
void leader_port_turn(struct sentinel *s);
/* Waits up to a second for replies that are under way, and closes all connections. */
void leader_port_close(struct sentinel *s);

#endif
