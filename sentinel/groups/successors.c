/* successors.c - see successors.h. */
#include "sentinel/groups/successors.h"

#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/groups/candidates.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/lease.h"
#include "sentinel/groups/stored_group.h"
#include "sentinel/groups/server_state.h"
#include "sentinel/groups/owner.h"
#include "sentinel/names.h"
#include "lib/topology/rule.h"

#define REPEAT_MS 300
#define OTHERS_MAX 9u  /* a server tracks at most this many successors */
#define EMPTY_MS 5000  /* the wait for replicas that have the primary's lost data */
#define GONE_MS 600000 /* after this downtime a server is no successor until it returns */

/* Could it be promoted if the record listed it? */
static bool
is_promotable(const struct member *m)
{
    return m->is_kvstash && !m->down && m->commands && m->state.at_ms && !m->votes &&
        m->state.priority > 0 && owner_has(m);
}

bool
successors_are_managed(const struct group *g)
{
    for (const struct member *m = NULL; (m = member_next(g, m));)
        if (m->is_kvstash && m->state.managed && !m->votes)
            return true;
    return false;
}

char **
successors_of(const struct group *g, const struct member *primary)
{
    char **list = NULL, name[ENDPOINT_TEXT], own[ENDPOINT_TEXT];
    member_address(primary, own);
    for (char **x = g->record.others; x && *x; x++)
        if (strcmp(*x, own) != 0)
            names_add(&list, *x);
    for (const struct member *m = g->replicas; m && !g->record.leases; m = m->next) {
        member_address(m, name); /* the group is new to this etcd: stored_group.h found them */
        if (m != primary && m->is_kvstash && !names_have(list, name))
            names_add(&list, name);
    }
    member_address(g->primary, name);
    if (g->primary != primary && !names_have(list, name))
        names_add(&list, name);
    return list;
}

/* Writes a record with the same primary. */
static void
rewrite(struct group *g, uint64_t epoch, char **members, char **others)
{
    struct record next = g->record;
    next.epoch = epoch;
    next.primary = g->primary->at;
    next.leases = true;
    next.members = members;
    next.others = others;
    g->renewal.tried_ms = clock_ms();
    consensus_write_record(g, &next);
}

/* A replica that has moved may be in sync all the while. It can then take over by its former
 * address, until the record has the new one. */
static bool
needs_former_address(const struct member *m, const char *address)
{
    const struct record *r = &m->group->record;
    return r->in_sync.count > 0 && !names_have(r->members, address) &&
        names_count(r->others) < OTHERS_MAX;
}

/* Has this server left the group? */
static bool
is_gone(const struct group *g, const char *server)
{
    char name[ENDPOINT_TEXT];
    for (const struct member *m = g->replicas; m; m = m->next) {
        member_address(m, name);
        if (strcmp(name, server) == 0 ||
            (strcmp(m->former, server) == 0 && needs_former_address(m, name)))
            return m->down && clock_ms() - m->down_ms > GONE_MS;
    }
    return true;
}

/* Returns the listed servers that have not left. */
static char **
remaining(const struct group *g, char *const *list)
{
    char **left = NULL;
    for (; list && *list; list++)
        if (!is_gone(g, *list))
            names_add(&left, *list);
    return left;
}

/* Removes servers that have left from the record. Otherwise the primary could not extend its own
 * lease during an etcd outage. They first cease to be successors; then the primary stops requiring
 * their acknowledgements. */
static bool
drop_members(struct group *g)
{
    char **members = remaining(g, g->record.members), **others = remaining(g, g->record.others);
    bool drops_successor = names_count(members) != names_count(g->record.members);
    bool drops = drops_successor || names_count(others) != names_count(g->record.others);
    if (drops)
        rewrite(g, g->record.epoch, RULE(GIVEN_UP) ? members : g->record.members,
            drops_successor && RULE(GIVEN_UP) ? g->record.others : others);
    names_clear(&members);
    names_clear(&others);
    return drops;
}

/* The successors that the primary has stored from its previous etcd. NULL: no etcd made it the
 * primary. */
static char **
inherited(const struct group *g)
{
    char **list = NULL, name[ENDPOINT_TEXT];
    if (g->record.leases || !g->primary->state.primary_token || !RULE(INHERIT))
        return NULL;
    for (const struct member *m = g->replicas; m; m = m->next) {
        member_address(m, name);
        if (stored_group_lists(g->primary, m) && names_count(list) < OTHERS_MAX)
            names_add(&list, name);
    }
    return list;
}

/* Did the primary start from a backup, and has its role only from its configuration? It needs a
 * higher token than that of the others' data, which then count as older. */
static bool
has_backup(const struct group *g)
{
    const struct server_state *o = &g->primary->state;
    bool newer = !g->record.leases;
    for (const struct member *m = g->replicas; m; m = m->next)
        newer |= m->state.data >= g->record.epoch && !server_state_is_loading(&m->state) &&
            !m->state.restored;
    return newer && !o->managed && o->data && !server_state_is_loading(o) && !o->primary_token;
}

/* Starts to manage the group with leases, or adds a new server to its record. */
static void
look_for_members(struct group *g)
{
    const struct server_state *o = &g->primary->state;
    char **others = NULL, **successors, name[ENDPOINT_TEXT];
    bool more = false; /* a group without a possible successor gets no leases */
    if (clock_ms() - g->renewal.tried_ms < REPEAT_MS || g->failover.state != FAILOVER_IDLE ||
        g->record.changing || g->contest_ms || !g->record.revision ||
        !consensus_is_coordinator(g) || g->primary->down || !o->at_ms || g->primary->votes ||
        !o->is_primary || drop_members(g))
        return;
    successors = inherited(g);
    /* the primary came from another etcd, with a higher token than this one has issued */
    bool ahead = successors || has_backup(g) || (g->record.leases && o->token > g->record.epoch);
    for (char **x = successors ? successors : g->record.others; x && *x; x++)
        names_add(&others, *x);
    for (const struct member *m = g->replicas; m; m = m->next) {
        /* a replica from another etcd, or another shard, rejects a primary with a lower token */
        ahead |= (g->sentinel->node || (owner_has(m) && g->record.leases)) && m->is_kvstash &&
            m->state.token > g->record.epoch;
        member_address(m, name);
        if (!is_promotable(m) || !m->link_up || names_have(others, name) ||
            names_count(others) == OTHERS_MAX)
            continue;
        names_add(&others, name);
        more = true;
    }
    if (more || ahead) {
        uint64_t last = g->sentinel->epoch > g->record.epoch ? g->sentinel->epoch : g->record.epoch;
        /* A primary that never had a lease knows no successors either. Until it has one, the group
         * fails over as with redis-sentinel. */
        bool first = !g->record.leases && !o->managed;
        rewrite(g, last + 1, first ? others : successors ? successors : g->record.members, others);
    } else if (o->primary_token == g->record.epoch && o->extended == g->record.epoch &&
        names_count(g->record.members) != names_count(others)) {
        rewrite(g, g->record.epoch, others, others); /* the primary knows these successors */
    }
    names_clear(&successors);
    names_clear(&others);
}

/* ---- a primary that has lost its data -------------------------------------------------------- */

/* Has this sentinel been connected to the primary for some time? Then replicas that it still
 * considers down are really gone: it has not merely lost all its own connections. */
static bool
has_waited(const struct group *g)
{
    return clock_ms() - group_current_primary(g)->commands_ms > EMPTY_MS;
}

/* Does a replica that may be reachable have data from a primary with a token? */
static bool
has_successor(const struct group *g)
{
    for (const struct member *m = NULL; (m = member_next(g, m));)
        if (m != group_current_primary(g) && m->is_kvstash && !(m->down && has_waited(g)) &&
            m->state.managed && m->state.data)
            return true;
    return false;
}

/* Then a silent replica keeps an emptied primary from serving, as in a cluster. */
static bool
awaits_silent_replicas(const struct group *g)
{
    return g->record.in_sync.count > 0 && lease_has_begun(g) && candidates_prefers_data(g) &&
        RULE(STAYS_BLANK);
}

/* Uses the server's latest report; it may have died since. */
static bool
seems_blank(const struct member *m)
{
    const struct group *g = m->group;
    const struct server_state *o = &m->state;
    return RULE(BLANK) && m == group_current_primary(g) && m->is_kvstash && o->at_ms &&
        server_state_is_blank(o) &&
        (g->sentinel->node ? lease_has_begun(g)
                           : o->is_forgotten || has_successor(g) || awaits_silent_replicas(g));
}

bool
successors_primary_is_blank(const struct member *m)
{
    return seems_blank(m) && m->state.at_ms > m->group->renewal.seen_ms;
}

bool
successors_primary_may_stay(const struct member *primary)
{
    bool empty = server_state_is_blank(&primary->state);
    for (const struct member *m = primary->group->replicas; m && empty; m = m->next)
        if (!(m->down && has_waited(m->group)) && member_is_unheard(m))
            return false;
    return primary->state.is_primary && !server_state_is_loading(&primary->state) &&
        !seems_blank(primary) && !has_backup(primary->group);
}

/* The primary is back without data. Sentinels that have lost their state too know only that server,
 * so this records in etcd which servers have the group's data. */
static void
record_successors(struct group *g)
{
    if (g->record.leases || g->record.changing || !g->record.revision || g->contest_ms ||
        g->failover.state != FAILOVER_IDLE || !seems_blank(g->primary) ||
        clock_ms() - g->renewal.tried_ms < REPEAT_MS)
        return;
    char **successors = successors_of(g, g->primary);
    rewrite(g, g->record.epoch, successors, successors);
    names_clear(&successors);
}

/* ---- turns ----------------------------------------------------------------------------------- */

/* The servers now have quorum-members, and elect their primary themselves. So this removes leases
 * from the record. Otherwise sentinels would promote with a command that these servers reject. */
static void
switch_to_voting(struct group *g)
{
    struct record next = g->record;
    if (clock_ms() - g->renewal.tried_ms < REPEAT_MS || g->failover.state != FAILOVER_IDLE ||
        g->record.changing || !consensus_is_coordinator(g))
        return;
    next.leases = false;
    next.in_sync.count = 0;
    next.members = next.others = NULL;
    g->renewal.tried_ms = clock_ms();
    consensus_write_record(g, &next);
}

void
successors_turn(struct group *g)
{
    if (g->record.leases && group_current_primary(g)->votes) {
        switch_to_voting(g);
        return;
    }
    record_successors(g);
    look_for_members(g);
}
