/* groups_votes.c - simulates elections among the voting servers of test_groups (see groups.h).
 *
 * Each server runs topology/elector.h. Requests and syncs between servers take no time here;
 * tests/play/play delays and loses them.
 */
#include <string.h>

#include "lib/topology/elector.h"
#include "tests/play/groups.h"

static const struct member_list voters = {.version = {1, 1},
    .id = 1,
    .named = true,
    .text = "p0:7000 p1:7001 p2:7002"};

static int64_t
own_ms(int i)
{
    return play_clock(SERVER(i)) / MS;
}

static struct elector_facts
facts_of(int i)
{
    const struct server *x = &servers[i];
    return (struct elector_facts){.now_ms = own_ms(i),
        .random = play_random(),
        .run_id = x->run_id,
        .list = &voters,
        .desired = voters.text,
        .role = x->role == ALONE ? ELECTOR_ALONE : ELECTOR_REPLICA,
        .promised = x->v.promised,
        .order = x->order,
        .streams = true,
        .applied = x->offset,
        .down_ms = x->linked ? 0 : own_ms(i) - (play_now - x->down) / MS,
        .heard_ms = own_ms(i),
        .down_after_ms = x->zero_priority || x->unlisted ? 0 : x->disk.memory.leases_ms * 5 / 4,
        .followed = x->role >= 0 ? 1u << x->role : 0};
}

static struct votes_answer
answer_of(int i, const struct server *candidate)
{
    struct server *x = &servers[i];
    struct votes_answer a = {.list = voters};
    uint64_t token = candidate->elector.vote.token;
    bool grants = token != 0 && promise_ask(&x->v, token, candidate->order != 0);
    if (grants) {
        server_set_role(i, x->role == PRIMARY ? ALONE : x->role);
        elector_vote(&x->elector, promise_yields(&x->v), own_ms(i));
        server_promise(x, token);
    }
    server_describe(i, &a);
    promise_answer(&x->v, grants ? token : 0, &a);
    return a;
}

static void
ask_all(int i, const struct elector_facts *f)
{
    for (int k = 0; k < SERVERS; k++) {
        servers[i].elector.peer[k].open = false;
        if (!server_runs(k) || servers[k].foreign || !play_reaches(SERVER(i), SERVER(k)))
            continue;
        const struct votes_answer a = answer_of(k, &servers[i]);
        elector_hear(&servers[i].elector, f, (unsigned)k, &a);
    }
}

void
server_vote(int i)
{
    struct server *x = &servers[i];
    struct elector *e = &x->elector;
    if (x->role == PRIMARY || (x->linked && !x->order))
        return;
    struct elector_facts f = facts_of(i);
    f.looks = !x->order && elector_looks(e, &f);
    if (x->role != ALONE && !x->order && !f.looks)
        return;
    switch (elector_step(e, &f)) {
    case ELECTOR_STAND:
        server_promise(x, promise_claim(&x->v, e->next_token - 1));
        elector_stand(e, &f, x->v.promised);
        ask_all(i, &f);
        break;
    case ELECTOR_ASK:
        ask_all(i, &f);
        break;
    case ELECTOR_COPY:
        x->offset = servers[e->vote.elected.winner].offset;
        x->content = servers[e->vote.elected.winner].content;
        break;
    case ELECTOR_PROMOTE:
        x->v.lacks = e->vote.elected.may_lack;
        server_promote(x);
        break;
    case ELECTOR_REPLICATE:
        server_set_role(i, e->vote.primary);
        break;
    case ELECTOR_LEAVE:
        server_set_role(i, ALONE);
        break;
    case ELECTOR_REST:
    case ELECTOR_WAIT:
    case ELECTOR_END:
        break;
    }
}
