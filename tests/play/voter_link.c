/* voter_link.c - the replication links of simulated voting servers (voter.h).
 *
 * Each link has a number, and messages with another number belong to a closed connection. One end
 * notices that the other has closed the link as soon as the network allows.
 */
#include <string.h>

#include "tests/play/judge.h"
#include "tests/play/voter_internal.h"
#include "lib/topology/group_id.h"
#include "lib/topology/lease_rules.h"

#define PING (VOTES_LEASE_NS / 4000) /* the longest pause in a primary's stream */
#define REDIAL (100 * MS)

struct message *
link_send(int from, int to, enum message_kind kind, uint64_t link)
{
    const struct voter *x = &group.server[from];
    struct message *m = world_send(kind, to);
    m->from = from;
    m->life = group.server[to].life;
    m->link = link;
    m->id = x->v.list.id;
    m->members = x->members;
    m->desired = x->desired;
    m->log = x->log;
    return m;
}

bool
link_is_own_group(const struct message *m)
{
    const struct voter *x = &group.server[m->to];
    return group_id_matches(&(struct group_id){x->v.list.id, x->v.list.text, text_of(x->desired)},
        &(struct group_id){m->id, text_of(m->members), text_of(m->desired)});
}

/* ---- the primary ----------------------------------------------------------------------------- */

void
link_close_replicas(int i)
{
    for (int k = 0; k < NODES; k++) {
        if (group.server[i].replica[k].number)
            world_wake(k, between(MS, 20 * MS));
        group.server[i].replica[k].number = 0;
    }
}

void
link_list_replicas(int i, struct replica_links *links)
{
    links->n = 0;
    for (int k = 0; k < NODES; k++)
        if (group.server[i].replica[k].number)
            links->link[links->n++] = group.server[i].replica[k].link;
}

void
link_write(int i)
{
    struct voter *x = &group.server[i];
    const struct replica_link *successor = &x->replica[x->resign.successor].link;
    bool paused = world_clock(i) < x->resign.paused_until;
    uint64_t request = x->resign.on ? MEMBERSHIP_PROBE : 0;
    if (paused && successor->acked >= (uint64_t)x->resign.end)
        request += successor->member;
    lease_state_note(&x->lease, own_ns(i), (uint64_t)x->log.end);
    x->log.end += 1 + (paused ? 0 : (world_now() - x->wrote) / MS); /* 1: the PING */
    x->wrote = world_now();
    x->writes_at = world_now() + between(80 * MS, request ? 120 * MS : PING);
    for (int k = 0; k < NODES; k++) {
        if (x->replica[k].number != group.server[k].link.number && world_hears(k, i))
            x->replica[k].number = 0;
        if (x->replica[k].number == 0)
            continue;
        struct message *m = link_send(i, k, MESSAGE_STREAM, x->replica[k].number);
        m->token = x->v.primary_token;
        m->handover = request;
    }
}

static void
hear_hello(struct voter *x, const struct message *m)
{
    if (!link_is_own_group(m))
        return;
    promise_hear_replica(&x->v, m->token, (x->members >> m->from & 1), own_ns(m->to));
    struct message *reply = link_send(m->to, m->from, MESSAGE_OFFER, m->link);
    reply->version = x->v.list.version;
    reply->offer = (struct promise_offer){.token = promise_token(&x->v),
        .ancestry = promise_ancestry(&x->v),
        .is_primary = x->role == PRIMARY,
        .serves = voter_answers(m->to)};
    if (promise_is_deposed(&x->v))
        voter_step_down(m->to, "a replica holds for a higher token, or has lost its promises");
}

static void
hear_sync(struct voter *x, const struct message *m)
{
    struct desired_members *desired = &x->desired_lists[m->from];
    if (m->token != x->v.primary_token || membership_is_newer(x->v.list.version, m->version) ||
        m->link < x->replica[m->from].number)
        return;
    desired->since_ms = m->desired_since_ms;
    memcpy(desired->text, text_of(m->desired), strlen(text_of(m->desired)) + 1);
    x->replica[m->from].number = m->link;
    x->replica[m->from].link = (struct replica_link){.host = address_of(m->from)->host,
        .port = address_of(m->from)->port,
        .member = place_of(m->from, x->members),
        .desired = desired,
        .group_id = m->id,
        .votes = true};
    link_write(m->to);
}

static void
renew_lease(int i)
{
    struct voter *x = &group.server[i];
    const struct votes_store disk = disk_of(i);
    struct replica_links links;
    bool had = voter_answers(i);
    link_list_replicas(i, &links);
    uint64_t confirmed = replica_links_confirmed(
        &links, lease_rules_others(voter_quorum(i), !x->v.unlisted));
    if (lease_state_renew(&x->lease, &disk, x->v.lease_ns, confirmed, false, own_ns(i)))
        x->down_at = 0;
    if (i >= group.n || !voter_answers(i))
        return;
    if (!had)
        judge_renews(i);
    if (!x->served)
        judge_answers(i);
    x->served = true;
    if (confirmed != 0)
        judge_confirms(i, confirmed == UINT64_MAX ? x->log.end : (int64_t)confirmed);
}

static void
hear_ack(struct voter *x, const struct message *m)
{
    struct replica_link *link = &x->replica[m->from].link;
    if (m->link != x->replica[m->from].number || (uint64_t)m->log.end < link->acked)
        return;
    link->acked = (uint64_t)m->log.end;
    link->heard_ms = own_ms(m->to);
    link->reaches = (unsigned)m->handover;
    renew_lease(m->to);
}

/* ---- the replica ----------------------------------------------------------------------------- */

void
link_drop(int i)
{
    struct voter *x = &group.server[i];
    x->down_at = x->down_at ? x->down_at : world_clock(i);
    x->link.state = LINK_DOWN;
    x->link.number = 0;
    x->link.report = 0;
    x->syncs_until = 0;
}

/* A link that is down resolves the primary's name and connects again. An open link survives DNS
 * changes. */
void
link_watch(int i)
{
    struct voter *x = &group.server[i];
    int to = group.address[x->primary];
    int64_t waited = world_now() - x->link.dialed;
    bool closed = group.server[x->link.peer].replica[i].number != x->link.number &&
        world_hears(x->link.peer, i) && (x->link.state != LINK_DIALS || waited >= REDIAL);
    if (closed || x->full)
        link_drop(i);
    if (x->link.state != LINK_DOWN || x->full || to == NOWHERE || !voter_runs(to) ||
        !world_hears(i, to) || !world_hears(to, i) || x->elector.vote.step == CANDIDACY_COPIES ||
        waited < (group.server[to].role == PRIMARY ? REDIAL : SECOND))
        return;
    x->link.state = LINK_DIALS;
    x->link.number = ++group.connections;
    x->link.peer = to;
    x->link.dialed = world_now();
    link_send(i, to, MESSAGE_HELLO, x->link.number)->token = x->v.promised;
}

static bool
accepts_offer(struct voter *x, const struct message *m)
{
    const struct votes_store disk = disk_of(m->to);
    struct promise_offer offer = m->offer;
    offer.named = offer.is_primary && (m->members >> m->to & 1);
    offer.has_list = m->version.token != 0;
    offer.same_list = m->members == x->members;
    offer.votes = true;
    if (offer.is_primary && m->version.token != 0 && data_token_is_outside(&disk))
        data_token_drop_outside(&disk);
    enum promise_verdict verdict = promise_judge(&x->v, &offer);
    if (verdict == PROMISE_DEPOSE)
        disk_promise(m->to, offer.token + 1);
    return verdict == PROMISE_REPLICATE;
}

static void
hear_offer(struct voter *x, const struct message *m)
{
    if (!link_is_own_group(m) || !accepts_offer(x, m)) {
        link_drop(m->to);
        return;
    }
    struct member_list list = {m->version, m->id, m->members >> m->to & 1, ""};
    memcpy(list.text, text_of(m->members), strlen(text_of(m->members)) + 1);
    disk_promise(m->to, m->offer.token);
    x->v.next_ancestry = m->offer.ancestry;
    if (elector_take_list(&list, m->offer.token, &x->v.list, text_of(x->desired)))
        disk_adopt(m->to, &list);
    x->link.whole = x->link.sent = m->log.end;
    struct message *sync = link_send(m->to, m->from, MESSAGE_SYNC, m->link);
    sync->token = m->offer.token;
    sync->version = m->version;
    sync->desired_since_ms = x->desired_lists[m->to].since_ms;
}

/* A full sync discards the writes that the primary lacks. The old data stay until it is
 * complete. */
static void
begin_full_sync(int i)
{
    int64_t takes = group.large ? between(20 * SECOND, 40 * SECOND)
        : odds(80)              ? between(MS, 100 * MS)
                                : between(MS, 3 * SECOND);
    group.server[i].link.state = LINK_SYNCS;
    group.server[i].syncs_until = world_now() + takes;
    trace("%d gets a full copy", i);
}

static void
hear_stream(struct voter *x, const struct message *m)
{
    int i = m->to;
    if (x->full || m->log.end < x->link.sent)
        return; /* a connection keeps the order */
    x->link.sent = m->log.end;
    x->link.heard = world_clock(i);
    if (x->link.state == LINK_DIALS &&
        (x->log.end == 0 || x->behind || history_shared(x->log, m->log) < x->log.end))
        begin_full_sync(i);
    if (!x->looks && !x->ordered && !x->resign.on && !m->handover)
        world_set_timer(i, PING + 50 * MS); /* nothing is due while the stream flows */
    if (x->syncs_until > world_now())
        return;
    x->link.state = LINK_STREAMS;
    x->behind = false;
    x->syncs_until = x->down_at = 0;
    x->log = m->log;
    x->wrote = world_now();
    const struct votes_store disk = disk_of(i);
    data_token_hear(&disk, m->token, m->log.end >= x->link.whole);
    if (m->handover) {
        elector_hear_handover(&x->elector, m->handover, own_ms(i));
        world_wake(i, MS);
    }
    if (promise_acknowledge(&x->v, true, false, own_ns(i)))
        link_send(i, m->from, MESSAGE_ACK, m->link)->handover = x->link.report;
}

void
link_hear(const struct message *m)
{
    struct voter *x = &group.server[m->to];
    if (m->kind == MESSAGE_ACK)
        hear_ack(x, m);
    else if (m->kind == MESSAGE_STREAM && m->link == x->link.number)
        hear_stream(x, m);
    else if (m->kind == MESSAGE_HELLO)
        hear_hello(x, m);
    else if (m->kind == MESSAGE_OFFER && m->link == x->link.number)
        hear_offer(x, m);
    else if (m->kind == MESSAGE_SYNC)
        hear_sync(x, m);
}
