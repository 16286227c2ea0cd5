/* facts.h - what a server says of itself to its node, and may change while the node runs.
 *
 * They are lines `fact NAME VALUE` of the node's file. The server writes the file anew when one of them
 * changes, and the node reads them again (read_changes).
 *
 *     host NAME             that clients may be told; "": none
 *     no-failover yes|no    yes: as a replica it leads by order only
 *     copies yes|no         yes: it is a replica, and has no data yet
 *     timeout MS            cluster-node-timeout
 *     validity N            cluster-replica-validity-factor
 *     migrates yes|no       see orphans.h
 *     barrier N             likewise
 *     domain TEXT           failure-domain; other nodes learn it from the engine (part.h)
 *     members LIST          cluster-members, as one word (listed.h)
 *     replicas N            cluster-replicas
 *     user NAME             as whom nodes log in at each other's servers and agents; "": the default user
 *     password WORD         his; behind the line `user`
 *
 * Other nodes learn the first three from the roster.
 *
 * Process: sentinel, as a cluster's node. Fails: logged; without the engine it tries again each turn.
 */
#ifndef KVSTASH_SENTINEL_NODE_NODE_SETTINGS_H
#define KVSTASH_SENTINEL_NODE_NODE_SETTINGS_H

#include "sentinel/node/node.h"

/* False: there is no such fact, or it has another form. */
bool node_settings_set(struct sentinel *s, const char *name, const char *value);
/* Each turn: has the roster say the same. */
void node_settings_turn(struct sentinel *s);

#endif
