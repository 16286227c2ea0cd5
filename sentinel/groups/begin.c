/* begin.c - see begin.h. */
#include "sentinel/groups/begin.h"

#include <inttypes.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/groups/agree.h"
#include "sentinel/groups/candidates.h"
#include "sentinel/groups/event.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/lease_time.h"
#include "sentinel/groups/owner.h"
#include "sentinel/groups/select.h"
#include "lib/topology/rule.h"

#define RETRY_MS 250       /* before the next attempt: twice as long after each that failed, */
#define RETRY_MOST_MS 5000 /* and at most so long */
#define FIND_MS 5000       /* for a sentinel that knows no follower yet */
#define ASK_AGAIN_MS 500   /* the engine, if it has not answered */
#define SAID_MS 3000       /* what a server has said tells how it is now */
#define KNOWN_MS 3000      /* for all servers to answer */
#define IDLE_MS 1500       /* if another sentinel had made another one lead, this one would know */

/* ---- a leader that says itself that it leads no more ------------------------------------------- */

/* By what it said last. One of the others may have newer data: they get time to answer a new sentinel. */
static bool
waits_for_order(const struct group *g)
{
    const struct orders *o = &g->leader->orders;
    if (!g->record.leases || g->record.changing || !g->leader->speaks || !o->managed ||
        o->at_ms <= g->record.seen_ms || o->is_leader || o->leads)
        return false;
    bool new = clock_ms() - g->leader->commands_ms < KNOWN_MS;
    for (const struct member *f = g->followers; f && new; f = f->next)
        if (!f->down && (f->speaks || !f->info_ms) && !f->orders.at_ms)
            return false;
    return true;
}

bool
begin_is_idle(const struct member *m)
{
    struct group *g = m->group;
    if (m != g->leader || group_leading(g) != m)
        return false;
    if (g->change.state != CHANGE_NONE) /* it is being changed, perhaps for this reason */
        return m->down;
    if (!waits_for_order(g))
        g->idle_ms = 0;
    else if (!g->idle_ms)
        g->idle_ms = m->orders.at_ms;
    /* it has said so again since: one answer may be late */
    return g->idle_ms && m->orders.at_ms - g->idle_ms > IDLE_MS;
}

/* ---- others ----------------------------------------------------------------------------------- */

/* Do only followers live that lead by order? A change of leaders that waits for the old one would refuse the
 * order. */
static bool
awaits_order(const struct group *g)
{
    const struct node_hooks *hooks = g->sentinel->hooks;
    bool some = false;
    for (const struct member *m = g->followers; m; m = m->next) {
        if (!m->down && !candidates_needs_order(m))
            return false;
        some |= !m->down;
    }
    return some && !(hooks ? hooks->is_idle(g->leader) : candidates_answers(g->leader));
}

void
begin_judge(struct group *g)
{
    unsigned holds = agree_count_down(g);
    bool odown = g->leader->down && holds >= g->quorum;
    if (odown == g->odown)
        return;
    g->odown = odown;
    if (odown) {
        g->odown_ms = clock_ms();
        event_member_text(
            LOG_LEVEL_WARNING, "+odown", g->leader, " #quorum %u/%" PRId64, holds, g->quorum);
    } else {
        g->change.failed = 0;
        event_member(LOG_LEVEL_WARNING, "-odown", g->leader);
    }
}

/* Does another sentinel change this leader, and live? SENTINEL REMOVE there ends what it was doing. One of 6b70a199
 * may know no follower, and does not learn of any (memory.h). */
bool
begin_is_in_good_hands(const struct group *g)
{
    const struct other *by = other_find(g->sentinel, g->record.by);
    /* in a cluster, that agent may not reach the server that has to lead */
    int64_t patience_ms = g->sentinel->node ? g->down_after_ms + FIND_MS : g->failover_timeout_ms;
    return g->record.changing && by && agree_lives(g->sentinel, by) && other_watches(by, g->name) &&
        clock_ms() - g->record.seen_ms < (by->relays ? patience_ms : FIND_MS);
}

/* A sentinel that knows no follower yet leaves it to the others for a while. */
static bool
could_end(const struct group *g)
{
    return g->record.leases || select_best(g) || clock_ms() - g->odown_ms > FIND_MS;
}

/* Mostly a server was late, and the next attempt succeeds. */
static int64_t
pause_ms(const struct group *g)
{
    int64_t pause = RETRY_MS, most = 2 * g->failover_timeout_ms;
    most = most < RETRY_MOST_MS ? most : RETRY_MOST_MS;
    for (unsigned i = 0; i < g->change.failed && pause < most; i++)
        pause *= 2;
    return pause < most ? pause : most;
}

bool
begin_may(const struct group *g)
{
    return g->odown && g->record.revision && agree_is_fresh(g->sentinel) &&
        !begin_is_in_good_hands(g) && owner_allows(g) && could_end(g) && !awaits_order(g) &&
        (!g->change.started_ms || clock_ms() - g->change.started_ms > pause_ms(g));
}

void
begin_settle(struct group *g)
{
    const struct member *leader = g->leader;
    bool own = strcmp(g->record.by, g->sentinel->id) == 0; /* the keeper leaves it to this one */
    if (!g->record.changing || leader->down || leader->reported != ROLE_LEADER ||
        !leader->info_ms || begin_is_in_good_hands(g) || !agree_is_fresh(g->sentinel) ||
        !(own || agree_is_keeper(g)) || clock_ms() - g->change.since_ms < ASK_AGAIN_MS)
        return;
    g->change.since_ms = clock_ms();
    struct record next = g->record;
    next.changing = false;
    next.leader = leader->at;
    agree_record(g, &next);
}

/* Answers from before the engine's record may be older than the change that it tells of. */
const struct member *
begin_who_is_elected(const struct group *g)
{
    const struct member *best = NULL;
    uint64_t newest = 0;
    if (g->record.leases || begin_is_in_good_hands(g) || !RULE(ELECTED))
        return NULL;
    for (const struct member *m = NULL; (m = member_next(g, m));) {
        const struct orders *o = &m->orders;
        if (!m->votes || !m->commands || clock_ms() - o->at_ms > SAID_MS)
            continue;
        newest = o->leads > newest ? o->leads : newest;
        if (o->leads && lease_time_left(o) > 0 && o->at_ms > g->record.seen_ms &&
            (!best || o->leads > best->orders.leads))
            best = m;
    }
    if (!best || best->orders.leads < newest)
        return NULL;
    return member_is_same(best, g->leader) ? g->leader : best;
}

/* A new engine knows the leader from a sentinel's file alone. That server may never return, or have a new disk,
 * while another one leads (memory.h). NULL: nobody does. */
const struct member *
begin_who_leads(const struct group *g)
{
    const struct member *leader = g->leader;
    bool never = leader->down && !leader->info_ms;
    if (g->record.leases || begin_is_in_good_hands(g) ||
        !(never || (leader->orders.at_ms && !leader->orders.leads)))
        return NULL;
    for (const struct member *m = g->followers; m; m = m->next)
        if (m->info_ms && m->reported == ROLE_LEADER && !m->down && m->orders.leads &&
            m->orders.lease_ms > 0 && clock_ms() - m->orders.at_ms < SAID_MS)
            return m;
    return NULL;
}

/* The engine gets to know the leader, and all sentinels from it (adopt). */
void
begin_name_leader(struct group *g, const struct member *m)
{
    const struct sentinel *s = g->sentinel;
    struct record next = g->record;
    if (clock_ms() - g->change.asked_ms < ASK_AGAIN_MS || !g->record.revision || !agree_is_fresh(s))
        return;
    g->change.asked_ms = clock_ms();
    next.epoch = (s->epoch > next.epoch ? s->epoch : next.epoch) + 1;
    next.leader = m->at;
    next.changing = false;
    agree_record(g, &next);
}
