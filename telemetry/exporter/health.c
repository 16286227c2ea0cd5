/* health.c - is the server alive, and does it serve? (see health.h)
 *
 * The death of a worker is no reason for either: its successor is there within milliseconds.
 */
#include "telemetry/exporter/health.h"

#include "lib/base/clock.h"
#include "replication/cluster/cluster.h"
#include "replication/cluster/shard_wait.h"
#include "replication/cluster/write_status.h"
#include "replication/replica/remedy.h"
#include "replication/replica/votes.h"
#include "runtime/server/control.h"
#include "runtime/server/received.h"
#include "runtime/server/restoring.h"
#include "search/store/search_ready.h"

#define STILL_S 30 /* a worker without a sign of life for so long hangs */

static bool
finish(struct buf *why, bool well)
{
    if (well)
        buf_append_str(why, "ok\n");
    return well;
}

/* What each worker's long commands have told of their progress, and when that changed last. */
static struct {
    uint64_t progress;
    int64_t moved_ns;
} seen[SHM_SLOTS_MAX];

void
health_look(const struct engine *e)
{
    search_ready_watch(e);
    for (unsigned w = 0; w < e->control->workers; w++) {
        uint64_t now = atomic_load_explicit(&e->region->slots[w].progress, memory_order_relaxed);
        if (now == seen[w].progress)
            continue;
        seen[w].progress = now;
        seen[w].moved_ns = clock_ns();
    }
}

/* Since the last turn of its loop, or the last step of a long command. */
static int64_t
silence_s(const struct engine *e, unsigned worker)
{
    const struct shm_slot_sh *s = &e->region->slots[worker];
    int64_t turned = (int64_t)atomic_load_explicit(&s->heartbeat_ns, memory_order_relaxed);
    int64_t moved = seen[worker].moved_ns;
    return (clock_ns() - (turned > moved ? turned : moved)) / 1000000000;
}

bool
health_is_live(const struct engine *e, struct buf *why)
{
    unsigned workers = e->control->workers, still = 0;
    for (unsigned w = 0; w < workers; w++)
        still += silence_s(e, w) >= STILL_S;
    if (still == workers)
        buf_printf(why, "none of %u workers has responded for %d seconds\n", workers, STILL_S);
    return finish(why, still < workers);
}

/* This process takes no part in the change of maps, so it may read the previous one. */
static bool
is_in_cluster(const struct engine *e)
{
    const struct cluster_sh *s = cluster_shared(e->control);
    uint64_t now = atomic_load(&s->now);
    return now != 0 && s->map[now % 2].assigned > 0;
}

static bool
is_replica_by_map(const struct engine *e)
{
    const struct cluster_sh *s = cluster_shared(e->control);
    const struct cluster_map_sh *map = &s->map[atomic_load(&s->now) % 2];
    const unsigned own = *(const volatile uint16_t *)&map->myself; /* the map may be rewritten */
    return own < CLUSTER_NODES_MAX && (map->node[own].flags & CLUSTER_REPLICA);
}

/* A cluster of one node has no engine. */
static bool
waits_for_sentinel(const struct engine *e)
{
    const struct cluster_sh *s = cluster_shared(e->control);
    return atomic_load(&votes_shared(e->control)->sentinel_waits) &&
        (!e->cluster || s->map[atomic_load(&s->now) % 2].nodes > 1);
}

/* Why the next server of its group or cluster must not end yet; NULL: it may. A node judges only
 * itself: else one lost shard would take all nodes out of service. */
static const char *
why_group_waits(const struct engine *e)
{
    const struct votes_sh *v = votes_shared(e->control);
    const struct replica_sh *r = replica_shared(e->control);
    const bool is_linked = atomic_load(&r->upstream.state) == UPSTREAM_CONNECTED;
    if (e->cluster && !is_in_cluster(e))
        return "this node has not joined a cluster yet, or its cluster has no slots assigned";
    /* A new replica gets its map before its role. A shard without replicas never gets a lease. */
    if (!votes_needs_lease(e))
        return e->cluster && is_replica_by_map(e) && !is_linked
            ? "this node is a new replica, and has not copied its primary yet"
            : NULL;
    if (atomic_load(&restoring_shared(e->control)->awaited) != 0)
        return "--restore-from has not finished";
    const struct replica_role role = replica_role(r);
    if (!role.host[0])
        return votes_has_lease(e) ? NULL
                                  : "this primary has no lease, so it is not serving clients";
    if (votes_is_alone(&role))
        return "this server is not a primary and has no primary to replicate from";
    if (!is_linked)
        return "this replica has no link to its primary, or is waiting for a full sync";
    if (!atomic_load(&v->complete) || atomic_load(&v->from_files))
        return "this replica has not caught up with its primary";
    if (write_status_of(e).catches_up)
        return "this replica is not in sync yet, so it cannot take over (write-quorum)";
    return NULL;
}

/* A promoted replica must get its clients, and no server saves during a restore. */
static bool
saves_copy(const struct control_sh *c)
{
    return received_saves_copy(c) && replica_role(replica_shared(c)).host[0] &&
        !restoring_is_marked(c);
}

bool
health_is_ready(const struct engine *e, struct buf *why)
{
    const struct control_sh *c = e->control;
    bool loads = loading_is_partial(&c->loading);
    bool ends = atomic_load(&c->persist.refuse_writes) & PERSIST_REFUSE_ENDING;
    const char *waits = why_group_waits(e);
    if (!waits && waits_for_sentinel(e))
        waits = "this server's sentinel has not joined the etcd cluster yet";
    if (!waits && saves_copy(c))
        waits = "this replica is still saving its full sync to the disk";
    unsigned up = 0;
    for (unsigned w = 0; w < c->workers; w++)
        up += atomic_load(&e->region->slots[w].state) == SHM_PROC_UP;
    char damage[REMEDY_TEXT];
    const bool damaged = remedy_describe(e->region, damage);
    if (damaged)
        buf_printf(why, "%s\n", damage);
    if (loads)
        buf_printf(why, "loading data: %.1f %% so far\n", loading_progress(&c->loading).percent);
    const bool builds = !loads && search_ready_waits(e, why);
    if (ends)
        buf_append_str(why, "the server is shutting down\n");
    if (up == 0)
        buf_printf(why, "none of %u workers is running\n", c->workers);
    if (waits) {
        buf_printf(why, "%s\n", waits);
        shard_wait_describe(e, why);
    }
    char fault[VOTES_WHY];
    votes_read_why(e, fault);
    if (waits && fault[0])
        buf_printf(why, "%s\n", fault);
    return finish(why, !damaged && !loads && !builds && !ends && up > 0 && !waits);
}
