/* managed.h - a server to which kvstash-sentinel gives its role and its lease (cmd_kvstash.c).
 *
 * The members of a group that votes guard themselves (votes.h). The others replicate asynchronously,
 * and a store outside, the engine, says who leads. Tokens, promises and the lease are the same:
 *
 *   - A sentinel gives orders under a token, which it alone got from the engine. A server refuses a
 *     lower one than it has promised, also after a loss of its region (token_file.h).
 *   - It leads only if it was told to hold before, under the same token, and once. If it has lost its
 *     region since it answered, its data may be older than what the sentinel chose it for, or none.
 *   - A leader answers clients only under a lease. This is compared once a turn, behind the commands
 *     and before their replies leave (worker/hold.h). It runs from a value of the leader's own clock
 *     that the sentinel sends back, so it does not matter how long that was under way.
 *   - A lease that has ended never begins again. The leader then follows nobody and closes its
 *     clients: whoever asks it is told the truth at once, and nobody waits for a lease that is over.
 *
 * When the engine pauses, sentinels give no lease. So it also goes on while every server that may
 * lead next acknowledges the stream; the sentinel names them with each lease. That is safe: who has
 * acknowledged something holds for its leader for longer than that prolongs the lease
 * (VOTES_PROMISE_NS), and tells how long (lasts_ms). A sentinel asks the servers to hold for a new
 * token, after which they acknowledge nothing more to the old leader, and waits for the longest
 * lasts_ms before one of them leads. That one was among those without whom the lease could not go on.
 *
 * tests/proofs/model/orders.pml shows what each rule is for.
 *
 * Process: as the words say. Locks: CONFIG, for what others ask the replicator. Crash: an order is
 * carried out by the next replicator.
 */
#ifndef KVSTASH_REPLICA_MANAGED_H
#define KVSTASH_REPLICA_MANAGED_H

#include "replication/replica/awaited.h"
#include "replication/replica/replica.h"
#include "replication/replica/token_file.h"
#include "replication/replica/votes.h"

#define MANAGED_ETCD_MAX (TOKEN_FILE_ETCD - 1)
#define MANAGED_LEASE_MAX_MS 86400000

/* Servers that may lead next, by the addresses that INFO shows of followers. */
struct managed_successors {
    uint32_t known; /* 0: nobody has named them: the lease does not go on without a sentinel */
    uint32_t n;
    struct replica_role at[VOTES_MEMBERS];
};

/* What a sentinel has ordered. */
struct managed_order {
    uint64_t token; /* 0: it was no sentinel */
    char group[TOKEN_FILE_GROUP];
};

struct managed_sh {
    /* ---- what outlives the program: S of the replicator ---- */
    _Atomic uint64_t on;    /* 1: managed; control->managed says it to all */
    _Atomic uint64_t known; /* 1: `on` has what the file says, or is newer */
    /* the last token that it was told to hold for, and no role since: under this it may lead */
    _Atomic uint64_t held;
    char group[TOKEN_FILE_GROUP];
    char etcd[MANAGED_ETCD_MAX + 1]; /* C, under CONFIG: to which it belongs */
    /* ---- what does not: under CONFIG ---- */
    struct managed_order hold; /* with the number of the order to hold */
    struct managed_order role; /* likewise to take a role: whom to follow stands in replica.h */
    /* both outlive the program too: its lease goes on by itself while the engine pauses */
    struct managed_successors others;
    _Atomic uint64_t others_given; /* how often; raised behind them */
    _Atomic int64_t leased_ns; /* the end of the last lease that a sentinel gave (clock_boot_ns) */
    /* until then the sentinels of its engine had something to say: an order, or a lease (clock_boot_ns) */
    _Atomic int64_t spoken_ns;
    /* what it keeps for them, beside `engine`, as token_file.h has it */
    char etcd_at[TOKEN_FILE_TEXT], members[TOKEN_FILE_TEXT], known_as[TOKEN_FILE_GROUP];
    char sentinels[TOKEN_FILE_TEXT], receipts[TOKEN_FILE_RECEIPTS];
    uint32_t leases_ms;
    _Atomic uint64_t told;     /* how often these changed; raised behind them */
    _Atomic int64_t looked_ns; /* when somebody last asked for the server's state (clock_boot_ns) */
    /* ---- the master writes these before it forks; 0: none ---- */
    uint64_t argument; /* the checksum of its --restore-from */
    /* the checksum of the one that has brought a backup to a new disk, and the token of these data */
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

/* The error for an order or a follower of another group; the own group's name follows. */
#define MANAGED_OTHER_GROUP "ERR This server belongs to the group"
/* Do sentinels manage this server under another name than these n bytes? */
bool managed_is_foreign(const struct engine *e, const char *group, size_t n);

/* Nobody else gives it a role. True: an error was replied, which says who does. */
bool managed_refuses(struct cmd *c);

/* ---- orders: what these return is for session->awaits ---- */

/* ORDER_HOLD; FREES: the server is its administrator's again. */
enum managed_hold { MANAGED_HOLDS, MANAGED_FREES };
uint64_t managed_ask_hold(struct engine *e, const struct managed_order *o, enum managed_hold what);
/* ORDER_REPLICAOF. */
uint64_t managed_ask_role(
    struct engine *e, const struct managed_order *o, const struct replica_role *role);

/* ---- the lease ---- */

/* In the form of quorum-members. False, with the reason. */
bool managed_read_successors(
    const char *text, size_t len, struct managed_successors *o, char error[PARAM_ERROR_MAX]);

/* Has a sentinel of the server's engine given it a lease that still lasts? */
bool managed_is_leased(const struct engine *e);

/* Replies may be waiting for a lease, or for a shorter list (awaited.h). */
void managed_wake_workers(struct engine *e);

/* The lease runs for so long from this value of clock_boot_ns on. */
enum lease_grant managed_give_lease(struct engine *e, uint64_t token, int64_t clock_ns, int64_t ms,
    const struct managed_successors *others);

/* False: the engine is not the old one. Texts end with 0. at: where the new one's members are; "": that is told
 * later (managed_keep). The server keeps its group's addresses, unless the new text is empty. */
bool managed_bind_etcd(struct engine *e, const char *old, const char *new, const char *at);

/* ---- what it keeps for sentinels that have lost everything (sentinel/groups/memory.h) ---- */

/* False: the engine is not the one that `memory` names. */
bool managed_keep(struct engine *e, const struct token_memory *memory);
/* Needs CONFIG. */
struct token_memory managed_memory(const struct managed_sh *m);
void managed_forget(struct managed_sh *m);
/* The server belongs to no engine any more, so that sentinels with another one may take it. */
void managed_unbind_etcd(struct engine *e);
/* A sentinel of its engine has given an order. */
void managed_note_order(struct engine *e);
/* For how long none of them has said anything. */
long managed_silent_ms(const struct engine *e);
/* Sentinels ask each server that they know for its state once a second. One of them asks now. */
void managed_note_poll(struct engine *e);
/* For how long no sentinel has asked. */
long managed_unseen_ms(const struct engine *e);

#endif
