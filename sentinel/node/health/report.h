/* report.h - writes and reads the health report in a node's heartbeat in etcd.
 *
 * It is the field "node" of the heartbeat (sentinel/groups/consensus.h):
 *
 *     "time"            the node's wall clock in milliseconds; readers use only differences
 *     "missed"          the servers that do not reply to it (probes.h)
 *     "serves"          its server is a primary with a lease
 *     "data", "offset"  the token and the offset of its server's data, if that could be primary
 *     "in_sync"         true; 0.10.0 switches write-quorum in-sync off without it
 *     "replaces"        the silent node that this new one waits to replace (replacement.h)
 *
 * Process: sentinel, as a cluster's node. Fails: a field of another type counts as absent.
 */
#ifndef KVSTASH_SENTINEL_REPORT_H
#define KVSTASH_SENTINEL_REPORT_H

#include "sentinel/node/node.h"

/* Returns a new object. own: the node's server if it could be the primary; else NULL. */
json_t *report_write(struct sentinel *s, const struct member *own);
/* Takes the report of a heartbeat that was just read; NULL: the heartbeat has none. */
void report_read(const struct sentinel *s, struct report *to, const json_t *value);

#endif
