/* managed.h - the state of a server that gets its role and its lease from kvstash-sentinel.
 *
 * Voting members elect their own primary (votes.h). Other servers replicate asynchronously, and
 * etcd records which is the primary. Sentinels send them the commands of cmd_kvstash.c. Tokens,
 * promises and the lease are the same in both cases:
 *
 *   - A sentinel sends orders with a token that etcd has given only to it. A server refuses a lower
 *     token than it has promised, even after it has lost its region (token_file.h).
 *   - A server accepts a promotion only after a HOLD with the same token, and only once. If it has
 *     lost its region since it answered, it may no longer have the data for which it was chosen.
 *   - A primary serves clients only under a lease. A worker checks it once a turn, after the
 *     commands and before it sends their replies (worker/hold.h). The lease starts at a value of
 *     the primary's own clock that the sentinel sends back, so network delays do not matter.
 *   - An expired lease is never renewed. The primary then steps down and closes its clients, so
 *     they learn its state at once, and do not wait for that lease.
 *
 * Sentinels grant no lease while etcd is unavailable. So the lease is also extended while every
 * possible successor acknowledges the stream; the sentinel names them with each lease. That is
 * safe, because an acknowledgement binds a replica for longer than it extends the lease
 * (VOTES_PROMISE_NS), and the replica reports the remaining time (lasts_ms). A sentinel asks the
 * servers to promise a new token, after which they acknowledge nothing to the old primary. It waits
 * for the longest lasts_ms before it promotes one of them. The old lease cannot be extended without
 * that server.
 *
 * tests/proofs/model/orders.pml shows what each rule is for.
 *
 * Process: see each field and function. Locks: CONFIG, for requests to the replicator. Crash: the
 * next replicator carries out a pending order.
 */
#ifndef KVSTASH_REPLICA_MANAGED_H
#define KVSTASH_REPLICA_MANAGED_H

#include "replication/replica/awaited.h"
#include "replication/replica/replica.h"
#include "replication/replica/token_file.h"
#include "replication/replica/votes.h"

#define MANAGED_ETCD_MAX (TOKEN_FILE_ETCD - 1)
#define MANAGED_LEASE_MAX_MS 86400000

/* The possible successors, by the addresses that INFO shows for replicas. */
struct managed_successors {
    uint32_t known; /* 0: no sentinel has named them, so only a sentinel extends the lease */
    uint32_t n;
    struct replica_role at[VOTES_MEMBERS];
};

/* A sentinel's order. */
struct managed_order {
    uint64_t token; /* 0: the order is not from a sentinel */
    char group[TOKEN_FILE_GROUP];
};

struct managed_sh {
    /* ---- these outlive an upgrade; the replicator writes them ---- */
    _Atomic uint64_t on;    /* 1: managed; control->managed publishes it */
    _Atomic uint64_t known; /* 1: `on` is from the file, or is newer */
    /* The token of the last HOLD, if the server has got no role since. It may be promoted with
     * it. */
    _Atomic uint64_t held;
    char group[TOKEN_FILE_GROUP];
    char etcd[MANAGED_ETCD_MAX + 1]; /* its etcd cluster; any process writes, under CONFIG */
    /* ---- these do not; written under CONFIG ---- */
    struct managed_order hold; /* written together with ORDER_HOLD */
    struct managed_order role; /* likewise with ORDER_REPLICAOF; replica.h has the primary */
    /* These two also outlive an upgrade, so that replicas extend the lease while etcd is
     * unavailable. */
    struct managed_successors others;
    _Atomic uint64_t others_given; /* counts changes; raised after each */
    _Atomic int64_t leased_ns; /* the end of the last lease that a sentinel gave (clock_boot_ns) */
    /* the time of its sentinels' last order, or the end of their last lease (clock_boot_ns) */
    _Atomic int64_t spoken_ns;
    /* The server stores these for its sentinels; token_file.h explains them. */
    char etcd_at[TOKEN_FILE_TEXT], members[TOKEN_FILE_TEXT], known_as[TOKEN_FILE_GROUP];
    char sentinels[TOKEN_FILE_TEXT], receipts[TOKEN_FILE_RECEIPTS];
    uint32_t leases_ms;
    _Atomic uint64_t told;     /* counts their changes; raised after each */
    _Atomic int64_t looked_ns; /* when somebody last asked for the server's state (clock_boot_ns) */
    /* ---- the master writes these before it forks; 0: none ---- */
    uint64_t argument; /* the checksum of its --restore-from */
    /* the checksum of the one that has brought a backup to a new disk, and the token of these
     * data */
    uint64_t backup, backup_token;
    struct awaited_sh awaited;
};

static inline struct managed_sh *
managed_shared(const struct control_sh *c)
{
    return part_shared(c, PART_managed);
}
static inline bool
managed_on(const struct engine *e)
{
    return atomic_load_explicit(&e->control->managed, memory_order_relaxed) != 0 && !votes_on(e);
}

/* The error for an order or a replica of another group. The caller appends this group's name. */
#define MANAGED_OTHER_GROUP "ERR This server belongs to the group"
/* Do sentinels manage this server under another name than these n bytes? */
bool managed_is_foreign(const struct engine *e, const char *group, size_t n);

/* Refuses a manual change of role if sentinels manage the server. True: an error was replied. */
bool managed_refuses(struct cmd *c);

/* ---- orders; the results are for session->awaits ---- */

/* Requests ORDER_HOLD. MANAGED_FREES returns control to the administrator. */
enum managed_hold { MANAGED_HOLDS, MANAGED_FREES };
uint64_t managed_ask_hold(struct engine *e, const struct managed_order *o, enum managed_hold what);
/* Requests ORDER_REPLICAOF. */
uint64_t managed_ask_role(
    struct engine *e, const struct managed_order *o, const struct replica_role *role);

/* ---- the lease ---- */

/* Parses a list in the form of quorum-members. False: `error` has the reason. */
bool managed_read_successors(
    const char *text, size_t len, struct managed_successors *o, char error[PARAM_ERROR_MAX]);

/* Has a sentinel of the server's etcd cluster granted it a lease that has not expired? */
bool managed_is_leased(const struct engine *e);

/* Replies may be waiting for a lease, or for a shorter list (awaited.h). */
void managed_wake_workers(struct engine *e);

/* Grants a lease of `ms` milliseconds, which starts at this value of clock_boot_ns. */
enum lease_grant managed_give_lease(struct engine *e, uint64_t token, int64_t clock_ns, int64_t ms,
    const struct managed_successors *others);

/* Binds the server to the etcd cluster `new`. False: it is not bound to `old`. Texts end with a
 * NUL. at: the addresses of the new etcd members; "": managed_keep sets them later. The server
 * keeps its group's addresses, unless `new` is empty. */
bool managed_bind_etcd(struct engine *e, const char *old, const char *new, const char *at);

/* ---- state stored for sentinels that lose their own (sentinel/groups/stored_group.h) ---- */

/* Stores `memory`. False: it names another etcd cluster than the server's. */
bool managed_keep(struct engine *e, const struct token_memory *memory);
/* Needs CONFIG. */
struct token_memory managed_memory(const struct managed_sh *m);
void managed_forget(struct managed_sh *m);
/* Unbinds the server from its etcd cluster, so that sentinels with another one may manage it. */
void managed_unbind_etcd(struct engine *e);
/* Records that a sentinel of its etcd cluster has sent an order. */
void managed_note_order(struct engine *e);
/* The time since their last order, or since the end of their last lease. */
long managed_silent_ms(const struct engine *e);
/* Records a request for the server's state. Sentinels send one to each known server once a
 * second. */
void managed_note_poll(struct engine *e);
/* The time since the last such request. */
long managed_unseen_ms(const struct engine *e);

#endif
