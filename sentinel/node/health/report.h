/* report.h - what a node adds to its heartbeat in etcd (sentinel/groups/agree.h), as "node":
 *
 *     "time"            its wall clock in milliseconds; readers use only differences
 *     "missed"          the servers that do not reply to it (probes.h)
 *     "serves"          its server is a primary with a lease
 *     "data", "offset"  the token and the offset of its server's data, if that server could lead
 *     "in_sync"         true: its version has write-quorum in-sync
 *     "replaces"        the silent node whose place this new one waits for (succession.h)
 *
 * Agents up to version 0.6.0 write none of this, and ignore it.
 *
 * Process: sentinel, as a cluster's node. Fails: a field of another type counts as absent.
 */
#ifndef KVSTASH_SENTINEL_REPORT_H
#define KVSTASH_SENTINEL_REPORT_H

#include "sentinel/node/node.h"

/* A new object. own: the node's server, if it could lead; else NULL. */
json_t *report_write(struct sentinel *s, const struct member *own);
/* Takes the report of a heartbeat that was just read; NULL: the heartbeat has none. */
void report_read(const struct sentinel *s, struct report *to, const json_t *value);

#endif
