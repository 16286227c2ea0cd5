/* verdict.h - decides whether a cluster node is down. All nodes use the same heartbeats in etcd.
 *
 * A node that cannot reach another one does not know which of the two is cut off. So its own view
 * is only one report among those of all nodes.
 *
 * Process: any. Locks, clocks, sockets and files: none.
 */
#ifndef KVSTASH_TOPOLOGY_VERDICT_H
#define KVSTASH_TOPOLOGY_VERDICT_H

#include <stdbool.h>
#include <stdint.h>

enum verdict {
    VERDICT_UP,
    VERDICT_SILENT,      /* its agent writes no heartbeat */
    VERDICT_UNREACHABLE, /* most other nodes do not reach its server */
    VERDICT_REPORTED,    /* its own agent reports that its server does not serve */
};

/* The reports about a server from the other nodes that have a heartbeat. */
struct verdict_reports {
    unsigned witnesses; /* nodes that would report it */
    unsigned missing;   /* they get no reply now, */
    unsigned timed_out; /* or have got none for cluster-node-timeout */
};

struct verdict_facts {
    int64_t timeout_ms;  /* cluster-node-timeout */
    int64_t period_ms;   /* between two heartbeats */
    int64_t silent_ms;   /* from the node's last heartbeat to the last read of etcd */
    int64_t listened_ms; /* how long etcd has answered the reader without a break */
    struct verdict_reports reports;
    bool reports_itself;
};

enum verdict verdict_decide(const struct verdict_facts *f);
/* Do maps flag such a node as failed? One that only other nodes do not reach may serve its clients.
 * That verdict starts a failover, and nothing else. */
bool verdict_is_failure(enum verdict v);
/* Do most witnesses get no reply now? Such a replica cannot replace its primary. */
bool verdict_is_missed(const struct verdict_reports *r);

#endif
