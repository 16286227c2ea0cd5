/* node_group.c - see node_group.h. */
#include "sentinel/node/node_group.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/groups/agree.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/elect.h"
#include "sentinel/groups/lease.h"
#include "sentinel/groups/orders.h"
#include "sentinel/lines.h"
#include "sentinel/need.h"
#include "sentinel/node/node_leaders.h"
#include "lib/topology/replica_rules.h"

#define IDLE_MS 1500 /* if another sentinel had made another one lead, this one would know */

/* ---- what sentinels want to know of a member -------------------------------------------------- */

static bool
admits(const struct group *g, const char *host, int port)
{
    const struct sentinel *s = g->sentinel;
    struct endpoint at = {.port = port};
    snprintf(at.ip, sizeof at.ip, "%s", host);
    for (unsigned i = 0; i < s->node->roster.count; i++) {
        const struct roster_node *n = &s->node->roster.nodes[i];
        if (strcmp(n->group, g->name) == 0 && node_is_at(s, n, &at))
            return true;
    }
    return false;
}

/* Has it started from its files, and may the master have led on without it? */
static bool
is_behind(const struct member *m)
{
    const struct group *g = m->group;
    const struct orders *own = &m->orders, *master = &g->leader->orders;
    if (elect_led_last(m) || !g->beat.revision || !own->at_ms || elect_is_new(m) ||
        (own->complete && !own->from_files))
        return false;
    return replica_is_behind(&(struct restart_sight){.ended_in_order = own->complete,
        .was_linked = lease_was_linked(m),
        .offset = own->offset,
        .master_answers = master->at_ms != 0,
        .master_has_data = !orders_are_blank(master),
        .master_offset = master->offset});
}

static bool
is_old(const struct member *m)
{
    const struct member *leader = m->group->leader;
    const struct node *n = m->group->sentinel->node;
    return replica_is_old(&(struct replica_sight){.cut_off_ms = m->link_down_ms,
        .down_ms = leader->down ? clock_ms() - leader->down_ms + 1 : 0,
        .timeout_ms = n->timeout_ms,
        .validity = n->validity,
        .is_behind = is_behind(m)});
}

/* NULL: no node is said to be there. */
static const struct roster_node *
node_at(const struct sentinel *s, const struct endpoint *at)
{
    const struct roster *r = &s->node->roster;
    for (unsigned i = 0; i < r->count; i++)
        if (node_is_at(s, &r->nodes[i], at))
            return &r->nodes[i];
    return NULL;
}

static bool
declines(const struct member *m)
{
    const struct sentinel *s = m->group->sentinel;
    if (is_old(m))
        return true;
    const struct roster_node *n = node_at(s, &m->at);
    return n && n->no_failover;
}

static bool
is_strange(const struct member *m)
{
    const struct sentinel *s = m->group->sentinel;
    const struct orders *o = &m->orders;
    const struct roster_node *n = node_at(s, &m->at);
    const struct other *agent = n ? other_find(s, n->id) : NULL;
    int64_t up_ms = m->info ? (int64_t)lines_number(m->info, "uptime_in_seconds") * 1000 : 0;
    return n && strcmp(n->id, s->id) != 0 &&
        server_is_stranger(
            &(struct server_sight){.knows_leader = o->managed && (o->leads || o->led || o->data),
                .is_known = m->info_ms != 0,
                .began_ms = m->info_ms - up_ms,
                .agent_seen_ms = agent ? agent->seen_ms : 0,
                .late_ms = 2 * agree_period_ms(s)});
}

/* By what it said last. All others of the group are to be known: one may have newer data. */
static bool
waits_to_lead(const struct group *g)
{
    const struct member *m = g->leader;
    if (!m->speaks || m->orders.at_ms <= g->record.seen_ms || !m->orders.managed ||
        m->orders.is_leader || g->record.changing || !g->record.revision)
        return false;
    for (const struct member *f = g->followers; f; f = f->next)
        if (!f->down && (!f->speaks || !f->orders.at_ms))
            return false;
    return true;
}

static bool
is_idle(const struct member *m)
{
    struct group *g = m->group;
    if (m != g->leader)
        return false;
    if (g->change.state != CHANGE_NONE) /* it is being changed, perhaps for this reason */
        return m->down && g->change.state < CHANGE_FOLLOWS;
    if (!waits_to_lead(g))
        g->idle_ms = 0;
    else if (!g->idle_ms)
        g->idle_ms = clock_ms();
    return g->idle_ms && clock_ms() - g->idle_ms > IDLE_MS;
}

static bool
find_agent(const struct sentinel *s, const char *id, struct endpoint *at)
{
    const struct roster_node *n = roster_find(&s->node->roster, id);
    return n && n->ip[0] && endpoint_set(at, n->ip, n->bus, false) == ENDPOINT_RIGHT;
}

void
node_group_answer(struct node_hooks *hooks)
{
    hooks->admits = admits;
    hooks->is_idle = is_idle;
    hooks->declines = declines;
    hooks->is_old = is_old;
    hooks->is_strange = is_strange;
    hooks->find = find_agent;
}

/* ---- the group itself ------------------------------------------------------------------------- */

static struct group *
begin_group(struct sentinel *s, const struct roster_node *own)
{
    struct node *n = s->node;
    const struct leading *l = node_leading(n, own->group);
    const struct roster_node *leader = node_leader(s, own->group);
    struct endpoint at;
    const char *wrong;
    /* A leader that has got another address since its last start says so, if nobody else could
     * lead. Else the others hold it for down at the old one, and choose. */
    bool lost = l && !node_is_at(s, leader, &l->at);
    bool moved = lost && roster_members(&n->roster, own->group) == 1;
    node_endpoint(s, leader, &at);
    if (lost && !moved)
        at = l->at;
    struct group *g = group_add(s, own->group, at.host, at.port, 1, &wrong);
    if (!g) {
        log_warning("cannot monitor this node's shard at %s:%d: %s", at.host, at.port, wrong);
        return NULL;
    }
    g->epoch = l ? 0 : n->epoch > 0 ? n->epoch : 1;
    g->insists = moved ? INSIST_ORDER : INSIST_NOT;
    agree_hurry(s);
    return g;
}

/* The group's record lists the replicas that may lead by their addresses, and only a leader renews
 * it. So a replica that has moved keeps the place of its old address there, unless another node of
 * the group has that now: then the leader could still get that node's acknowledgements. */
static void
note_former(const struct roster_node *n, struct member *m)
{
    struct endpoint at;
    m->former[0] = '\0';
    if (endpoint_set(&at, n->former_ip, m->at.port, false) == ENDPOINT_RIGHT &&
        !admits(m->group, at.ip, at.port))
        endpoint_text(&at, false, m->former);
}

/* The group has the members that the roster has. */
static void
keep_members(struct sentinel *s, struct group *g)
{
    const struct roster *r = &s->node->roster;
    struct endpoint at;
    const char *wrong;
    for (unsigned i = 0; i < r->count; i++) {
        if (strcmp(r->nodes[i].group, g->name) != 0)
            continue;
        node_endpoint(s, &r->nodes[i], &at);
        if (!at.ip[0] || endpoint_is_same(&g->leader->at, &at))
            continue;
        struct member *m = member_find(g, &at) ?: member_add(g, at.host, at.port, &wrong);
        if (m)
            note_former(&r->nodes[i], m);
    }
    for (struct member *m = g->followers, *next; m && g->change.state == CHANGE_NONE; m = next) {
        next = m->next;
        if (!admits(g, m->at.ip, m->at.port))
            member_remove(m);
    }
}

void
node_group_turn(struct sentinel *s)
{
    const struct roster_node *own = roster_find(&s->node->roster, s->id);
    struct group *g = s->groups;
    if (g && (!own || strcmp(g->name, own->group) != 0)) {
        group_remove(g);
        g = NULL;
    }
    if (!g && own && own->ip[0])
        g = begin_group(s, own);
    if (!g)
        return;
    g->down_after_ms = s->node->timeout_ms; /* CONFIG SET may have changed this */
    need_replace(&g->auth_user, s->node->user);
    need_replace(&g->auth_pass, s->node->password);
    keep_members(s, g);
}
