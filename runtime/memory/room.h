/* room.h - how any process asks for memory in a full region.
 *
 * A process that lacks spans calls room_ask, and tries again for as long as that gives hope. The
 * housekeeper frees, compacts and evicts meanwhile (room_make.h), and reports when nothing more can
 * be gained. README.md lists who asks, and what each does without hope.
 *
 * Process: all with an engine. Locks: none. Crash: requests and reports expire, and their writers
 * repeat them; so one that is lost in a race or a death does no harm.
 */
#ifndef KVSTASH_MEMORY_ROOM_H
#define KVSTASH_MEMORY_ROOM_H

#include "runtime/server/engine.h"

/* A write waits this long for a snapshot or a slow replica; then these lose their memory. */
#define ROOM_PATIENCE_NS 5000000000LL

/* In the control page, as the piece of part_evict. C; times are monotonic. */
struct room_sh {
    _Atomic uint64_t wanted_spans; /* that should be free; the largest request */
    _Atomic int64_t wanted_ns;
    _Atomic int64_t exhausted_ns;     /* when the housekeeper found nothing to gain; 0: it gains */
    _Atomic uint64_t exhausted_bytes; /* that were in use then */
    _Atomic int64_t stream_cut_ns;    /* when a write stopped waiting for replicas; 0: answered */
    _Atomic uint64_t charged_bytes;   /* by the housekeeper, see footprint.h */
    _Atomic int64_t slow_until_ns;    /* likewise; 0: writes run freely */
    _Atomic uint64_t full_sync;       /* by the replicator; 1: a replica is in a full sync */
};

/* Asks for room for `bytes` besides the headroom. False: the housekeeper can free nothing. */
bool room_ask(struct engine *e, uint64_t bytes);
/* The caller needs no more. Others that still wait repeat their requests. */
void room_withdraw(struct engine *e);
/* Wakes the housekeeper. */
void room_wake(const struct engine *e);
/* Is there a housekeeper? Tools and unit tests have none. */
bool room_is_tended(const struct engine *e);
/* The free spans that some process waits for; 0: none waits. */
uint64_t room_wanted(const struct control_sh *c);
/* The housekeeper's report, and whether it still holds. */
void room_set_exhausted(struct engine *e, bool exhausted);
bool room_is_exhausted(const struct engine *e);
/* The bytes of all blocks in use, summed without locks. */
uint64_t room_used_bytes(const struct shm_region *r);

/* ---- fragmentation near maxmemory (footprint.h) ---- */

/* Below this many bytes, the spans that shards keep open outweigh what could be gained. */
#define ROOM_SMALL_MAXMEMORY (32u << 20)

/* The housekeeper's results, at each of its turns. */
void room_set_pressure(struct engine *e, uint64_t charged_bytes, bool slows);
/* The bytes that eviction adds to the memory in use; at most an eighth of maxmemory. */
uint64_t room_charged_bytes(const struct engine *e);
/* Should a command that needs memory come again later? Never true for more than 50 ms in a row. */
bool room_holds_writes(const struct engine *e);

/* ---- snapshots and full syncs near maxmemory (README.md) ---- */

/* The bytes that eviction adds to the memory in use: a running snapshot's old versions, and the
 * stream that waits for a full sync, beyond what these may take on top of maxmemory. */
uint64_t room_snapshot_charge(const struct engine *e);
/* Do old versions take the server above maxmemory, so that the snapshot should not pause? */
bool room_snapshot_is_urgent(const struct engine *e);
/* Should writes be slowed down, because eviction cannot make up for them or has cost much? */
bool room_snapshot_is_behind(const struct engine *e);
/* The replicator reports whether any replica has yet to catch up after its full sync began. */
void room_set_full_sync(struct engine *e, bool runs);

/* ---- the replication stream ---- */

/* Its writer, before it appends `bytes`: if they do not fit, asks and waits briefly. */
void room_for_stream(struct engine *e, uint64_t bytes);
/* Its writer: how many bytes to keep, with this backlog, if replicas need the last `needed`. */
uint64_t room_stream_keeps(const struct shm_region *r, uint64_t backlog, uint64_t needed);
/* Does a replica lag so far that no more keys should be evicted for it? */
bool room_stream_is_too_long(const struct engine *e);
/* Will the stream give memory back? After ROOM_PATIENCE_NS this call makes it do so. */
bool room_ask_stream(struct engine *e, int64_t waited_ns);

#endif
