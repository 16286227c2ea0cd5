/* replica.h - replication, as all processes of this server see it: who leads, the stream, the
 * followers.
 *
 * Offsets count the bytes of one command stream, as Redis counts them: master_repl_offset is the
 * number of bytes that there ever were. The stream's name is an id of 40 digits; after a change of
 * leaders the old id stands beside it, valid up to a byte, so that followers of the old leader can
 * go on.
 *
 *     workers      say what changed, in the log's rings         shm/log/shm_ring.h
 *     persister    makes the stream of it, and full copies      persist/feed.h, persist/copies.h
 *     replicator   sends both to followers, and hears them      replicator/
 *
 * Process: as the words say. Locks: none. Crash: each word is one store; what belongs together is
 * shown by a word behind it.
 */
#ifndef KVSTASH_REPLICA_REPLICA_H
#define KVSTASH_REPLICA_REPLICA_H

#include "lib/base/slot_set.h"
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
    DOWNSTREAM_NONE,   /* the place is free */
    DOWNSTREAM_WAITS,  /* for a full copy to begin */
    DOWNSTREAM_SYNCS, /* it is sent one */
    DOWNSTREAM_ONLINE,
    DOWNSTREAM_IMPORTS, /* no follower of this server: it gets the stream for slots that leave it */
};

/* S of the replicator. */
struct downstream_sh {
    _Atomic uint32_t state;
    uint32_t port; /* on which it says that it listens */
    char ip[64];
    uint64_t client;          /* its number among clients */
    _Atomic uint32_t member;  /* which of quorum-members it is, from 1 on; 0: none (votes.h) */
    _Atomic uint64_t acked;   /* offset up to which it says that it has everything, */
    _Atomic uint64_t synced;  /* and up to which on its disk */
    _Atomic uint32_t says;    /* 1: it has said what it has; before, acked is nothing */
    _Atomic int64_t acked_ms; /* when it said so; monotonic */
    /* ---- in a cluster (REPLCONF kvstash-node) ---- */
    char node[REPLICA_ID + 1]; /* its node ID; "": it has not sent one */
    _Atomic uint32_t leaves;   /* 1: it is shutting down */
};

/* A full copy: the persister writes one file for all that wait. */
struct replica_copy_sh {
    _Atomic uint64_t asked; /* S of the replicator: copies that it wants; the next three first */
    uint32_t dialect;       /* of the last one: enum rdb_dialect */
    uint32_t some;          /* 1: the last one has the keys of these slots alone */
    struct slot_set slots;
    _Atomic uint64_t cut;    /* S of the persister: the last whose offset is known, */
    _Atomic uint64_t offset; /* which is this: the copy has what the stream has up to here */
    _Atomic uint64_t ended;  /* times 2, plus 1 if there is no file */
};

/* How far the link to the leader is; the words are those of ROLE. */
enum upstream_state {
    UPSTREAM_NONE,    /* this server leads */
    UPSTREAM_CONNECT, /* it will be tried again */
    UPSTREAM_CONNECTING,
    UPSTREAM_HANDSHAKE,
    UPSTREAM_SYNC, /* a full copy comes, or is loaded */
    UPSTREAM_CONNECTED,
};

#define UPSTREAM_FAULT 512u
#define UPSTREAM_DIVERGED_MS 600000 /* so long after a divergence the next one is a repetition */

/* Names of the stream. */
struct replica_ids {
    char id[REPLICA_ID + 1];
    char id2[REPLICA_ID + 1]; /* the one before; "000...": none */
    uint64_t second; /* the first byte, counted from 1, that id2 does not name; UINT64_MAX: none */
};

/* What the data of a server that follows are. */
enum upstream_data {
    UPSTREAM_DATA_APPLIED, /* those of the stream, up to `applied` */
    UPSTREAM_DATA_NONE,    /* nobody's: a full copy is being loaded, or could not be */
    UPSTREAM_DATA_COPIED,  /* those of the full copy that was loaded */
};

/* Does the persister's feed write the stream? */
enum upstream_feeds {
    UPSTREAM_FEEDS_NOT,
    UPSTREAM_FEEDS, /* every commit from now on */
    UPSTREAM_FEEDS_SOON,
};

/* Which stream goes on behind a full copy, and where. */
struct upstream_copy {
    struct replica_ids ids;
    uint64_t offset, db;
    uint64_t token; /* of the leader, in a group (votes.h); 0: nobody knows it */
    bool whole;     /* they are this server's own files, and lack nothing (votes_loaded) */
};

/* S of the replicator, but for the role that is asked for. */
struct upstream_sh {
    _Atomic uint64_t role_now;              /* which role counts: role_now % 2 */
    struct replica_role role[2];            /* at first the master's: written in turns */
    struct replica_role configured;         /* by the configuration of the last start */
    struct replica_role asked;              /* under CONFIG, with the order's number */
    int64_t asked_ms;                       /* likewise; monotonic */
    _Atomic uint32_t state;                 /* enum leader_state */
    _Atomic int64_t heard_ms;               /* when the last byte came; monotonic */
    _Atomic int64_t down_ms;                /* since when no leader answers; 0: one does */
    _Atomic uint64_t copy_bytes, copy_read; /* of a full copy that comes */
    _Atomic uint32_t reads; /* 1: the replicator writes the stream, not the persister's feed */
    _Atomic uint32_t feeds; /* S of the persister: enum leader_feeds */
    /* T: the offset up to which the leader's commands have run, and the database that was selected
     * there */
    uint64_t applied, applied_db;
    _Atomic uint64_t data;   /* enum leader_data; while a copy is loaded the persister's */
    struct upstream_copy copy; /* of the last one that came: written before its load is asked for */
    /* what is wrong with the link (the text that counts: fault_now % 2); "": nothing */
    _Atomic uint64_t fault_now;
    char fault[2][UPSTREAM_FAULT];
    /* 1: the stream cannot go on here, so the next link begins with a full copy */
    _Atomic uint32_t needs_full_sync;
    /* 1: the commands of the last leader came from Redis (exec/replay.h). It stays after a promotion,
     * because the backlog still has them. Released versions have padding here, which is 0. */
    _Atomic uint32_t from_redis;
    uint64_t unused[6];           /* released versions write checksums of errors here */
    _Atomic uint64_t divergences; /* how often begins_anew was set */
    _Atomic int64_t diverged_ms;  /* when it was set last; monotonic; 0: never for this leader */
    /* offset at which this server began to lead, plus 1; 0: it always has */
    _Atomic uint64_t promoted;

    /* ids_now behind a promotion that is under way; 0: there is none */
    _Atomic uint64_t renames;
    _Atomic int64_t role_ms; /* when the role last began to change, or did; monotonic */
    _Atomic uint64_t spooled, spooled_peak; /* bytes (replicator/spool.h) */
};

/* FAILOVER: writes pause until a follower has everything; then this server follows it
 * (replica/failover.h). */
enum failover_state {
    FAILOVER_NONE,
    FAILOVER_WAITS,   /* for a follower to have everything */
    FAILOVER_REPLICATES, /* this server asks the follower to lead */
};
struct failover_sh {
    _Atomic uint32_t state; /* C, under CONFIG; the rest is written before it */
    uint32_t force;         /* 1: when the time is over, the follower leads with what it has */
    struct replica_role to; /* host "": any follower */
    int64_t until_ms;       /* monotonic; 0: no limit */
    int64_t pause_ms;       /* CLIENT PAUSE as it was before */
    uint32_t pause_all;
    uint64_t epoch; /* when it has passed, nobody writes any more; 0: it is to be raised yet */
    uint64_t end;   /* of the stream then; 0: not yet */
};

/* What of a worker waits for followers' acknowledgements. */
enum replica_awaits {
    REPLICA_CLIENTS_WAIT = 1 << 0, /* clients in WAIT (cmd_wait.h) */
    REPLICA_REPLIES_WAIT = 1 << 1, /* replies (quorum.h) */
    REPLICA_DISKS_WAIT = 1 << 2,   /* clients in WAITAOF, for this server's disk too */
};

struct replica_sh {
    _Atomic uint64_t ids_now;  /* which ids count: ids_now % 2 */
    struct replica_ids ids[2]; /* S of the replicator, at first the master's: written in turns */
    _Atomic uint32_t wanted;   /* C: 1: there is somebody to read the stream */
    /* S of the replicator: the first byte that some follower still needs */
    _Atomic uint64_t needed;
    /* C: how often followers are to be asked what they have (REPLCONF GETACK) */
    _Atomic uint64_t asks;
    _Atomic uint64_t full, partial,
        refused;           /* S of the replicator: full copies; partial ones, given and not */
    _Atomic uint64_t acks; /* S of the replicator: how often some follower has said what it has */
    _Atomic uint64_t throttled_ns; /* S of the replicator: how long it has held writers back */
    _Atomic uint64_t crash_asked;  /* C: the replicator is to die (DEBUG CRASH-POINT) */
    /* S of each worker: who waits for that: enum replica_awaits */
    _Atomic uint32_t awaited[SHM_SLOTS_MAX];
    struct tickets_sh tickets; /* S of the persister */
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
void replica_ids(const struct replica_sh *r, struct replica_ids *ids);
/* Do this server's data include all of a follower that sends PSYNC with these arguments? */
bool replica_has_all_before(const struct replica_sh *r, const char *id, uint64_t from);
/* Where the data end in the present stream, if replica_has_data. */
struct history_end replica_end(const struct replica_sh *r);
/* The history gets the former ID, if there is one. */
void replica_set_ids(struct replica_sh *r, const struct replica_ids *ids);
struct replica_role replica_role(const struct replica_sh *r);
/* Do both name the same server, or nobody? */
bool replica_role_is_same(const struct replica_role *a, const struct replica_role *b);
void replica_set_role(struct replica_sh *r, const struct replica_role *role);
/* Has the replicator take another role (ORDER_REPLICAOF). What it returns is for session->awaits. */
uint64_t replica_ask_role(struct engine *e, const struct replica_role *role);
/* The same while the caller holds CONFIG. by: the sentinel's order (managed.h); NULL: it was somebody
 * else. */
struct managed_order;
uint64_t replica_ask_role_locked(
    struct engine *e, const struct replica_role *role, const struct managed_order *by);
/* Another leader begins: the old id stays valid up to here. */
void replica_shift_ids(struct replica_sh *r);
/* Its writer drops what is older than so many bytes, and needed by nobody. */
void replica_trim(const struct replica_sh *r, struct shm_stream *s, uint64_t backlog);
/* Takes back what the leader has said and this server has not run: half a transaction. The stream
 * ends where the data do. Its followers are closed, and its next bytes have another name. */
void replica_truncate(const struct replica_sh *r, struct shm_stream *s);
/* At a start, before anybody else is there: who follows takes no writes, and what a leader's log has is
 * not all in its stream yet. */
void replica_begin(struct shm_region *region);
/* Master: CONFIG REWRITE has written the present role, so the next start finds no edit in that. */
void replica_rewritten(struct control_sh *c);
/* At a start, behind the load: files may tell of which stream their data are. A follower asks for
 * the rest of it; a leader writes another one, whose followers may still go on there. Nobody else
 * is there yet; so many processes will write. */
void replica_loaded(struct shm_region *region, unsigned rings);
/* Nobody keeps the stream any more. What is written from now on has another name. */
void replica_forget(struct replica_sh *r);
/* Are the data those of the stream? Not while a follower waits for its first copy, or one is
 * loaded. */
static inline bool
replica_has_data(const struct replica_sh *r)
{
    return atomic_load(&r->upstream.data) == UPSTREAM_DATA_APPLIED;
}
/* Does somebody write the stream, and keep its end? */
static inline bool
replica_has_backlog(const struct replica_sh *r)
{
    return atomic_load(&r->upstream.feeds) == UPSTREAM_FEEDS || atomic_load(&r->upstream.reads) != 0;
}
/* As INFO calls it. */
const char *downstream_state_name(uint32_t state);
/* Followers that have everything up to now or are getting it: INFO's connected_slaves. */
unsigned replica_count_connected(const struct replica_sh *r);
/* How many are online, and this is true of them? */
enum replica_fact {
    REPLICA_IS_ONLINE,
    REPLICA_HAS,           /* it says that it has what stands before this offset, */
    REPLICA_VOTES_AND_HAS, /* and has a vote */
    REPLICA_HAS_SYNCED, /* its disk has that; an offset of 0 also counts those that have nothing there */
    REPLICA_LACKS,      /* it does not have all that stands before this offset */
    REPLICA_ACKED_SINCE, /* since then; monotonic milliseconds */
};
unsigned replica_count(const struct replica_sh *r, enum replica_fact fact, uint64_t than);
/* Of those that are online and have said something, the number among clients of the one that came last; 0:
 * there is none. */
uint64_t replica_newest(const struct replica_sh *r);
/* Are the effects of all tickets below this one in the stream? Also if nobody writes it. */
bool replica_is_written(const struct replica_sh *r, uint64_t ticket);
/* Is a full copy being made? */
static inline bool
replica_makes_snapshot(const struct replica_sh *r)
{
    return atomic_load(&r->copy.ended) >> 1 != atomic_load(&r->copy.asked);
}

#endif
