/* lease.c - see lease.h. */
#include "sentinel/groups/lease.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/etcd/store.h"
#include "lib/topology/rule.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/successors.h"
#include "sentinel/groups/lease_time.h"
#include "sentinel/groups/server_state.h"
#include "sentinel/groups/owner.h"
#include "sentinel/groups/watch.h"
#include "sentinel/names.h"
#include "sentinel/need.h"
#include "sentinel/peer.h"

#define ELECTION_POLL_MS 50 /* while clients wait for the result of the servers' election */
#define POLL_MS 1000
#define TIMEOUT_MS 3000
#define LINKED_MS 3000 /* a running replica answers a PING within this time */
#define DIGITS 24

/* ---- leases ---------------------------------------------------------------------------------- */

/* Handles the reply to KVSTASH LEASE: the primary has a lease, and knows its successors. */
static void
extended(void *arg, const struct resp_value *v)
{
    struct member *m = arg;
    server_state_on_reply_logged(m, v);
    if (v->type != RESP_BULK || m->state.primary_token != m->group->record.epoch ||
        m->state.extended == m->state.primary_token)
        return;
    /* the primary now requires a new replica's acknowledgements, so the record may list it as a
     * successor */
    m->state.extended = m->state.primary_token;
    m->group->renewal.tried_ms = 0;
    m->group->sentinel->hurries = true;
    for (struct member *f = m->group->replicas; f; f = f->next)
        if (f->is_kvstash && !f->state.managed)
            watch_request_info(f); /* it waited for the primary to get the token (reconf.c) */
}

/* A renewal in progress. The group may be gone when etcd answers. */
struct renewal {
    struct sentinel *sentinel;
    char group[GROUP_NAME_MAX + 1];
    uint64_t epoch;
    int64_t clock_ns;
    int64_t ms; /* the lease's length, which goes to etcd first */
};

/* Does the primary have the record's token, or may it get that with its lease? */
static bool
may_have_token(const struct group *g)
{
    const struct member *m = group_current_primary(g);
    return m->state.primary_token == g->record.epoch ||
        (m->state.primary_token < g->record.epoch && successors_primary_may_stay(m));
}

static void
extend(struct group *g, const struct renewal *r)
{
    struct member *m = group_current_primary(g);
    char token[DIGITS], clock[DIGITS], length[DIGITS], others[4096] = "";
    size_t n = 0;
    if (!m->commands || g->record.epoch != r->epoch || !may_have_token(g))
        return;
    for (char **x = g->record.others; x && *x && n < sizeof others; x++)
        n += (size_t)snprintf(others + n, sizeof others - n, "%s%s", n ? " " : "", *x);
    snprintf(token, sizeof token, "%" PRIu64, r->epoch);
    snprintf(clock, sizeof clock, "%" PRId64, r->clock_ns);
    snprintf(length, sizeof length, "%" PRId64, r->ms);
    if (m->state.primary_token < r->epoch) /* under a new token it serves only with a lease */
        server_state_set_role(m, "ADOPT", NULL, server_state_on_reply_logged);
    if (RULE(LIST_FIRST))
        server_state_set_in_sync(m, &g->record);
    if (n < sizeof others)
        peer_ask(m->commands, extended, m, "KVSTASH", "LEASE", token, clock, length, others, NULL);
    else /* the list is too long: the primary cannot extend this lease itself */
        peer_ask(m->commands, extended, m, "KVSTASH", "LEASE", token, clock, length, NULL);
}

void
lease_take_renewal(struct group *g, const struct store_answer *a, const struct store_item *item)
{
    const json_t *value = item->value;
    if (!store_is_news(a, item, g->renewal.revision))
        return;
    g->renewal.revision = item->revision;
    g->renewal.seen_ms = clock_ms();
    g->renewal.lasts_ms = json_integer_value(json_object_get(value, "ms"));
    g->renewal.token = (uint64_t)json_integer_value(json_object_get(value, "token"));
    g->renewal.begins = json_is_true(json_object_get(value, "begins"));
    names_read(&g->renewal.linked, json_object_get(value, "linked"));
    g->renewal.durability = (struct durability){
        .persistence = (enum persistence)json_integer_value(json_object_get(value, "persistence")),
        .write_quorum = (unsigned)json_integer_value(json_object_get(value, "write_quorum"))};
}

bool
lease_has_begun(const struct group *g)
{
    return g->record.leases && g->renewal.revision && !g->renewal.begins;
}

/* A dead replica counts as down only after cluster-node-timeout. Only a cache may give up the
 * writes of that time. */
static bool
is_silent(const struct member *m)
{
    return clock_ms() - m->good_ms > LINKED_MS &&
        m->group->primary->state.durability.persistence > PERSISTENCE_NONE;
}

/* A primary that shuts down cleanly has had no power cut, and may outlive a replica whose death
 * nobody has noticed yet. So its last renewal lists no replica. */
static bool
is_linked(const struct member *m)
{
    const struct member *primary = m->group->primary;
    return m->link_up && !m->down && !is_silent(m) && group_current_primary(m->group) == primary &&
        !(primary->state.ends && RULE(LAST_LINKS));
}

/* The agent that renews leases may have failed with its replica, so any agent corrects this. The
 * pause limits the writes to etcd if two agents disagree. */
static bool
names_lost_replica(const struct group *g)
{
    const bool has_paused = clock_ms() - g->renewal.seen_ms > POLL_MS;
    for (const struct member *m = g->replicas; m && g->sentinel->node; m = m->next)
        if ((g->primary->state.ends || (has_paused && is_silent(m))) && member_was_linked(m))
            return true;
    return false;
}

/* Is etcd's list of connected replicas out of date? */
static bool
links_changed(const struct group *g)
{
    for (const struct member *m = g->replicas; m && g->sentinel->node; m = m->next)
        if (is_linked(m) != member_was_linked(m))
            return true;
    return false;
}

static json_t *
linked_names(const struct group *g)
{
    json_t *list = needed(json_array());
    char name[ENDPOINT_TEXT];
    for (const struct member *m = g->replicas; m && g->sentinel->node; m = m->next) {
        member_address(m, name);
        if (is_linked(m))
            json_array_append_new(list, needed(json_string(name)));
    }
    return list;
}

static void
renewal_key(const struct group *g, char key[GROUP_NAME_MAX + 16])
{
    snprintf(key, GROUP_NAME_MAX + 16, RENEWAL_KEY "%s", g->name);
}

static void
take_renewal(struct group *g, const struct store_answer *a)
{
    char key[GROUP_NAME_MAX + 16];
    renewal_key(g, key);
    g->renewal.asks = false;
    for (unsigned i = 0; i < a->count; i++) {
        if (strcmp(a->items[i].key, key) != 0)
            continue;
        lease_take_renewal(g, a, &a->items[i]);
        return;
    }
    if (a->result != STORE_UNKNOWN)
        g->renewal.revision = 0; /* the key does not exist */
}

static void
on_renewal_reply(void *arg, const struct store_answer *a)
{
    struct renewal *r = arg;
    struct group *g = group_find(r->sentinel, r->group);
    if (g)
        take_renewal(g, a);
    if (g && a->result == STORE_DONE)
        extend(g, r);
    else if (a->result == STORE_REFUSED)
        /* the record has changed, or another sentinel was faster */
        consensus_sync_now(r->sentinel);
    free(r);
}

/* The shared login lacks CLIENT PAUSE at a node only if it may not steer that node. Its renewals
 * would never arrive, and would get in the way of those by the primary's own sentinel. */
static bool
may_only_watch(const struct member *m)
{
    return m->group->sentinel->node && m->has_shared_login && m->lacks_pause;
}

void
lease_renew(struct group *g)
{
    const struct server_state *o = &group_current_primary(g)->state;
    struct sentinel *s = g->sentinel;
    int64_t left = lease_time_left(o);
    char key[GROUP_NAME_MAX + 16];
    /* The coordinator renews, and the other sentinels do if it is late. It renews at once if the
     * primary must learn of a replica, which cannot be promoted until then. */
    bool coordinates = consensus_is_coordinator(g), new = group_is_new(g);
    bool has_update = coordinates &&
        (o->extended != g->record.epoch || (g->renewal.revision && g->renewal.begins != new) ||
            links_changed(g));
    has_update |= names_lost_replica(g);
    /* a successor must wait for every recorded lease to expire, even one that the primary never
     * got */
    bool answers = group_current_primary(g)->commands &&
        (!o->asked_ms || o->primary_token == g->record.epoch);
    if (!answers || g->renewal.asks || o->clock_ns == g->renewal.clock_ns || g->record.changing ||
        !may_have_token(g) || may_only_watch(group_current_primary(g)) ||
        (!has_update && left > lease_time_given(g) * (coordinates ? 3 : 2) / 4) ||
        (group_current_primary(g) == g->primary && consensus_count_down(g) >= g->quorum) ||
        !etcd_store(s))
        return;
    struct renewal *r = need(sizeof *r);
    *r = (struct renewal){.sentinel = s,
        .epoch = g->record.epoch,
        .clock_ns = o->clock_ns,
        .ms = lease_time_given(g)};
    snprintf(r->group, sizeof r->group, "%s", g->name);
    struct store_txn *t = store_begin(etcd_store(s));
    snprintf(key, sizeof key, GROUP_KEY "%s", g->name);
    store_if(t, key, g->record.revision);
    renewal_key(g, key);
    store_if(t, key, g->renewal.revision); /* or it could miss another's lease */
    store_put(t, key,
        needed(json_pack("{s:s, s:I, s:I, s:b, s:o, s:i, s:i}", "by", s->id, "ms",
            lease_time_longest(g), "token", (json_int_t)r->epoch, "begins", new, "linked",
            linked_names(g), "persistence", (int)o->durability.persistence, "write_quorum",
            (int)o->durability.write_quorum)));
    store_read(t, key, 0);
    g->renewal.asks = true;
    g->renewal.clock_ns = o->clock_ns;
    store_send(t, TIMEOUT_MS, on_renewal_reply, r);
}

/* ---- turns ----------------------------------------------------------------------------------- */

static void
lease_group_turn(struct group *g)
{
    int64_t often = lease_time_given(g) / 8;
    const struct member *primary = group_current_primary(g);
    bool elects = group_votes(g) && (!primary->commands || !primary->state.is_primary);
    for (struct member *m = NULL; (m = member_next(g, m));) {
        bool renews = (m == primary || g->renewal.begins) && g->record.leases && often < POLL_MS;
        server_state_poll(m, elects ? ELECTION_POLL_MS : renews ? often : POLL_MS);
    }
    if (!group_current_primary(g)->is_kvstash || !consensus_is_fresh(g->sentinel) ||
        !owner_allows(g))
        return;
    successors_turn(g);
    if (g->record.leases && !group_current_primary(g)->votes)
        lease_renew(g);
}

void
lease_turn(struct sentinel *s)
{
    for (struct group *g = s->groups; g; g = g->next)
        lease_group_turn(g);
}
