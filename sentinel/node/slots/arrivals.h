/* arrivals.h - slots have moved to this node's shard, and a replica here still lacks some of their keys.
 *
 * Clients do not wait for a replica that lags or is down. Instead the change that gives the slots to this
 * shard lists them in the roster (struct roster_arrival), and the source keeps its copy (moves_sweep.h).
 * The agent of this shard's primary ends the entry:
 *
 *   - All replicas that may take over have acknowledged the offset. The source deletes its copy.
 *   - Another server leads, and has that offset. The same.
 *   - Another server leads, and lacks it. Then it also lacks all later writes, so the source's copy is
 *     the newest one, and the slots go back. The server gets no map until then, and never serves them.
 *
 * The slots stay if the source has failed or restarted too, because its copy may be older then. An agent
 * of 0.7.0 drops all entries when it changes the roster, which it does before it leads.
 *
 * Process: sentinel, as a cluster's node. Crash: the next agent goes on. Fails: it tries again.
 */
#ifndef KVSTASH_SENTINEL_ARRIVALS_H
#define KVSTASH_SENTINEL_ARRIVALS_H

#include "sentinel/node/node.h"

void arrivals_open(struct sentinel *s);
void arrivals_close(struct sentinel *s);
/* Each turn. */
void arrivals_turn(struct sentinel *s);

/* For the change that gives the slots to this shard: lists them in r. The caller has filled in all
 * but `to` and `absent`, and the own server writes a->stream now. */
void arrivals_add(struct sentinel *s, struct roster *r, struct roster_arrival *a);
/* Does this node lead, and may it have to give slots back? Then its server must get no map. */
bool arrivals_delay_map(const struct sentinel *s);

#endif
