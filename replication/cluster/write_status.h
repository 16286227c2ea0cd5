/* write_status.h - reports whether write-quorum protects or blocks writes now, for INFO, metrics,
 * the status page and /ready.
 *
 * Process: any. Locks: none; while the cluster map is rewritten, it may name a wrong address.
 */
#ifndef KVSTASH_CLUSTER_WRITE_STATUS_H
#define KVSTASH_CLUSTER_WRITE_STATUS_H

#include "lib/base/buf.h"
#include "runtime/server/engine.h"

#define WRITE_STATUS_TEXT 512

/* Why no list protects the writes, although the setting asks for one; or the other way round. */
enum write_gap {
    WRITE_GAP_NONE,
    WRITE_GAP_CACHE,          /* auto leaves a cache asynchronous; this raises no alarm */
    WRITE_GAP_REDIS_SENTINEL, /* it has no place for a list */
    WRITE_GAP_NO_SUCCESSOR,   /* kvstash-sentinel grants no lease */
    WRITE_GAP_NO_SENTINEL,    /* in-sync refuses writes meanwhile */
    WRITE_GAP_OLD_VERSION,
    WRITE_GAP_PRIMARY,     /* a replica cannot tell that from the primary's setting */
    WRITE_GAP_OWN_SETTING, /* the list would end with this node's promotion */
};

struct write_status {
    bool applies; /* the server or its shard has a write-quorum, and is in no voting group */
    enum write_gap gap;
    bool inactive;    /* the gap needs an operator */
    bool waits;       /* the shard acknowledges no write */
    bool synced;      /* this node is in sync */
    bool catches_up;  /* it is not, and should be before the next node restarts */
    unsigned copies;  /* nodes that are in sync, with the primary; 0: there is no list */
    bool one_copy;    /* only the primary is, although it has replicas that could be */
    bool was_primary; /* the cluster map names it the primary, but it does not serve */
    char waits_for[WRITE_STATUS_TEXT / 2]; /* addresses with commas between; "": not known */
};

struct write_status write_status_of(const struct engine *e);
/* Appends the fields of INFO replication. */
void write_status_info(const struct engine *e, struct buf *text);
/* False: all is well. Otherwise `text` says what is wrong and what to do. */
bool write_status_alarm(const struct engine *e, char text[WRITE_STATUS_TEXT]);

#endif
