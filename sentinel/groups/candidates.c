/* candidates.c - see candidates.h. */
#include "sentinel/groups/candidates.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/xassert.h"
#include "lib/topology/rule.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/lease.h"
#include "sentinel/groups/orders.h"
#include "sentinel/groups/owner.h"
#include "sentinel/lines.h"
#include "sentinel/need.h"

#define SECOND_MS 1000 /* INFO rounds its times to this */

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
    member_address(m->group->leader, primary);
    return strcmp(m->former, primary) == 0;
}

/* The record's token may be newer than the last lease: the primary has not heard of it, or a
 * failover is open. Then the server that got that lease is still the last one that served. A
 * cluster also knows it by its previous address, if it stopped before it heard of that lease. */
bool
candidates_was_primary(const struct member *m)
{
    const struct group *g = m->group;
    const uint64_t led = m->orders.led;
    const bool moved = led == g->epoch || (led == g->beat.token && !candidates_is_listed(m)) ||
        had_primary_address(m);
    return m == g->leader || (led != 0 && moved && RULE(MOVED));
}

bool
candidates_is_first_replica(const struct member *m)
{
    if (!lease_begins(m->group) || m->orders.offset == 0)
        return false;
    const int64_t up_ms = (int64_t)lines_number(m->info, "uptime_in_seconds") * 1000;
    return up_ms > m->link_down_ms + SECOND_MS;
}

/* If this sentinel has never reached the primary, it failed when the last replica lost its link. */
static int64_t
primary_down_ms(const struct group *g)
{
    int64_t away = g->leader->down ? clock_ms() - g->leader->down_ms : 0, least = INT64_MAX;
    if (g->leader->info_ms)
        return away;
    for (const struct member *m = g->followers; m; m = m->next)
        if (m->info_ms && !m->down && m->link_down_ms < least)
            least = m->link_down_ms;
    return least != INT64_MAX && least > away ? least : away;
}

static struct eligibility_server
describe_server(const struct member *m)
{
    const struct group *g = m->group;
    const struct orders *o = &m->orders;
    struct eligibility_server s = {.obeys = m->speaks && owner_has(m) && !o->is_forgotten,
        .priority = (unsigned)o->priority,
        .listed = candidates_is_listed(m),
        .was_primary = candidates_was_primary(m),
        .was_linked = lease_was_linked(m),
        .ordered = m == g->change.wanted || m == g->change.chosen,
        .reported = o->at_ms != 0,
        .holds = o->held == g->change.epoch,
        .blank = orders_are_blank(o),
        .complete = o->complete,
        .from_files = o->from_files,
        .first_replica = candidates_is_first_replica(m),
        .token = o->data,
        .offset = o->offset,
        .link_down_ms = m->link_down_ms};
    if (g->sentinel->hooks && m != g->leader)
        g->sentinel->hooks->describe_replica(m, &s);
    return s;
}

static struct eligibility_group
describe_group(const struct group *g)
{
    struct eligibility_group facts = {.had_lease = g->beat.revision != 0,
        .replaces_primary = g->change.forced,
        .timeout_ms = g->down_after_ms,
        .primary_down_ms = primary_down_ms(g)};
    if (g->sentinel->hooks)
        g->sentinel->hooks->describe_shard(g, &facts);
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
candidates_needs_order(const struct member *m)
{
    return candidates_judge(m).obstacles & ~(unsigned)(OBSTACLE_EXCLUDED | OBSTACLE_OLDER);
}
