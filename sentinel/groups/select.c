/* select.c - see select.h. */
#include "sentinel/groups/select.h"

#include <strings.h>

#include "lib/base/clock.h"
#include "lib/topology/rule.h"
#include "sentinel/groups/candidates.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/server_stats.h"

#define PINGS_MISSED 5
#define INFOS_MISSED 3

/* A planned failover pauses the primary until its replica has all writes. */
static bool
can_catch_up(const struct member *m)
{
    const struct group *g = m->group;
    return g->record.in_sync.count > 0 && !g->primary->down && m->link_up && m->state.complete &&
        RULE(CAUGHT_UP_WINS);
}

static bool
is_manual_only(const struct member *m)
{
    const unsigned passing = can_catch_up(m) ? OBSTACLE_OUT_OF_SYNC : 0;
    return candidates_judge(m).obstacles & ~(OBSTACLE_EXCLUDED | OBSTACLE_OLDER | passing);
}

/* A server that votes fetches its missing writes before it becomes the primary
 * (replica/votes.h). One without any data gets no order, because a new group elects its first
 * primary by itself. The order would outlast that election and depose the server that has brought
 * the keys, or count as the operator's choice between two such servers. */
static bool
is_recent(const struct member *m)
{
    if (m->votes)
        return !member_is_unheard(m) && !member_awaits_data(m);
    return can_catch_up(m) || candidates_judge(m).is_recent;
}

bool
select_is_eligible(const struct member *m)
{
    const struct group *g = m->group;
    const struct periods *p = &g->sentinel->periods;
    int64_t now = clock_ms();
    int64_t info = g->primary->down ? p->ping * PINGS_MISSED : p->info * INFOS_MISSED;
    return !m->down && member_is_connected(m) && now - m->good_ms <= p->ping * PINGS_MISSED &&
        m->priority != 0 && m->info_ms && now - m->info_ms <= info;
}

/* Below 0: a is better. */
static int
compare(const struct member *a, const struct member *b)
{
    if (a->group->primary->votes && a->votes != b->votes) /* members follow only each other */
        return a->votes ? -1 : 1;
    /* a sentinel that died may have promoted it already */
    if (a->reported != b->reported)
        return a->reported == ROLE_PRIMARY ? -1 : 1;
    if (a->group->record.leases && a->is_kvstash != b->is_kvstash) /* only kv-stash is elected */
        return a->is_kvstash ? -1 : 1;
    if (is_manual_only(a) != is_manual_only(b)) /* its data may be too old */
        return is_manual_only(b) ? -1 : 1;
    if (server_stats_lacks_login(a) != server_stats_lacks_login(b))
        return server_stats_lacks_login(b) ? -1 : 1;
    if (a->priority != b->priority)
        return a->priority < b->priority ? -1 : 1;
    if (a->offset != b->offset)
        return a->offset > b->offset ? -1 : 1;
    return strcasecmp(a->run_id, b->run_id);
}

struct member *
select_best(const struct group *g)
{
    struct member *best = NULL;
    for (struct member *m = g->replicas; m; m = m->next)
        if (select_is_eligible(m) && is_recent(m) && (!best || compare(m, best) < 0))
            best = m;
    return best;
}
