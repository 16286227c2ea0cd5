/* write_status.c - see write_status.h. */
#include "replication/cluster/write_status.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "replication/cluster/cluster.h"
#include "replication/replica/managed.h"
#include "replication/replica/quorum.h"
#include "runtime/config/config.h"

#define SILENT_MS 1500 /* every replica acknowledges at least once a second */

/* With id NULL, this counts all replicas that acknowledge. */
static unsigned
count_links(const struct engine *e, const char *id)
{
    const struct replica_sh *r = replica_shared(e->control);
    unsigned count = 0;
    for (const struct downstream_sh *f = r->downstream; f < r->downstream + DOWNSTREAM_MAX; f++)
        count += atomic_load(&f->state) == DOWNSTREAM_ONLINE && atomic_load(&f->says) &&
            clock_ms() - atomic_load(&f->acked_ms) < SILENT_MS &&
            (!id || memcmp(f->node, id, CLUSTER_ID) == 0);
    return count;
}

static void
add_address(struct write_status *s, const struct cluster_node_sh *n)
{
    const size_t at = strlen(s->waits_for);
    if (at + sizeof n->ip + sizeof ",:65535" <= sizeof s->waits_for)
        snprintf(s->waits_for + at, sizeof s->waits_for - at, "%s%.*s:%u", at ? "," : "",
            (int)sizeof n->ip, n->ip, n->port ? n->port : n->tls_port);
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
    const bool is_primary = !replica_role(replica_shared(e->control)).host[0], is_short = s->waits;
    s->waits |= !is_primary && (primary == own || (map->node[primary].flags & CLUSTER_FAIL));
    for (unsigned i = 0; i < map->nodes && i < CLUSTER_NODES_MAX; i++) {
        const struct cluster_node_sh *n = &map->node[i];
        if (i == own || (i != primary && n->master != primary))
            continue;
        const bool is_needed = is_short || in_sync_state_of(list, n->id) != IN_SYNC_UNLISTED;
        if (is_primary ? is_needed && count_links(e, n->id) == 0
                       : s->waits && (n->flags & CLUSTER_FAIL)) {
            s->waits = true;
            add_address(s, n);
        }
    }
}

struct write_status
write_status_of(const struct engine *e)
{
    const struct quorum_rule rule = quorum_rule(e);
    const bool is_wanted = quorum_wants_list(e), is_known = awaited_is_received(e);
    const struct in_sync_list list = rule.listed > 0 ? awaited_read(e).list
                                                     : (struct in_sync_list){0};
    const char *own = managed_shared(e->control)->awaited.node;
    struct write_status s = {.applies = (quorum_setting(e) != 1 || list.count > 0) && !votes_on(e)};
    if (!s.applies)
        return s;
    s.inactive = is_wanted != (list.count > 0);
    s.copies = in_sync_count(&list, IN_SYNC_SYNCED);
    s.synced = is_known && in_sync_state_of(&list, own) == IN_SYNC_SYNCED &&
        atomic_load(&votes_shared(e->control)->complete);
    s.catches_up = !s.synced && (list.count > 0 || (is_wanted && !is_known)) &&
        votes_priority(e) != 0 && s.copies < IN_SYNC_NODES;
    s.waits = !replica_role(replica_shared(e->control)).host[0] &&
        count_links(e, NULL) < rule.replicas;
    if (e->cluster)
        find_missing_nodes(e, &list, &s);
    return s;
}

static const char *
state_name(const struct write_status *s)
{
    if (s->waits)
        return "waiting";
    if (s->inactive)
        return "inactive";
    return s->copies == 1 ? "one-copy" : "ok";
}

void
write_status_info(const struct engine *e, struct buf *text)
{
    const struct write_status s = write_status_of(e);
    if (!s.applies)
        return;
    buf_printf(text, "write_quorum_state:%s\r\nwrite_quorum_waits_for:%s\r\n", state_name(&s),
        s.waits_for);
    if (s.copies > 0 || s.inactive)
        buf_printf(
            text, "write_quorum_copies:%u\r\nwrite_quorum_synced:%d\r\n", s.copies, s.synced);
}

static const char *
remedy_for_wait(const struct engine *e, const struct write_status *s)
{
    if (replica_role(replica_shared(e->control)).host[0])
        return "this shard has no primary; if that lasts, see the server log";
    return s->copies > 0 ? "if that lasts, start that replica, or check that etcd has a majority"
                         : "start the missing replicas, or lower write-quorum";
}

bool
write_status_alarm(const struct engine *e, char text[WRITE_STATUS_TEXT])
{
    const struct write_status s = write_status_of(e);
    text[0] = '\0';
    if (s.waits)
        snprintf(text, WRITE_STATUS_TEXT, "writes are waiting%s%s: %s",
            s.waits_for[0] ? " for " : "", s.waits_for, remedy_for_wait(e, &s));
    else if (s.inactive && s.copies > 0)
        snprintf(text, WRITE_STATUS_TEXT,
            "this shard has write-quorum in-sync, but this node lacks the setting: set it here, or "
            "the protection ends when this node is the primary");
    else if (s.inactive)
        snprintf(text, WRITE_STATUS_TEXT,
            "write-quorum in-sync is not in force, so a failover may lose writes: set it on this "
            "shard's primary too");
    else if (s.copies == 1)
        snprintf(text, WRITE_STATUS_TEXT,
            "no replica of this shard is in sync, so new writes have one copy, and no replica can "
            "take over: start or add a replica, or repair its link");
    return text[0] != '\0';
}
