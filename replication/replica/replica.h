/* replica.h - the replication state that all processes of a server share: its role, the stream, and
 * the links to its primary (upstream) and its replicas (downstream).
 *
 * Offsets count the bytes of one command stream, as in Redis: master_repl_offset is the number of
 * bytes ever written. The stream has a replication ID of 40 digits. After a failover the previous
 * ID stays valid up to an offset, so that replicas of the old primary need no full sync.
 *
 *     workers      record changes in the log's rings           shm/log/shm_ring.h
 *     persister    writes the stream, and sync snapshots       persist/feed.h, full_sync_save.h
 *     replicator   sends both to replicas, reads their ACKs    replicator/
 *
 * A worker whose replies wait for replicas takes all three steps itself (loans.h).
 *
 * Process: see each field and function. Locks: none. Crash: each word is one store; fields that
 * belong together are published by a word that is written after them.
 */
#ifndef KVSTASH_REPLICA_REPLICA_H
#define KVSTASH_REPLICA_REPLICA_H

#include "lib/base/slot_set.h"
#include "replication/replica/ack_times.h"
#include "replication/replica/history.h"
#include "replication/replica/tickets.h"
#include "runtime/server/control.h"
#include "runtime/server/part.h"
#include "shm/log/shm_stream.h"
#include "lib/topology/votes_address.h"

#define REPLICA_ID 40u
#define DOWNSTREAM_MAX 64u
#define REPLICA_FROM_REDIS "OK redis" /* the reply to REPLCONF kvstash-server with from_redis set */

enum downstream_state {
    DOWNSTREAM_NONE,  /* the entry is free */
    DOWNSTREAM_WAITS, /* for a full sync to begin */
    DOWNSTREAM_SYNCS, /* it is receiving the snapshot */
    DOWNSTREAM_ONLINE,
    DOWNSTREAM_IMPORTS, /* not a replica: it gets the stream for slots that it imports */
};

/* One connected replica. The replicator writes these fields, and a worker that has borrowed the
 * link those of link_acks.h. */
struct downstream_sh {
    _Atomic uint32_t state;
    uint32_t port; /* its announced listening port */
    char ip[64];
    uint64_t client;          /* its client ID */
    _Atomic uint32_t member;  /* which of quorum-members it is, from 1 on; 0: none (votes.h) */
    _Atomic uint64_t acked;   /* the offset that it has acknowledged, */
    _Atomic uint64_t synced;  /* and the one that its disk has */
    _Atomic uint32_t says;    /* 1: it has sent an ACK, so `acked` is valid */
    _Atomic int64_t acked_ms; /* the time of its last ACK; monotonic */
    /* ---- for the list of awaited.h (REPLCONF kvstash-node) ---- */
    char node[REPLICA_ID + 1]; /* its node ID; "": it has not sent one */
    _Atomic uint32_t leaves;   /* enum in_sync_leave */
    _Atomic uint64_t received; /* it has the stream up to here, and may not have run all; or 0 */
    _Atomic uint32_t silent_ms, delay_ms, is_busy; /* published from `times` */
    struct ack_times times;                        /* only for the process that has the link */
};

/* The snapshot for a full sync. The persister writes one file for all waiting replicas. */
struct replica_copy_sh {
    /* The replicator counts its requests here, after it has set the next three fields. */
    _Atomic uint64_t asked;
    uint32_t dialect; /* of the last request: enum rdb_dialect */
    uint32_t some;    /* 1: the last request is only for these slots */
    struct slot_set slots;
    _Atomic uint64_t cut;    /* persister only: the last request whose offset is known */
    _Atomic uint64_t offset; /* that snapshot contains the stream up to here */
    _Atomic uint64_t ended;  /* the last finished request times 2, plus 1 if it has no file */
};

/* The state of the link to the primary, named as in ROLE. */
enum upstream_state {
    UPSTREAM_NONE,    /* this server is the primary */
    UPSTREAM_CONNECT, /* it will try to connect again */
    UPSTREAM_CONNECTING,
    UPSTREAM_HANDSHAKE,
    UPSTREAM_SYNC, /* it is receiving or loading a full sync */
    UPSTREAM_CONNECTED,
};

#define UPSTREAM_FAULT 512u
#define UPSTREAM_DIVERGED_MS 600000 /* a second divergence within this time is a repetition */

/* The replication IDs. */
struct replica_ids {
    char id[REPLICA_ID + 1];
    char id2[REPLICA_ID + 1]; /* the one before; "000...": none */
    uint64_t second; /* the first byte, counted from 1, that id2 does not cover; UINT64_MAX: none */
};

/* The state of a replica's data. */
enum upstream_data {
    UPSTREAM_DATA_APPLIED, /* they match the stream up to `applied` */
    UPSTREAM_DATA_NONE,    /* invalid: a full sync is being loaded, or has failed */
    UPSTREAM_DATA_COPIED,  /* they are the snapshot that was just loaded */
};

/* Does the persister's feed write the stream? */
enum upstream_feeds {
    UPSTREAM_FEEDS_NOT,
    UPSTREAM_FEEDS, /* every commit from now on */
    UPSTREAM_FEEDS_SOON,
};

/* The stream and the position that continue a full sync. */
struct upstream_copy {
    struct replica_ids ids;
    uint64_t offset, db;
    uint64_t token; /* of the primary, in a group (votes.h); 0: not known */
    bool whole;     /* the data are from this server's own complete files (votes_loaded) */
};

/* The server's role, and its link to the primary. Only the replicator writes these fields, except
 * the requested role and where noted. */
struct upstream_sh {
    _Atomic uint64_t role_now;              /* role[role_now % 2] is current */
    struct replica_role role[2];            /* written alternately; first by the master */
    struct replica_role configured;         /* by the configuration of the last start */
    struct replica_role asked;              /* under CONFIG, with the order's number */
    int64_t asked_ms;                       /* likewise; monotonic */
    _Atomic uint32_t state;                 /* enum upstream_state */
    _Atomic int64_t heard_ms;               /* when the last byte came; monotonic */
    _Atomic int64_t down_ms;                /* since when the link is down; 0: it is up */
    _Atomic uint64_t copy_bytes, copy_read; /* of an incoming full sync */
    _Atomic uint32_t reads; /* 1: the replicator writes the stream, not the persister's feed */
    _Atomic uint32_t feeds; /* enum upstream_feeds; only the persister writes it */
    /* Transactional (T in shm_layout.h): the offset up to which the primary's commands have run,
     * and the database that was selected there. */
    uint64_t applied, applied_db;
    _Atomic uint64_t data;     /* enum upstream_data; the persister writes it during a load */
    struct upstream_copy copy; /* of the last full sync; written before its load is requested */
    /* fault[fault_now % 2] is the link's error; "": none */
    _Atomic uint64_t fault_now;
    char fault[2][UPSTREAM_FAULT];
    /* 1: this server cannot continue the stream, so the next link begins with a full sync */
    _Atomic uint32_t needs_full_sync;
    /* 1: the commands of the last primary came from Redis (exec/replay.h). It stays after a
     * promotion, because the backlog still has them. */
    _Atomic uint32_t from_redis;
    /* 1: the files did not name applied_db, so the stream cannot resume at `applied`. A full sync
     * or a demotion ends that. */
    _Atomic uint64_t lacks_db;
    _Atomic uint64_t divergences; /* how often needs_full_sync was set */
    _Atomic int64_t diverged_ms;  /* when it was last set; monotonic; 0: never for this primary */
    /* the offset at which this server was promoted, plus 1; 0: it has always been a primary */
    _Atomic uint64_t promoted;

    /* the value that ids_now has after the running promotion; 0: none is running */
    _Atomic uint64_t renames;
    _Atomic int64_t role_ms; /* when the role last began to change, or did; monotonic */
    _Atomic uint64_t spooled, spooled_peak; /* bytes (replicator/spool.h) */
};

/* FAILOVER: writes pause until a replica has caught up; then this server becomes its replica
 * (replica/failover.h). */
enum failover_state {
    FAILOVER_NONE,
    FAILOVER_WAITS,      /* for a replica to catch up */
    FAILOVER_REPLICATES, /* this server asks the replica to become the primary */
};
struct failover_sh {
    _Atomic uint32_t state; /* written under CONFIG, after the other fields */
    uint32_t force;         /* 1: at the timeout, promote the replica even if it lags */
    struct replica_role to; /* host "": any replica */
    int64_t until_ms;       /* monotonic; 0: no limit */
    int64_t pause_ms;       /* CLIENT PAUSE as it was before */
    uint32_t pause_all;
    uint64_t epoch; /* all writes have ended when it has passed; 0: not raised yet */
    uint64_t end;   /* of the stream then; 0: not yet */
};

/* The reasons why a worker waits for acknowledgements. */
enum replica_awaits {
    REPLICA_CLIENTS_WAIT = 1 << 0, /* clients in WAIT (cmd_wait.h) */
    REPLICA_REPLIES_WAIT = 1 << 1, /* replies (quorum.h) */
    REPLICA_DISKS_WAIT = 1 << 2,   /* clients in WAITAOF, for this server's disk too */
};

struct replica_sh {
    _Atomic uint64_t ids_now;  /* ids[ids_now % 2] is current */
    struct replica_ids ids[2]; /* written alternately by the replicator; first by the master */
    _Atomic uint32_t wanted;   /* 1: the stream has a reader; several processes write this */
    /* The first byte that some replica still needs. Only the replicator writes it. */
    _Atomic uint64_t needed;
    /* Any process raises this to request acknowledgements (REPLCONF GETACK). */
    _Atomic uint64_t asks;
    _Atomic uint64_t full, partial,
        refused; /* the replicator counts full syncs, and accepted and refused partial ones */
    _Atomic uint64_t acks;         /* counts acknowledgements */
    _Atomic uint64_t throttled_ns; /* the replicator adds up how long it delays writers */
    _Atomic uint64_t crash_asked;  /* asks the replicator to crash (DEBUG CRASH-POINT) */
    /* Bits of enum replica_awaits. Each worker writes only its own entry. */
    _Atomic uint32_t awaited[SHM_SLOTS_MAX];
    /* Between these offsets the stream has only PINGs and GETACKs. The feed writes them. */
    _Atomic uint64_t quiet_from, quiet_to;
    struct tickets_sh tickets; /* only the feed writes this */
    struct failover_sh failover;
    struct replica_copy_sh copy;
    struct upstream_sh upstream;
    struct history_sh history;
    struct downstream_sh downstream[DOWNSTREAM_MAX];
    struct shm_stream_sh stream; /* last: most of it has no memory before there is a stream */
};

static inline struct replica_sh *
replica_shared(const struct control_sh *c)
{
    return part_shared(c, PART_replica);
}
/* master_repl_offset. */
static inline uint64_t
replica_offset(const struct replica_sh *r)
{
    return shm_stream_place(&r->stream).end;
}
/* Draws an ID of hexadecimal digits. */
void replica_draw_id(char id[REPLICA_ID + 1]);
void replica_ids(const struct replica_sh *r, struct replica_ids *ids);
/* Does this server's stream continue data that end at this offset of the stream with this ID? */
bool replica_continues(const struct replica_sh *r, const char *id, uint64_t offset);
/* Does this server have all the data of a replica that sends PSYNC with these arguments? */
bool replica_has_all_before(const struct replica_sh *r, const char *id, uint64_t from);
/* Where the data end in the present stream, if replica_has_data. */
struct history_end replica_end(const struct replica_sh *r);
/* The history gets the former ID, if there is one. */
void replica_set_ids(struct replica_sh *r, const struct replica_ids *ids);
struct replica_role replica_role(const struct replica_sh *r);
/* Do both name the same server, or nobody? */
bool replica_role_is_same(const struct replica_role *a, const struct replica_role *b);
void replica_set_role(struct replica_sh *r, const struct replica_role *role);
/* Asks the replicator to change the role (ORDER_REPLICAOF). The result is for session->awaits. */
uint64_t replica_ask_role(struct engine *e, const struct replica_role *role);
/* The same while the caller holds CONFIG. by: the sentinel's order (managed.h); NULL: the request
 * is not from a sentinel. */
struct managed_order;
uint64_t replica_ask_role_locked(
    struct engine *e, const struct replica_role *role, const struct managed_order *by);
/* Creates a new replication ID for a promotion. The old one stays valid up to the current
 * offset. */
void replica_shift_ids(struct replica_sh *r);
/* The stream's writer drops the bytes that are older than the backlog, and that no replica
 * needs. */
void replica_trim(const struct replica_sh *r, struct shm_stream *s, uint64_t backlog);
/* Truncates the stream to the applied offset. That drops commands which this server has received
 * but not run, such as half a transaction. The caller closes its replicas and changes the
 * replication ID. */
void replica_truncate(const struct replica_sh *r, struct shm_stream *s);
/* Call it at a start, before other processes run. A replica then refuses writes. A primary notes
 * that its log may have writes that are not in its stream yet. */
void replica_begin(struct shm_region *region);
/* The master calls this after CONFIG REWRITE has written the current role, so that the next start
 * does not take it for an operator's edit. */
void replica_rewritten(struct control_sh *c);
/* Call it at a start, after the load and before other processes run. The files may state a
 * replication ID and offset. A replica then requests the rest of that stream. A primary begins a
 * new one, which its replicas can continue from that offset. rings: the number of processes that
 * will write. */
void replica_loaded(struct shm_region *region, unsigned rings);
/* The server no longer keeps a backlog, so later writes get a new replication ID. */
void replica_forget(struct replica_sh *r);
/* Do the data match the stream? Not while a replica waits for its first full sync, or loads one. */
static inline bool
replica_has_data(const struct replica_sh *r)
{
    return atomic_load(&r->upstream.data) == UPSTREAM_DATA_APPLIED;
}
/* Does some process write the stream, and keep a backlog? */
static inline bool
replica_has_backlog(const struct replica_sh *r)
{
    return atomic_load(&r->upstream.feeds) == UPSTREAM_FEEDS ||
        atomic_load(&r->upstream.reads) != 0;
}
/* The state's name in INFO. */
const char *downstream_state_name(uint32_t state);
/* The number of replicas that are online or in a full sync: INFO's connected_slaves. */
unsigned replica_count_connected(const struct replica_sh *r);
/* replica_count counts the online replicas that meet one of these conditions. */
enum replica_fact {
    REPLICA_IS_ONLINE,
    REPLICA_HAS,           /* it has acknowledged this offset, */
    REPLICA_VOTES_AND_HAS, /* and has a vote */
    REPLICA_HAS_SYNCED,    /* its disk has this offset; with 0, every replica counts */
    REPLICA_LACKS,         /* it has not acknowledged this offset */
    REPLICA_ACKED_SINCE,   /* it has sent an ACK since this time; monotonic milliseconds */
};
unsigned replica_count(const struct replica_sh *r, enum replica_fact fact, uint64_t than);
/* The highest client ID among the online replicas that have sent an acknowledgement; 0: there is
 * none. */
uint64_t replica_newest(const struct replica_sh *r);
/* Are the effects of all tickets below this one in the stream? Also true if the persister does not
 * write the stream. */
bool replica_is_written(const struct replica_sh *r, uint64_t ticket);
/* Is the persister making a snapshot for a full sync? */
static inline bool
replica_makes_snapshot(const struct replica_sh *r)
{
    return atomic_load(&r->copy.ended) >> 1 != atomic_load(&r->copy.asked);
}
/* Counts for INFO the bytes received from the primary and sent to replicas. */
static inline void
replica_count_bytes(struct control_sh *c, unsigned slot, size_t in, size_t out)
{
    struct control_slot_sh *own = &c->slot[slot];
    atomic_fetch_add_explicit(&own->bytes_in, in, memory_order_relaxed);
    atomic_fetch_add_explicit(&own->repl_in, in, memory_order_relaxed);
    atomic_fetch_add_explicit(&own->bytes_out, out, memory_order_relaxed);
    atomic_fetch_add_explicit(&own->repl_out, out, memory_order_relaxed);
}

#endif
