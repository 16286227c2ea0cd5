/* lease_time.c - see lease_time.h. */
#include "sentinel/groups/lease_time.h"

#include "lib/base/clock.h"
#include "sentinel/groups/groups.h"
#include "lib/topology/rule.h"

/* If a server has stored no length, as with an earlier version, assume that of the default
 * down-after-milliseconds. */
#define ASSUMED_MS 24000
#define MOST_MS 86400000 /* servers reject longer leases */

static int64_t
longer(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

/* The remainder of a period that began at since_ms. This clock may be a fifth faster than the
 * primary's. */
static int64_t
left_of(int64_t lasts_ms, int64_t since_ms)
{
    return lasts_ms - (clock_ms() - since_ms) * 4 / 5;
}

static int64_t
wanted(const struct group *g)
{
    int64_t length = g->down_after_ms * 4 / 5;
    return length < MOST_MS ? length : MOST_MS;
}

static int64_t
known_to(const struct member *m)
{
    return m->leases_ms ? m->leases_ms : ASSUMED_MS;
}

int64_t
lease_time_left(const struct server_state *o)
{
    int64_t left = o->lease_ms - (clock_ms() - o->at_ms);
    return left > 0 ? left : 0;
}

int64_t
lease_time_given(const struct group *g)
{
    int64_t length = wanted(g);
    for (const struct member *m = g->replicas; m && RULE(LENGTH); m = m->next) {
        if (!member_is_in(g->record.members, m))
            continue;
        int64_t most = m->stated ? known_to(m) : g->renewal.revision ? g->renewal.lasts_ms : length;
        length = most > 0 && most < length ? most : length;
    }
    return length;
}

/* The remaining time of leases that another etcd granted before this one took the group over. */
static int64_t
inherited(const struct group *g)
{
    int64_t most = 0;
    for (const struct member *m = NULL; (m = member_next(g, m)) && RULE(LENGTH);)
        most = longer(most, m->leases_ms);
    return g->owned_ms ? left_of(most, g->owned_ms) : most;
}

int64_t
lease_time_longest(const struct group *g)
{
    int64_t most = longer(lease_time_given(g), left_of(g->renewal.lasts_ms, g->renewal.seen_ms));
    return longer(longer(most, inherited(g)), lease_time_left(&group_current_primary(g)->state));
}

int64_t
lease_time_to_keep(const struct member *m)
{
    int64_t length = wanted(m->group);
    return lease_time_longest(m->group) > length ? longer(length, m->leases_ms) : length;
}

int64_t
lease_time_left_elsewhere(const struct group *g)
{
    int64_t lasts = g->renewal.lasts_ms, since = g->renewal.seen_ms;
    if (!g->renewal.revision) {
        lasts = 0;
        since = g->owned_ms ? g->owned_ms : clock_ms();
        for (const struct member *m = NULL; (m = member_next(g, m)) && RULE(LENGTH);)
            if (m->stated && m->state.managed)
                lasts = longer(lasts, known_to(m));
    }
    int64_t left = since + longer(lasts * 5 / 4, g->down_after_ms) - clock_ms();
    return left > 0 ? left : 0;
}
