/* voter.c - the event loop of a simulated voting server, which carries out the decisions of
 * lib/topology (voter.h).
 */
#include <inttypes.h>
#include <string.h>

#include "tests/play/judge.h"
#include "tests/play/voter_internal.h"

struct group group;

static uint64_t
checksum_of(unsigned members)
{
    static uint64_t sums[NODES + 1][1 << NODES];
    uint64_t *sum = &sums[group.quorum][members];
    if (*sum == 0)
        *sum = elector_checksum(group.quorum, text_of(members));
    return *sum;
}

static int
node_at(unsigned members, int place)
{
    for (; place > 0; place--)
        members &= members - 1;
    return __builtin_ctz(members);
}

unsigned
voter_nodes(unsigned members, unsigned places)
{
    unsigned nodes = 0;
    for (int p = 0; places >> p; p++)
        nodes |= (places >> p & 1) << node_at(members, p);
    return nodes;
}

unsigned
voter_members(int i)
{
    return group.server[i].members;
}

unsigned
voter_quorum(int i)
{
    return elector_quorum(group.quorum, (unsigned)__builtin_popcount(voter_members(i)));
}

bool
voter_runs(int i)
{
    return !group.server[i].dead && !group.server[i].stopped;
}

bool
voter_answers(int i)
{
    return voter_runs(i) && lease_state_lasts(&group.server[i].v, own_ns(i));
}

bool
voter_insists(int i)
{
    const struct voter *x = &group.server[i];
    return x->ordered && (x->elector.order != (uint64_t)x->ordered_at || !x->elector.yielded);
}

/* ---- roles ----------------------------------------------------------------------------------- */

static void
set_role(int i, enum role role)
{
    group.server[i].role = role;
    group.server[i].advised = 0;
    link_drop(i);
    link_close_replicas(i);
    elector_reset(&group.server[i].elector);
    world_wake(i, MS);
}

void
voter_step_down(int i, const char *why)
{
    trace("%d leads no more: %s", i, why);
    group.server[i].v.lease_ns = 0;
    group.server[i].v.primary_token = 0;
    set_role(i, ALONE);
}

static void
become_primary(int i)
{
    struct voter *x = &group.server[i];
    const struct votes_store disk = disk_of(i);
    x->v.lacks = x->elector.vote.elected.may_lack;
    trace("%d leads under %" PRIu64 " with ancestry %" PRIx64 "%s", i, x->file.promised,
        x->elector.ancestry, x->v.lacks ? ", and may lack writes" : "");
    if (i < group.n)
        judge_elected(i, x->elector.vote.elected.may_lack);
    x->v.own = *address_of(i);
    disk_adopt(i, &x->elector.won);
    x->v.next_ancestry = x->elector.ancestry;
    lease_state_begin(&disk);
    x->log = history_begin_term(x->log, x->v.primary_token);
    x->wrote = world_now();
    x->ordered = x->served = false;
    set_role(i, PRIMARY);
}

void
voter_order(int i)
{
    struct voter *x = &group.server[i];
    if (x->role == PRIMARY)
        return;
    trace("%d is told to lead", i);
    x->ordered = true;
    x->ordered_at = world_clock(i);
    world_wake(i, between(MS, 100 * MS));
}

void
voter_force(int i)
{
    trace("%d gets KVSTASH TAKEOVER", i);
    group.server[i].v.forced_ns = own_ns(i) + 4 * SECOND * 1000;
    voter_order(i);
}

void
voter_replicate(int i, int primary)
{
    struct voter *x = &group.server[i];
    if (x->role == PRIMARY)
        voter_step_down(i, "it is to follow another one");
    trace("%d follows %d", i, primary);
    x->primary = primary;
    x->v.forced_ns = 0;
    x->ordered = false;
    x->link.dialed = 0;
    set_role(i, REPLICA);
}

/* ---- answering candidates -------------------------------------------------------------------- */

static bool
vote(int i, const struct message *m)
{
    struct voter *x = &group.server[i];
    if (m->token == 0 || m->from == i || !promise_ask(&x->v, m->token, m->ordered))
        return false;
    if (x->role == PRIMARY)
        voter_step_down(i, "it holds for a candidate");
    link_drop(i);
    elector_vote(&x->elector, promise_yields(&x->v), own_ms(i));
    disk_promise(i, x->v.asked);
    world_wake(i, MS);
    return true;
}

static void
answer(int i, const struct message *m)
{
    struct voter *x = &group.server[i];
    bool stored = vote(i, m);
    struct message *reply = link_send(i, m->from, MESSAGE_ANSWER, m->link);
    struct votes_answer *a = &reply->answer;
    reply->place = m->place;
    member_list_copy(&a->list, &x->v.list);
    a->group = checksum_of(x->members);
    a->desired = checksum_of(x->desired);
    a->write_quorum = group.quorum;
    memcpy(a->server, text_of(1u << i), sizeof "a:1");
    const struct promise_facts f = {.now_ns = own_ns(i),
        .has_data = true,
        .offset = x->v.data ? (uint64_t)x->log.end : 0,
        .follows = x->role == REPLICA,
        .streams = x->link.state == LINK_STREAMS,
        .syncs = x->link.state == LINK_SYNCS,
        .silent_ms = (world_clock(i) - x->link.heard) / MS,
        .outside_keys = x->v.data == 0 && x->log.end > 0};
    promise_describe(&x->v, &f, a);
    promise_answer(&x->v, stored ? m->token : 0, a);
}

/* Sends the data to a candidate, unless this server has since promised another token or lost
 * writes. */
static void
send_data(int i, const struct message *m)
{
    const struct voter *x = &group.server[i];
    if (x->v.promised != m->token || x->log.end < m->log.end)
        return;
    struct message *reply = link_send(i, m->from, MESSAGE_GIVE, m->link);
    reply->token = promise_token(&x->v);
    reply->offer.ancestry = promise_ancestry(&x->v);
}

/* ---- a candidate ----------------------------------------------------------------------------- */

static struct elector_facts
facts_of(int i)
{
    struct voter *x = &group.server[i];
    return (struct elector_facts){.now_ms = own_ms(i),
        .wall_s = (uint64_t)(world_now() / SECOND - group.late_s),
        .random = (uint64_t)between(0, 1LL << 40),
        .run_id = text_of(1u << i),
        .list = &x->v.list,
        .desired = text_of(x->desired),
        .write_quorum = group.quorum,
        .role = x->role == PRIMARY ? ELECTOR_PRIMARY
            : x->role == ALONE     ? ELECTOR_ALONE
                                   : ELECTOR_REPLICA,
        .promised = x->v.promised,
        .data = x->v.data,
        .primary_token = x->v.primary_token,
        .ancestry = x->v.ancestry,
        .heard = x->v.heard,
        .order = x->ordered ? (uint64_t)x->ordered_at : 0,
        .forced = own_ns(i) < x->v.forced_ns,
        .joins = group.joins,
        .looks = x->looks,
        .lacks_majority = lease_state_lacks_majority(&x->lease, &x->v, own_ns(i)),
        .fails_over = world_clock(i) < x->resign.paused_until,
        .resigns = x->resign.on,
        .syncs = x->link.state == LINK_SYNCS,
        .streams = x->copied,
        .applied = (uint64_t)x->log.end,
        .down_ms = x->down_at / MS,
        .heard_ms = x->link.heard / MS,
        .down_after_ms = group.unwatched ? DOWN_AFTER / MS : 0,
        .followed = x->role == REPLICA ? 1u << place_of(x->primary, x->asked) >> 1 : 0,
        .configured = 0};
}

static void
ask(int i, int place, enum message_kind kind)
{
    const struct voter *x = &group.server[i];
    const struct elector_peer *peer = &x->elector.peer[place];
    int to = group.address[node_at(x->asked, place)];
    if (peer->foreign || to == NOWHERE || group.server[to].dead)
        return;
    struct message *m = link_send(i, to, kind, x->question);
    m->token = x->elector.vote.token;
    m->place = (unsigned)place;
    m->ordered = x->ordered;
    m->log.end = (int64_t)peer->answer.offset;
}

static void
ask_all(int i)
{
    struct voter *x = &group.server[i];
    x->asked = nodes_of(x->elector.asked);
    x->question = ++group.connections;
    x->copied = false;
    for (int p = 0; p < (int)x->elector.members; p++)
        ask(i, p, MESSAGE_ASK);
}

void
voter_trace_all(void)
{
    for (int i = 0; i < group.n && world_traces; i++) {
        const struct voter *x = &group.server[i];
        trace("    %d has data %" PRIu64 " up to %" PRId64 ", ancestry %" PRIx64
              ", list %x of %" PRIu64 "%s, wish %x, ID %" PRIx64,
            i, x->v.data, x->log.end, x->v.ancestry, x->members, x->v.list.version.token,
            x->v.list.named ? "" : " without it", x->desired, x->v.list.id);
    }
}

static void
carry_out(int i, const struct elector_facts *f, enum elector_action action)
{
    struct voter *x = &group.server[i];
    struct elector *e = &x->elector;
    switch (action) {
    case ELECTOR_ASK:
        ask_all(i);
        break;
    case ELECTOR_STAND:
        link_drop(i);
        disk_promise(i, promise_claim(&x->v, e->next_token - 1));
        trace("%d stands under %" PRIu64, i, x->file.promised);
        voter_trace_all();
        elector_stand(e, f, x->v.promised);
        ask_all(i);
        break;
    case ELECTOR_COPY:
        link_drop(i);
        ask(i, e->vote.elected.winner, MESSAGE_FETCH);
        break;
    case ELECTOR_PROMOTE:
        become_primary(i);
        break;
    case ELECTOR_REPLICATE:
        voter_replicate(i, node_at(x->asked, e->vote.primary));
        break;
    case ELECTOR_LEAVE:
        trace("%d gives its silent leader up", i);
        set_role(i, ALONE);
        break;
    case ELECTOR_END:
        if (!x->looks)
            trace("%d rests: candidacy_why %d, election_result %d, places %x hold", i, e->vote.why,
                e->vote.result, e->vote.elected.here);
        if (e->forced && e->vote.why == CANDIDACY_NO_KEYS)
            x->advised = voter_nodes(x->asked, 1u << e->vote.elected.winner);
        x->link.report = e->reports ? e->vote.elected.here : x->link.report;
        break;
    case ELECTOR_WAIT:
    case ELECTOR_REST:
        break;
    }
}

static void
run_elector(int i)
{
    struct voter *x = &group.server[i];
    struct elector *e = &x->elector;
    struct elector_facts f = facts_of(i);
    f.looks = !x->ordered && elector_looks(e, &f);
    if (x->looks && !f.looks)
        elector_reset(e);
    x->looks = f.looks;
    if (x->role != ALONE && !x->ordered && !x->looks)
        return;
    enum elector_action action = elector_step(e, &f);
    promise_hear(&x->v, e->deposed_by);
    list_change_note_self(&x->v, &x->v.list, e, address_of(i));
    carry_out(i, &f, action);
    if (promise_is_deposed(&x->v))
        voter_step_down(i, "it has found a later leader");
    int64_t rests_ms = e->vote.again_ms - f.now_ms;
    if (e->vote.step != CANDIDACY_RESTS && e->vote.enough_ms != 0)
        world_wake(i, between(15 * MS, 60 * MS));
    else if (x->role == ALONE && e->vote.step == CANDIDACY_RESTS && rests_ms > 0)
        world_set_timer(i, rests_ms * MS + between(0, 100 * MS));
}

static void
hear_member(int i, const struct message *m)
{
    struct voter *x = &group.server[i];
    enum candidacy_step step = x->elector.vote.step;
    if (m->kind == MESSAGE_ANSWER && (step == CANDIDACY_ASKS || step == CANDIDACY_VOTES)) {
        const struct elector_facts f = facts_of(i);
        elector_hear(&x->elector, &f, m->place, &m->answer);
        world_wake(i, between(MS, 20 * MS));
    } else if (m->kind == MESSAGE_GIVE && step == CANDIDACY_COPIES &&
        x->v.promised == x->elector.vote.token) {
        const struct votes_store disk = disk_of(i);
        x->log = m->log;
        x->wrote = world_now();
        x->v.next_ancestry = m->offer.ancestry;
        data_token_set(&disk, m->token, data_token_stays_whole(&x->v));
        x->copied = true;
        run_elector(i);
    }
}

void
voter_receive(const struct message *m)
{
    if (m->kind <= MESSAGE_ACK)
        link_hear(m);
    else if (m->kind == MESSAGE_ASK && link_is_own_group(m))
        answer(m->to, m);
    else if (m->kind == MESSAGE_FETCH && link_is_own_group(m))
        send_data(m->to, m);
    else if (m->link == group.server[m->to].question)
        hear_member(m->to, m);
}

/* ---- a primary ------------------------------------------------------------------------------- */

static void
run_list_change(int i)
{
    struct voter *x = &group.server[i];
    struct replica_links links;
    struct list_change change;
    link_list_replicas(i, &links);
    const struct list_change_facts f = {.now_ms = own_ms(i),
        .has_lease = voter_answers(i),
        .random = (uint64_t)between(0, 1LL << 40),
        .list = &x->v.list,
        .since = (uint64_t)x->list_since,
        .desired = &x->desired_lists[i],
        .links = &links};
    if (list_change_step(&x->v, &f, &change) != LIST_CHANGE_ADOPT)
        return;
    trace("%d puts the list %x in force", i, nodes_of(change.list.text));
    if (i < group.n)
        judge_lists(nodes_of(change.list.text));
    x->v.own = change.own;
    disk_adopt(i, &change.list);
}

void
voter_resign(int i)
{
    trace("%d gets SIGTERM", i);
    group.server[i].resign.on = true;
}

static void
run_resignation(int i)
{
    struct voter *x = &group.server[i];
    struct replica_links links;
    link_list_replicas(i, &links);
    const struct resignation_facts f = {.now_ms = own_ms(i),
        .is_primary = x->role == PRIMARY,
        .paused = world_clock(i) < x->resign.paused_until,
        .awaits_primary = x->role == ALONE,
        .quorum = voter_quorum(i),
        .links = &links};
    enum resignation_action action = resignation_step(&x->resign.state, &f);
    if (action == RESIGNATION_TRY) {
        x->resign.successor = links.link[x->resign.state.chosen].host[0] - 'a';
        x->resign.paused_until = world_clock(i) + RESIGNATION_TRY_MS * MS;
        x->resign.end = x->log.end;
        trace("%d asks %d to take over", i, x->resign.successor);
    }
    if (action == RESIGNATION_GIVE_UP || action == RESIGNATION_DONE)
        voter_end(i, AFTER_SHUTDOWN);
}

void
voter_tick(int i)
{
    struct voter *x = &group.server[i];
    if (x->role == PRIMARY && world_now() >= x->writes_at) {
        run_list_change(i);
        link_write(i);
    }
    world_set_timer(
        i, x->role == PRIMARY ? x->writes_at - world_now() : between(80 * MS, 120 * MS));
    if (x->role == REPLICA)
        link_watch(i);
    run_elector(i);
    if (x->resign.on)
        run_resignation(i);
}
