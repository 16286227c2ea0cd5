/* write_status.c - see write_status.h. */
#include "replication/cluster/write_status.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "replication/cluster/cluster.h"
#include "replication/cluster/shard_wait.h"
#include "replication/replica/managed.h"
#include "replication/replica/quorum.h"
#include "runtime/config/config.h"
#include "runtime/pubsub/publish.h"

#define SILENT_MS 1500 /* every replica acknowledges at least once a second */
#define HOST_MOST sizeof((struct cluster_node_sh *)0)->ip
#define WATCHED_MS 10000 /* a sentinel shows itself within this time */
#define GIVE_UP                                                                                    \
    "this shard has no primary; if that lasts, start that node, or give up the writes that only "  \
    "it has: run CLUSTER FAILOVER FORCE "

static const struct {
    const char *name, *alarm;
} gaps[] = {
    [WRITE_GAP_CACHE] = {"cache", NULL},
    [WRITE_GAP_REDIS_SENTINEL] = {"redis-sentinel",
        "a failover may lose writes, because these sentinels are redis-sentinel, or may not run "
        "KVSTASH: use kvstash-sentinel or quorum-members, or accept that with write-quorum 1"},
    [WRITE_GAP_NO_SUCCESSOR] = {"no-successor",
        "a failover may lose writes until a replica runs kv-stash with a replica-priority above 0: "
        "add one, or accept that with write-quorum 1"},
    [WRITE_GAP_NO_SENTINEL] = {"no-sentinel",
        "with write-quorum in-sync, this server takes no writes until kvstash-sentinel has made it "
        "the primary: start its sentinels and a replica, or set write-quorum auto"},
    [WRITE_GAP_OLD_VERSION] = {"old-version",
        "a failover may lose writes, because a replica or a sentinel runs an older version: "
        "upgrade it"},
    [WRITE_GAP_PRIMARY] = {"primary",
        "a failover may lose writes, because the primary has another write-quorum or "
        "maxmemory-policy, or a server or a sentinel runs an older version: see the primary's "
        "INFO"},
    [WRITE_GAP_OWN_SETTING] = {"own-setting",
        "the primary waits for its replicas, but this node would not after a failover: give it the "
        "primary's write-quorum and maxmemory-policy"},
};

static bool
is_primary(const struct engine *e)
{
    return !replica_role(replica_shared(e->control)).host[0];
}

static bool
is_live(const struct downstream_sh *f)
{
    return atomic_load(&f->state) == DOWNSTREAM_ONLINE && atomic_load(&f->says) &&
        (clock_ms() - atomic_load(&f->acked_ms) < SILENT_MS || atomic_load(&f->is_busy));
}

/* With id NULL, this counts all replicas that acknowledge. */
static unsigned
count_links(const struct engine *e, const char *id)
{
    const struct replica_sh *r = replica_shared(e->control);
    unsigned count = 0;
    for (const struct downstream_sh *f = r->downstream; f < r->downstream + DOWNSTREAM_MAX; f++)
        count += is_live(f) && (!id || memcmp(f->node, id, CLUSTER_ID) == 0);
    return count;
}

/* The host may be rewritten meanwhile, and then lack its end. */
static void
add_address(struct write_status *s, const char *host, unsigned port)
{
    const size_t at = strlen(s->waits_for), length = strnlen(host, HOST_MOST);
    if (at + length + sizeof ",:65535" <= sizeof s->waits_for)
        snprintf(s->waits_for + at, sizeof s->waits_for - at, "%s%.*s:%u", at ? "," : "",
            (int)length, host, port);
}

/* A primary waits for silent replicas, and a shard without a primary for its failed nodes. */
static void
find_missing_nodes(const struct engine *e, const struct in_sync_list *list, struct write_status *s)
{
    const struct cluster_sh *cluster = cluster_shared(e->control);
    const uint64_t now = atomic_load(&cluster->now);
    const struct cluster_map_sh *map = &cluster->map[now % 2];
    const unsigned own = now ? *(const volatile uint16_t *)&map->myself : CLUSTER_NOBODY;
    if (own >= CLUSTER_NODES_MAX)
        return;
    const unsigned master = *(const volatile uint16_t *)&map->node[own].master;
    const unsigned primary = master < CLUSTER_NODES_MAX ? master : own;
    const bool acts_as_primary = is_primary(e), is_short = s->waits;
    s->was_primary = !acts_as_primary && primary == own;
    s->waits |= !acts_as_primary && (primary == own || (map->node[primary].flags & CLUSTER_FAIL));
    for (unsigned i = 0; i < map->nodes && i < CLUSTER_NODES_MAX; i++) {
        const struct cluster_node_sh *n = &map->node[i];
        if (i == own || (i != primary && n->master != primary))
            continue;
        s->one_copy |= s->copies == 1 && !(n->flags & CLUSTER_NOFAILOVER);
        const bool is_needed = is_short || in_sync_state_of(list, n->id) != IN_SYNC_UNLISTED;
        if (acts_as_primary ? is_needed && count_links(e, n->id) == 0
                            : s->waits && (n->flags & CLUSTER_FAIL)) {
            s->waits = true;
            add_address(s, n->ip, n->port ?: n->tls_port);
        }
    }
}

static bool
has_link_from(const struct engine *e, const struct replica_role *server)
{
    const struct replica_sh *r = replica_shared(e->control);
    for (const struct downstream_sh *f = r->downstream; f < r->downstream + DOWNSTREAM_MAX; f++)
        if (is_live(f) && votes_is_at(server, f->ip, f->port))
            return true;
    return false;
}

/* Under sentinels a primary knows only the addresses of its successors, without their IDs. */
static void
find_missing_servers(
    const struct engine *e, const struct in_sync_list *list, struct write_status *s)
{
    const struct managed_sh *m = managed_shared(e->control);
    const struct replica_role role = replica_role(replica_shared(e->control));
    s->one_copy = s->copies == 1;
    if (role.host[0]) {
        s->waits = votes_is_alone(&role);
        return;
    }
    for (unsigned i = 0; i < list->count; i++)
        s->waits |= strcmp(list->nodes[i].id, m->awaited.node) != 0 &&
            count_links(e, list->nodes[i].id) == 0;
    for (unsigned i = 0; s->waits && i < m->others.n && i < VOTES_MEMBERS; i++)
        if (!has_link_from(e, &m->others.at[i]))
            add_address(s, m->others.at[i].host, m->others.at[i].port);
}

/* Only kvstash-sentinel asks for the server's state. A replica cannot judge: it may be one of a
 * chain, or a copy outside its group. */
static enum write_gap
gap_without_lease(const struct engine *e)
{
    const int64_t hello_ms = atomic_load(&publish_shared(e->control)->hello_ms);
    if (!is_primary(e))
        return WRITE_GAP_NONE;
    if (quorum_awaits_sentinel(e))
        return WRITE_GAP_NO_SENTINEL;
    if (e->cluster || quorum_setting(e) > 1 || hello_ms == 0 ||
        clock_ms() - hello_ms > WATCHED_MS ||
        quorum_count_connected(replica_shared(e->control)) == 0)
        return WRITE_GAP_NONE;
    return managed_unseen_ms(e) < WATCHED_MS ? WRITE_GAP_NO_SUCCESSOR : WRITE_GAP_REDIS_SENTINEL;
}

static enum write_gap
find_gap(const struct engine *e, bool has_list)
{
    if (!quorum_wants_list(e))
        return has_list                          ? WRITE_GAP_OWN_SETTING
            : quorum_is_auto(e) && managed_on(e) ? WRITE_GAP_CACHE
                                                 : WRITE_GAP_NONE;
    if (has_list)
        return WRITE_GAP_NONE;
    if (!managed_on(e))
        return gap_without_lease(e);
    return is_primary(e) ? WRITE_GAP_OLD_VERSION : WRITE_GAP_PRIMARY;
}

/* A list from before the start may be outdated. Outside a cluster no new one may come: the
 * sentinels may be down, or run 0.10.0. */
static bool
expects_list(const struct engine *e)
{
    const int64_t role_ms = atomic_load(&replica_shared(e->control)->upstream.role_ms);
    return quorum_wants_list(e) && !awaited_is_received(e) &&
        (e->cluster || clock_ms() - role_ms < WATCHED_MS);
}

/* Except with in-sync, one synced replica is enough: others may be too distant for the list. */
static bool
should_be_listed(const struct engine *e, const struct write_status *s)
{
    const unsigned enough = quorum_setting(e) == 0 ? IN_SYNC_NODES : 2;
    return !quorum_leaves_list(e) && (expects_list(e) || (s->copies > 0 && s->copies < enough));
}

struct write_status
write_status_of(const struct engine *e)
{
    if (votes_on(e))
        return (struct write_status){0};
    const struct quorum_rule rule = quorum_rule(e);
    const char *own = managed_shared(e->control)->awaited.node;
    struct in_sync_list list = rule.listed > 0 ? awaited_read(e).list : (struct in_sync_list){0};
    if (list.count == 2 && is_primary(e) && awaited_is_idle(e) &&
        count_links(e, list.nodes[0].id) + count_links(e, list.nodes[1].id) == 0)
        list = in_sync_begin(own); /* the next request ends the stay of a stopped replica */
    struct write_status s = {.gap = find_gap(e, list.count > 0)};
    s.applies = quorum_setting(e) != 1 || list.count > 0 || s.gap != WRITE_GAP_NONE;
    if (!s.applies || s.gap == WRITE_GAP_CACHE)
        return s;
    s.inactive = s.gap != WRITE_GAP_NONE;
    s.copies = in_sync_count(&list, IN_SYNC_SYNCED);
    s.synced = awaited_is_received(e) && in_sync_state_of(&list, own) == IN_SYNC_SYNCED &&
        atomic_load(&votes_shared(e->control)->complete);
    s.catches_up = !s.synced && should_be_listed(e, &s);
    s.waits = is_primary(e) && count_links(e, NULL) < rule.replicas;
    if (e->cluster)
        find_missing_nodes(e, &list, &s);
    else
        find_missing_servers(e, &list, &s);
    return s;
}

static const char *
state_name(const struct write_status *s)
{
    if (s->waits)
        return "waiting";
    if (s->gap != WRITE_GAP_NONE)
        return s->inactive ? "inactive" : "off";
    if (s->copies == 1)
        return s->one_copy ? "one-copy" : "no-replica";
    return "ok";
}

void
write_status_info(const struct engine *e, struct buf *text)
{
    const struct write_status s = write_status_of(e);
    if (!s.applies)
        return;
    buf_printf(text, "write_quorum_state:%s\r\nwrite_quorum_waits_for:%s\r\n", state_name(&s),
        s.waits_for);
    if (s.gap != WRITE_GAP_NONE)
        buf_printf(text, "write_quorum_reason:%s\r\n", gaps[s.gap].name);
    if (s.copies > 0 || s.inactive)
        buf_printf(
            text, "write_quorum_copies:%u\r\nwrite_quorum_synced:%d\r\n", s.copies, s.synced);
}

static const char *
remedy_for_wait(const struct engine *e, const struct write_status *s)
{
    if (!is_primary(e) && !e->cluster)
        return "this group has no primary; if that lasts, run SENTINEL CKQUORUM on a sentinel";
    if (!is_primary(e) && s->copies > 0 && s->waits_for[0])
        return s->was_primary ? GIVE_UP SHARD_WAIT_FORCE_AT_PRIMARY : GIVE_UP "here";
    if (!is_primary(e))
        return "this shard has no primary; if that lasts, see the server log";
    return quorum_setting(e) > 1
        ? "start the missing replicas, or lower write-quorum"
        : "if that lasts, start that replica, or check that etcd has a majority";
}

bool
write_status_alarm(const struct engine *e, char text[WRITE_STATUS_TEXT])
{
    const struct write_status s = write_status_of(e);
    text[0] = '\0';
    if (s.waits)
        snprintf(text, WRITE_STATUS_TEXT, "writes are waiting%s%s: %s",
            s.waits_for[0] ? " for " : "", s.waits_for, remedy_for_wait(e, &s));
    else if (s.inactive)
        snprintf(text, WRITE_STATUS_TEXT, "%s", gaps[s.gap].alarm);
    else if (s.one_copy)
        snprintf(text, WRITE_STATUS_TEXT,
            "no replica is in sync, so new writes have one copy, and no replica can take over: "
            "start or add a replica, or repair its link; to run without one, set write-quorum 1");
    return text[0] != '\0';
}
