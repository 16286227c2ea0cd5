/* cluster.h - keeps the server's copy of the cluster map in shared memory, for all its processes.
 *
 * The agent sends the whole map whenever it changes (KVSTASH MAP). The control page has two copies,
 * which are written alternately: one is current, and nobody reads the other while it is written. A
 * worker picks the current copy at the start of each turn of its event loop, and uses it for the
 * whole turn. So once all turns that began before an update have ended, no running command was
 * checked against the old map. Epochs show when that is (shm_epoch.h).
 *
 * A server starts without a map, because its slots may have moved while it was down. An upgrade
 * keeps the map, as a text that every version can read (cluster_export_map).
 *
 * Process: workers read and write; the master, at a start and at an upgrade. Locks: CONFIG, to
 * write. Crash: a half-written copy never becomes current.
 */
#ifndef KVSTASH_CLUSTER_CLUSTER_H
#define KVSTASH_CLUSTER_CLUSTER_H

#include "lib/base/buf.h"
#include "lib/base/slot_set.h"
#include "replication/cluster/cluster_map.h"
#include "runtime/call/cmd.h"
#include "runtime/server/control.h"

#define CLUSTER_DOUBT_BITS 32u /* slots in a word of in_doubt */

struct cluster_sh {
    _Atomic uint64_t now; /* C: map[now % 2] is current; 0: there is none */
    /* C: 1: the client that began a handover has disconnected (handover.h) */
    _Atomic uint32_t handover_abandoned;
    _Atomic uint64_t fills;  /* C: the client that copies slots to this node; 0: none did */
    _Atomic uint64_t strays; /* C: keys that KVSTASH STRAYS found last */
    /* C: the client that has last named the owner of a slot with keys here, and that slot */
    _Atomic uint64_t named_owner;
    /* slot_saves.h: slots whose last known owner is another shard; 1: a replica has keys of them */
    struct slot_set elsewhere;
    _Atomic uint32_t awaits_deletions;
    /* C: a bit for each slot in doubt (in_doubt.h), which counts only while the slot migrates; and
     * the monotonic time at which the last doubt began */
    _Atomic uint64_t in_doubt[CLUSTER_SLOTS / CLUSTER_DOUBT_BITS];
    _Atomic int64_t in_doubt_ms;
    /* C: the newest client when the source of an importing slot last got another primary */
    _Atomic uint64_t late_client;
    _Atomic uint64_t flushes;       /* C: for KVSTASH FILL FLUSHES (handover.h) */
    _Atomic int64_t forms_until_ms; /* C: monotonic; until then `timeout` closes no client */
    struct {
        _Atomic uint64_t parts, bytes, retries, failures;
    } fanout;                     /* C: counts of this node as a coordinator (fanout_query.h) */
    struct cluster_map_sh map[2]; /* last: has no memory before there is a map */
};

static inline struct cluster_sh *
cluster_shared(const struct control_sh *c)
{
    return part_shared(c, PART_cluster);
}

/* A worker calls this at the start of each turn, to pick the map for that turn. */
void cluster_load_map(struct engine *e);
static inline void
cluster_turn(struct engine *e)
{
    if (__builtin_expect(e->cluster, 0)) {
        cluster_load_map(e);
        e->broadcasts = e->map && e->map->nodes > 1;
    }
}

/* False: cluster mode is off, and an error was replied. */
bool cluster_is_on(struct cmd *c);

/* Is this node a primary, and does another node own the slot, with no key-by-key migration to this
 * one? Local keys of such a slot are being imported, or are leftovers. */
static inline bool
cluster_is_foreign(const struct cluster_map_sh *m, unsigned slot)
{
    return m->owner[slot] != m->myself && m->owner[slot] != CLUSTER_NOBODY &&
        m->other[slot] == CLUSTER_NOBODY && !(cluster_map_myself(m)->flags & CLUSTER_REPLICA);
}

/* Does this node own the slot, and migrate it key by key? Its keys are then newer than any copy
 * that another node sends back, which an interrupted migration has left there. */
static inline bool
cluster_is_migrating(const struct cluster_map_sh *m, unsigned slot)
{
    return m->owner[slot] == m->myself && m->other[slot] != CLUSTER_NOBODY;
}

/* Counts the local keys in foreign slots (cluster_is_foreign) among `of`; NULL: among all slots. */
uint64_t cluster_count_foreign(
    const struct engine *e, const struct cluster_map_sh *m, const struct slot_set *of);
/* The same for the slots of one shard of the region. */
uint64_t cluster_count_foreign_in(
    const struct engine *e, const struct cluster_map_sh *m, unsigned shard);

/* Counts the keys in foreign slots that no migration explains (sentinel/node/slots/stray_keys.h).
 * The number may be a second old. Any process may call this. */
uint64_t cluster_count_strays(const struct engine *e);

/* Must this node refuse requests, or serve only reads? It must if it has no map, if its role
 * contradicts the map, or if full coverage is required and some slots have neither a live owner nor
 * a replica that is about to take over. */
bool cluster_is_down(const struct engine *e);

/* With cluster-require-full-coverage: has the slot's primary failed? Clients then get CLUSTERDOWN
 * instead of a redirection. CLUSTER_NOBODY: has any primary failed? The other slots are served as
 * long as a replica is about to take over. */
bool cluster_has_failed(const struct engine *e, unsigned slot);

/* Was this server promoted or demoted a moment ago? In a failover its role and its map change one
 * after the other. Clients wait until both agree, but only while this is true. */
bool cluster_role_is_new(const struct engine *e);

/* Makes `m` the current map, if the current one is still number `now`. False: it is not, or the
 * region's file system has no memory for a map (errno). Other workers may use the old map for the
 * rest of their turns. */
bool cluster_publish(struct engine *e, const struct cluster_map_sh *m, uint64_t now);

/* ---- for the master process, while no other process runs ---- */

#define CLUSTER_EXPORT_MAX (8u << 20) /* bytes of an exported map */

/* Appends the map as text, after a line with its generation, checksum and slots in handover.
 * Appends nothing if there is no usable map. */
void cluster_export_map(const struct control_sh *c, struct buf *text);
/* Installs an exported map; call it after parts_start. False: the text is invalid, or there is no
 * memory. */
bool cluster_import_map(struct shm_region *r, const char *text, size_t len);

#endif
