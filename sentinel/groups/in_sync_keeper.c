/* in_sync_keeper.c - see in_sync_keeper.h. */
#include "sentinel/groups/in_sync_keeper.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/xassert.h"
#include "lib/topology/rule.h"
#include "sentinel/groups/candidates.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/other_versions.h"
#include "sentinel/groups/owner.h"
#include "sentinel/groups/server_state.h"
#include "sentinel/groups/watch.h"
#include "sentinel/lines.h"
#include "sentinel/peer.h"

#define SOON_MS 50     /* between two reports of the primary while the list may change */
#define REPEAT_MS 300  /* between two writes of one revision, or two sends of the same list */
#define ANSWER_MS 1000 /* then a request without a reply is repeated */
#define LINK_LINE "\nacked_"

/* NULL: this sentinel watches no such server. */
static struct member *
member_with_id(const struct group *g, const char *id)
{
    if (g->sentinel->hooks)
        return g->sentinel->hooks->find_member(g, id);
    struct member *found = NULL;
    for (struct member *m = NULL; (m = member_next(g, m));)
        if (strcmp(m->last_node, id) == 0 && (!found || !found->commands)) /* it may have moved */
            found = m;
    return found;
}

static struct in_sync_version
version_of(const struct record *r)
{
    return (struct in_sync_version){r->epoch, (uint64_t)r->revision};
}

/* Does the server have the list of this sentinel's record, or a newer one? */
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

static const struct in_sync_replica *
find_replica(const struct in_sync_keeper *k, const char *id)
{
    for (unsigned i = 0; i < k->count; i++)
        if (strcmp(k->replicas[i].id, id) == 0)
            return &k->replicas[i];
    return NULL;
}

/* Adds that node to `next`, if it is listed or may be. A sentinel may never have reached a listed
 * replica, but an agent knows all nodes of its shard. */
static void
observe_replica(
    const struct member *primary, const char *id, const char *state, struct in_sync_keeper *next)
{
    const struct group *g = primary->group;
    const struct member *m = member_with_id(g, id);
    const struct in_sync_replica *before = find_replica(&g->keeper, id);
    struct in_sync_replica r = before ? *before : (struct in_sync_replica){0};
    if ((!m && g->sentinel->hooks) || strcmp(id, primary->state.node) == 0 ||
        find_replica(next, id) || next->count == sizeof next->replicas / sizeof *next->replicas)
        return;
    memcpy(r.id, id, sizeof r.id);
    r.promotable = m && candidates_is_listed(m);
    r.is_lost = m && !m->commands && m->lost[0];
    r.acked = link_number(state, "acked", id);
    r.is_busy = link_number(state, "busy", id) != 0;
    r.silent_ms = (int64_t)(uint32_t)link_number(state, "silent", id);
    r.delay_ms = (int64_t)(uint32_t)link_number(state, "delay", id);
    const uint64_t leaves = link_number(state, "leaves", id);
    const bool answers = m && candidates_answers(m);
    r.leaves = leaves != IN_SYNC_STAYS || (answers && m->state.priority == 0);
    if (r.acked != 0)
        r.shuts_down = leaves == IN_SYNC_SHUTS_DOWN || (answers && m->state.ends);
    in_sync_observe(&r, primary->state.offset, next->reported_ms - g->keeper.reported_ms);
    if (r.promotable || in_sync_state_of(&g->record.in_sync, id) != IN_SYNC_UNLISTED)
        next->replicas[next->count++] = r;
}

static void
observe_replicas(const struct member *primary, const char *state)
{
    struct group *g = primary->group;
    struct in_sync_keeper *k = &g->keeper, next = *k;
    if (k->token != primary->state.primary_token) { /* offsets of another term do not compare */
        k->count = 0;
        k->reported_ms = primary->state.at_ms;
    }
    next.count = 0;
    next.token = primary->state.primary_token;
    next.reported_ms = primary->state.at_ms;
    for (unsigned i = 0; i < g->record.in_sync.count; i++)
        observe_replica(primary, g->record.in_sync.nodes[i].id, state, &next);
    for (const char *line = state; (line = strstr(line, LINK_LINE)) != NULL;) {
        char id[IN_SYNC_ID + 1] = "";
        line += strlen(LINK_LINE);
        memcpy(id, line, strnlen(line, IN_SYNC_ID));
        if (in_sync_is_id(id))
            observe_replica(primary, id, state, &next);
    }
    *k = next;
}

/* ---- when to ask again ---- */

/* The next report is due when a listed replica could first have been silent for too long. */
static int64_t
time_to_change_ms(const struct group *g, const struct in_sync_replica *r)
{
    const enum in_sync_state state = in_sync_state_of(&g->record.in_sync, r->id);
    if (state == IN_SYNC_UNLISTED)
        return r->keeps_up || r->leaves ? IN_SYNC_SILENT_MS : 0;
    return state == IN_SYNC_SYNCED && r->keeps_up ? IN_SYNC_SILENT_MS - r->silent_ms : 0;
}

/* Has a listed replica just closed its connections, or may another one get its link now? */
static bool
expects_link_change(const struct group *g)
{
    for (const struct member *m = g->replicas; m; m = m->next) {
        const bool is_listed = in_sync_state_of(&g->record.in_sync, m->last_node);
        if (is_listed ? !m->commands
                      : candidates_answers(m) && m->state.priority != 0 &&
                    !find_replica(&g->keeper, m->last_node))
            return true;
    }
    return false;
}

static int64_t
report_period_ms(const struct member *primary)
{
    const struct group *g = primary->group;
    int64_t period_ms = g->replicas ? IN_SYNC_SILENT_MS : ANSWER_MS;
    for (unsigned i = 0; i < g->keeper.count; i++)
        period_ms = MIN(period_ms, time_to_change_ms(g, &g->keeper.replicas[i]));
    const bool is_new = g->keeper.token != primary->state.primary_token;
    if (is_new || (g->record.in_sync.count > 0 && expects_link_change(g)))
        return SOON_MS;
    return MAX(period_ms, SOON_MS);
}

/* ---- the list in etcd has changed ---- */

/* Logs the synced nodes of `list` that `other` lacks. */
static void
log_difference(const struct group *g, const struct in_sync_list *list,
    const struct in_sync_list *other, const char *what)
{
    for (const struct in_sync_node *n = list->nodes; n < list->nodes + list->count; n++) {
        const struct member *m = member_with_id(g, n->id);
        if (m && n->synced && in_sync_state_of(other, n->id) != IN_SYNC_SYNCED)
            log_notice("%s is %s; copies of each new write: %u", m->name, what,
                in_sync_count(&g->record.in_sync, IN_SYNC_SYNCED));
    }
}

/* A list has begun or ended, perhaps because another sentinel has seen a server's version. With an
 * older INFO or none, this one would undo that, and each new list has only the primary at first. */
static void
ask_for_versions(struct group *g)
{
    for (struct member *m = NULL; (m = member_next(g, m));) {
        if (g->record.in_sync.count == 0 && m->role == ROLE_REPLICA && m->down && !m->info)
            member_refresh(m); /* it may have just returned */
        watch_request_info(m);
    }
}

static void
note_changes(struct group *g)
{
    const struct in_sync_list *now = &g->record.in_sync, *before = &g->keeper.logged;
    if (in_sync_is_same(now, before))
        return;
    if (now->count == 0 || before->count == 0)
        ask_for_versions(g);
    if (now->count == 0) {
        log_warning("%s no longer has a list of the servers in sync, so a failover may lose writes",
            g->sentinel->hooks ? "this shard" : g->name);
    } else {
        log_difference(g, before, now, "no longer in sync");
        log_difference(g, now, before, "in sync");
    }
    g->keeper.logged = *now;
}

/* ---- the next list ---- */

/* Version 0.10.0 keeps a list only in a cluster, and lacks the exceptions of auto. */
static bool
may_have_list(const struct member *primary)
{
    const struct group *g = primary->group;
    const bool is_auto = primary->state.durability.write_quorum == 1;
    return primary->state.in_sync.wanted && in_sync_is_id(primary->state.node) &&
        ((g->sentinel->hooks && !is_auto) || !other_versions_has_previous(g));
}

static struct record
next_record(const struct member *primary, const char *state)
{
    const struct group *g = primary->group;
    const struct sentinel *s = g->sentinel;
    const struct in_sync_version has = primary->state.in_sync.version;
    struct record next = g->record;
    /* A claim freezes the lists, and only the recorded primary's report may change them. */
    xassert(!next.changing && primary->state.primary_token == next.epoch);
    /* Usually this sentinel's record is outdated, and its write fails. Otherwise etcd has lost
     * data: its list is outdated, and the server accepts the next one only with a higher token. */
    if (in_sync_is_newer(has, version_of(&next))) {
        next.epoch = (has.token > s->epoch ? has.token : s->epoch) + 1;
        next.in_sync.count = 0;
    }
    const struct in_sync_primary facts = {.id = primary->state.node,
        .is_strict = primary->state.durability.write_quorum == 0,
        .is_idle = lines_number(state, "in_sync_idle") != 0,
        .has_list = has_list(primary),
        .barrier = lines_number(state, "in_sync_barrier"),
        .replicas = g->keeper.replicas,
        .count = g->keeper.count};
    if (may_have_list(primary))
        next.in_sync = in_sync_next(&next.in_sync, &facts);
    else
        next.in_sync.count = 0;
    return next;
}

/* Is it the primary according to etcd, and in a cluster this node's server? */
static bool
keeps_list(const struct member *m)
{
    const struct group *g = m->group;
    const struct server_state *o = &m->state;
    return m == group_current_primary(g) && g->record.revision && !g->record.changing &&
        !g->contest_ms &&
        (g->failover.state == FAILOVER_IDLE || g->failover.state == FAILOVER_RECONFIGURING) &&
        o->primary_token == g->record.epoch &&
        (g->sentinel->hooks ? strcmp(o->node, g->sentinel->id) == 0
                            : g->record.leases && owner_allows(g));
}

static bool
may_write(const struct group *g)
{
    const int64_t pause_ms = consensus_is_fresh(g->sentinel) ? REPEAT_MS : ANSWER_MS;
    return g->keeper.written_revision != g->record.revision ||
        clock_ms() - g->keeper.written_ms >= pause_ms;
}

static void
take_report(void *arg, const struct resp_value *v)
{
    struct member *m = arg;
    struct group *g = m->group;
    g->keeper.asked_ms = 0;
    if (!server_state_parse(m, v) || !keeps_list(m))
        return;
    note_changes(g);
    observe_replicas(m, v->text);
    struct record next = next_record(m, v->text);
    if ((next.epoch == g->record.epoch && in_sync_is_same(&next.in_sync, &g->record.in_sync)) ||
        !may_write(g))
        return;
    g->keeper.written_ms = clock_ms();
    g->keeper.written_revision = g->record.revision;
    consensus_write_record(g, &next);
    if (!RULE(RECORD_FIRST)) {
        next.revision++;
        server_state_set_in_sync(m, &next);
    }
}

/* ---- turns ---- */

static void
pass_list_on(struct member *m)
{
    const struct record *r = &m->group->record;
    struct server_state *o = &m->state;
    if (!o->managed || has_list(m) ||
        (o->in_sync.given_revision == r->revision && clock_ms() - o->in_sync.given_ms < REPEAT_MS))
        return;
    o->in_sync.given_revision = r->revision;
    o->in_sync.given_ms = clock_ms();
    server_state_set_in_sync(m, r);
}

static void
server_turn(struct member *m)
{
    struct group *g = m->group;
    struct in_sync_keeper *k = &g->keeper;
    const int64_t now = clock_ms();
    pass_list_on(m);
    const bool is_used = g->record.in_sync.count > 0 || m->state.in_sync.wanted ||
        m->state.in_sync.has_nodes;
    if (is_used && keeps_list(m) && now - k->reported_ms >= report_period_ms(m) &&
        (!k->asked_ms || now - k->asked_ms >= ANSWER_MS)) {
        k->asked_ms = now;
        peer_ask(m->commands, take_report, m, "KVSTASH", "STATE", NULL);
    }
}

static void
keeper_group_turn(struct group *g)
{
    const struct sentinel *s = g->sentinel;
    const struct member *own = s->hooks ? member_with_id(g, s->id) : NULL;
    note_changes(g);
    for (struct member *m = NULL; (m = member_next(g, m));)
        if (m->commands && (s->hooks ? m == own : m->state.is_owned && g->record.leases))
            server_turn(m);
}

void
in_sync_keeper_turn(struct sentinel *s)
{
    for (struct group *g = s->groups; g; g = g->next)
        if (g->record.revision)
            keeper_group_turn(g);
}

/* The node's etcd member stops with it, so the primary must have its new list by then. */
bool
in_sync_keeper_is_awaited(struct group *g)
{
    struct sentinel *s = g->sentinel;
    struct member *primary = group_current_primary(g);
    if (g->record.in_sync.count == 0 || primary == member_with_id(g, s->id) ||
        !candidates_answers(primary) || !consensus_is_fresh(s))
        return false;
    if (in_sync_state_of(&g->record.in_sync, s->id) == IN_SYNC_UNLISTED && has_list(primary))
        return false;
    if (clock_ms() - consensus_read_ms(s) >= 2 * SOON_MS)
        consensus_sync_now(s);
    server_state_poll(primary, 2 * SOON_MS);
    return true;
}
