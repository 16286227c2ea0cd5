/* candidates.c - see candidates.h. */
#include "sentinel/groups/candidates.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/xassert.h"
#include "lib/topology/rule.h"
#include "sentinel/groups/groups.h"
#include "sentinel/lines.h"
#include "sentinel/names.h"
#include "sentinel/need.h"

#define SECOND_MS 1000    /* INFO rounds its times to this */
#define FIRST_TRY_MS 5000 /* the first election has begun so long after the primary was down */
#define STATE_MS 2500     /* a reachable server reports its state within this time */

bool
candidates_answers(const struct member *m)
{
    return m->commands && m->state.at_ms && clock_ms() - m->state.at_ms < STATE_MS;
}

bool
candidates_is_listed(const struct member *m)
{
    for (const struct member *x = NULL; (x = member_next(m->group, x));)
        if (member_is_same(x, m) && member_is_in(m->group->record.members, x))
            return true;
    return false;
}

static bool
had_primary_address(const struct member *m)
{
    char primary[ENDPOINT_TEXT];
    member_address(m->group->primary, primary);
    return strcmp(m->former, primary) == 0;
}

/* The record's token may be newer than the last lease: the primary has not heard of it, or a
 * failover is open. Then the server that got that lease is still the last one that served. A
 * cluster also knows it by its previous address, if it stopped before it heard of that lease. */
bool
candidates_was_primary(const struct member *m)
{
    const struct group *g = m->group;
    const uint64_t last_primary_token = m->state.last_primary_token;
    const bool moved = last_primary_token == g->epoch ||
        (last_primary_token == g->renewal.token && !candidates_is_listed(m)) ||
        had_primary_address(m);
    return m == g->primary || (last_primary_token != 0 && moved && RULE(MOVED));
}

bool
candidates_is_first_replica(const struct member *m)
{
    if (!group_is_new(m->group) || m->state.offset == 0)
        return false;
    const int64_t up_ms = (int64_t)lines_number(m->info, "uptime_in_seconds") * 1000;
    return up_ms > m->link_down_ms + SECOND_MS;
}

/* If this sentinel has never reached the primary, it failed when the last replica lost its link. */
static int64_t
primary_down_ms(const struct group *g)
{
    int64_t away = g->primary->down ? clock_ms() - g->primary->down_ms : 0, least = INT64_MAX;
    if (g->primary->info_ms)
        return away;
    for (const struct member *m = g->replicas; m; m = m->next)
        if (m->info_ms && !m->down && m->link_down_ms < least)
            least = m->link_down_ms;
    return least != INT64_MAX && least > away ? least : away;
}

/* A planned failover pauses the writers, so that an unlisted replica can get all writes. Only the
 * offsets after the primary's promise prove that it has them: any client may end the pause. */
static bool
has_all_writes(const struct member *m)
{
    const struct group *g = m->group;
    const struct server_state *p = &g->primary->state;
    char stream[sizeof g->failover.stream];
    if (m != g->failover.chosen || !g->failover.target_offset || p->held != g->failover.epoch ||
        p->primary_token || !p->complete || p->restarted)
        return false;
    lines_copy(m->info, "master_replid", stream, sizeof stream);
    return strcmp(stream, g->failover.stream) == 0 && m->state.offset >= p->written;
}

static struct eligibility_server
describe_server(const struct member *m)
{
    const struct group *g = m->group;
    const struct server_state *o = &m->state;
    struct eligibility_server s = {.obeys = m->is_kvstash && o->is_owned && !o->is_forgotten,
        .priority = (unsigned)o->priority,
        .listed = candidates_is_listed(m),
        .was_primary = candidates_was_primary(m),
        .was_linked = member_was_linked(m),
        .ordered = m == g->failover.wanted || m == g->failover.chosen,
        .forced = m == g->failover.wanted && g->failover.may_lose,
        .synced = in_sync_state_of(&g->record.in_sync, o->node) == IN_SYNC_SYNCED,
        .caught_up = has_all_writes(m),
        .restored = o->restored,
        .reported = o->at_ms != 0,
        .answers = candidates_answers(m),
        .holds = g->failover.state == FAILOVER_PROMISING && m->commands &&
            o->held == g->failover.epoch && o->data != SERVER_STATE_LOADING,
        .wrote_data = o->data != 0 &&
            (o->last_primary_token == o->data || o->primary_token == o->data),
        .takes_writes = o->primary_token != 0,
        .restarted = o->restarted,
        .shut_down = o->shut_down,
        .stated = o->stated,
        .durability = o->durability,
        .complete = o->complete,
        .from_files = o->from_files,
        .first_replica = candidates_is_first_replica(m),
        .token = o->data,
        .offset = o->offset,
        .link_down_ms = m->link_down_ms};
    if (g->sentinel->hooks && m != g->primary)
        g->sentinel->hooks->describe_replica(m, &s);
    return s;
}

bool
candidates_is_primary_without_files(const struct member *m)
{
    return m == m->group->primary && !m->group->sentinel->node && !m->state.from_files;
}

/* Has any sentinel fenced it on its new disk? On its old disk a primary has the token of its term,
 * or the one that it has promised to this sentinel. */
static bool
is_fenced(const struct member *m)
{
    const struct server_state *o = &m->state;
    if (m != m->group->primary)
        return !m->group->sentinel->node && o->token == CANDIDATES_FENCE_TOKEN;
    return candidates_is_primary_without_files(m) && o->token > m->group->epoch &&
        o->token != o->held;
}

bool
candidates_is_emptied(const struct member *m)
{
    const struct server_state *o = &m->state;
    return o->at_ms && (!o->token || is_fenced(m)) && server_state_is_blank(o);
}

/* An election asks for no promise from an emptied server. */
bool
candidates_has_reported_position(const struct member *m)
{
    const struct failover *c = &m->group->failover;
    const struct server_state *o = &m->state;
    return candidates_answers(m) && !server_state_is_loading(o) &&
        (c->state != FAILOVER_PROMISING || o->held == c->epoch || candidates_is_emptied(m));
}

static bool
has_node_reported(const struct group *g, const char *id)
{
    for (const struct member *m = NULL; (m = member_next(g, m));)
        if (strcmp(m->state.node, id) == 0 && candidates_has_reported_position(m))
            return true;
    return false;
}

/* Sentinels know the primary and its successors by their addresses, so a new disk there replaces a
 * server. Servers with new addresses must be as many, and include each listed ID. */
static bool
all_servers_are_compared(const struct group *g)
{
    const struct in_sync_list *list = &g->record.in_sync;
    unsigned in_place = 0, anywhere = 0, ids = 0;
    for (const struct member *m = NULL; (m = member_next(g, m));) {
        if (!candidates_has_reported_position(m))
            continue;
        in_place += m == g->primary || member_is_in(g->record.members, m);
        anywhere++;
    }
    for (unsigned i = 0; i < list->count; i++)
        ids += has_node_reported(g, list->nodes[i].id);
    const unsigned all = 1 + names_count(g->record.members);
    return in_place >= all || (anywhere >= all && ids == list->count);
}

static struct eligibility_group
describe_group(const struct group *g)
{
    struct eligibility_group facts = {.had_lease = g->record.leases && g->renewal.revision != 0,
        .durability = g->renewal.durability,
        .in_sync = g->record.in_sync.count > 0,
        .synced = in_sync_count(&g->record.in_sync, IN_SYNC_SYNCED),
        .replaces_primary = g->failover.forced,
        .timeout_ms = g->down_after_ms,
        .primary_down_ms = primary_down_ms(g)};
    if (g->sentinel->hooks)
        g->sentinel->hooks->describe_shard(g, &facts);
    else
        facts.all_compared = facts.in_sync && all_servers_are_compared(g);
    return facts;
}

struct eligibility
candidates_judge(const struct member *m)
{
    const unsigned count = 1 + member_count(m->group);
    struct eligibility_server *servers = need(count * sizeof *servers);
    struct eligibility *results = need(count * sizeof *results);
    struct eligibility_group facts = describe_group(m->group);
    unsigned own = count;
    for (const struct member *x = NULL; (x = member_next(m->group, x)); facts.count++) {
        servers[facts.count] = describe_server(x);
        own = x == m ? facts.count : own;
    }
    xassert(own < count);
    facts.servers = servers;
    eligibility_decide(&facts, results);
    const struct eligibility result = results[own];
    free(results);
    free(servers);
    return result;
}

bool
candidates_is_manual_only(const struct member *m)
{
    return candidates_judge(m).obstacles & ~(unsigned)(OBSTACLE_EXCLUDED | OBSTACLE_OLDER);
}

static bool
has_more_data(const struct server_state *a, const struct server_state *b)
{
    return a->data != b->data ? a->data > b->data : a->offset > b->offset;
}

/* Among this member and the later ones. The primary is the first. */
static struct member *
newest_from(const struct group *g, struct member *first)
{
    struct member *best = NULL;
    for (struct member *m = first; m; m = member_next(g, m))
        if (candidates_answers(m) && !(candidates_judge(m).obstacles & OBSTACLE_EXCLUDED) &&
            (!best || has_more_data(&m->state, &best->state)))
            best = m;
    return best;
}

struct member *
candidates_newest(const struct group *g)
{
    char wait[FAILOVER_RESULT_TEXT];
    return newest_from(g, candidates_explain_wait(g, wait, sizeof wait) ? g->primary : g->replicas);
}

const struct member *
candidates_newer_replica(const struct member *primary)
{
    const struct member *m = newest_from(primary->group, primary->group->replicas);
    return m && has_more_data(&m->state, &primary->state) ? m : NULL;
}

/* ---- the in-sync list ---- */

bool
candidates_prefers_data(const struct group *g)
{
    if (g->record.in_sync.count == 0)
        return false;
    const struct eligibility_group facts = describe_group(g);
    return eligibility_prefers_data(&facts);
}

bool
candidates_is_out_of_sync(const struct member *m)
{
    return m->group->record.in_sync.count > 0 && !candidates_judge(m).is_in_sync;
}

/* Clients would only wait for a node that shuts down or needs a full sync. */
struct in_sync_list
candidates_still_in_sync(const struct group *g)
{
    const struct server_state *chosen = &g->failover.chosen->state;
    struct in_sync_list next = in_sync_begin(chosen->node);
    for (const struct member *m = NULL; !chosen->restored && (m = member_next(g, m));) {
        const struct server_state *o = &m->state;
        if (o->held == g->failover.epoch && o->complete && !o->restored && !o->ends)
            in_sync_carry(&next, &g->record.in_sync, o->node);
    }
    return next;
}

/* ---- the server that the group waits for ---- */

static const struct member *
silent_replica(const struct group *g)
{
    const struct member *unlisted = NULL;
    for (const struct member *m = g->replicas; m; m = m->next) {
        if (!candidates_answers(m) && candidates_is_listed(m))
            return m;
        unlisted = candidates_answers(m) ? unlisted : m;
    }
    return g->record.in_sync.count > 0 ? unlisted : NULL;
}

/* An election promotes an empty server only if all servers that it knows answer. In a cluster, an
 * empty primary's own agent has restarted too, and knows no silent one. */
static bool
is_empty_beside_silent(const struct member *m, const struct eligibility *judged)
{
    const struct group *g = m->group;
    const struct member *silent = !candidates_answers(g->primary) ? g->primary
        : g->sentinel->hooks                                      ? NULL
                                                                  : silent_replica(g);
    return judged->memory == ELECTION_EMPTY && silent && silent->is_kvstash;
}

static void
name_awaited_replica(const struct member *primary, char *text, size_t size)
{
    const struct group *g = primary->group;
    const bool is_cluster = g->sentinel->hooks != NULL;
    const char *lower = primary->state.durability.write_quorum > 1
        ? ", and CONFIG SET write-quorum auto on the primary"
        : "";
    snprintf(text, size,
        "Waiting for the replica %s, which may have writes that the primary lost in its restart. "
        "Start that replica, or give those writes up: run %s %s%s%s",
        (silent_replica(g) ?: g->primary)->name,
        is_cluster ? "CLUSTER FAILOVER FORCE on" : "SENTINEL FAILOVER",
        is_cluster ? (candidates_newer_replica(primary) ?: primary)->name : g->name,
        is_cluster ? "" : " FORCE on a sentinel", lower);
}

static void
name_awaited_primary(const struct group *g, unsigned obstacles, char *text, size_t size)
{
    const bool is_cluster = g->sentinel->hooks != NULL;
    snprintf(text, size,
        "Waiting for the primary %s: no replica is promoted automatically, because %s. Start that "
        "primary, or give up the writes that only it has: run %s FAILOVER %s%sFORCE on a %s",
        g->primary->name,
        obstacles & OBSTACLE_MANUAL
            ? "cluster-replica-no-failover is set, or most nodes do not reach the replica"
            : "each may lack writes",
        is_cluster ? "CLUSTER" : "SENTINEL", is_cluster ? "" : g->name, is_cluster ? "" : " ",
        is_cluster ? "replica" : "sentinel");
}

static void
name_synced_node(const struct member *m, char *text, size_t size)
{
    const bool is_barred = m->state.priority == 0;
    const char *reason = candidates_is_listed(m)
        ? "cluster-replica-no-failover is set, or most nodes do not reach it"
        : "its address has changed";
    char command[GROUP_NAME_MAX + 64];
    if (m->state.ends) {
        snprintf(text, size,
            "The server %s has the newest data, but is shutting down. Start it again", m->name);
        return;
    }
    if (is_barred || m->group->sentinel->hooks)
        snprintf(command, sizeof command, "%s there",
            is_barred ? "CONFIG SET replica-priority 100" : "CLUSTER FAILOVER FORCE");
    else
        snprintf(command, sizeof command, "SENTINEL FAILOVER %s FORCE", m->group->name);
    snprintf(text, size, "The server %s has %s, but %s. To promote it, run %s", m->name,
        m->state.complete ? "every acknowledged write" : "the newest data",
        is_barred ? "its replica-priority is 0" : reason, command);
}

bool
candidates_explain_wait(const struct group *g, char *text, size_t size)
{
    const struct member *primary = NULL, *synced = NULL, *barred = NULL;
    unsigned all = 0;
    if (!g->record.leases || !g->primary->down || g->failover.state > FAILOVER_PROMISING)
        return false;
    if (g->record.in_sync.count > 0 && g->failover.state == FAILOVER_PROMISING &&
        clock_ms() - g->failover.since_ms < SECOND_MS &&
        clock_ms() - g->primary->down_ms < FIRST_TRY_MS)
        return false; /* the nodes' answers are on their way */
    for (const struct member *m = NULL; (m = member_next(g, m));) {
        if (!candidates_answers(m))
            continue;
        struct eligibility judged = candidates_judge(m);
        if (is_empty_beside_silent(m, &judged) || (judged.obstacles & OBSTACLE_OUT_OF_SYNC))
            judged.obstacles |= OBSTACLE_STALE;
        if (judged.obstacles == 0)
            return false;
        if (candidates_was_primary(m) && (judged.obstacles & OBSTACLE_STALE))
            primary = m;
        const bool is_awaited = judged.is_in_sync ||
            (judged.obstacles == OBSTACLE_MANUAL && describe_server(m).synced);
        if (is_awaited && (judged.obstacles & (OBSTACLE_MANUAL | OBSTACLE_EXCLUDED)) &&
            (!candidates_was_primary(m) || m->state.priority == 0))
            synced = m;
        if (candidates_was_primary(m) && m->state.priority == 0 && !m->state.ends &&
            judged.memory != ELECTION_EMPTY)
            barred = m;
        all |= judged.obstacles & (OBSTACLE_STALE | OBSTACLE_MANUAL);
    }
    if (!synced && !(g->record.in_sync.count > 0 && primary && silent_replica(g)))
        synced = barred; /* it answers, and no replica can take its place */
    if (synced)
        name_synced_node(synced, text, size);
    else if (primary && (silent_replica(g) || g->record.in_sync.count == 0))
        name_awaited_replica(primary, text, size);
    else if (all)
        name_awaited_primary(g, all, text, size);
    return synced || primary || all;
}
