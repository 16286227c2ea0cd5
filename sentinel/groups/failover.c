/* failover.c - see failover.h. */
#include "sentinel/groups/failover.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/version.h"
#include "lib/base/xassert.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/failover_start.h"
#include "sentinel/groups/candidates.h"
#include "sentinel/groups/event.h"
#include "sentinel/groups/reconf.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/server_state.h"
#include "sentinel/groups/successors.h"
#include "sentinel/groups/elect.h"
#include "sentinel/groups/lease.h"
#include "sentinel/groups/lease_time.h"
#include "sentinel/lines.h"
#include "sentinel/names.h"
#include "sentinel/groups/failover_result.h"
#include "sentinel/groups/owner.h"
#include "sentinel/groups/failover_history.h"
#include "sentinel/groups/select.h"
#include "sentinel/peer.h"
#include "sentinel/front/config_save.h"
#include "sentinel/groups/watch.h"
#include "lib/topology/rule.h"

#define ASK_AGAIN_MS 500 /* before repeating an unanswered etcd request */
#define CLAIM_MS 2000    /* others wait longer before they replace a sentinel */
#define CATCH_MS 1000    /* a replica has this long to catch up, */
#define SYNC_MS 2000     /* or this long if its missing writes would be lost */
#define MANUAL_MS 2000   /* a manual failover waits this long for promises */
#define PAUSE_MS "3000"  /* the duration of each CLIENT PAUSE on the primary */
#define REPEAT_MS 300    /* before repeating an unanswered command */
#define SIMULATED 99

const char *
failover_step_name(enum failover_step state)
{
    static const char *const names[] = {"none", "wait_start", "select_slave", "select_slave",
        "select_slave", "wait_promotion", "wait_promotion", "reconf_slaves"};
    return names[state];
}

static void abort_failover(struct group *g, const char *event);

/* Did this sentinel write the record, for its current failover? */
static bool
is_mine(const struct group *g)
{
    return strcmp(g->record.by, g->sentinel->id) == 0 && g->record.epoch == g->failover.epoch;
}

static void
enter_step(struct group *g, enum failover_step state)
{
    g->failover.state = state;
    g->failover.since_ms = clock_ms();
}

/* Stores the primary's replication offset after its writes were paused. */
static void
take_final_offset(void *arg, const struct resp_value *v)
{
    struct group *g = arg;
    if (v->type != RESP_BULK || g->failover.state != FAILOVER_CATCHING_UP)
        return;
    g->failover.target_offset = lines_number(v->text, "master_repl_offset");
    lines_copy(v->text, "master_replid", g->failover.stream, sizeof g->failover.stream);
    watch_request_info(g->failover.chosen);
}

/* Aborts if the primary denies CLIENT PAUSE: the replica might never get the writes that
 * continue. */
static void
take_pause(void *arg, const struct resp_value *v)
{
    struct group *g = arg;
    if (v->type != RESP_ERROR || strncmp(v->text, "NOPERM", strlen("NOPERM")) != 0 ||
        g->failover.state != FAILOVER_CATCHING_UP)
        return;
    log_warning("cannot fail over %s: %s refuses CLIENT PAUSE, and acknowledged writes could be "
                "lost. Give this sentinel's user there +client|pause and +client|unpause",
        g->name, g->primary->name);
    g->primary->lacks_pause = true;
    abort_failover(g, "-failover-abort-not-permitted");
}

/* Without leases or votes, only this sentinel keeps the old primary from acknowledging writes that
 * the new one lacks. */
static bool
is_unguarded(const struct group *g)
{
    return !g->record.leases && !g->primary->votes;
}

/* A server closes its connections when its role changes. */
static void
reach_primary(struct group *g)
{
    if (!g->primary->commands)
        g->primary->tried_ms = 0; /* the next turn connects */
}

static void
pause_writers(struct group *g, peer_answer *answer)
{
    if (!g->failover.forced || !g->primary->commands)
        return;
    watch_retry_login(g->primary);
    peer_ask(g->primary->commands, answer, g, group_command(g, "CLIENT"), "PAUSE", PAUSE_MS,
        "WRITE", NULL);
}

/* Sends the pause once per connection, because the previous one may have closed before the server
 * read the command. */
static void
stop_writers(struct group *g)
{
    struct member *m = g->primary;
    if (!m->commands || m->commands_ms <= g->failover.paused_ms)
        return;
    g->failover.paused_ms = clock_ms();
    pause_writers(g, take_pause);
    peer_ask(m->commands, take_final_offset, g, group_command(g, "INFO"), "replication", NULL);
}

/* A silent replica may execute its promotion at any moment, and would lack the writes that the
 * primary accepted until then. If it answers and is still a replica, the pause expires. */
static void
prolong_pause(struct group *g)
{
    struct failover *c = &g->failover;
    int64_t now = clock_ms();
    if (!c->paused_ms || !is_unguarded(g) || now - c->paused_ms <= ASK_AGAIN_MS ||
        now - c->chosen->info_ms <= ASK_AGAIN_MS)
        return;
    c->paused_ms = now;
    pause_writers(g, NULL);
}

/* A slow primary may answer an earlier attempt during the next one. It may have accepted writes
 * since it reported that offset. */
static void
forget_final_offset(void *arg, const struct resp_value *v)
{
    struct failover *c = &((struct group *)arg)->failover;
    (void)v;
    if (c->state != FAILOVER_CATCHING_UP)
        return;
    c->target_offset = 0;
    c->stream[0] = '\0';
}

static void
resume_writes(struct group *g)
{
    if (g->failover.paused_ms && g->primary->commands)
        peer_ask(g->primary->commands, forget_final_offset, g, group_command(g, "CLIENT"),
            "UNPAUSE", NULL);
}

/* Writes the primary to etcd. changing: this sentinel is about to replace it. */
static void
record(struct group *g, const struct endpoint *primary, bool changing)
{
    struct record next = g->record;
    char **others = NULL;
    g->failover.asked_ms = g->failover.written_ms = clock_ms();
    next.epoch = g->failover.epoch;
    next.primary = *primary;
    next.changing = changing;
    next.leases = !group_current_primary(g)->votes &&
        (g->record.leases || successors_are_managed(g));
    if (next.leases && (!g->record.leases || (!changing && g->failover.chosen)))
        next.members = next.others = others = successors_of(
            g, changing || !g->failover.chosen ? g->primary : g->failover.chosen);
    if (next.in_sync.count > 0 && !changing)
        next.in_sync = g->failover.in_sync;
    consensus_write_record(g, &next);
    names_clear(&others);
}

static void
abort_failover(struct group *g, const char *event)
{
    struct failover *c = &g->failover;
    event_member(LOG_LEVEL_WARNING, event, g->primary);
    failover_result_aborted(g);
    if (is_mine(g))
        failover_history_fail(g);
    if (c->state == FAILOVER_CATCHING_UP && g->sentinel->node && g->primary->state.ends)
        pause_writers(g, forget_final_offset); /* or writers outrun the replica in each attempt */
    else if (c->state == FAILOVER_CATCHING_UP || !g->record.leases || elect_is_refused(g))
        resume_writes(g); /* not after a promise: that replica would never get these writes */
    if (c->chosen)
        c->chosen->promoted = false;
    *c = (struct failover){.started_ms = c->started_ms, .failed = c->failed + 1};
}

static bool
took_too_long(const struct group *g)
{
    return clock_ms() - g->failover.since_ms > g->failover_timeout_ms;
}

/* ---- steps ----------------------------------------------------------------------------------- */

static void
claim(struct group *g, bool forced)
{
    struct sentinel *s = g->sentinel;
    struct failover *c = &g->failover;
    uint64_t last = g->record.epoch > g->epoch ? g->record.epoch : g->epoch;
    *c = (struct failover){
        .forced = forced, .failed = c->failed, .epoch = (last > s->epoch ? last : s->epoch) + 1};
    s->epoch = c->epoch;
    c->started_ms = c->claimed_ms = clock_ms();
    event_plain(s, LOG_LEVEL_WARNING, "+new-epoch", g, "%" PRIu64, s->epoch);
    event_member(LOG_LEVEL_WARNING, "+try-failover", g->primary);
    enter_step(g, FAILOVER_CLAIMING);
    failover_history_begin(g);
    record(g, &g->primary->at, true);
}

static void
simulate(const struct sentinel *s, unsigned when)
{
    if (!(s->fails & when))
        return;
    log_warning("Sentinel CRASH because of SENTINEL simulate-failure");
    _exit(SIMULATED);
}

/* The chosen server has become the primary. */
static void
record_promotion(struct group *g)
{
    enter_step(g, FAILOVER_RECORDING);
    record(g, &g->failover.chosen->at, false);
}

/* Handles the reply to LEAD (with leases). A second reply may arrive after the promotion. */
static void
take_role(void *arg, const struct resp_value *v)
{
    struct member *m = arg;
    struct group *g = m->group;
    bool has_state = server_state_parse(m, v);
    if (g->failover.state != FAILOVER_PROMOTING || m != g->failover.chosen)
        return;
    if (has_state && m->state.primary_token == g->failover.epoch) {
        record_promotion(g);
        return;
    }
    log_warning("cannot promote %s: %s", m->name,
        v->type == RESP_ERROR ? v->text : "it does not report itself as primary");
    abort_failover(g, "-failover-abort-slave-timeout");
}

/* Sends the promotion command, and repeats it if the reply is late. Without leases it sends it once
 * per connection, because a restarted server has forgotten it. */
static void
send_promotion(struct group *g)
{
    struct failover *c = &g->failover;
    struct member *m = c->chosen;
    if (!member_is_verified(m))
        return;
    if (g->record.leases) {
        if (clock_ms() - m->state.role_sent_ms > REPEAT_MS)
            server_state_set_role(m, "LEAD", NULL, take_role);
    } else if (m->commands_ms > c->told_ms) {
        c->told_ms = clock_ms();
        watch_send_replicaof(m, NULL);
        watch_request_info(m);
    }
}

/* Promotes the chosen replica now, or as soon as that is safe. */
static void
promote(struct group *g)
{
    if (g->record.leases) {
        enter_step(g, FAILOVER_PROMISING);
        return;
    }
    event_member(LOG_LEVEL_NOTICE, "+failover-state-send-slaveof-noone", g->failover.chosen);
    event_member(LOG_LEVEL_NOTICE, "+failover-state-wait-promotion", g->failover.chosen);
    enter_step(g, FAILOVER_PROMOTING);
    send_promotion(g);
}

static void
collect_promises(struct group *g)
{
    struct failover *c = &g->failover;
    struct member *m = elect_choose(g);
    if (!m && c->forced && clock_ms() - c->since_ms > MANUAL_MS) {
        failover_result_may_reelect(g);
        c->forced = false; /* keeping the old primary is better than having none */
    }
    if (!m) {
        if (took_too_long(g) || (c->paused_ms && elect_is_refused(g)))
            abort_failover(g, "-failover-abort-no-good-slave");
        return;
    }
    xassert(m->commands && m->state.held == c->epoch); /* it has promised the new token */
    if (m != c->chosen) {
        if (c->chosen)
            c->chosen->promoted = false;
        c->chosen = m;
        event_member(LOG_LEVEL_WARNING, "+selected-slave", m);
    }
    c->in_sync = candidates_still_in_sync(g);
    xassert(
        c->in_sync.count == 0 || in_sync_state_of(&c->in_sync, m->state.node) == IN_SYNC_SYNCED);
    m->promoted = true;
    event_member(LOG_LEVEL_NOTICE, "+failover-state-wait-promotion", m);
    enter_step(g, FAILOVER_PROMOTING);
    if (RULE(LIST_FIRST)) /* only a server with a list delays its token (lease_state.h) */
        server_state_set_in_sync(m, &g->record);
    server_state_set_role(m, "LEAD", NULL, take_role);
}

static void
choose(struct group *g)
{
    struct failover *c = &g->failover;
    struct member *m = c->wanted ? c->wanted : select_best(g);
    if (!m) {
        abort_failover(g, "-failover-abort-no-good-slave");
        return;
    }
    event_member(LOG_LEVEL_WARNING, "+selected-slave", m);
    m->promoted = true;
    c->chosen = m;
    if (c->forced && !g->primary->down) {
        reach_primary(g);
        enter_step(g, FAILOVER_CATCHING_UP);
        stop_writers(g);
        failover_history_pause(g);
        return;
    }
    promote(g);
}

/* Also compares the replication ID, because another primary's stream may have the same offset. */
static bool
has_caught_up(const struct group *g)
{
    const struct failover *c = &g->failover;
    char stream[sizeof c->stream];
    lines_copy(c->chosen->info, "master_replid", stream, sizeof stream);
    return c->target_offset && c->chosen->offset >= c->target_offset &&
        strcmp(stream, c->stream) == 0;
}

/* Promotes a replica that has not caught up if the servers vote, because it then fetches the
 * missing writes; if the operator accepts the loss; or if the primary does not answer. With leases
 * the primary must also be down: the new one would have to wait about as long anyway. */
static void
catch_up(struct group *g)
{
    const struct failover *c = &g->failover;
    stop_writers(g);
    if (has_caught_up(g)) {
        promote(g);
        return;
    }
    const bool must_catch_up = !c->may_lose && !g->primary->votes;
    if (clock_ms() - c->since_ms < (must_catch_up ? SYNC_MS : CATCH_MS))
        return;
    const bool is_late = g->record.leases && !c->stream[0] && !g->primary->down;
    const bool lives = g->primary->commands ||
        (g->record.leases && !g->primary->down && c->chosen->link_up);
    bool stays = must_catch_up && (c->target_offset || is_late) && lives;
    log_warning("%s has not caught up with the primary of %s in time: %s", c->chosen->name, g->name,
        stays ? "keeping the current primary" : "promoting it anyway");
    if (stays)
        abort_failover(g, "-failover-abort-slave-timeout");
    else
        promote(g);
}

/* Stops clients from writing to the old primary. That server may have closed this sentinel's
 * connection when it stepped down; then the command goes over the next connection. */
static void
demote_old_primary(struct group *g)
{
    struct failover *c = &g->failover;
    if (c->deposed || g->primary->down || !member_is_verified(g->primary))
        return;
    c->deposed = true;
    reconf_send(g->primary, &c->chosen->at);
    resume_writes(g);
}

/* Switches the group to its new primary, and announces that. */
static void
switch_to(struct group *g, const struct endpoint *primary)
{
    struct endpoint to = *primary, from = g->primary->at;
    bool names = g->sentinel->settings.announce_names;
    event_plain(g->sentinel, LOG_LEVEL_WARNING, "+switch-master", g, "%s %s %d %s %d", g->name,
        endpoint_shown(&from, names), from.port, endpoint_shown(&to, names), to.port);
    group_switch(g, &to);
    for (struct member *m = g->replicas; m; m = m->next)
        event_member(LOG_LEVEL_NOTICE, "+slave", m);
    config_save_file(g->sentinel);
    watch_hello(g);
}

/* No replica can finish its sync then, and the shard needs this agent for its next election. */
static bool
has_lost_new_primary(const struct group *g)
{
    const struct member *m = g->failover.chosen;
    return g->sentinel->node && g->record.leases && (m->down || m->state.primary_token == 0);
}

static void
reconfigure_servers(struct group *g)
{
    demote_old_primary(g);
    bool writes = is_unguarded(g) && !g->failover.deposed && !g->primary->down && !took_too_long(g);
    if ((!reconf_replicas(g) && !has_lost_new_primary(g)) || writes)
        return;
    event_member(LOG_LEVEL_WARNING, "+failover-end", g->primary);
    switch_to(g, &g->failover.chosen->at);
}

/* etcd has recorded the promoted server as the primary. */
static void
complete_promotion(struct group *g)
{
    struct failover *c = &g->failover;
    g->epoch = c->epoch;
    failover_history_finish(g, &c->chosen->at);
    if (c->chosen == g->primary) { /* it had lost its lease, but was still the best */
        member_refresh(g->primary);
        failover_result_reelected(g);
        *c = (struct failover){0};
        config_save_file(g->sentinel);
        return;
    }
    event_member(LOG_LEVEL_WARNING, "+promoted-slave", c->chosen);
    simulate(g->sentinel, FAIL_AFTER_PROMOTION);
    event_member(LOG_LEVEL_WARNING, "+failover-state-reconf-slaves", g->primary);
    event_reconfig(g, true, &g->primary->at, &c->chosen->at);
    enter_step(g, FAILOVER_RECONFIGURING);
    reach_primary(g);
    if (g->record.leases)
        lease_renew(g); /* clients wait for this, so save the file later */
    watch_hello(g);
    g->sentinel->hurries = true; /* notify the other sentinels now */
    reconfigure_servers(g);
}

/* ---- records from etcd ----------------------------------------------------------------------- */

static void
switch_to_recorded_primary(struct group *g)
{
    struct endpoint from = g->primary->at;
    const struct other_sentinel *by = other_find(g->sentinel, g->record.by);
    if (by)
        event_other(LOG_LEVEL_WARNING, "+config-update-from", by, g);
    switch_to(g, &g->record.primary);
    event_reconfig(g, false, &from, &g->primary->at);
}

/* Applies a failover by another sentinel, or by this one before its restart. */
static void
adopt_recorded_primary(struct group *g)
{
    const bool is_new_term = g->record.leases && g->epoch < g->record.epoch;
    g->epoch = g->record.epoch;
    if (!endpoint_is_same(&g->record.primary, &g->primary->at)) {
        switch_to_recorded_primary(g);
        return;
    }
    /* It refused PING until it was elected again, or this sentinel has not reconnected to it yet.
     * That must not start a second election. */
    const bool is_suspected = g->primary->down || g->primary->refusal[0];
    if (is_new_term && is_suspected && RULE(REELECTED))
        member_refresh(g->primary);
}

/* Does this sentinel name a former primary, while the record names the one that a failover
 * replaces? It would record that server, whose old data or empty disk could then win. This needs a
 * proof, because an operator may have named a server with a restored backup. A new file has no
 * epoch, so only a hello can prove that it is outdated. Members that vote protect themselves, and
 * may have elected a primary that the record lacks. */
static bool
has_former_primary(const struct group *g)
{
    const bool has_missed_term = g->epoch != 0 && g->epoch < g->renewal.token;
    return (g->record.leases || !group_votes(g)) &&
        (has_missed_term || (g->overrides == OVERRIDE_FILE && g->has_heard_later_primary)) &&
        !endpoint_is_same(&g->record.primary, &g->primary->at);
}

/* Has another sentinel started or finished the next failover, while this one still reconfigures
 * replicas? */
static bool
is_overtaken(const struct group *g)
{
    const struct failover *c = &g->failover;
    return c->state >= FAILOVER_RECONFIGURING && !is_mine(g) &&
        (g->record.changing || !endpoint_is_same(&g->record.primary, &c->chosen->at));
}

/* Claims again if etcd's reply is late, as when this process stalled: another sentinel may have
 * acted since. */
static bool
reclaim_if_late(struct group *g)
{
    struct failover *c = &g->failover;
    if (clock_ms() - c->claimed_ms <= CLAIM_MS)
        return false;
    c->claimed_ms = clock_ms();
    record(g, &g->primary->at, true);
    return true;
}

void
failover_on_record(struct group *g)
{
    struct failover *c = &g->failover;
    if (c->state == FAILOVER_CLAIMING && is_mine(g) && g->record.changing) {
        if (reclaim_if_late(g))
            return;
        event_member(LOG_LEVEL_WARNING, "+elected-leader", g->primary);
        simulate(g->sentinel, FAIL_AFTER_ELECTION);
        event_member(LOG_LEVEL_WARNING, "+failover-state-select-slave", g->primary);
        enter_step(g, FAILOVER_SELECTING);
        if (g->record.leases && !c->forced)
            promote(g);
        else
            choose(g);
    } else if (c->state == FAILOVER_RECORDING && is_mine(g) && !g->record.changing) {
        complete_promotion(g);
    } else if (c->state >= FAILOVER_CLAIMING && c->state <= FAILOVER_RECORDING && !is_mine(g)) {
        abort_failover(g, "-failover-abort-not-elected");
    } else if (is_overtaken(g)) {
        switch_to(g, &c->chosen->at);
    }
    if (c->state == FAILOVER_IDLE && !g->record.changing)
        adopt_recorded_primary(g);
}

/* ---- turns ----------------------------------------------------------------------------------- */

/* Is the promotion certain to fail? A replica that is silent for long may be fetching missing
 * writes, or waiting for votes; it then answers on a new connection. A replica that is not in
 * quorum-members finds that out through the promotion command, and then reports priority 0. */
static bool
promotion_has_failed(const struct group *g)
{
    const struct member *m = g->failover.chosen;
    bool dead = m->down && (g->record.leases || !m->commands || m->answered_ms < m->commands_ms);
    return m != g->primary && (dead || (!g->record.leases && m->priority == 0 && RULE(NO_VOTE)));
}

/* The servers' vote is safe without etcd, so this sentinel announces the result to clients at
 * once. */
static void
accept_election(struct group *g)
{
    const struct member *elected = failover_start_find_elected(g);
    const struct endpoint from = g->primary->at;
    bool is_stuck = g->failover.state == FAILOVER_CLAIMING && !consensus_is_fresh(g->sentinel);
    if (!elected || (g->failover.state != FAILOVER_IDLE && !is_stuck))
        return;
    xassert(elected->votes && elected->state.primary_token != 0 && !g->record.leases);
    if (!endpoint_is_same(&elected->at, &from)) {
        switch_to(g, &elected->at);
        event_reconfig(g, false, &from, &g->primary->at);
    }
    if (!endpoint_is_same(&g->record.primary, &g->primary->at))
        failover_start_record_primary(g, g->primary);
}

/* Repeats the last write of the record if etcd has answered a later request. Until then that write
 * may only be slow, and each copy would cost a new connection with a TLS handshake. */
static void
record_again(struct group *g, const struct endpoint *primary, bool changing)
{
    g->failover.asked_ms = clock_ms();
    if (consensus_read_ms(g->sentinel) > g->failover.written_ms)
        record(g, primary, changing);
}

static void
failover_group_turn(struct group *g)
{
    accept_election(g);
    struct failover *c = &g->failover;
    if (c->state == FAILOVER_IDLE && g->record.changing && has_former_primary(g))
        switch_to_recorded_primary(g); /* without the epoch, which belongs to the next primary */
    if (c->state == FAILOVER_IDLE && reconf_forget_leaver(g))
        config_save_file(g->sentinel);
    bool again = clock_ms() - c->asked_ms > ASK_AGAIN_MS;
    const struct member *actual = c->state == FAILOVER_IDLE ? failover_start_find_primary(g) : NULL;
    failover_start_update_odown(g);
    elect_fence_at_once(g);
    switch (c->state) {
    case FAILOVER_IDLE:
        if (actual)
            failover_start_record_primary(g, actual);
        else if (failover_start_is_due(g))
            claim(g, false);
        else
            failover_start_clear_claim(g);
        break;
    case FAILOVER_CLAIMING:
        if (took_too_long(g))
            abort_failover(g, "-failover-abort-not-elected");
        else if (again)
            record_again(g, &g->primary->at, true);
        break;
    case FAILOVER_CATCHING_UP:
        catch_up(g);
        break;
    case FAILOVER_PROMISING:
        collect_promises(g);
        break;
    case FAILOVER_PROMOTING:
        if (took_too_long(g) || promotion_has_failed(g)) {
            abort_failover(g, "-failover-abort-slave-timeout");
        } else {
            prolong_pause(g);
            send_promotion(g);
        }
        break;
    case FAILOVER_RECORDING:
        if (again) {
            pause_writers(g, NULL); /* new writes on the old primary would be lost */
            record_again(g, &c->chosen->at, false);
        }
        break;
    case FAILOVER_RECONFIGURING:
        reconfigure_servers(g);
        break;
    case FAILOVER_SELECTING:
        break;
    }
}

bool
failover_is_urgent(const struct sentinel *s)
{
    for (const struct group *g = s->groups; g; g = g->next)
        if (g->failover.state >= FAILOVER_CATCHING_UP && g->failover.state <= FAILOVER_PROMOTING)
            return true;
    return false;
}

void
failover_turn(struct sentinel *s)
{
    for (struct group *g = s->groups; g; g = g->next)
        failover_group_turn(g);
}

/* ---- INFO replies and operators' commands ---------------------------------------------------- */

void
failover_on_info(struct member *m)
{
    struct group *g = m->group;
    struct failover *c = &g->failover;
    if (c->state == FAILOVER_PROMOTING && m == c->chosen && m->reported == ROLE_PRIMARY) {
        if (!g->record.leases)
            record_promotion(g);
    } else if (c->state == FAILOVER_CATCHING_UP) {
        catch_up(g);
    } else if (m->role == ROLE_REPLICA) {
        reconf_track_progress(m);
        reconf_check(m);
    }
}

/* No sentinel renews a lease during a failover. So consecutive failed attempts would let it expire,
 * and the primary would disconnect the replica that they wait for. */
static bool
awaits_renewal(const struct group *g)
{
    const int64_t left_ms = lease_time_left(&g->primary->state);
    return g->record.leases && g->failover.failed > 0 && !g->primary->down && left_ms > 0 &&
        left_ms < lease_time_given(g) / 2 + SYNC_MS &&
        (g->record.changing || g->primary->state.primary_token != g->record.epoch);
}

const char *
failover_request(struct group *g, struct member *wanted, bool may_lose)
{
    char wait[FAILOVER_RESULT_TEXT];
    const bool ends_wait = may_lose && g->failover.state == FAILOVER_PROMISING &&
        !g->failover.may_lose && candidates_explain_wait(g, wait, sizeof wait);
    if ((g->failover.state != FAILOVER_IDLE && !ends_wait) || (!may_lose && awaits_renewal(g)))
        return "INPROG Failover already in progress";
    if (group_older_peer(g))
        return "NOQUORUM A server or sentinel of this group " VERSION_TOO_OLD;
    const bool replaces = !wanted || wanted != g->primary;
    if (wanted ? replaces && !select_is_eligible(wanted) : !select_best(g))
        return "NOGOODSLAVE No suitable replica to promote";
    if (!consensus_is_fresh(g->sentinel) || !g->record.revision)
        return "NOQUORUM No failover is possible because etcd does not answer; see this sentinel's "
               "log";
    if (!owner_allows(g))
        return "NOQUORUM The servers do not belong to this sentinel's etcd cluster, or not yet; "
               "see its log";
    if (g->primary->lacks_pause && !g->primary->down)
        return "NOPERM Cannot pause writes on the primary, and acknowledged writes could be lost: "
               "give this sentinel's user (sentinel auth-user) +client|pause and +client|unpause "
               "on all servers of the group";
    log_warning("Executing user requested FAILOVER of '%s'", g->name);
    claim(g, replaces);
    g->failover.wanted = wanted; /* selected when etcd has answered */
    g->failover.may_lose = may_lose;
    return NULL;
}

void
failover_reset(struct group *g)
{
    if (g->failover.state == FAILOVER_RECONFIGURING)
        switch_to(g, &g->failover.chosen->at);
    group_reset(g);
}
