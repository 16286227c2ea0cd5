/* change.c - see change.h. */
#include "sentinel/groups/change.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/xassert.h"
#include "sentinel/groups/agree.h"
#include "sentinel/groups/begin.h"
#include "sentinel/groups/candidates.h"
#include "sentinel/groups/event.h"
#include "sentinel/groups/follow.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/orders.h"
#include "sentinel/groups/heirs.h"
#include "sentinel/groups/elect.h"
#include "sentinel/groups/lease.h"
#include "sentinel/groups/lease_time.h"
#include "sentinel/lines.h"
#include "sentinel/names.h"
#include "sentinel/groups/outcome.h"
#include "sentinel/groups/owner.h"
#include "sentinel/groups/past.h"
#include "sentinel/groups/select.h"
#include "sentinel/peer.h"
#include "sentinel/front/save.h"
#include "sentinel/groups/watch.h"
#include "lib/topology/rule.h"

#define ASK_AGAIN_MS 500 /* the engine, if it has not answered */
#define CLAIM_MS 2000    /* others wait longer before they replace a sentinel */
#define CATCH_MS 1000    /* a follower gets so long to catch up, */
#define SYNC_MS 2000     /* or so long, if writes that it lacks would be lost, */
#define ORDER_MS 2000    /* an order to change the leader costs no more, if no follower holds */
#define PAUSE_MS "3000"  /* and the leader's writers wait so long behind each pause */
#define REPEAT_MS 300    /* an order without an answer */
#define SIMULATED 99

const char *
change_state_name(enum change_state state)
{
    static const char *const names[] = {"none", "wait_start", "select_slave", "select_slave",
        "select_slave", "wait_promotion", "wait_promotion", "reconf_slaves"};
    return names[state];
}

static void give_up(struct group *g, const char *event);

/* Is the engine's record this sentinel's, for the change that it makes? */
static bool
is_mine(const struct group *g)
{
    return strcmp(g->record.by, g->sentinel->id) == 0 && g->record.epoch == g->change.epoch;
}

static void
go(struct group *g, enum change_state state)
{
    g->change.state = state;
    g->change.since_ms = clock_ms();
}

/* Where the leader's stream ended after its writers were stopped. */
static void
take_end(void *arg, const struct resp_value *v)
{
    struct group *g = arg;
    if (v->type != RESP_BULK || g->change.state != CHANGE_CATCHES)
        return;
    g->change.catches = lines_number(v->text, "master_repl_offset");
    lines_copy(v->text, "master_replid", g->change.stream, sizeof g->change.stream);
    watch_ask(g->change.chosen);
}

/* The writers go on, and what they write now the follower might never get. */
static void
take_pause(void *arg, const struct resp_value *v)
{
    struct group *g = arg;
    if (v->type != RESP_ERROR || strncmp(v->text, "NOPERM", strlen("NOPERM")) != 0 ||
        g->change.state != CHANGE_CATCHES)
        return;
    log_warning("cannot fail over %s: %s refuses CLIENT PAUSE, and acknowledged writes could be "
                "lost. Give this sentinel's user there +client|pause and +client|unpause",
        g->name, g->leader->name);
    g->leader->lacks_pause = true;
    give_up(g, "-failover-abort-not-permitted");
}

/* Does nobody but this sentinel see to it that what the next leader lacks is not confirmed? */
static bool
is_unguarded(const struct group *g)
{
    return !g->record.leases && !g->leader->votes;
}

/* A server that begins to lead or to follow closes the connections that it had. */
static void
reach_leader(struct group *g)
{
    if (!g->leader->commands)
        g->leader->tried_ms = 0; /* the next turn connects */
}

static void
pause_writers(struct group *g, peer_answer *answer)
{
    if (g->change.forced && g->leader->commands)
        peer_ask(g->leader->commands, answer, g, group_command(g, "CLIENT"), "PAUSE", PAUSE_MS,
            "WRITE", NULL);
}

/* Once over each connection, which may have been closed before the server read the last order. */
static void
stop_writers(struct group *g)
{
    struct member *m = g->leader;
    if (!m->commands || m->commands_ms <= g->change.paused_ms)
        return;
    g->change.paused_ms = clock_ms();
    pause_writers(g, take_pause);
    peer_ask(m->commands, take_end, g, group_command(g, "INFO"), "replication", NULL);
}

/* The chosen one is silent, and may read its order to lead at any moment: it would lack what the
 * leader took until then. If it answers and does not lead, the pause ends by itself. */
static void
prolong_pause(struct group *g)
{
    struct change *c = &g->change;
    int64_t now = clock_ms();
    if (!c->paused_ms || !is_unguarded(g) || now - c->paused_ms <= ASK_AGAIN_MS ||
        now - c->chosen->info_ms <= ASK_AGAIN_MS)
        return;
    c->paused_ms = now;
    pause_writers(g, NULL);
}

/* A late leader may answer an earlier attempt during the next one. Its writers may have gone on
 * since it told that end. */
static void
forget_end(void *arg, const struct resp_value *v)
{
    struct change *c = &((struct group *)arg)->change;
    (void)v;
    if (c->state != CHANGE_CATCHES)
        return;
    c->catches = 0;
    c->stream[0] = '\0';
}

static void
let_write(struct group *g)
{
    if (g->change.forced && g->leader->commands)
        peer_ask(g->leader->commands, forget_end, g, group_command(g, "CLIENT"), "UNPAUSE", NULL);
}

/* Tells the engine who leads, or who is about to change that. */
static void
record(struct group *g, const struct endpoint *leader, bool changing)
{
    struct record next = g->record;
    char **others = NULL;
    g->change.asked_ms = clock_ms();
    next.epoch = g->change.epoch;
    next.leader = *leader;
    next.changing = changing;
    next.leases = !group_leading(g)->votes && (g->record.leases || heirs_are_managed(g));
    if (next.leases && (!g->record.leases || (!changing && g->change.chosen)))
        next.members = next.others = others = heirs_of(
            g, changing || !g->change.chosen ? g->leader : g->change.chosen);
    if (next.in_sync.count > 0 && !changing)
        next.in_sync = g->change.in_sync;
    agree_record(g, &next);
    names_clear(&others);
}

static void
give_up(struct group *g, const char *event)
{
    struct change *c = &g->change;
    event_member(LOG_LEVEL_WARNING, event, g->leader);
    outcome_stays(g);
    if (is_mine(g))
        past_fail(g);
    if (c->state == CHANGE_CATCHES && g->sentinel->node && g->leader->orders.ends)
        pause_writers(g, forget_end); /* or they would outrun the follower in each attempt */
    else if (c->state >= CHANGE_CATCHES)
        let_write(g);
    if (c->chosen)
        c->chosen->promoted = false;
    *c = (struct change){.started_ms = c->started_ms, .failed = c->failed + 1};
}

static bool
took_too_long(const struct group *g)
{
    return clock_ms() - g->change.since_ms > g->failover_timeout_ms;
}

/* ---- steps ----------------------------------------------------------------------------------- */

static void
claim(struct group *g, bool forced)
{
    struct sentinel *s = g->sentinel;
    struct change *c = &g->change;
    uint64_t last = g->record.epoch > g->epoch ? g->record.epoch : g->epoch;
    *c = (struct change){
        .forced = forced, .failed = c->failed, .epoch = (last > s->epoch ? last : s->epoch) + 1};
    s->epoch = c->epoch;
    c->started_ms = c->claimed_ms = clock_ms();
    event_plain(s, LOG_LEVEL_WARNING, "+new-epoch", g, "%" PRIu64, s->epoch);
    event_member(LOG_LEVEL_WARNING, "+try-failover", g->leader);
    go(g, CHANGE_CLAIMS);
    past_begin(g);
    record(g, &g->leader->at, true);
}

static void
simulate(const struct sentinel *s, unsigned when)
{
    if (!(s->fails & when))
        return;
    log_warning("Sentinel CRASH because of SENTINEL simulate-failure");
    _exit(SIMULATED);
}

/* The chosen one leads. */
static void
tell_engine(struct group *g)
{
    go(g, CHANGE_RECORDS);
    record(g, &g->change.chosen->at, false);
}

/* With leases. A second answer may come when it leads already. */
static void
take_role(void *arg, const struct resp_value *v)
{
    struct member *m = arg;
    struct group *g = m->group;
    bool told = orders_take(m, v);
    if (g->change.state != CHANGE_PROMOTES || m != g->change.chosen)
        return;
    if (told && m->orders.leads == g->change.epoch) {
        tell_engine(g);
        return;
    }
    log_warning("cannot promote %s: %s", m->name,
        v->type == RESP_ERROR ? v->text : "it does not report itself as primary");
    give_up(g, "-failover-abort-slave-timeout");
}

/* The chosen one is to lead, and is told again if its answer is late. Without leases it is told once
 * over each connection: a server that was restarted since has forgotten the order. */
static void
order(struct group *g)
{
    struct change *c = &g->change;
    struct member *m = c->chosen;
    if (!member_takes_orders(m))
        return;
    if (g->record.leases) {
        if (clock_ms() - m->orders.ordered_ms > REPEAT_MS)
            orders_give(m, "LEAD", NULL, take_role);
    } else if (m->commands_ms > c->told_ms) {
        c->told_ms = clock_ms();
        watch_order(m, NULL);
        watch_ask(m);
    }
}

/* The chosen follower is to lead now, or as soon as it is safe. */
static void
promote(struct group *g)
{
    if (g->record.leases) {
        go(g, CHANGE_HOLDS);
        return;
    }
    event_member(LOG_LEVEL_NOTICE, "+failover-state-send-slaveof-noone", g->change.chosen);
    event_member(LOG_LEVEL_NOTICE, "+failover-state-wait-promotion", g->change.chosen);
    go(g, CHANGE_PROMOTES);
    order(g);
}

static void
hold(struct group *g)
{
    struct change *c = &g->change;
    struct member *m = elect_choose(g);
    if (!m && c->forced && clock_ms() - c->since_ms > ORDER_MS) {
        let_write(g);
        outcome_may_stay(g);
        c->forced = false; /* the old leader may lead on: better than nobody */
    }
    if (!m) {
        if (took_too_long(g))
            give_up(g, "-failover-abort-no-good-slave");
        return;
    }
    if (m != c->chosen) {
        if (c->chosen)
            c->chosen->promoted = false;
        c->chosen = m;
        event_member(LOG_LEVEL_WARNING, "+selected-slave", m);
    }
    c->in_sync = candidates_still_in_sync(g);
    m->promoted = true;
    event_member(LOG_LEVEL_NOTICE, "+failover-state-wait-promotion", m);
    go(g, CHANGE_PROMOTES);
    if (RULE(LIST_FIRST)) /* only a server with a list delays its token (lease_state.h) */
        orders_give_list(m, &g->record);
    orders_give(m, "LEAD", NULL, take_role);
}

static void
choose(struct group *g)
{
    struct change *c = &g->change;
    struct member *m = c->wanted ? c->wanted : select_best(g);
    if (!m) {
        give_up(g, "-failover-abort-no-good-slave");
        return;
    }
    event_member(LOG_LEVEL_WARNING, "+selected-slave", m);
    m->promoted = true;
    c->chosen = m;
    if (c->forced && !g->leader->down) {
        reach_leader(g);
        go(g, CHANGE_CATCHES);
        stop_writers(g);
        past_pause(g);
        return;
    }
    promote(g);
}

/* Another leader's stream may be as long. */
static bool
has_caught_up(const struct group *g)
{
    const struct change *c = &g->change;
    char stream[sizeof c->stream];
    lines_copy(c->chosen->info, "master_replid", stream, sizeof stream);
    return c->catches && c->chosen->offset >= c->catches && strcmp(stream, c->stream) == 0;
}

/* A follower that does not catch up leads all the same if the servers vote, because it then copies
 * what it lacks; if the order accepts the loss; or if the leader does not answer. With leases it
 * must be down for that: the next leader would have to wait about as long anyway. */
static void
catch_up(struct group *g)
{
    const struct change *c = &g->change;
    stop_writers(g);
    if (has_caught_up(g)) {
        promote(g);
        return;
    }
    const bool must_catch_up = !c->may_lose && !g->leader->votes;
    if (clock_ms() - c->since_ms < (must_catch_up ? SYNC_MS : CATCH_MS))
        return;
    const bool is_late = g->record.leases && !c->stream[0] && !g->leader->down;
    bool stays = must_catch_up && (c->catches || is_late) && g->leader->commands;
    log_warning("%s has not caught up with the primary of %s in time: %s", c->chosen->name, g->name,
        stays ? "keeping the current primary" : "promoting it anyway");
    if (stays)
        give_up(g, "-failover-abort-slave-timeout");
    else
        promote(g);
}

/* Clients are not to write at the old leader any more. It may have closed this sentinel's connection
 * when it ceased to lead: it is told over the next one. */
static void
lead_old_leader(struct group *g)
{
    struct change *c = &g->change;
    if (c->deposed || g->leader->down || !member_takes_orders(g->leader))
        return;
    c->deposed = true;
    follow_order(g->leader, &c->chosen->at);
    let_write(g);
}

/* The group has another leader now, and everybody hears of it. */
static void
switch_to(struct group *g, const struct endpoint *leader)
{
    struct endpoint to = *leader, from = g->leader->at;
    bool names = g->sentinel->settings.announce_names;
    event_plain(g->sentinel, LOG_LEVEL_WARNING, "+switch-master", g, "%s %s %d %s %d", g->name,
        endpoint_shown(&from, names), from.port, endpoint_shown(&to, names), to.port);
    group_switch(g, &to);
    for (struct member *m = g->followers; m; m = m->next)
        event_member(LOG_LEVEL_NOTICE, "+slave", m);
    save_file(g->sentinel);
    watch_hello(g);
}

static void
lead_others(struct group *g)
{
    lead_old_leader(g);
    bool writes = is_unguarded(g) && !g->change.deposed && !g->leader->down && !took_too_long(g);
    if (!follow_new(g) || writes)
        return;
    event_member(LOG_LEVEL_WARNING, "+failover-end", g->leader);
    switch_to(g, &g->change.chosen->at);
}

/* The engine names the follower that was promoted. */
static void
begin_to_lead(struct group *g)
{
    struct change *c = &g->change;
    g->epoch = c->epoch;
    past_finish(g, &c->chosen->at);
    if (c->chosen == g->leader) { /* it had lost its lease, and was the best one all the same */
        member_refresh(g->leader);
        outcome_leads_on(g);
        *c = (struct change){0};
        save_file(g->sentinel);
        return;
    }
    event_member(LOG_LEVEL_WARNING, "+promoted-slave", c->chosen);
    simulate(g->sentinel, FAIL_AFTER_PROMOTION);
    event_member(LOG_LEVEL_WARNING, "+failover-state-reconf-slaves", g->leader);
    event_reconfig(g, true, &g->leader->at, &c->chosen->at);
    go(g, CHANGE_FOLLOWS);
    reach_leader(g);
    if (g->record.leases)
        lease_renew(g); /* clients wait for it, so the file is written at the end */
    watch_hello(g);
    g->sentinel->hurries = true; /* the other sentinels are to hear it now */
    lead_others(g);
}

/* ---- what the engine says -------------------------------------------------------------------- */

/* Another sentinel has changed the leader, or this one before it was started anew. */
static void
adopt(struct group *g)
{
    const struct endpoint *leader = &g->record.leader;
    struct endpoint from = g->leader->at;
    const struct other *by = other_find(g->sentinel, g->record.by);
    const bool is_new_term = g->record.leases && g->epoch < g->record.epoch;
    g->epoch = g->record.epoch;
    if (endpoint_is_same(leader, &from)) {
        /* It refused PING until it was elected again. That must not start a second election. */
        const bool is_suspected = g->leader->down || g->leader->refusal[0];
        if (is_new_term && is_suspected && candidates_answers(g->leader) && RULE(REELECTED))
            member_refresh(g->leader);
        return;
    }
    if (by)
        event_other(LOG_LEVEL_WARNING, "+config-update-from", by, g);
    switch_to(g, leader);
    event_reconfig(g, false, &from, &g->leader->at);
}

/* Has another sentinel begun the next change, or finished it, while this one still tells followers? */
static bool
is_overtaken(const struct group *g)
{
    const struct change *c = &g->change;
    return c->state >= CHANGE_FOLLOWS && !is_mine(g) &&
        (g->record.changing || !endpoint_is_same(&g->record.leader, &c->chosen->at));
}

/* This process was stopped before it got the answer: another sentinel may have acted since. */
static bool
comes_late(struct group *g)
{
    struct change *c = &g->change;
    if (clock_ms() - c->claimed_ms <= CLAIM_MS)
        return false;
    c->claimed_ms = clock_ms();
    record(g, &g->leader->at, true);
    return true;
}

void
change_recorded(struct group *g)
{
    struct change *c = &g->change;
    if (c->state == CHANGE_CLAIMS && is_mine(g) && g->record.changing) {
        if (comes_late(g))
            return;
        event_member(LOG_LEVEL_WARNING, "+elected-leader", g->leader);
        simulate(g->sentinel, FAIL_AFTER_ELECTION);
        event_member(LOG_LEVEL_WARNING, "+failover-state-select-slave", g->leader);
        go(g, CHANGE_SELECTS);
        if (g->record.leases && !c->forced)
            promote(g);
        else
            choose(g);
    } else if (c->state == CHANGE_RECORDS && is_mine(g) && !g->record.changing) {
        begin_to_lead(g);
    } else if (c->state >= CHANGE_CLAIMS && c->state <= CHANGE_RECORDS && !is_mine(g)) {
        give_up(g, "-failover-abort-not-elected");
    } else if (is_overtaken(g)) {
        switch_to(g, &c->chosen->at);
    }
    if (c->state == CHANGE_NONE && !g->record.changing)
        adopt(g);
}

/* ---- turns ----------------------------------------------------------------------------------- */

/* Will the chosen follower not lead? One that does not answer for long may copy what it lacks, or wait for votes: it
 * answers over a new connection. One that quorum-members does not name finds out by the order, and says that its
 * priority is 0. */
static bool
is_in_vain(const struct group *g)
{
    const struct member *m = g->change.chosen;
    bool dead = m->down && (g->record.leases || !m->commands || m->answered_ms < m->commands_ms);
    return m != g->leader && (dead || (!g->record.leases && m->priority == 0 && RULE(NO_VOTE)));
}

/* The servers' vote is safe without the engine, so clients hear of it at once. */
static void
accept_election(struct group *g)
{
    const struct member *elected = begin_who_is_elected(g);
    const struct endpoint from = g->leader->at;
    bool is_stuck = g->change.state == CHANGE_CLAIMS && !agree_is_fresh(g->sentinel);
    if (!elected || (g->change.state != CHANGE_NONE && !is_stuck))
        return;
    xassert(elected->votes && elected->orders.leads != 0 && !g->record.leases);
    if (!endpoint_is_same(&elected->at, &from)) {
        switch_to(g, &elected->at);
        event_reconfig(g, false, &from, &g->leader->at);
    }
    if (!endpoint_is_same(&g->record.leader, &g->leader->at))
        begin_name_leader(g, g->leader);
}

static void
turn(struct group *g)
{
    accept_election(g);
    struct change *c = &g->change;
    bool again = clock_ms() - c->asked_ms > ASK_AGAIN_MS;
    const struct member *leads = c->state == CHANGE_NONE ? begin_who_leads(g) : NULL;
    begin_judge(g);
    switch (c->state) {
    case CHANGE_NONE:
        if (leads)
            begin_name_leader(g, leads);
        else if (begin_may(g))
            claim(g, false);
        else
            begin_settle(g);
        break;
    case CHANGE_CLAIMS:
        if (took_too_long(g))
            give_up(g, "-failover-abort-not-elected");
        else if (again)
            record(g, &g->leader->at, true);
        break;
    case CHANGE_CATCHES:
        catch_up(g);
        break;
    case CHANGE_HOLDS:
        hold(g);
        break;
    case CHANGE_PROMOTES:
        if (took_too_long(g) || is_in_vain(g)) {
            give_up(g, "-failover-abort-slave-timeout");
        } else {
            prolong_pause(g);
            order(g);
        }
        break;
    case CHANGE_RECORDS:
        if (again) {
            pause_writers(g, NULL); /* what the old leader took now would be lost */
            record(g, &c->chosen->at, false);
        }
        break;
    case CHANGE_FOLLOWS:
        lead_others(g);
        break;
    case CHANGE_SELECTS:
        break;
    }
}

bool
change_is_urgent(const struct sentinel *s)
{
    for (const struct group *g = s->groups; g; g = g->next)
        if (g->change.state >= CHANGE_CATCHES && g->change.state <= CHANGE_PROMOTES)
            return true;
    return false;
}

void
change_turn(struct sentinel *s)
{
    for (struct group *g = s->groups; g; g = g->next)
        turn(g);
}

/* ---- what servers say ------------------------------------------------------------------------ */

void
change_heard(struct member *m)
{
    struct group *g = m->group;
    struct change *c = &g->change;
    if (c->state == CHANGE_PROMOTES && m == c->chosen && m->reported == ROLE_LEADER) {
        if (!g->record.leases)
            tell_engine(g);
    } else if (c->state == CHANGE_CATCHES) {
        catch_up(g);
    } else if (m->role == ROLE_FOLLOWER) {
        follow_heard(m);
        follow_look(m);
    }
}

/* Nobody renews a lease during a change. So failed attempts in a row would end it, and the leader
 * would drop the follower for which they wait. */
static bool
awaits_renewal(const struct group *g)
{
    const int64_t left_ms = lease_time_left(&g->leader->orders);
    return g->record.leases && g->change.failed > 0 && !g->leader->down && left_ms > 0 &&
        left_ms < lease_time_given(g) / 2 + SYNC_MS &&
        (g->record.changing || g->leader->orders.leads != g->record.epoch);
}

const char *
change_order(struct group *g, struct member *wanted, bool may_lose)
{
    char wait[OUTCOME_TEXT];
    const bool ends_wait = may_lose && g->change.state == CHANGE_HOLDS && !g->change.may_lose &&
        candidates_explain_wait(g, wait, sizeof wait);
    if ((g->change.state != CHANGE_NONE && !ends_wait) || (!may_lose && awaits_renewal(g)))
        return "INPROG Failover already in progress";
    const bool replaces = !wanted || wanted != g->leader;
    if (wanted ? replaces && !select_may_lead(wanted) : !select_best(g))
        return "NOGOODSLAVE No suitable replica to promote";
    if (!agree_is_fresh(g->sentinel) || !g->record.revision)
        return "NOQUORUM No failover is possible because etcd does not answer; see this sentinel's "
               "log";
    if (!owner_allows(g))
        return "NOQUORUM The servers do not belong to this sentinel's etcd cluster, or not yet; "
               "see its log";
    if (g->leader->lacks_pause && !g->leader->down)
        return "NOPERM Cannot pause writes on the primary, and acknowledged writes could be lost: "
               "give this sentinel's user (sentinel auth-user) +client|pause and +client|unpause "
               "on all servers of the group";
    log_warning("Executing user requested FAILOVER of '%s'", g->name);
    claim(g, replaces);
    g->change.wanted = wanted; /* it is chosen when the engine has answered */
    g->change.may_lose = may_lose;
    return NULL;
}

void
change_reset(struct group *g)
{
    if (g->change.state == CHANGE_FOLLOWS)
        switch_to(g, &g->change.chosen->at);
    group_reset(g);
}
