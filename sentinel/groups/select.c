/* select.c - see select.h. */
#include "sentinel/groups/select.h"

#include <strings.h>

#include "lib/base/clock.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/told.h"

#define PINGS_MISSED 5
#define INFOS_MISSED 3
#define LINK_DOWN_FACTOR 10

/* For how long the leader has been away. One that was dead when this sentinel began was lost when the last
 * of its followers lost it. */
static int64_t
leader_away_ms(const struct group *g)
{
    int64_t away = g->leader->down ? clock_ms() - g->leader->down_ms : 0, least = INT64_MAX;
    if (g->leader->info_ms)
        return away;
    for (const struct member *m = g->followers; m; m = m->next)
        if (m->info_ms && !m->down && m->link_down_ms < least)
            least = m->link_down_ms;
    return least != INT64_MAX && least > away ? least : away;
}

bool
select_is_recent(const struct member *m)
{
    const struct group *g = m->group;
    const struct node_hooks *hooks = g->sentinel->hooks;
    if (hooks)
        return !hooks->is_old(m);
    if (m->votes)
        return true; /* before it leads it copies what others have and it lacks (replica/votes.h) */
    int64_t away = leader_away_ms(g);
    return m->link_down_ms <= away + g->down_after_ms * LINK_DOWN_FACTOR;
}

bool
select_may_lead(const struct member *m)
{
    const struct group *g = m->group;
    const struct periods *p = &g->sentinel->periods;
    int64_t now = clock_ms();
    int64_t info = g->leader->down ? p->ping * PINGS_MISSED : p->info * INFOS_MISSED;
    return !m->down && member_is_connected(m) && now - m->good_ms <= p->ping * PINGS_MISSED &&
        m->priority != 0 && m->info_ms && now - m->info_ms <= info;
}

/* Below 0: a is better. */
static int
compare(const struct member *a, const struct member *b)
{
    /* a sentinel that died may have promoted it already */
    if (a->reported != b->reported)
        return a->reported == ROLE_LEADER ? -1 : 1;
    if (member_declines(a) != member_declines(b)) /* its data may be too old */
        return member_declines(b) ? -1 : 1;
    if (told_lacks_login(a) != told_lacks_login(b))
        return told_lacks_login(b) ? -1 : 1;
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
    for (struct member *m = g->followers; m; m = m->next)
        if (select_may_lead(m) && select_is_recent(m) && (!best || compare(m, best) < 0))
            best = m;
    return best;
}
