/* legacy_ports.h - decides when etcd members can switch from the TCP ports of earlier versions to
 * relays.
 *
 * Up to commit 6b70a199, members and sentinels reached each member at its own ports. A sentinel
 * needed a login at another one only to join, so a working group may refuse relays
 * (etcd_transport.h). Members therefore keep their ports until each has reached all others over
 * relays.
 *
 * Process: sentinel.
 */
#ifndef KVSTASH_SENTINEL_ETCD_LEGACY_PORTS_H
#define KVSTASH_SENTINEL_ETCD_LEGACY_PORTS_H

#include <jansson.h>
#include <stdbool.h>

#include "sentinel/sentinel.h"

/* Does a new member need ports? A sentinel that is known only from the configuration file does not
 * count: its version is unknown, and in a group without old sentinels the ports may be closed. */
bool legacy_ports_are_needed(const struct sentinel *s);
/* Takes etcd's list of its members. If none has ports, legacy_ports_try_without polls nobody: each
 * poll that times out costs a TLS handshake, which a busy machine cannot afford after a restart. */
void legacy_ports_take_members(struct sentinel *s, const json_t *list);
/* Polls all members over relays until all have answered; etcd_advert.h publishes the result. A
 * sentinel with a member calls it every second. */
void legacy_ports_try_without(struct sentinel *s);
/* Have all members reached each other over relays? */
bool legacy_ports_may_close(const struct sentinel *s);

#endif
