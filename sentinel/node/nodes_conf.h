/* nodes_conf.h - writes and reads the cluster map in the format of Redis's nodes.conf.
 *
 * The node's server gets the map in this format (KVSTASH MAP), and cluster-config-file stores it.
 * The agent also takes its ID and slots from a file that redis-server wrote.
 *
 * Process: sentinel, as a cluster's node. Source: clusterGenNodeDescription of Redis 7.0.15.
 */
#ifndef KVSTASH_SENTINEL_NODES_CONF_H
#define KVSTASH_SENTINEL_NODES_CONF_H

#include "sentinel/node/node.h"

void nodes_conf_write(const struct sentinel *s, const struct stored_map *r, struct buf *to);
/* Sets the node's ID, and a map with only its own slots. A missing file is no error. Fills `why`
 * and returns false if the file is damaged, or the cluster port has changed. */
bool nodes_conf_read(struct sentinel *s, const char *path, char *why, size_t size);
/* Calls `take` with the address, and again with the name, that cluster-config-file has for the
 * agent of each other node; either may be "". Passes over what it cannot read. */
void nodes_conf_each_other(
    struct sentinel *s, void (*take)(struct sentinel *s, const char *host, int port));

/* Writes cluster-config-file. */
bool nodes_conf_save(struct sentinel *s);
/* The same: at once if the node is alone, because no etcd has its map; else soon. */
void nodes_conf_save_soon(struct sentinel *s);
/* Each turn. */
void nodes_conf_turn(struct sentinel *s);

#endif
