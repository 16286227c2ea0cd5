/* cluster.h - the map by which this node serves, as all its processes see it.
 *
 * The agent tells the whole map whenever it changes (KVSTASH MAP). It lies in the control page twice,
 * and is written in turns: one copy counts, and nobody looks at the other one while it is written.
 * A worker takes the copy that counts at the begin of each turn, and goes by it until the next. So
 * when all turns that had begun before a change have ended, no command is under way that was checked
 * by the old map. Epochs tell that (shm_epoch.h).
 *
 * A start begins without a map: who has been away does not know what has become of its slots. But
 * through an upgrade the map goes on, as a text that every version can read (cluster_carry).
 *
 * Process: workers read and write; the master, at a start and at an upgrade. Locks: CONFIG, to write.
 * Crash: a copy that was being written does not count.
 */
#ifndef KVSTASH_CLUSTER_CLUSTER_H
#define KVSTASH_CLUSTER_CLUSTER_H

#include "lib/base/buf.h"
#include "lib/base/slot_set.h"
#include "replication/cluster/cluster_map.h"
#include "runtime/call/cmd.h"
#include "runtime/server/control.h"

struct cluster_sh {
    _Atomic uint64_t now;        /* C: map[now % 2] counts; 0: there is none */
    _Atomic uint32_t handover_abandoned; /* C: 1: who had slots handed over has gone (handover.h) */
    _Atomic uint64_t fills;      /* C: the client that copies slots to this node; 0: none did */
    _Atomic uint64_t strays;     /* C: keys that KVSTASH STRAYS found last */
    /* C: the client that has last named the owner of a slot with keys here, and that slot */
    _Atomic uint64_t named_owner;
    /* slot_saves.h: slots whose last known owner is another shard; 1: a replica has keys of them */
    struct slot_set elsewhere;
    _Atomic uint32_t awaits_deletions;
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

/* At the begin of a worker's turn: the map that it goes by. */
void cluster_load_map(struct engine *e);
static inline void
cluster_turn(struct engine *e)
{
    if (__builtin_expect(e->cluster, 0)) {
        cluster_load_map(e);
        e->broadcasts = e->map && e->map->nodes > 1;
    }
}

/* Else an error was replied: this server belongs to no cluster. */
bool cluster_is_on(struct cmd *c);

/* Does another node serve the slot, and does it not move key by key? Keys that a master has of such a slot
 * are on their way here, or were left behind. */
static inline bool
cluster_is_foreign(const struct cluster_map_sh *m, unsigned slot)
{
    return m->owner[slot] != m->myself && m->owner[slot] != CLUSTER_NOBODY &&
        m->other[slot] == CLUSTER_NOBODY && !(cluster_map_myself(m)->flags & CLUSTER_REPLICA);
}

/* Does this node own the slot, and does it go away key by key? What it has of the slot is newer than any copy
 * that another node sends back: that one was left there when a move broke off. */
static inline bool
cluster_is_migrating(const struct cluster_map_sh *m, unsigned slot)
{
    return m->owner[slot] == m->myself && m->other[slot] != CLUSTER_NOBODY;
}

/* How many keys lie here in such slots; of these ones, NULL: of all. */
uint64_t cluster_count_foreign(
    const struct engine *e, const struct cluster_map_sh *m, const struct slot_set *of);

/* How many of these keys no migration has left here (sentinel/node/slots/strays.h). The number may be a
 * second old. Any process may ask. */
uint64_t cluster_count_strays(const struct engine *e);

/* Is nothing served, or reads alone, because some slots have no node that answers, and none that is about
 * to? */
bool cluster_is_down(const struct engine *e);

/* With cluster-require-full-coverage: has the slot's master failed? Then clients are told so, and not sent
 * there. CLUSTER_NOBODY: has any master? Other slots are served as long as a replica is about to lead. */
bool cluster_has_failed(const struct engine *e, unsigned slot);

/* Did this server begin to lead, or cease to, a moment ago? Its group may be getting another master, whom
 * its role and its map name one after the other. Clients wait until both do, but no longer than this is
 * true. */
bool cluster_role_is_new(const struct engine *e);

/* Makes it the map that counts, if the one that counts is still map number `now`. False: it is not,
 * or the region's file system has no memory for a map (errno). Behind it others may go by the old
 * one for the rest of their turns. */
bool cluster_publish(struct engine *e, const struct cluster_map_sh *m, uint64_t now);

/* ---- the master, while nobody else is there ---- */

#define CLUSTER_EXPORT_MAX (8u << 20) /* bytes of such a text */

/* The map as a text, with what the agent knows it by in front; nothing if there is none. */
void cluster_export_map(const struct control_sh *c, struct buf *text);
/* Behind parts_start. False: it is no such text, or there is no memory. */
bool cluster_import_map(struct shm_region *r, const char *text, size_t len);

#endif
