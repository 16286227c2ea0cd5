/* loans.h - the persister lends the feed, and the replicator its links, to the workers.
 *
 * So a worker whose replies wait for replicas adds their writes to the stream, sends them, and
 * reads the acknowledgements itself (worker/push.h), and neither of the two processes wakes up.
 *
 * The invariants:
 *
 *   1. The feed (stream_feed.h) and each link have one user at a time: the owner while they are not
 *      lent, and otherwise the worker that holds the lock STREAM.
 *   2. An owner lends only while it has no work, and takes back before it does any. It clears its
 *      word, and then passes through the lock. So it needs no lock for its work.
 *   3. A worker waits for nothing while it holds the lock, and feeds one group at most. If it
 *      cannot have the lock or the loan, or leaves work undone, it wakes the owner.
 *   4. A worker marks what it uses, and clears the mark when the shared state is whole again. Only
 *      the owner repairs what is marked: the persister continues after the stream's published end,
 *      and the replicator asks the kernel how many bytes have moved. So a link outlives a worker,
 *      and no byte is sent twice.
 *   5. A socket of which a worker may have a copy is shut down, or lies in a message that waits in
 *      the handoff socket, on the opposite way to those of sync_handoff.h. Workers get their copies
 *      by peeking at that message. The next replicator takes it, and ends the connections.
 *
 * Nobody can take the lock from a stopped worker, which could still send later. The master kills
 * such a worker early (master/supervise/watchdog.h).
 *
 * Process: workers, persister, replicator. Locks: STREAM. Crash: see 4. An owner's successor first
 * takes back; a start or an upgrade begins without loans.
 */
#ifndef KVSTASH_REPLICA_LOANS_H
#define KVSTASH_REPLICA_LOANS_H

#include "lib/base/fd_pass.h"
#include "replication/replica/stream_feed.h"

#define LOAN_LINKS FD_PASS_MOST      /* with more replicas the replicator sends to all */
#define LOAN_INPUT_BYTES 2048u       /* a worker reads at most this much at once, */
#define LOAN_SEND_BYTES (512u << 10) /* and sends this much */

/* A link to an online replica. The replicator fills it in before each loan. */
struct link_loan_sh {
    uint32_t entry;            /* in replica_sh.downstream */
    _Atomic uint32_t is_used;  /* the mark: more bytes may have moved than the next two say */
    _Atomic uint64_t at;       /* the next byte of the stream to send */
    _Atomic uint32_t received; /* the bytes of input that were dealt with; it wraps */
    char in[LOAN_INPUT_BYTES]; /* the input after those */
};

struct loans_sh {
    /* ---- workers read these in each turn ---- */
    _Atomic uint32_t is_feed_lent;
    _Atomic uint32_t links_lent; /* how many of `link`; a worker may return them by storing 0 */
    _Atomic uint32_t sockets;    /* the number of the message that has the sockets of `link` */
    /* ---- from workers to the replicator ---- */
    _Alignas(64) _Atomic uint64_t pushes; /* counts the times that a worker has fed the stream */
    _Atomic uint32_t awaits_loan;         /* a worker would listen if the links were lent */
    /* ---- what is lent ---- */
    _Atomic uint32_t is_feed_used; /* the mark */
    struct stream_feed_sh feed;
    struct link_loan_sh link[LOAN_LINKS];
};

static inline struct loans_sh *
loans_shared(const struct control_sh *c)
{
    return part_shared(c, PART_loans);
}

/* Takes the lock for a worker. False: it has stayed busy for this long. */
bool loans_enter(struct engine *e, uint32_t patience_us);
void loans_leave(struct engine *e);
/* For an owner: clears is_feed_lent or links_lent, and waits until no worker uses that loan.
 * Returns the word's former value. */
uint32_t loans_take_back(struct engine *e, _Atomic uint32_t *word);

#endif
