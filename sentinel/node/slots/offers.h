/* offers.h - takes over an empty slot from its owner as soon as its key-by-key migration begins.
 *
 * A resharding tool sends IMPORTING to the target and MIGRATING to the source, moves the keys, and
 * then sends the new owner to all primaries. With keys that takes two etcd transactions: one for
 * the mark, one for the owner. For an empty slot MIGRATING does it all in one:
 *
 *     1. the source releases the slot (release.h), and offers it to the target (tasks_slots.c)
 *     2. the target, if it got IMPORTING, records itself as owner, serves, and notifies all nodes
 *     3. the source redirects the paused clients there, and replies to the command
 *
 * If that fails, the slot is marked like any other. That transaction raises the fencing counter,
 * which voids a late offer. Only then does the source serve the slot again.
 *
 *     SENTINEL NODE OFFER slot group fence record     the source's consent (release.h). OK: the
 *                                                     slot is taken; WAIT: ask again; or an error
 *
 * Process: sentinel, as a cluster's node. Crash: if the source's agent dies, the next one has its
 * server resume the slot.
 */
#ifndef KVSTASH_SENTINEL_OFFERS_H
#define KVSTASH_SENTINEL_OFFERS_H

#include "sentinel/node/slots/release.h"

/* Returns the answer to OFFER: OK, WAIT, or an error. */
const char *offers_take(struct sentinel *s, const struct consent *offered);

#endif
