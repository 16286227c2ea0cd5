/* down.c - see down.h. */
#include "sentinel/node/health/down.h"

#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/groups.h"
#include "sentinel/node/peer_links.h"
#include "sentinel/node/node_primaries.h"

/* after this plus twice cluster-node-timeout, no automatic failover is expected */
#define LATE_MS 15000

static int64_t
shorter(int64_t a_ms, int64_t b_ms)
{
    return a_ms < b_ms ? a_ms : b_ms;
}

static bool
is_self(const struct sentinel *s, const struct stored_node *n)
{
    return strcmp(n->id, s->id) == 0;
}

static bool
is_primary(const struct sentinel *s, const struct stored_node *n)
{
    const struct stored_node *primary = node_primary(s, n->group);
    return primary && strcmp(primary->id, n->id) == 0;
}

static void
count_report(struct verdict_reports *sum, const json_t *missed, const char *id)
{
    const json_t *entry = json_object_size(missed) > 0 ? json_object_get(missed, id) : NULL;
    sum->witnesses += missed != NULL;
    sum->missing += entry != NULL;
    sum->timed_out += json_is_true(entry);
}

static struct verdict_reports
count_reports(const struct sentinel *s, const struct stored_node *n)
{
    struct verdict_reports sum = {0};
    if (!is_self(s, n))
        count_report(&sum, s->node->missed, n->id);
    for (const struct other_sentinel *o = s->others; o; o = o->next)
        if (strcmp(o->id, n->id) != 0 && consensus_is_alive(s, o))
            count_report(&sum, o->report.missed, n->id);
    return sum;
}

static int64_t
heartbeat_age_ms(const struct sentinel *s, const struct stored_node *n)
{
    const struct other_sentinel *agent = other_find(s, n->id);
    const int64_t last_ms = agent ? agent->report.written_ms : 0, joined_ms = s->node->member_ms;
    return is_self(s, n) ? 0 : consensus_read_ms(s) - (last_ms > joined_ms ? last_ms : joined_ms);
}

/* Is it this node's own primary, and does it fail this agent's checks? */
static bool
fails_here(const struct sentinel *s, const struct stored_node *primary)
{
    const struct group *g = s->groups;
    return g && strcmp(g->name, primary->group) == 0 && g->primary->down &&
        g->failover.state < FAILOVER_RECONFIGURING;
}

static bool
reports_itself(const struct sentinel *s, const struct stored_node *primary)
{
    if (is_self(s, primary))
        return fails_here(s, primary);
    const struct other_sentinel *agent = other_find(s, primary->id);
    return agent && agent->seen_ms && other_considers_down(agent, primary->group);
}

enum verdict
down_verdict(const struct sentinel *s, const struct stored_node *n)
{
    const struct node *x = s->node;
    struct verdict_facts f = {.timeout_ms = x->timeout_ms, .period_ms = consensus_period_ms(s)};
    if (x->state != NODE_MEMBER)
        return VERDICT_UP;
    const bool has_primary_role = is_primary(s, n);
    if (consensus_is_fresh(s)) {
        f.silent_ms = heartbeat_age_ms(s, n);
        f.listened_ms = consensus_listened_ms(s);
        f.reports_itself = has_primary_role && reports_itself(s, n);
        if (has_primary_role && stored_map_shard_size(&x->map, n->group) > 1)
            f.reports = count_reports(s, n);
    } else {
        f.listened_ms = clock_ms() - x->member_ms;
        f.silent_ms = shorter(
            f.listened_ms, shorter(consensus_away_ms(s, n->id), peer_links_silent_ms(s, n->id)));
        f.reports_itself = has_primary_role && fails_here(s, n);
    }
    return verdict_decide(&f);
}

bool
down_is_suspect(const struct sentinel *s, const struct stored_node *primary)
{
    return heartbeat_age_ms(s, primary) > 2 * consensus_period_ms(s) ||
        count_reports(s, primary).missing > 0;
}

bool
down_is_missed(const struct sentinel *s, const struct stored_node *n)
{
    const struct verdict_reports reports = count_reports(s, n);
    return verdict_is_missed(&reports);
}

bool
down_has_successor(const struct sentinel *s, const struct stored_node *n)
{
    const struct stored_map *r = &s->node->map;
    if (is_self(s, n) || !is_primary(s, n) || !verdict_is_failure(down_verdict(s, n)) ||
        consensus_away_ms(s, n->id) > LATE_MS + 2 * s->node->timeout_ms)
        return false;
    for (const struct stored_node *x = r->nodes; x < r->nodes + r->count; x++)
        if (strcmp(x->group, n->group) == 0 && strcmp(x->id, n->id) != 0 && !x->no_failover &&
            !x->copies && down_verdict(s, x) == VERDICT_UP && !down_is_missed(s, x))
            return true;
    return false;
}
