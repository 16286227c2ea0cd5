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

struct write_status {
    bool applies;    /* the server or its shard has a write-quorum, and is in no voting group */
    bool inactive;   /* in-sync is not in force, or would end with this node's promotion */
    bool waits;      /* the shard acknowledges no write */
    bool synced;     /* this node is in sync */
    bool catches_up; /* it is not, and should be before the next node restarts */
    unsigned copies; /* nodes that are in sync, with the primary; 0: that option is not in force */
    char waits_for[WRITE_STATUS_TEXT / 2]; /* addresses with commas between; "": not known */
};

struct write_status write_status_of(const struct engine *e);
/* Appends the fields of INFO replication. */
void write_status_info(const struct engine *e, struct buf *text);
/* False: all is well. Otherwise `text` says what is wrong and what to do. */
bool write_status_alarm(const struct engine *e, char text[WRITE_STATUS_TEXT]);

#endif
