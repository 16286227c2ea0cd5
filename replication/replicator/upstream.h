/* leader.h - the link to the server that this one follows.
 *
 *     CONNECT     tried soon, then later each time
 *     HANDSHAKE   PING, AUTH, REPLCONF, PSYNC
 *     SYNC        a full copy comes into a file, and is loaded by the persister (persist/reread.h);
 *                 the stream waits in another file (spool.h)
 *     CONNECTED   the stream is run (applier.h), and kept for this server's own followers
 *
 * With tls-replication its bytes go through a relay (tls_client.h), and nothing else differs.
 *
 * A command of the stream that cannot run means that the data have diverged: the link begins anew
 * with a full copy. The pause before it is a second, and doubles up to a minute while that repeats.
 *
 * Whatever breaks the link, or speaks against what the leader sends, is told once in the log and in
 * INFO, and the link is tried again. What has run is known exactly: the next PSYNC asks for the
 * byte behind it.
 *
 * Process: replicator. Locks: none. Crash: the successor reads in the region whom it follows, and
 * how far.
 */
#ifndef KVSTASH_REPLICATOR_UPSTREAM_H
#define KVSTASH_REPLICATOR_UPSTREAM_H

#include "replication/replicator/replicator.h"

struct upstream;

/* NULL: no private memory. */
struct upstream *upstream_open(struct replicator *r);
void upstream_close(struct upstream *l);
/* False: a full copy is being loaded, and nobody knows yet what the data are. Needs the stream
 * (role.c). */
bool upstream_settle(struct upstream *l);
/* Follows from now on whom the role names. */
void upstream_reconnect(struct upstream *l);
/* A sentinel has told this server to hold, and orders in the next moment whom it follows, or that it
 * leads. It asks its old leader for nothing meanwhile: that one would hear the new token, and cease to
 * lead. */
void upstream_await_order(struct upstream *l);
/* It is to follow somebody, by order: what went wrong before does not count any more. */
void upstream_clear_faults(struct upstream *l);
/* A candidate (candidate.h) gets what this member has and it lacks: data of the leader with this token,
 * up to this offset at least. leader_follow ends that. */
void upstream_copy_from(
    struct upstream *l, const struct replica_role *member, uint64_t token, uint64_t end);
/* Tells a primary that hands over which members this server reaches: bits. */
void upstream_report(struct upstream *l, unsigned reaches);
/* The link ends, and is not tried again. */
void upstream_disconnect(struct upstream *l);
/* Ten times a second: tries again, acknowledges, watches over the time. */
void upstream_watch(struct upstream *l);

#endif
