/* nodes_conf.h - the roster as lines of Redis's nodes.conf.
 *
 * The own server gets it so (KVSTASH MAP), and cluster-config-file has it. A file that a redis-server
 * left gives id and slots, too.
 *
 * Process: sentinel, as a cluster's node. Source: clusterGenNodeDescription of Redis 7.0.15.
 */
#ifndef KVSTASH_SENTINEL_NODES_CONF_H
#define KVSTASH_SENTINEL_NODES_CONF_H

#include "sentinel/node/node.h"

void nodes_conf_write(const struct sentinel *s, const struct stored_map *r, struct buf *to);
/* Sets the id and the roster of a node that is alone. True without a file. False: it is damaged: *why
 * has the line. */
bool nodes_conf_read(struct sentinel *s, const char *path, char *why, size_t size);
/* Calls `take` with the address, and again with the name, that cluster-config-file has for the
 * agent of each other node; either may be "". Passes over what it cannot read. */
void nodes_conf_each_other(
    struct sentinel *s, void (*take)(struct sentinel *s, const char *host, int port));

/* Writes cluster-config-file. */
bool nodes_conf_save(struct sentinel *s);
/* The same at once if nobody else has the roster, else soon. */
void nodes_conf_save_soon(struct sentinel *s);
/* Each turn. */
void nodes_conf_turn(struct sentinel *s);

#endif
