/* reconf.c - see reconf.h. */
#include "sentinel/groups/reconf.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/groups/event.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/server_state.h"
#include "sentinel/lines.h"
#include "sentinel/need.h"
#include "sentinel/groups/owner.h"
#include "sentinel/etcd/store.h"
#include "sentinel/groups/watch.h"
#include "lib/topology/rule.h"

#define EVENT_INTERVAL_MS 5000
#define ANSWER_MS 1000 /* a slower reply from etcd is stale */
#define LATE_MS 5000   /* after this long, any sentinel corrects a server */

/* Is the primary this same server, at another address? */
static bool
is_itself(const struct member *m, const struct endpoint *primary)
{
    for (const struct member *x = NULL; (x = member_next(m->group, x));)
        if (x != m && endpoint_is_same(&x->at, primary))
            return member_is_same(x, m);
    return false;
}

void
reconf_send(struct member *m, const struct endpoint *primary)
{
    if (!m->commands || is_itself(m, primary))
        return;
    if (m->group->record.leases && m->is_kvstash)
        server_state_set_role(m, "FOLLOW", primary, server_state_on_reply_logged);
    else
        watch_send_replicaof(m, primary);
}

bool
reconf_replicates(const struct member *m, const struct endpoint *primary)
{
    return m->upstream_port == primary->port &&
        endpoint_is_host(primary, m->upstream_host, m->group->sentinel->settings.resolve);
}

/* ---- replicas that are no members ------------------------------------------------------------ */

/* Does it only replicate a group whose servers vote? No sentinel promotes it while a member could
 * take over, so it changes its role only by an operator's will. */
static bool
is_non_member(const struct member *m)
{
    return m->group->primary->votes && member_has_no_vote(m);
}

/* Does this server replicate a member, or does one have its replication ID, now or as the previous
 * one? A server that was away during two failovers has an ID that they have all forgotten. */
static bool
has_group_stream(const struct member *m)
{
    char id[SENTINEL_ID + 1];
    lines_copy(m->info, "master_replid", id, sizeof id);
    for (const struct member *x = NULL; (x = member_next(m->group, x));)
        if (x->votes && (reconf_replicates(m, &x->at) || (x->info && strstr(x->info, id))))
            return true;
    return false;
}

/* A server reports the primary "?" from REPLICAOF NO ONE until it takes writes. Otherwise only one
 * that votes or that sentinels manage reports that. */
static bool
is_promoted(const struct member *m)
{
    size_t len;
    return m->reported == ROLE_PRIMARY ||
        (m->upstream_host[0] == '?' && !lines_value(m->info, "sentinel_token", &len));
}

/* Has an operator promoted it, or made it a replica of such a server? A full sync would then
 * replace writes that the group never had. */
static bool
has_left(const struct member *m)
{
    return is_non_member(m) && (is_promoted(m) || (m->link_up && !has_group_stream(m)));
}

/* The last server of a group is promoted in the same way, and the sentinels must switch to it. So
 * this waits until the group's primary has shown a lease. An older INFO of the primary may lack its
 * newest replication ID. */
bool
reconf_forget_leaver(struct group *g)
{
    const struct server_state *primary = &g->primary->state;
    for (struct member *m = g->replicas; m; m = m->next) {
        if (primary->lease_ms <= 0 || primary->at_ms <= m->info_ms || !has_left(m) ||
            (!is_promoted(m) && g->primary->info_ms <= m->info_ms))
            continue;
        log_warning("%s is not in quorum-members, and %s: it no longer belongs to %s. To take it "
                    "back, send it REPLICAOF %s %d, which replaces its data",
            m->name, is_promoted(m) ? "has become a primary" : "has another primary", g->name,
            g->primary->at.host, g->primary->at.port);
        member_remove(m);
        return true;
    }
    return false;
}

/* ---- after a failover ------------------------------------------------------------------------ */

/* Counts the replicas that sync, or are about to. */
static int64_t
count_syncing(const struct group *g)
{
    int64_t n = 0;
    for (const struct member *m = g->replicas; m; m = m->next)
        n += m->move == RECONF_SENT || m->move == RECONF_BEGUN;
    return n;
}

static void
reconfigure(struct member *m, const char *event)
{
    reconf_send(m, &m->group->failover.chosen->at);
    event_member(LOG_LEVEL_NOTICE, event, m);
}

/* No time is left to reconfigure the replicas one by one. */
static void
reconfigure_all(struct group *g)
{
    event_member(LOG_LEVEL_WARNING, "+failover-end-for-timeout", g->primary);
    for (struct member *m = g->replicas; m; m = m->next)
        if (m != g->failover.chosen && m->move == RECONF_NONE && m->commands && !is_non_member(m))
            reconfigure(m, "+slave-reconf-sent-be");
}

/* The new primary's clients wait until this server replicates it. */
static bool
is_awaited(const struct member *m)
{
    return in_sync_state_of(&m->group->record.in_sync, m->state.node) != IN_SYNC_UNLISTED;
}

bool
reconf_replicas(struct group *g)
{
    int64_t now = clock_ms(), syncing = count_syncing(g);
    bool left = false;
    for (struct member *m = g->replicas; m; m = m->next) {
        if (m == g->failover.chosen || m->move == RECONF_DONE || has_left(m))
            continue;
        if (m->move == RECONF_SENT && now - m->moved_ms > g->sentinel->periods.reconf_timeout) {
            event_member(LOG_LEVEL_NOTICE, "-slave-reconf-sent-timeout", m);
            m->move = RECONF_DONE;
            continue;
        }
        left |= !m->down;
        if (m->move != RECONF_NONE || !member_is_verified(m) || m->down ||
            (syncing >= g->parallel_syncs && !is_awaited(m)))
            continue;
        if (is_non_member(m) && m->info_ms <= g->failover.since_ms) {
            watch_request_info(m); /* it may have left since its last INFO */
            continue;
        }
        m->move = RECONF_SENT;
        m->moved_ms = now;
        syncing++;
        reconfigure(m, "+slave-reconf-sent");
    }
    if (left && now - g->failover.since_ms <= g->failover_timeout_ms)
        return false;
    if (left)
        reconfigure_all(g);
    return true;
}

void
reconf_track_progress(struct member *m)
{
    const struct member *primary = m->group->failover.chosen;
    if (m->move == RECONF_SENT && primary && reconf_replicates(m, &primary->at)) {
        m->move = RECONF_BEGUN;
        event_member(LOG_LEVEL_NOTICE, "+slave-reconf-inprog", m);
    }
    if (m->move == RECONF_BEGUN && m->link_up) {
        m->move = RECONF_DONE;
        event_member(LOG_LEVEL_NOTICE, "+slave-reconf-done", m);
    }
}

/* ---- misconfigured servers ------------------------------------------------------------------- */

enum misconfig {
    MISCONFIG_NONE,
    MISCONFIG_IS_PRIMARY,
    MISCONFIG_UNMANAGED,
    MISCONFIG_WRONG_PRIMARY
};

/* Should this sentinel correct the server? The coordinator may be alive, but not reach it. */
static bool
should_correct(const struct member *m)
{
    int64_t since = m->reported_ms > m->upstream_ms ? m->reported_ms : m->upstream_ms;
    return consensus_is_coordinator(m->group) || clock_ms() - since > LATE_MS;
}

/* Does the primary have the token that its replicas would get with their commands? A primary steps
 * down if it first learns of a higher token from a replica. */
static bool
primary_has_token(const struct group *g)
{
    return !g->record.leases || !g->primary->is_kvstash ||
        g->primary->state.primary_token >= g->record.epoch;
}

/* Servers that vote may have elected `m`, so the primary must have confirmed its role since. */
static bool
primary_is_confirmed(const struct member *primary, const struct member *m)
{
    return !primary->votes || !primary->is_kvstash || !RULE(ELECTED) ||
        (primary->commands && primary->state.is_primary && primary->state.at_ms > m->reported_ms);
}

static enum misconfig
find_misconfig(const struct member *m)
{
    const struct group *g = m->group;
    const struct member *primary = g->primary;
    const struct node_hooks *hooks = g->sentinel->hooks;
    if (m->role != ROLE_REPLICA || (hooks && hooks->is_strange(m)) || has_left(m) ||
        g->failover.state != FAILOVER_IDLE || g->record.changing ||
        !consensus_is_fresh(g->sentinel) || !should_correct(m) || primary->down ||
        primary->reported != ROLE_PRIMARY || !primary->info_ms || !owner_allows(g) ||
        !primary_has_token(g) || !primary_is_confirmed(primary, m) || is_itself(m, &primary->at))
        return MISCONFIG_NONE;
    if (m->reported == ROLE_PRIMARY)
        return MISCONFIG_IS_PRIMARY;
    if (g->record.leases && m->is_kvstash && m->state.at_ms && !m->state.managed)
        return MISCONFIG_UNMANAGED; /* it does not know yet that sentinels manage its role */
    /* Another sentinel's failover may still reconfigure a few replicas at a time. redis-sentinel
     * waits long for that; a cluster does not. Nobody will reconfigure a server that was down, or
     * has restarted with the primary of its configuration file. */
    int64_t patience_ms = m->has_followed && !g->sentinel->node ? g->failover_timeout_ms : LATE_MS;
    bool long_ago = clock_ms() - m->upstream_ms > patience_ms;
    return !reconf_replicates(m, &primary->at) && (m->upstream_host[0] == '?' || long_ago)
        ? MISCONFIG_WRONG_PRIMARY
        : MISCONFIG_NONE;
}

/* Sends the command each time, but limits the rate of events. */
static void
correct_server(struct member *m, enum misconfig how)
{
    reconf_send(m, &m->group->primary->at);
    if (how == MISCONFIG_UNMANAGED ||
        (m->corrected_ms && clock_ms() - m->corrected_ms < EVENT_INTERVAL_MS))
        return;
    m->corrected_ms = clock_ms();
    if (how == MISCONFIG_IS_PRIMARY)
        event_member(LOG_LEVEL_NOTICE, "+convert-to-slave", m);
    else
        event_member(LOG_LEVEL_NOTICE, "+fix-slave-config", m);
}

/* A pending check of the record in etcd. The group or the server may be gone when the reply
 * arrives. */
struct record_check {
    struct sentinel *sentinel;
    char group[GROUP_NAME_MAX + 1];
    struct endpoint server;
    int64_t asked_ms, revision;
};

static void
on_record_checked(void *arg, const struct store_answer *a)
{
    struct record_check *d = arg;
    struct group *g = group_find(d->sentinel, d->group);
    struct member *m = g ? member_find(g, &d->server) : NULL;
    enum misconfig how = m ? find_misconfig(m) : MISCONFIG_NONE;
    if (g)
        g->checks_record = false;
    if (a->result == STORE_REFUSED)
        consensus_sync_now(d->sentinel); /* another sentinel has started a failover */
    else if (a->result == STORE_DONE && how != MISCONFIG_NONE &&
        g->record.revision == d->revision && clock_ms() - d->asked_ms < ANSWER_MS)
        correct_server(m, how);
    free(d);
}

void
reconf_check(struct member *m)
{
    struct group *g = m->group;
    struct store *store = etcd_store(g->sentinel);
    char key[sizeof GROUP_KEY + GROUP_NAME_MAX];
    m->has_followed |= g->record.revision && reconf_replicates(m, &g->record.primary);
    if (has_left(m)) { /* reconf_forget_leaver needs newer reports of the primary */
        watch_request_info(g->primary);
        server_state_poll(g->primary, 0);
    }
    if (g->checks_record || !store || find_misconfig(m) == MISCONFIG_NONE)
        return;
    struct record_check *d = need(sizeof *d);
    *d = (struct record_check){.sentinel = g->sentinel,
        .server = m->at,
        .asked_ms = clock_ms(),
        .revision = g->record.revision};
    snprintf(d->group, sizeof d->group, "%s", g->name);
    snprintf(key, sizeof key, GROUP_KEY "%s", g->name);
    g->checks_record = true;
    struct store_txn *t = store_begin(store);
    store_if(t, key, g->record.revision);
    store_send(t, ANSWER_MS, on_record_checked, d);
}
