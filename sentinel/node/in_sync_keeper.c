/* in_sync_keeper.c - see in_sync_keeper.h. */
#include "sentinel/node/in_sync_keeper.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/topology/rule.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/candidates.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/server_state.h"
#include "sentinel/lines.h"
#include "sentinel/node/node_primaries.h"

#define POLL_MS 150    /* between two reports of the primary */
#define REPEAT_MS 300  /* between two writes to etcd, or two sends of the same list */
#define ANSWER_MS 1000 /* then a request without a reply is repeated */

/* NULL: this agent watches no server at the node's address. */
static struct member *
member_of(const struct group *g, const struct stored_node *n)
{
    struct member *m = g->primary;
    while (m && !node_is_at(g->sentinel, n, &m->at))
        m = member_next(g, m);
    return m;
}

static bool
is_peer(const struct group *g, const struct stored_node *n)
{
    return strcmp(n->group, g->name) == 0 && strcmp(n->id, g->sentinel->id) != 0;
}

static struct in_sync_version
version_of(const struct record *r)
{
    return (struct in_sync_version){r->epoch, (uint64_t)r->revision};
}

/* Does the server have the list of this agent's record, or a newer one? */
static bool
has_list(const struct member *m)
{
    return m->state.in_sync.received &&
        !in_sync_is_newer(version_of(&m->group->record), m->state.in_sync.version);
}

/* ---- the primary's report ---- */

static uint64_t
link_number(const char *state, const char *field, const char *id)
{
    char name[16 + SENTINEL_ID];
    snprintf(name, sizeof name, "%s_%s", field, id);
    return lines_number(state, name);
}

static struct in_sync_replica
describe_link(const struct group *g, const struct stored_node *n, const char *state)
{
    const struct in_sync_keeper *k = &g->sentinel->node->in_sync;
    const struct member *m = member_of(g, n);
    struct in_sync_replica r = {0};
    for (unsigned i = 0; i < k->count; i++)
        if (strcmp(k->replicas[i].id, n->id) == 0)
            r = k->replicas[i];
    memcpy(r.id, n->id, sizeof r.id);
    r.promotable = m && candidates_is_listed(m);
    r.acked = link_number(state, "acked", n->id);
    r.leaves = link_number(state, "leaves", n->id) != 0 ||
        (m && candidates_answers(m) && m->state.priority == 0);
    return r;
}

static void
observe_replicas(const struct member *primary, const char *state)
{
    const struct group *g = primary->group;
    const struct stored_map *map = &g->sentinel->node->map;
    struct in_sync_keeper *k = &g->sentinel->node->in_sync, next = *k;
    if (k->token != primary->state.leads) { /* offsets of another term do not compare */
        k->count = 0;
        k->reported_ms = primary->state.at_ms;
    }
    next.count = 0;
    next.token = primary->state.leads;
    next.reported_ms = primary->state.at_ms;
    for (const struct stored_node *n = map->nodes; n < map->nodes + map->count; n++) {
        if (!is_peer(g, n) || next.count == sizeof next.replicas / sizeof *next.replicas)
            continue;
        struct in_sync_replica r = describe_link(g, n, state);
        in_sync_observe(&r, primary->state.offset, next.reported_ms - k->reported_ms);
        if (r.promotable || in_sync_state_of(&g->record.in_sync, r.id) != IN_SYNC_UNLISTED)
            next.replicas[next.count++] = r;
    }
    *k = next;
}

/* ---- the next list ---- */

static struct record
next_record(const struct member *primary, const char *state)
{
    const struct group *g = primary->group;
    const struct sentinel *s = g->sentinel;
    const struct in_sync_version has = primary->state.in_sync.version;
    struct record next = g->record;
    /* Usually this agent's record is outdated, and its write fails. Otherwise etcd has lost data:
     * its list is outdated, and the server accepts the next one only with a higher token. */
    if (in_sync_is_newer(has, version_of(&next))) {
        next.epoch = (has.token > s->epoch ? has.token : s->epoch) + 1;
        next.in_sync.count = 0;
    }
    const struct in_sync_primary facts = {.id = s->id,
        .has_list = has_list(primary),
        .barrier = lines_number(state, "in_sync_barrier"),
        .replicas = s->node->in_sync.replicas,
        .count = s->node->in_sync.count};
    if (primary->state.in_sync.wanted)
        next.in_sync = in_sync_next(&next.in_sync, &facts);
    else
        next.in_sync.count = 0;
    return next;
}

/* Is it this node's server, and the primary according to etcd? */
static bool
keeps_list(const struct member *m)
{
    const struct group *g = m->group;
    const struct server_state *o = &m->state;
    return m == group_current_primary(g) && g->record.revision && !g->record.changing &&
        !g->contest_ms &&
        (g->failover.state == FAILOVER_IDLE || g->failover.state == FAILOVER_RECONFIGURING) &&
        o->leads == g->record.epoch && strcmp(o->node, g->sentinel->id) == 0 &&
        in_sync_is_id(o->node);
}

static void
take_report(void *arg, const struct resp_value *v)
{
    struct member *m = arg;
    struct group *g = m->group;
    struct in_sync_keeper *k = &g->sentinel->node->in_sync;
    k->asked_ms = 0;
    if (!server_state_parse(m, v) || !keeps_list(m))
        return;
    observe_replicas(m, v->text);
    struct record next = next_record(m, v->text);
    if ((next.epoch == g->record.epoch && in_sync_is_same(&next.in_sync, &g->record.in_sync)) ||
        clock_ms() - k->written_ms < (consensus_is_fresh(g->sentinel) ? REPEAT_MS : ANSWER_MS))
        return;
    k->written_ms = clock_ms();
    consensus_write_record(g, &next);
    if (!RULE(RECORD_FIRST)) {
        next.revision++;
        server_state_set_in_sync(m, &next);
    }
}

/* ---- turns ---- */

static void
log_changes(const struct group *g)
{
    const struct stored_map *r = &g->sentinel->node->map;
    const struct in_sync_list *now = &g->record.in_sync;
    struct in_sync_list *before = &g->sentinel->node->in_sync.logged;
    if (in_sync_is_same(now, before))
        return;
    if (now->count == 0)
        log_warning("write-quorum in-sync is no longer in force in this shard");
    else if (before->count == 0)
        log_notice("write-quorum in-sync is in force in this shard");
    for (const struct stored_node *n = r->nodes; now->count && n < r->nodes + r->count; n++) {
        const bool is = in_sync_state_of(now, n->id) == IN_SYNC_SYNCED;
        if (is != (in_sync_state_of(before, n->id) == IN_SYNC_SYNCED))
            log_notice("%s:%d is %s; copies of each new write: %u", n->ip, n->port ?: n->tls_port,
                is ? "in sync" : "no longer in sync", in_sync_count(now, IN_SYNC_SYNCED));
    }
    *before = *now;
}

static void
pass_list_on(struct member *own)
{
    const struct record *r = &own->group->record;
    struct in_sync_keeper *k = &own->group->sentinel->node->in_sync;
    if (!own->state.managed || has_list(own) ||
        (k->given_revision == r->revision && clock_ms() - k->given_ms < REPEAT_MS))
        return;
    k->given_revision = r->revision;
    k->given_ms = clock_ms();
    server_state_set_in_sync(own, r);
}

void
in_sync_keeper_turn(struct group *g)
{
    struct in_sync_keeper *k = &g->sentinel->node->in_sync;
    struct member *own = member_of(g, &g->sentinel->node->self);
    const int64_t now = clock_ms();
    if (!own || !own->commands || !g->record.revision)
        return;
    log_changes(g);
    pass_list_on(own);
    const bool is_used = g->record.in_sync.count > 0 || own->state.in_sync.wanted ||
        own->state.in_sync.has_nodes;
    if (is_used && keeps_list(own) && now - k->reported_ms >= POLL_MS &&
        (!k->asked_ms || now - k->asked_ms >= ANSWER_MS)) {
        k->asked_ms = now;
        peer_ask(own->commands, take_report, own, "KVSTASH", "STATE", NULL);
    }
}

/* The node's etcd member stops with it, so the primary must have its new list by then. */
bool
in_sync_keeper_is_awaited(struct group *g)
{
    struct sentinel *s = g->sentinel;
    struct member *primary = group_current_primary(g);
    if (g->record.in_sync.count == 0 || node_is_primary(s) || !candidates_answers(primary) ||
        !consensus_is_fresh(s))
        return false;
    if (in_sync_state_of(&g->record.in_sync, s->id) == IN_SYNC_UNLISTED && has_list(primary))
        return false;
    if (clock_ms() - consensus_read_ms(s) >= POLL_MS)
        consensus_sync_now(s);
    server_state_poll(primary, POLL_MS);
    return true;
}
