/* eligibility.c - see eligibility.h. */
#include "lib/topology/eligibility.h"

#include "lib/base/xassert.h"
#include "lib/topology/rule.h"

#define PING_MS 10000        /* the default of repl-ping-replica-period */
#define SENTINEL_VALIDITY 10 /* redis-sentinel's fixed factor */
#define STALE_RANK 1000000u  /* above all priorities */

/* Did the link break long before the primary failed? Both limits are those of Redis. */
static bool
lost_link_early(const struct eligibility_group *g, const struct eligibility_server *s)
{
    if (!g->is_cluster)
        return s->link_down_ms - g->primary_down_ms > SENTINEL_VALIDITY * g->timeout_ms;
    const int64_t silent_ms = g->primary_down_ms > 0 ? g->primary_down_ms + g->timeout_ms : 0;
    return g->validity > 0 && s->link_down_ms - silent_ms > g->validity * g->timeout_ms + PING_MS;
}

static bool
may_reach_further(const struct eligibility_server *primary, const struct eligibility_server *s)
{
    return (primary->offset == 0 || primary->offset > s->offset) && RULE(MASTER_FILES);
}

static bool
has_old_files(const struct eligibility_group *g, const struct eligibility_server *s)
{
    const struct eligibility_server *primary = &g->servers[0];
    if (!g->is_cluster || g->validity == 0 || !g->had_lease || s->was_primary || !s->reported ||
        s->first_replica || (s->complete && !s->from_files))
        return false;
    if (!primary->reported)
        return s->complete ? RULE(OLD_FILES) : !s->was_linked;
    return !primary->blank && may_reach_further(primary, s);
}

static bool
is_excluded(const struct eligibility_group *g, const struct eligibility_server *s)
{
    return !s->obeys || (s->priority == 0 && RULE(PRIORITY)) ||
        (s->was_primary ? g->replaces_primary : !s->listed && RULE(KNOWN));
}

static bool
yields_to_primary(const struct eligibility_group *g, const struct eligibility_server *s)
{
    const struct eligibility_server *primary = &g->servers[0];
    return !g->is_cluster && g->had_lease && s->from_files && s->complete && !s->was_primary &&
        primary->holds && !is_excluded(g, primary) && primary->token != 0 &&
        primary->token >= s->token && may_reach_further(primary, s);
}

static struct eligibility
judge_server(const struct eligibility_group *g, const struct eligibility_server *s)
{
    struct eligibility r = {.is_recent = !lost_link_early(g, s) && !has_old_files(g, s)};
    if (is_excluded(g, s))
        r.obstacles |= OBSTACLE_EXCLUDED;
    if (yields_to_primary(g, s))
        r.obstacles |= OBSTACLE_OLDER;
    if (g->is_cluster && s != &g->servers[0] && !s->ordered) {
        r.obstacles |= s->manual ? OBSTACLE_MANUAL : 0;
        r.obstacles |= r.is_recent ? 0 : OBSTACLE_STALE;
        r.obstacles |= s->has_unreached_rival && RULE(VERDICT) ? OBSTACLE_UNREACHED_RIVAL : 0;
    }
    r.is_current = (s->complete || s->first_replica) &&
        (s->was_primary || (!s->from_files && r.is_recent));
    if (s->complete || (s->first_replica && r.is_recent && RULE(BEGINS)))
        r.memory = ELECTION_WHOLE;
    else
        r.memory = s->token || s->offset ? ELECTION_LACKS : ELECTION_EMPTY;
    r.rank = s->complete ? s->priority + (r.is_recent ? 0 : STALE_RANK) : 0;
    return r;
}

void
eligibility_decide(const struct eligibility_group *g, struct eligibility results[])
{
    xassert(g->count > 0 && g->servers[0].was_primary);
    for (unsigned i = 0; i < g->count; i++)
        results[i] = judge_server(g, &g->servers[i]);
}
