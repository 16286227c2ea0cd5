/* node_settings.h - the settings that a server passes to its agent, and may change at run time.
 *
 * They are lines `fact NAME VALUE` in the agent's configuration file. The server rewrites the file
 * when one of them changes, and the agent reads them again (config_read_changes).
 *
 *     host NAME                the host name announced to clients; "": none
 *     no-failover yes|no       yes: only a manual failover promotes this replica
 *     copies yes|no            yes: it is a replica, and has no data yet
 *     timeout MS               cluster-node-timeout
 *     validity N               cluster-replica-validity-factor
 *     migrates yes|no          cluster-allow-replica-migration (replica_migration.h)
 *     barrier N                cluster-migration-barrier
 *     domain TEXT              failure-domain; other nodes read it in etcd (etcd_advert.h)
 *     members LIST             cluster-members, as one word (listed_nodes.h)
 *     replicas N               cluster-replicas
 *     replicates-users yes|no  acl-replicate
 *     user NAME                for AUTH at all servers and agents; "": the default user
 *     password WORD            that user's password; must come after the line `user`
 *     removed yes|no           outside clusters: the group's list of members lacks the server
 *
 * Other nodes learn the first three from the cluster map.
 *
 * Process: sentinel, as a cluster's node. Fails: logged; without etcd it tries again each turn.
 */
#ifndef KVSTASH_SENTINEL_NODE_NODE_SETTINGS_H
#define KVSTASH_SENTINEL_NODE_NODE_SETTINGS_H

#include "sentinel/node/node.h"

/* Returns false if there is no such setting, or the value is invalid. */
bool node_settings_set(struct sentinel *s, const char *name, const char *value);
/* Each turn: updates this node's entry in the cluster map if it differs from the settings. */
void node_settings_turn(struct sentinel *s);

#endif
