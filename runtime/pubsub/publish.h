/* publish.h - sends a published message to the workers that have subscribers.
 *
 *   publish_count    counts the subscribers; usually there are none, and nothing follows
 *   publish_post     adds the message to the caller's transaction: it is sent if and only if that
 *                    commits
 *   publish_route    finds the receivers at the commit, under CHANNELS. If their number has
 *                    changed, the transaction runs again, so the count in the reply is true
 *
 * Each worker with subscribers gets one message, and delivers it (clients/pubsub_delivery.h).
 *
 * In a cluster clients may listen at any node. So the replicator gets the message, too, and sends
 * it to the other nodes (replicator/broadcast.h), which publish it to their own clients and do not
 * forward it: every message takes one step, and nobody gets it twice.
 *
 * Locks: CHANNELS, from the commit on, except in publish_commit_unlocked. Order: that of the
 * commits, the same for all subscribers.
 * Crash: as the transaction; see shm_mail.h.
 */
#ifndef KVSTASH_SERVER_PUBLISH_H
#define KVSTASH_SERVER_PUBLISH_H

#include "runtime/pubsub/channels.h"
#include "runtime/server/control.h"
#include "runtime/server/part.h"

/* Sentinels of all kinds publish here every two seconds, on each server that they watch. */
#define PUBLISH_HELLO "__sentinel__:hello"

/* Messages between the cluster's nodes, one for each node that gets it. By kind: CHANNELS_PLAIN,
 * CHANNELS_SHARD. */
struct publish_sh {
    _Atomic uint64_t received[2];  /* C: of the workers */
    _Atomic uint64_t dropped;      /* C: a node was too slow or away, or the replicator was */
    _Atomic uint64_t sent[2];      /* S of the replicator, as the rest */
    _Atomic uint64_t behind;       /* how often a node began to miss messages */
    _Atomic uint64_t links, waits; /* to nodes that take messages; bytes that wait for nodes */
    _Atomic uint64_t queued;       /* messages that wait; the next replicator counts them as lost */
    /* Their difference is the backlog: the bytes that publishers of a kind may have to wait for. */
    _Atomic uint64_t posted;     /* C: the workers add the bytes of each message */
    _Atomic uint64_t settled[2]; /* S of the replicator */
    _Atomic int64_t hello_ms; /* workers: the last message on PUBLISH_HELLO; monotonic; 0: none */
};

#define PUBLISH_OVERHEAD_BYTES 200u /* of a queued message, beside its channel and text */

static inline struct publish_sh *
publish_shared(const struct control_sh *c)
{
    return part_shared(c, PART_publish);
}

/* How many subscriptions match the channel. */
uint64_t publish_count(struct engine *e, enum channels_kind kind, const char *channel, size_t clen);
/* Needs a running transaction. `count` is the result of publish_count that the reply has, or
 * PUBLISH_UNCOUNTED if no reply has one. */
#define PUBLISH_UNCOUNTED UINT64_MAX
void publish_post(struct engine *e, enum channels_kind kind, uint64_t count, const char *channel,
    size_t clen, const char *message, size_t len);

/* Likewise hands it over for the cluster's other nodes: all, or with CHANNELS_SHARD those of this group.
 * While the replicator is away the message is dropped, and counted. */
void publish_broadcast(struct engine *e, struct session *s, enum channels_kind kind,
    const char *channel, size_t clen, const char *message, size_t len);
/* The bytes of messages that may wait for other nodes. */
uint64_t publish_queue_limit(const struct engine *e);
/* Must this client wait with a message of this kind, so that a node which still reads misses none?
 * Only in a cluster; call/publish_share.h has the rule. */
bool publish_must_wait(const struct engine *e, const struct session *s, enum channels_kind kind);

enum publish_result {
    PUBLISH_SENT,
    PUBLISH_STALE,  /* undone, because subscriptions have changed: repeat it with shm_tx_commit */
    PUBLISH_FAILED, /* undone: tx->want */
};
/* Commits a transaction that has only messages and holds no lock, without taking CHANNELS. Under the
 * locks of the receivers' mailboxes, which order the messages, it checks that nobody has held
 * CHANNELS for a change since it looked them up. */
enum publish_result publish_commit_unlocked(struct engine *e);

/* The router of every engine's transactions. */
unsigned publish_route(void *arg, struct shm_tx *tx, unsigned kind, const char *bytes, size_t len,
    struct shm_mail_address to[SHM_SLOTS_MAX]);

#endif
