/* legacy_ports.h - decides when the members of an etcd that 0.3.0 has created can switch from TCP
 * ports to relays.
 *
 * That etcd stores the ports as its members' URLs, and needs them for its first majority. A sentinel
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

/* Takes etcd's list of its members. If none has ports, legacy_ports_try_without polls nobody: each
 * poll that times out costs a TLS handshake, which a busy machine cannot afford after a restart. */
void legacy_ports_take_members(struct sentinel *s, const json_t *list);
/* Polls all members over relays until all have answered; etcd_advert.h publishes the result. A
 * sentinel with a member calls it every second. */
void legacy_ports_try_without(struct sentinel *s);
/* Have all members reached each other over relays? */
bool legacy_ports_may_close(const struct sentinel *s);

#endif
