/* follow.c - see follow.h. */
#include "sentinel/groups/follow.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/groups/agree.h"
#include "sentinel/engine/engine.h"
#include "sentinel/groups/event.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/orders.h"
#include "sentinel/need.h"
#include "sentinel/groups/owner.h"
#include "sentinel/engine/store.h"
#include "sentinel/groups/watch.h"
#include "lib/topology/rule.h"

#define SAID_MS 5000
#define ANSWER_MS 1000 /* an older answer of the engine does not tell how it is now */
#define LATE_MS 5000   /* a server that strays for longer is brought back by any sentinel */

/* Is the leader this server, at another address? */
static bool
is_itself(const struct member *m, const struct endpoint *leader)
{
    for (const struct member *x = NULL; (x = member_next(m->group, x));)
        if (x != m && endpoint_is_same(&x->at, leader))
            return member_is_same(x, m);
    return false;
}

void
follow_order(struct member *m, const struct endpoint *leader)
{
    if (!m->commands || is_itself(m, leader))
        return;
    if (m->group->record.leases && m->speaks)
        orders_give(m, "FOLLOW", leader, orders_told);
    else
        watch_order(m, leader);
}

bool
follow_is(const struct member *m, const struct endpoint *leader)
{
    return m->follows_port == leader->port &&
        endpoint_is_host(leader, m->follows_host, m->group->sentinel->settings.resolve);
}

/* ---- behind a change of leaders -------------------------------------------------------------- */

/* How many copy, or begin to. */
static int64_t
busy(const struct group *g)
{
    int64_t n = 0;
    for (const struct member *m = g->followers; m; m = m->next)
        n += m->move == MOVE_SENT || m->move == MOVE_BEGUN;
    return n;
}

static void
tell(struct member *m, const char *event)
{
    follow_order(m, &m->group->change.chosen->at);
    event_member(LOG_LEVEL_NOTICE, event, m);
}

/* There is no time left to tell one after the other. */
static void
tell_all(struct group *g)
{
    event_member(LOG_LEVEL_WARNING, "+failover-end-for-timeout", g->leader);
    for (struct member *m = g->followers; m; m = m->next)
        if (m != g->change.chosen && m->move == MOVE_NONE && m->commands)
            tell(m, "+slave-reconf-sent-be");
}

/* The new primary's clients wait until this replica follows it. */
static bool
is_awaited(const struct member *m)
{
    return in_sync_state_of(&m->group->record.in_sync, m->orders.node) != IN_SYNC_UNLISTED;
}

bool
follow_new(struct group *g)
{
    int64_t now = clock_ms(), copies = busy(g);
    bool left = false;
    for (struct member *m = g->followers; m; m = m->next) {
        if (m == g->change.chosen || m->move == MOVE_DONE)
            continue;
        if (m->move == MOVE_SENT && now - m->moved_ms > g->sentinel->periods.follow_timeout) {
            event_member(LOG_LEVEL_NOTICE, "-slave-reconf-sent-timeout", m);
            m->move = MOVE_DONE;
            continue;
        }
        left |= !m->down;
        if (m->move != MOVE_NONE || !member_takes_orders(m) || m->down ||
            (copies >= g->parallel_syncs && !is_awaited(m)))
            continue;
        m->move = MOVE_SENT;
        m->moved_ms = now;
        copies++;
        tell(m, "+slave-reconf-sent");
    }
    if (left && now - g->change.since_ms <= g->failover_timeout_ms)
        return false;
    if (left)
        tell_all(g);
    return true;
}

void
follow_heard(struct member *m)
{
    const struct member *leader = m->group->change.chosen;
    if (m->move == MOVE_SENT && leader && follow_is(m, &leader->at)) {
        m->move = MOVE_BEGUN;
        event_member(LOG_LEVEL_NOTICE, "+slave-reconf-inprog", m);
    }
    if (m->move == MOVE_BEGUN && m->link_up) {
        m->move = MOVE_DONE;
        event_member(LOG_LEVEL_NOTICE, "+slave-reconf-done", m);
    }
}

/* ---- servers that stray ---------------------------------------------------------------------- */

enum stray { STRAYS_NOT, STRAYS_LEADS, STRAYS_FREE, STRAYS_FOLLOWS };

/* Is this sentinel to bring the server back? The keeper may live, and not reach it. */
static bool
is_to_act(const struct member *m)
{
    int64_t since = m->reported_ms > m->follows_ms ? m->reported_ms : m->follows_ms;
    return agree_is_keeper(m->group) || clock_ms() - since > LATE_MS;
}

/* Has the leader the token that its followers are to hear with their orders? A leader that first hears of a
 * higher one from them steps down. */
static bool
leads_by_record(const struct group *g)
{
    return !g->record.leases || !g->leader->speaks || g->leader->orders.leads >= g->record.epoch;
}

/* Servers that vote may have elected this one: the leader must have said since that it leads. */
static bool
leads_by_vote(const struct member *leader, const struct member *m)
{
    return !leader->votes || !leader->speaks || !RULE(ELECTED) ||
        (leader->commands && leader->orders.is_leader && leader->orders.at_ms > m->reported_ms);
}

static enum stray
how_it_strays(const struct member *m)
{
    const struct group *g = m->group;
    const struct member *leader = g->leader;
    const struct node_hooks *hooks = g->sentinel->hooks;
    if (m->role != ROLE_FOLLOWER || (hooks && hooks->is_strange(m)) ||
        g->change.state != CHANGE_NONE || g->record.changing || !agree_is_fresh(g->sentinel) ||
        !is_to_act(m) || leader->down || leader->reported != ROLE_LEADER || !leader->info_ms ||
        !owner_allows(g) || !leads_by_record(g) || !leads_by_vote(leader, m) ||
        is_itself(m, &leader->at))
        return STRAYS_NOT;
    if (m->reported == ROLE_LEADER)
        return STRAYS_LEADS;
    if (g->record.leases && m->speaks && m->orders.at_ms && !m->orders.managed)
        return STRAYS_FREE; /* it was never told that sentinels say whom it follows */
    /* who changes the leader tells the followers some at a time, those that are down not at all, and may die
     * before all know: redis-sentinel waits long for it, a cluster does not */
    int64_t patience_ms = g->sentinel->node ? LATE_MS : g->failover_timeout_ms;
    bool long_ago = clock_ms() - m->follows_ms > patience_ms;
    return !follow_is(m, &leader->at) && (m->follows_host[0] == '?' || long_ago) ? STRAYS_FOLLOWS
                                                                                 : STRAYS_NOT;
}

/* One that does not obey yet is told again and again, and clients only now and then. */
static void
bring_back(struct member *m, enum stray how)
{
    follow_order(m, &m->group->leader->at);
    if (how == STRAYS_FREE || (m->strayed_ms && clock_ms() - m->strayed_ms < SAID_MS))
        return;
    m->strayed_ms = clock_ms();
    if (how == STRAYS_LEADS)
        event_member(LOG_LEVEL_NOTICE, "+convert-to-slave", m);
    else
        event_member(LOG_LEVEL_NOTICE, "+fix-slave-config", m);
}

/* A question to the engine. The group or the server may be gone when the answer comes. */
struct doubt {
    struct sentinel *sentinel;
    char group[GROUP_NAME_MAX + 1];
    struct endpoint server;
    int64_t asked_ms, revision;
};

static void
answered(void *arg, const struct store_answer *a)
{
    struct doubt *d = arg;
    struct group *g = group_find(d->sentinel, d->group);
    struct member *m = g ? member_find(g, &d->server) : NULL;
    enum stray how = m ? how_it_strays(m) : STRAYS_NOT;
    if (g)
        g->doubts = false;
    if (a->result == STORE_REFUSED)
        agree_hurry(d->sentinel); /* another sentinel changes the leader, or has done it */
    else if (a->result == STORE_DONE && how != STRAYS_NOT && g->record.revision == d->revision &&
        clock_ms() - d->asked_ms < ANSWER_MS)
        bring_back(m, how);
    free(d);
}

void
follow_look(struct member *m)
{
    struct group *g = m->group;
    struct store *store = engine_store(g->sentinel);
    char key[sizeof GROUP_KEY + GROUP_NAME_MAX];
    if (g->doubts || !store || how_it_strays(m) == STRAYS_NOT)
        return;
    struct doubt *d = need(sizeof *d);
    *d = (struct doubt){.sentinel = g->sentinel,
        .server = m->at,
        .asked_ms = clock_ms(),
        .revision = g->record.revision};
    snprintf(d->group, sizeof d->group, "%s", g->name);
    snprintf(key, sizeof key, GROUP_KEY "%s", g->name);
    g->doubts = true;
    struct store_txn *t = store_begin(store);
    store_if(t, key, g->record.revision);
    store_send(t, ANSWER_MS, answered, d);
}
