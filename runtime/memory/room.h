/* room.h - lets any process ask for memory in a full region.
 *
 * A process that lacks spans calls room_ask, and tries again for as long as that returns true. The
 * housekeeper frees, compacts and evicts meanwhile (room_make.h), and reports when nothing more can
 * be gained. README.md lists who asks, and what each does if no memory comes.
 *
 * Process: all with an engine. Locks: none. Crash: requests and reports expire, and their writers
 * repeat them; so one that is lost in a race or a death does no harm.
 */
#ifndef KVSTASH_MEMORY_ROOM_H
#define KVSTASH_MEMORY_ROOM_H

#include "runtime/call/session.h"
#include "runtime/memory/throttle.h"
#include "runtime/server/engine.h"
#include "runtime/server/wait_event.h"

/* A write waits this long for a slow replica, whose backlog is then cut. */
#define ROOM_PATIENCE_NS 5000000000LL

/* The shared state of borrow.h. */
struct room_borrow_sh {
    _Atomic uint64_t ceiling_extents; /* the master writes it */
    _Atomic uint64_t asked, answered; /* numbers of loaders' requests; the housekeeper answers */
    _Atomic bool for_headroom;        /* a loader stores it before `asked` */
    _Atomic bool has_room;            /* the housekeeper stores it before `answered` */
    _Atomic bool is_spent;            /* the housekeeper can lend a restore no more */
};

/* In the control page, as the piece of part_evict. C; times are monotonic. */
struct room_sh {
    _Atomic uint64_t wanted_spans; /* that should be free; the largest request */
    _Atomic int64_t wanted_ns;
    _Atomic bool spares_keys;          /* eviction could not meet that request */
    _Atomic int64_t exhausted_ns;      /* when the housekeeper found nothing to gain; 0: it gains */
    _Atomic uint64_t exhausted_bytes;  /* that were in use then */
    _Atomic int64_t stream_cut_ns;     /* when a write stopped waiting for replicas; 0: answered */
    _Atomic uint64_t charged_bytes;    /* the housekeeper writes it; see footprint.h */
    _Atomic int64_t slow_until_ns;     /* likewise; 0: writes run freely */
    _Atomic int64_t throttle_until_ns; /* likewise, for a snapshot that is behind */
    _Atomic int64_t tokens[THROTTLE_BUCKETS]; /* bytes that writes may store meanwhile */
    _Atomic uint64_t throttled_writes;        /* total of writes that waited for tokens */
    /* For maxmemory, then for each database-limit: it is exceeded, and no key can be evicted. Any
     * process that measures writes it. A worker's credit (evict_account.h) does not count
     * meanwhile. */
    _Atomic bool refuses[1 + DATABASE_LIMITS_MAX];
    /* room_note_snapshot_progress writes it often, and every write reads the words above. */
    _Alignas(64) _Atomic int64_t snapshot_hangs_ns;
    _Atomic int64_t full_sync_hangs_ns; /* the same of the last snapshot for a replica */
    _Atomic int64_t snapshot_asked_ns;  /* the last call of room_ask_snapshot */
    struct room_borrow_sh borrow;
};

/* Asks for room for `bytes` besides the headroom. False: the housekeeper can free nothing. */
bool room_ask(struct engine *e, uint64_t bytes);
/* The same, but the housekeeper only frees and compacts for this request. */
bool room_ask_sparing_keys(struct engine *e, uint64_t bytes);
/* Withdraws the caller's request. Other processes that still wait repeat theirs. */
void room_withdraw(struct engine *e);
/* Wakes the housekeeper. */
void room_wake(const struct engine *e);
/* Is there a housekeeper? Tools and unit tests have none. */
bool room_is_tended(const struct engine *e);
/* The free spans that some process waits for; 0: none waits. */
uint64_t room_wanted(const struct control_sh *c);
/* The same, but 0 also if no key should be evicted for them. */
uint64_t room_wanted_by_eviction(const struct control_sh *c);
/* The housekeeper reports whether it can free nothing more; the second call checks whether that
 * still holds. */
void room_set_exhausted(struct engine *e, bool exhausted);
bool room_is_exhausted(const struct engine *e);
/* The bytes of all blocks in use, summed without locks. */
uint64_t room_used_bytes(const struct shm_region *r);

/* ---- fragmentation near maxmemory (footprint.h) ---- */

/* Below this many bytes, the spans that shards keep open outweigh what could be gained. */
#define ROOM_SMALL_MAXMEMORY (32u << 20)

/* The housekeeper publishes its results with this at each turn. */
void room_set_pressure(struct engine *e, uint64_t charged_bytes, bool slows);
/* The bytes that a cache adds to the memory in use; at most an eighth of maxmemory. */
uint64_t room_charged_bytes(const struct engine *e);
/* Should this client's write of `bytes` run again later? Returns WAIT_DEFRAG or WAIT_SNAPSHOT if
 * so, else WAIT_NONE. */
enum wait_event room_holds_write(
    const struct engine *e, struct session_room *client, uint64_t bytes);
/* Takes the tokens for such a write when it runs. */
void room_charge_write(const struct engine *e, uint64_t bytes);

/* ---- snapshots near a limit (README.md) ---- */

/* Each includes those before it. */
enum room_snapshot {
    ROOM_SNAPSHOT_AT_EASE,
    ROOM_SNAPSHOT_OLD_FIRST, /* it saves old versions before other keys */
    ROOM_SNAPSHOT_HURRIES,   /* it does not pause for clients */
    ROOM_SNAPSHOT_BEHIND,    /* writers are slowed down */
};
/* How the running snapshot has to bound its old versions. Reads every shard's counts. */
enum room_snapshot room_snapshot_pressure(struct engine *e);
/* The persister reports that the snapshot makes progress. It counts as hung if `patience_ns` pass
 * without another such call. */
void room_note_snapshot_progress(const struct engine *e, int64_t patience_ns, bool is_full_sync);
/* A command needs the memory of the running snapshot. This aborts the snapshot if it hangs. True:
 * it makes progress. */
bool room_ask_snapshot(const struct engine *e);
/* Do writes wait for the running snapshot just now, or does it slow them down? */
bool room_snapshot_delays_writes(const struct engine *e);
/* How many writes have waited for a snapshot since the start. */
uint64_t room_throttled_writes(const struct control_sh *c);
/* The housekeeper refills the writers' tokens with this at each turn. */
void room_throttle_turn(struct engine *e, struct throttle *t, bool is_behind, uint64_t old_bytes);

/* ---- the replication stream ---- */

/* The stream's writer calls this before it appends `bytes`. If they do not fit, it asks and waits
 * briefly. */
void room_for_stream(struct engine *e, uint64_t bytes);
/* Returns how many bytes the stream's writer keeps, with this backlog, if replicas need the last
 * `needed`. */
uint64_t room_stream_keeps(const struct shm_region *r, uint64_t backlog, uint64_t needed);
/* Does a replica lag so far that no more keys should be evicted for it? */
bool room_stream_is_too_long(const struct engine *e);
/* Is a full sync writing its snapshot, or has it just done so, and is the stream not too long?
 * Without the writes since its point, that snapshot would be in vain. */
bool room_spares_stream(const struct engine *e);
/* Will the stream give memory back? After ROOM_PATIENCE_NS this call makes it do so, unless
 * room_spares_stream. */
bool room_ask_stream(struct engine *e, int64_t waited_ns);

#endif
