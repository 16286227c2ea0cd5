/* fanout_link.h - a worker's pool of connections to other nodes, for queries over all shards.
 *
 * A link carries one request at a time, because the other node may offload it. It logs in and uses
 * TLS as replication does, and is not used again once a parameter has changed.
 *
 * Process: workers. Locks: CONFIG, to read the login. Crash: the successor closes the sockets.
 */
#ifndef KVSTASH_CLUSTER_FANOUT_LINK_H
#define KVSTASH_CLUSTER_FANOUT_LINK_H

#include "lib/base/buf.h"
#include "replication/cluster/cluster_map.h"
#include "runtime/server/engine.h"

struct fanout_link;

enum fanout_reply {
    FANOUT_REPLY_NONE,  /* not yet */
    FANOUT_REPLY_PART,  /* `reply` has its bytes */
    FANOUT_REPLY_ERROR, /* `reply` has its text and a NUL */
    FANOUT_REPLY_LOST,  /* the connection has failed; `reply` has the reason and a NUL */
};

unsigned fanout_link_port(const struct engine *e, const struct cluster_node_sh *node);
/* An idle link, or a new one. NULL: too many are in use, or memory is short; try again later. */
struct fanout_link *fanout_link_take(struct engine *e, const struct cluster_node_sh *node);
/* The caller appends one request to it. */
struct buf *fanout_link_output(struct fanout_link *link);
/* Sends and receives without waiting; parked commands run again when more arrives. `reply` is
 * empty. A part of more than *budget bytes is an error; else its size is taken off. */
enum fanout_reply fanout_link_poll(struct fanout_link *link, size_t *budget, struct buf *reply);
/* Keeps the link for the next request if its reply was read, and closes it otherwise. */
void fanout_link_release(struct fanout_link *link);
/* Closes the links that have been idle for so long. */
void fanout_link_close_idle(int64_t idle_ms);

#endif
