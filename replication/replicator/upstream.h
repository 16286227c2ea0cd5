/* upstream.h - a replica's link to its primary: connects, syncs, and applies the replication
 * stream.
 *
 *     CONNECT     the replica retries, with growing pauses
 *     HANDSHAKE   PING, AUTH, REPLCONF, PSYNC
 *     SYNC        the snapshot goes into a file, which the persister loads (persist/reread.h);
 *                 the stream waits in another file (spool.h)
 *     CONNECTED   the replica runs the stream (applier.h), and keeps it for its own replicas
 *
 * With tls-replication the bytes go through a relay (tls_client.h), and nothing else differs.
 *
 * If a command of the stream cannot run, the data have diverged, and the replica reconnects for a
 * full sync. The pause before that is a second, and doubles up to a minute while the fault repeats.
 *
 * When the link breaks, or the replica rejects the primary's input, it reports the reason once in
 * the log and in INFO, and reconnects. It knows exactly what has run: the next PSYNC asks for the
 * byte after that.
 *
 * Process: replicator. Locks: none. Crash: the next replicator finds the primary's address and the
 * offset in the region.
 */
#ifndef KVSTASH_REPLICATOR_UPSTREAM_H
#define KVSTASH_REPLICATOR_UPSTREAM_H

#include "replication/replicator/replicator.h"

struct upstream;

/* NULL: no private memory. */
struct upstream *upstream_open(struct replicator *r);
void upstream_close(struct upstream *l);
/* Completes a full sync whose load has ended. False: a load is still running, so nobody knows yet
 * what the data are. The replicator must own the stream (role.c). */
bool upstream_settle(struct upstream *l);
/* Has this replica acknowledged writes that it has not run yet? The link must stay until it has. */
bool upstream_is_ahead(const struct upstream *l);
/* Closes the link. The next one goes to the primary that the current role names. */
void upstream_reconnect(struct upstream *l);
/* Delays reconnecting after a promise to a sentinel, which is about to assign this server's role.
 * The old primary would learn the new token from the handshake, and step down. */
void upstream_await_order(struct upstream *l);
/* Forgets earlier link errors and divergences, when the server is ordered to replicate. */
void upstream_clear_faults(struct upstream *l);
/* Makes a candidate (candidate.h) sync from a member with newer data. These must have this token,
 * and reach at least the offset `end`. upstream_reconnect ends that link. */
void upstream_copy_from(
    struct upstream *l, const struct replica_role *member, uint64_t token, uint64_t end);
/* Reports to a primary that hands over which members this server reaches, one bit for each. */
void upstream_report(struct upstream *l, unsigned reaches);
/* Closes the link, and does not reconnect. */
void upstream_disconnect(struct upstream *l);
/* Reconnects, sends acknowledgements and checks timeouts. Call it ten times a second. */
void upstream_watch(struct upstream *l);

#endif
