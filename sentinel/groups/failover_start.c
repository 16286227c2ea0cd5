/* failover_start.c - see failover_start.h. */
#include "sentinel/groups/failover_start.h"

#include <inttypes.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/candidates.h"
#include "sentinel/groups/event.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/lease_time.h"
#include "sentinel/groups/owner.h"
#include "sentinel/groups/select.h"
#include "lib/topology/rule.h"

#define RETRY_MS 250         /* between attempts; it doubles after each failure, */
#define RETRY_MOST_MS 5000   /* up to this limit */
#define FIND_MS 5000         /* for a sentinel that knows no replica yet */
#define ASK_AGAIN_MS 500     /* before repeating an unanswered etcd request */
#define REPORT_VALID_MS 3000 /* a server's report counts as current for this long */
#define KNOWN_MS 3000        /* for all servers to answer */
#define HELLO_MS 5000        /* for other sentinels to reach a server, and publish there */
#define IDLE_MS 1500         /* enough to learn of a promotion by another sentinel */

/* ---- a primary that reports that it has stepped down ----------------------------------------- */

/* Uses the primary's latest report. A replica may have newer data, so the replicas get time to
 * answer a sentinel that has just connected. */
static bool
waits_for_role(const struct group *g)
{
    const struct server_state *o = &g->primary->state;
    if (!g->record.leases || g->record.changing || !g->primary->is_kvstash || !o->managed ||
        o->at_ms <= g->record.seen_ms || o->is_primary || o->primary_token)
        return false;
    bool new = clock_ms() - g->primary->commands_ms < KNOWN_MS;
    for (const struct member *f = g->replicas; f && new; f = f->next)
        if (!f->down && (f->is_kvstash || !f->info_ms) && !f->state.at_ms)
            return false;
    return true;
}

bool
failover_start_awaits_role(const struct member *m)
{
    struct group *g = m->group;
    if (m != g->primary || group_current_primary(g) != m)
        return false;
    if (g->failover.state != FAILOVER_IDLE) /* a failover runs, perhaps for this reason */
        return m->down;
    if (!waits_for_role(g))
        g->idle_ms = 0;
    else if (!g->idle_ms)
        g->idle_ms = m->state.at_ms;
    /* require a second report, because a single one may be stale */
    return g->idle_ms && m->state.at_ms - g->idle_ms > IDLE_MS;
}

/* ---- conditions for a failover --------------------------------------------------------------- */

/* Do all live replicas need a manual failover? An automatic one would wait for the old primary, and
 * block the operator's command. */
static bool
needs_manual_failover(const struct group *g)
{
    const struct node_hooks *hooks = g->sentinel->hooks;
    bool some = false;
    for (const struct member *m = g->replicas; m; m = m->next) {
        if (!m->down && !candidates_is_manual_only(m))
            return false;
        some |= !m->down;
    }
    return some && !(hooks ? hooks->is_idle(g->primary) : candidates_answers(g->primary));
}

void
failover_start_update_odown(struct group *g)
{
    unsigned holds = consensus_count_down(g);
    bool odown = g->primary->down && holds >= g->quorum;
    if (odown == g->odown)
        return;
    g->odown = odown;
    if (odown) {
        g->odown_ms = clock_ms();
        event_member_text(
            LOG_LEVEL_WARNING, "+odown", g->primary, " #quorum %u/%" PRId64, holds, g->quorum);
    } else {
        g->failover.failed = 0;
        event_member(LOG_LEVEL_WARNING, "-odown", g->primary);
    }
}

/* SENTINEL REMOVE on the other sentinel aborts its failover. */
bool
failover_start_is_claimed(const struct group *g)
{
    const struct other_sentinel *by = other_find(g->sentinel, g->record.by);
    /* in a cluster, that agent may not reach the server that it must promote */
    int64_t patience_ms = g->sentinel->node ? g->down_after_ms + FIND_MS : g->failover_timeout_ms;
    return g->record.changing && by && consensus_is_alive(g->sentinel, by) &&
        other_watches(by, g->name) && clock_ms() - g->record.seen_ms < patience_ms;
}

/* A sentinel that knows no suitable replica yet leaves the failover to the others for a while. */
static bool
could_complete(const struct group *g)
{
    return g->record.leases || select_best(g) || clock_ms() - g->odown_ms > FIND_MS;
}

/* Usually a server was only slow, and the next attempt succeeds. */
static int64_t
backoff_ms(const struct group *g)
{
    int64_t pause = RETRY_MS, most = 2 * g->failover_timeout_ms;
    most = most < RETRY_MOST_MS ? most : RETRY_MOST_MS;
    for (unsigned i = 0; i < g->failover.failed && pause < most; i++)
        pause *= 2;
    return pause < most ? pause : most;
}

bool
failover_start_is_due(const struct group *g)
{
    return g->odown && g->record.revision && consensus_is_fresh(g->sentinel) &&
        !failover_start_is_claimed(g) && owner_allows(g) && could_complete(g) &&
        !needs_manual_failover(g) && !group_older_peer(g) &&
        (!g->failover.started_ms || clock_ms() - g->failover.started_ms > backoff_ms(g));
}

/* A hello may still prove that the file names a former primary (failover.c). */
static bool
awaits_hello(const struct group *g)
{
    return g->overrides == OVERRIDE_FILE && consensus_listened_ms(g->sentinel) < HELLO_MS &&
        !endpoint_is_same(&g->record.primary, &g->primary->at);
}

void
failover_start_clear_claim(struct group *g)
{
    const struct member *primary = g->primary;
    /* the coordinator leaves it to the writer */
    bool own = strcmp(g->record.by, g->sentinel->id) == 0;
    if (!g->record.changing || primary->down || primary->reported != ROLE_PRIMARY ||
        !primary->info_ms || failover_start_is_claimed(g) || !consensus_is_fresh(g->sentinel) ||
        !(own || consensus_is_coordinator(g)) || awaits_hello(g) ||
        clock_ms() - g->failover.since_ms < ASK_AGAIN_MS)
        return;
    g->failover.since_ms = clock_ms();
    struct record next = g->record;
    next.changing = false;
    next.primary = primary->at;
    consensus_write_record(g, &next);
}

/* Ignores reports from before the record arrived: they may predate the recorded failover. */
const struct member *
failover_start_find_elected(const struct group *g)
{
    const struct member *best = NULL;
    uint64_t newest = 0;
    if (g->record.leases || failover_start_is_claimed(g) || !RULE(ELECTED))
        return NULL;
    for (const struct member *m = NULL; (m = member_next(g, m));) {
        const struct server_state *o = &m->state;
        if (!m->votes || !m->commands || clock_ms() - o->at_ms > REPORT_VALID_MS)
            continue;
        newest = o->primary_token > newest ? o->primary_token : newest;
        if (o->primary_token && lease_time_left(o) > 0 && o->at_ms > g->record.seen_ms &&
            (!best || o->primary_token > best->state.primary_token))
            best = m;
    }
    if (!best || best->state.primary_token < newest)
        return NULL;
    return member_is_same(best, g->primary) ? g->primary : best;
}

/* The primary in a sentinel's file may never return, or have a new disk, while another server is
 * the primary (stored_group.h). */
const struct member *
failover_start_find_primary(const struct group *g)
{
    const struct member *primary = g->primary;
    bool never = primary->down && !primary->info_ms;
    if (g->record.leases || failover_start_is_claimed(g) ||
        !(never || (primary->state.at_ms && !primary->state.primary_token)))
        return NULL;
    for (const struct member *m = g->replicas; m; m = m->next)
        if (m->info_ms && m->reported == ROLE_PRIMARY && !m->down && m->state.primary_token &&
            m->state.lease_ms > 0 && clock_ms() - m->state.at_ms < REPORT_VALID_MS)
            return m;
    return NULL;
}

/* All sentinels then learn the primary from etcd (adopt_recorded_primary). */
void
failover_start_record_primary(struct group *g, const struct member *m)
{
    const struct sentinel *s = g->sentinel;
    struct record next = g->record;
    if (clock_ms() - g->failover.asked_ms < ASK_AGAIN_MS || !g->record.revision ||
        !consensus_is_fresh(s))
        return;
    g->failover.asked_ms = clock_ms();
    next.epoch = (s->epoch > next.epoch ? s->epoch : next.epoch) + 1;
    next.primary = m->at;
    next.changing = false;
    consensus_write_record(g, &next);
}
