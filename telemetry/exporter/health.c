/* health.c - see health.h.
 *
 * The death of a worker fails neither check, because its successor is there within milliseconds.
 */
#include "telemetry/exporter/health.h"

#include <stdio.h>
#include <sys/param.h>

#include "command/metrics.h"
#include "lib/base/clock.h"
#include "replication/cluster/cluster.h"
#include "replication/cluster/shard_wait.h"
#include "replication/cluster/write_status.h"
#include "replication/replica/remedy.h"
#include "replication/replica/votes.h"
#include "runtime/exec/write_hold.h"
#include "runtime/server/control.h"
#include "runtime/server/received.h"
#include "runtime/server/restoring.h"
#include "search/store/search_ready.h"
#include "telemetry/exporter/probe.h"

#define STILL_S 30 /* a worker without a sign of life for so long hangs */
#define SILENT_S 3 /* its clients have noticed by then; a dozing worker still turns each 400 ms */
#define CAUSE_BYTES 96u

/* The progress of each worker's long commands, and when it last changed. */
static struct {
    uint64_t progress;
    int64_t moved_ns;
} seen[SHM_SLOTS_MAX];

void
health_note_progress(const struct engine *e)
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
health_is_silent(const struct engine *e, unsigned worker)
{
    return silence_s(e, worker) >= SILENT_S;
}

/* The other slots of control->workers are for offload workers, and for a later CONFIG SET. */
static unsigned
count_workers(const struct engine *e)
{
    return MIN((unsigned)config_number(e, PARAM_WORKERS), e->control->workers);
}

bool
health_is_live(const struct engine *e, struct buf *why)
{
    for (unsigned w = 0; w < e->control->workers; w++) {
        if (silence_s(e, w) < STILL_S) {
            buf_append_str(why, "ok\n");
            return true;
        }
    }
    buf_printf(why, "none of %u workers has responded for %d seconds\n", count_workers(e), STILL_S);
    return false;
}

static void
judge_workers(const struct engine *e, struct verdict *v)
{
    const unsigned workers = count_workers(e);
    unsigned up = 0, silent = 0;
    char cause[CAUSE_BYTES];
    for (unsigned w = 0; w < workers; w++) {
        const bool is_up = atomic_load(&e->region->slots[w].state) == SHM_PROC_UP;
        up += is_up;
        silent += is_up && health_is_silent(e, w);
    }
    if (up > 0 && silent == 0)
        return;
    if (up == 0)
        snprintf(cause, sizeof cause, "none of %u workers is running", workers);
    else
        snprintf(cause, sizeof cause, "%u of %u workers have not responded for %d seconds", silent,
            workers, SILENT_S);
    verdict_add(v,
        (struct reason){.effect = silent == up ? EFFECT_OUTAGE : EFFECT_SOME_WAIT,
            .takes_out = silent == up,
            .cause = cause,
            .advice = up ? "look for a slow command, a stopped process or a lack of CPU" : NULL});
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

/* A cluster of one node has no etcd. */
static bool
waits_for_sentinel(const struct engine *e)
{
    const struct cluster_sh *s = cluster_shared(e->control);
    return atomic_load(&votes_shared(e->control)->sentinel_waits) &&
        (!e->cluster || s->map[atomic_load(&s->now) % 2].nodes > 1);
}

/* Why the next server of its group or cluster must not stop yet; NULL: it may. A node judges only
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
        return votes_has_lease(e) ? NULL : probe_without_lease.cause;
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

/* Adds the lines of `causes`, and empties it. */
static void
add_lines(struct verdict *v, enum effect effect, struct buf *causes)
{
    buf_append(causes, "", 1);
    if (!buf_failed(causes))
        verdict_add(
            v, (struct reason){.effect = effect, .takes_out = true, .cause = buf_head(causes)});
    buf_clear(causes, 0);
}

static void
judge_data(const struct engine *e, struct verdict *v, struct buf *lines)
{
    const struct control_sh *c = e->control;
    char damage[REMEDY_TEXT];
    if (remedy_describe(e->region, damage))
        buf_append_str(lines, damage);
    add_lines(v, EFFECT_SOME_REFUSED, lines);
    if (loading_is_partial(&c->loading)) {
        buf_printf(lines, "loading data: %.1f %% so far", loading_progress(&c->loading).percent);
        add_lines(v, EFFECT_OUTAGE, lines);
    } else if (search_ready_waits(e, lines)) {
        add_lines(v, EFFECT_UNREADY, lines);
    }
    if (atomic_load(&c->persist.refuse_writes) & PERSIST_REFUSE_ENDING)
        buf_append_str(lines, "the server is shutting down");
    add_lines(v, EFFECT_WRITES_WAIT, lines);
}

static void
judge_group(const struct engine *e, struct verdict *v, struct buf *lines)
{
    char fault[VOTES_WHY];
    const char *waits = why_group_waits(e);
    if (!waits && waits_for_sentinel(e))
        waits = "this server's sentinel has not joined the etcd cluster yet";
    if (!waits && saves_copy(e->control))
        waits = "this replica is still saving its full sync to the disk";
    if (!waits)
        return;
    verdict_add(v,
        waits == probe_without_lease.cause
            ? probe_without_lease
            : (struct reason){.effect = EFFECT_UNREADY, .takes_out = true, .cause = waits});
    shard_wait_describe(e, lines);
    votes_read_why(e, fault);
    buf_append_str(lines, fault);
    add_lines(v, EFFECT_UNREADY, lines);
}

/* These waits last until somebody acts. The page draws all others in its chart of waits. */
static void
judge_waits(const struct engine *e, struct verdict *v)
{
    if (write_hold_is_paused(e))
        verdict_add(v,
            (struct reason){
                .effect = atomic_load(&e->control->pause_all) ? EFFECT_OUTAGE : EFFECT_WRITES_WAIT,
                .cause = "CLIENT PAUSE, or a planned change of the primary, holds requests"});
    if (write_status_of(e).waits) /* its alarm has the advice */
        verdict_add(v,
            (struct reason){.effect = EFFECT_WRITES_WAIT,
                .cause = "a server that write-quorum needs does not answer"});
}

static void
judge_connections(struct engine *e, struct verdict *v)
{
    struct metrics r = {.engine = e};
    metrics_look(&r);
    if (metrics_number(&r, "redis_connected_clients") >= metrics_number(&r, "redis_max_clients") ||
        health_ordinary_share(&r) >= 1)
        verdict_add(v,
            (struct reason){.effect = EFFECT_NO_CONNECTIONS,
                .cause = "maxclients is reached"}); /* its alarm has the advice */
}

double
health_ordinary_share(const struct metrics *r)
{
    const struct engine *e = r->engine;
    const double reserved = (double)config_number(e, PARAM_MAXCLIENTS_RESERVED);
    const double places = metrics_number(r, "redis_max_clients") - reserved;
    const double taken = metrics_number(r, "redis_connected_clients") -
        metrics_number(r, "kvstash_connected_priority_clients");
    const bool has_way = config_yes(e, PARAM_PRIORITY_SUBNETS) || config_yes(e, PARAM_UNIXSOCKET);
    if (reserved == 0 || !has_way)
        return 0;
    return places > 0 ? taken / places : 1;
}

void
health_judge(struct engine *e, struct verdict *v)
{
    struct buf lines;
    buf_init(&lines);
    verdict_init(v);
    judge_data(e, v, &lines);
    judge_workers(e, v);
    probe_checks(e, v);
    judge_group(e, v, &lines);
    judge_waits(e, v);
    judge_connections(e, v);
    buf_destroy(&lines);
}
