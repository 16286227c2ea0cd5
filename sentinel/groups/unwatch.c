/* unwatch.c - see unwatch.h. */
#include "sentinel/groups/unwatch.h"

#include <stdio.h>

#include "lib/base/clock.h"
#include "sentinel/groups/candidates.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/lease_time.h"
#include "sentinel/groups/server_state.h"
#include "sentinel/groups/owner.h"
#include "sentinel/etcd/store.h"

#define WAIT_MS 4000 /* sentinels write and read heartbeats once a second */
#define TIMEOUT_MS 3000
#define RELEASE_MS 1000 /* enough for a server to store its release */

/* A primary that awaits its role is `down` too, but it answers, and an election can end. */
static bool
are_all_silent(const struct group *g)
{
    for (const struct member *m = NULL; (m = member_next(g, m));)
        if (!m->down || candidates_answers(m))
            return false;
    return true;
}

bool
unwatch_should_wait(const struct group *g)
{
    if (are_all_silent(g))
        return false;
    const struct member *m = g->primary;
    const bool awaits_lease = !m->down && m->state.primary_token != 0 && m->state.lease_ms == 0;
    return g->record.leases && (g->failover.state != FAILOVER_IDLE || awaits_lease);
}

bool
unwatch_must_wait(const struct group *g)
{
    const enum failover_step step = g->failover.state;
    if (step == FAILOVER_PROMISING)
        return !g->primary->down;
    return g->record.leases && (step == FAILOVER_PROMOTING || step == FAILOVER_RECORDING);
}

void
unwatch_begin(struct group *g)
{
    struct sentinel *s = g->sentinel;
    struct group **place = &s->groups;
    while (*place != g)
        place = &(*place)->next;
    *place = g->next;
    g->next = s->unwatched;
    s->unwatched = g;
    g->unwatched_ms = clock_ms();
}

/* Returns the servers to manual control. */
static void
free_servers(struct group *g)
{
    for (struct member *m = NULL; (m = member_next(g, m));) {
        if (!m->is_kvstash || !m->commands)
            continue;
        owner_free(m);
        if (g->record.leases)
            server_state_set_role(m, "FREE", NULL, NULL);
    }
}

static void
forget_record(const struct group *g)
{
    char key[sizeof GROUP_KEY + GROUP_NAME_MAX];
    struct store *store = etcd_store(g->sentinel);
    if (!store || !g->record.revision)
        return;
    struct store_txn *t = store_begin(store);
    snprintf(key, sizeof key, GROUP_KEY "%s", g->name);
    store_if(t, key, g->record.revision);
    store_drop(t, key);
    snprintf(
        /* or the primary of a later group with this name would seem to lack this lease */
        key, sizeof key, RENEWAL_KEY "%s", g->name);
    store_drop(t, key);
    store_send(
        t, TIMEOUT_MS, NULL, NULL); /* if it is refused, another sentinel watches the group again */
}

static void
unwatch_finish(struct group *g)
{
    struct sentinel *s = g->sentinel;
    bool last = consensus_is_alone(g) && !group_find(s, g->name);
    if (last) {
        free_servers(g);
        forget_record(g);
    }
    g->next = s->groups; /* where group_remove looks for it */
    s->groups = g;
    group_remove(g);
}

/* The primary can extend its own lease only while all its successors replicate it. */
static bool
is_lease_ending(const struct group *g)
{
    const struct member *primary = group_current_primary(g);
    if (primary->down || !primary->commands || primary->state.primary_token == 0)
        return false; /* a release saves no primary, and SENTINEL MONITOR may need the record */
    bool lacks_replica = false;
    for (const struct member *m = NULL; (m = member_next(g, m));)
        lacks_replica |= m != primary && (m->down || !m->commands || !m->link_up);
    return g->record.leases && lacks_replica && lease_time_left(&primary->state) < RELEASE_MS;
}

void
unwatch_turn(struct sentinel *s)
{
    for (struct group **place = &s->unwatched, *g; (g = *place);) {
        const bool is_urgent = is_lease_ending(g) && consensus_is_alone(g);
        if (clock_ms() - g->unwatched_ms < WAIT_MS && !is_urgent) {
            place = &g->next;
            continue;
        }
        *place = g->next;
        unwatch_finish(g);
    }
}
