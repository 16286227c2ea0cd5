/* offers.h - a slot without keys has its new master as soon as its move begins.
 *
 * A program that moves a slot says IMPORTING to the new master and MIGRATING to the old one, moves the keys,
 * and then tells all masters who has the slot. With keys that takes two transactions: the mark, and the new
 * owner. Without keys MIGRATING does it all, in one:
 *
 *     1. the old master releases the slot (release.h), and offers it to the new one (tasks_slots.c)
 *     2. the new master, if it was told IMPORTING, enters itself as the owner, serves, and tells all nodes
 *     3. the old master sends the waiting clients there, and answers the order
 *
 * If anything speaks against it, the slot is marked like any other, and the change that does so strikes: an offer
 * that is late is void then. Only behind that the old master serves the slot again.
 *
 *     SENTINEL NODE OFFER slot group strikes record     its consent (release.h). OK: the slot is taken; WAIT: ask
 *                                                       again; or an error
 *
 * Process: sentinel, as a cluster's node. Crash: if the old master's agent dies, the next one has its server go on.
 */
#ifndef KVSTASH_SENTINEL_OFFERS_H
#define KVSTASH_SENTINEL_OFFERS_H

#include "sentinel/node/slots/release.h"

/* Returns the answer to OFFER: OK, WAIT, or an error. */
const char *offers_take(struct sentinel *s, const struct consent *offered);

#endif
