/* groups_link.c - simulates replication and lease renewal between the data servers of test_groups
 * (see groups.h).
 *
 * The stream takes no time here. lib/topology decides which primary a replica accepts, and how long
 * a lease lasts. Leases count a primary's PINGs, because `offset` counts only the clients' writes.
 */
#include <string.h>

#include "lib/topology/lease_rules.h"
#include "lib/topology/replica_links.h"
#include "tests/play/groups.h"

#define WRITES 10                /* bytes in each step */
#define AWAITS_ORDER (1000 * MS) /* a replica does not reconnect for this long after HOLD */

/* Simulates the handshake of replica i with primary k. */
static bool
accepts_primary(int i, int k)
{
    struct server *x = &servers[i], *primary = &servers[k];
    const struct votes_store disk = server_disk(x);
    int64_t now = play_clock(SERVER(k));
    if (!server_needs_lease(x) || !server_needs_lease(primary))
        return !server_needs_lease(x);
    promise_hear_replica(&primary->v, x->v.promised, servers_vote, now);
    const struct promise_offer offer = {.token = promise_token(&primary->v),
        .is_primary = primary->v.primary_token != 0,
        .serves = lease_state_lasts(&primary->v, now),
        .votes = servers_vote};
    if (promise_judge(&x->v, &offer) != PROMISE_REPLICATE)
        return false;
    if (data_token_backup(&disk))
        data_token_drop_backup(&disk);
    server_promise(x, offer.token);
    return true;
}

static bool
reaches_primary(int i)
{
    const struct server *x = &servers[i];
    bool waits = x->held && play_now - x->held_at < AWAITS_ORDER;
    return !waits && server_at(x->follows) == x->role && server_runs(x->role) &&
        strcmp(x->primary_host, server_host(x->role)) == 0 &&
        play_reaches(SERVER(i), SERVER(x->role)) && servers[x->role].role == PRIMARY;
}

static void
replicate(int i)
{
    struct server *x = &servers[i];
    const struct server *primary = &servers[x->role];
    bool linked = reaches_primary(i) && accepts_primary(i, x->role);
    const bool is_new = !x->linked;
    if (is_new)
        x->acked_offset = 0;
    if (x->linked && !linked)
        x->down = play_now;
    x->linked = linked;
    if (!linked || x->stalled)
        return;
    writes_copy(i, is_new);
    x->content = primary->content;
    const struct votes_store disk = server_disk(x);
    if (primary->v.primary_token != 0 && !x->redis)
        data_token_hear(&disk, primary->v.primary_token, true);
    if (promise_acknowledge(&x->v, servers_vote, false, play_clock(SERVER(i))))
        x->acked = primary->pings;
}

static void
renew_lease(int i)
{
    struct server *x = &servers[i];
    const struct votes_store disk = server_disk(x);
    struct replica_links links;
    uint64_t confirmed = 0;
    if (!servers_vote)
        lease_state_own_data(&disk);
    links.n = 0;
    for (int k = 0; k < SERVERS; k++)
        if (servers[k].role == i && servers[k].linked)
            links.link[links.n++] = (struct replica_link){.host = server_host(k),
                .port = (uint32_t)server_port(k),
                .member = (unsigned)k + 1,
                .acked = servers[k].acked};
    if (servers_vote)
        confirmed = replica_links_confirmed(
            &links, lease_rules_others(elector_quorum(0, SERVERS), true));
    else if (x->knows)
        confirmed = replica_links_confirmed_by(&links, x->other, x->others);
    lease_state_renew(
        &x->lease, &disk, x->v.lease_ns, confirmed, !servers_vote, play_clock(SERVER(i)));
}

void
servers_tick(void)
{
    for (int i = 0; i < SERVERS; i++) {
        struct server *x = &servers[i];
        int64_t now = play_clock(SERVER(i));
        if (!server_runs(i))
            continue;
        if (promise_is_deposed(&x->v) || (x->disk.managed && lease_state_expire(&x->v, now)))
            server_set_role(i, ALONE);
        lease_state_note(&x->lease, now, x->pings++);
        if (x->role >= 0)
            replicate(i);
        if (servers_vote && !x->foreign)
            server_vote(i);
    }
    for (int i = 0; i < SERVERS; i++) {
        struct server *x = &servers[i];
        if (server_answers(i) && !writes.is_idle &&
            (!(x->redis || shard_nodes || writes.are_played) || play_now >= x->paused)) {
            x->offset += WRITES;
            writes_add(i);
        }
        if (server_runs(i) && x->v.primary_token != 0)
            renew_lease(i);
        writes_confirm(i);
    }
}
