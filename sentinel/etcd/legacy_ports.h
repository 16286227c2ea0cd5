/* ports.h - when the engine's members can do without the ports of earlier versions.
 *
 * Up to 6b70a199 etcds reached each other at ports of their own, and sentinels asked them there. A
 * sentinel needed a login at another one only to join, so a group may work in which relays (way.h)
 * are refused. Members keep their ports until each has reached all others over relays.
 *
 * Process: sentinel.
 */
#ifndef KVSTASH_SENTINEL_ETCD_LEGACY_PORTS_H
#define KVSTASH_SENTINEL_ETCD_LEGACY_PORTS_H

#include <stdbool.h>

#include "sentinel/sentinel.h"

/* Does a new member need ports? Not for a sentinel that only the file knows: nobody can tell its
 * version, and in a group without old ones the ports may be closed. */
bool legacy_ports_are_needed(const struct sentinel *s);
/* For one that has a member: asks all others over relays until they have answered once, which other
 * sentinels hear (part.h). To be called every second. */
void legacy_ports_try_without(struct sentinel *s);
/* Have all members reached each other over relays? */
bool legacy_ports_may_close(const struct sentinel *s);

#endif
