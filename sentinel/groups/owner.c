/* owner.c - see owner.h. */
#include "sentinel/groups/owner.h"

#include <openssl/rand.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/hello.h"
#include "sentinel/groups/server_state.h"
#include "sentinel/groups/stored_group.h"
#include "sentinel/need.h"
#include "sentinel/peer.h"
#include "sentinel/etcd/store.h"
#include "lib/topology/rule.h"

#define KEY "identity"
#define REPEAT_MS 300 /* before repeating an unanswered request */
#define TIMEOUT_MS 3000

/* ---- etcd's identity ------------------------------------------------------------------------- */

struct question {
    struct sentinel *sentinel;
    unsigned generation; /* how often this sentinel had changed its etcd by then */
};

static void
identified(void *arg, const struct store_answer *a)
{
    struct question q = *(struct question *)arg;
    struct etcd_cluster *e = etcd_of(q.sentinel);
    free(arg);
    if (q.generation != e->generation)
        return; /* the reply is from a previous etcd */
    e->identifies = false;
    for (unsigned i = 0; i < a->count; i++) {
        const char *text = json_string_value(json_object_get(a->items[i].value, "text"));
        if (strcmp(a->items[i].key, KEY) == 0 && text)
            snprintf(e->identity, sizeof e->identity, "%s", text);
    }
    if (e->identity[0] && !e->is_external)
        etcd_cluster_save(e); /* etcd may be dead when this sentinel restarts */
}

/* A random number, and this sentinel's address for human readers. */
static void
make_identity(const struct sentinel *s, char text[IDENTITY_MAX + 1])
{
    char ip[ENDPOINT_HOST];
    uint64_t random = 0;
    int port;
    RAND_bytes((unsigned char *)&random, sizeof random);
    int n = snprintf(text, IDENTITY_MAX + 1, "%016" PRIx64, random);
    if (hello_own_address(s, ip, &port))
        snprintf(text + n, (size_t)(IDENTITY_MAX + 1 - n), "@%.150s:%d", ip, port);
}

/* Reads the identity, and creates it if etcd has none. */
static void
identify(struct sentinel *s)
{
    struct etcd_cluster *e = etcd_of(s);
    char text[IDENTITY_MAX + 1];
    if (e->identity[0] || e->identifies || !etcd_store(s) || !consensus_is_fresh(s) ||
        clock_ms() - e->identified_ms < REPEAT_MS)
        return;
    if (e->lost[0])
        snprintf(text, sizeof text, "%s", e->lost);
    else
        make_identity(s, text);
    struct question *q = need(sizeof *q);
    *q = (struct question){.sentinel = s, .generation = e->generation};
    struct store_txn *t = store_begin(etcd_store(s));
    store_if(t, KEY, 0);
    store_put(t, KEY, needed(json_pack("{s:s}", "text", text)));
    store_read(t, KEY, 0);
    e->identifies = true;
    e->identified_ms = clock_ms();
    store_send(t, TIMEOUT_MS, identified, q);
}

void
owner_restart(struct sentinel *s, bool same)
{
    struct etcd_cluster *e = etcd_of(s);
    if (!same)
        e->lost[0] = '\0';
    else if (e->identity[0])
        memcpy(e->lost, e->identity, sizeof e->lost);
    e->identity[0] = '\0';
    e->identifies = e->owns = false;
    e->generation++;
}

void
owner_leave(struct sentinel *s, bool ends)
{
    struct etcd_cluster *e = etcd_of(s);
    const char *identity = e->identity[0] ? e->identity : e->lost;
    if (ends && identity[0])
        memcpy(e->left, identity, sizeof e->left);
    owner_restart(s, false);
}

/* ---- a server's owner ------------------------------------------------------------------------ */

/* It is up and supports KVSTASH, and no other server has taken its address. */
static bool
counts(const struct member *m)
{
    const struct node_hooks *hooks = m->group->sentinel->hooks;
    return m->is_kvstash && !m->down && !(hooks && hooks->is_strange(m));
}

bool
owner_has(const struct member *m)
{
    const struct etcd_cluster *e = etcd_of(m->group->sentinel);
    return e->identity[0] && strcmp(m->state.etcd, e->identity) == 0;
}

/* Does it belong to no etcd that still exists? */
static bool
is_free(const struct member *m)
{
    const struct etcd_cluster *e = etcd_of(m->group->sentinel);
    return !m->state.etcd[0] || strcmp(m->state.etcd, e->left) == 0 || stored_group_etcd_is_lost(m);
}

/* Does it replicate this primary's data? A server that was down while its group moved to another
 * etcd does so with the old identity. */
static bool
replicates(const struct member *m, const struct member *primary)
{
    return m != primary && m->link_up && m->state.data &&
        m->state.data == primary->state.primary_token;
}

bool
owner_allows(const struct group *g)
{
    const struct member *primary = group_current_primary(g);
    unsigned own = 0, others = 0;
    if (!RULE(OWNER))
        return true;
    if (counts(primary))
        return owner_has(primary);
    for (const struct member *m = NULL; (m = member_next(g, m));) {
        own += counts(m) && owner_has(m);
        others += counts(m) && !owner_has(m);
    }
    /* with leases, the primary belonged to this etcd, and only its servers can be promoted */
    return others == 0 || (own > 0 && g->record.leases);
}

const struct member *
owner_rival(const struct group *g)
{
    const struct member *primary = group_current_primary(g);
    if (owner_allows(g) || !etcd_of(g->sentinel)->identity[0])
        return NULL;
    if (counts(primary))
        return is_free(primary) ? NULL : primary;
    for (const struct member *m = NULL; (m = member_next(g, m));)
        if (counts(m) && !owner_has(m) && !is_free(m))
            return m;
    return NULL;
}

/* ---- claims ---------------------------------------------------------------------------------- */

static void
set_owner(struct member *m, const char *etcd)
{
    const struct etcd_cluster *e = etcd_of(m->group->sentinel);
    char at[STORED_GROUP_TEXT] = "";
    /* a server that stores where etcd runs can report that to sentinels that have lost their
     * disks */
    if (etcd[0] && !e->is_external)
        stored_group_etcd_at(m->group->sentinel, at);
    if (etcd[0] && !e->is_external && !at[0] && !m->group->sentinel->node &&
        clock_ms() - e->identified_ms < TIMEOUT_MS)
        return;
    if (m->state.etcd[0] && etcd[0])
        log_notice("moving %s from the etcd cluster '%s' to '%s'", m->name, m->state.etcd, etcd);
    m->state.claimed_ms = clock_ms();
    peer_ask(
        m->commands, server_state_on_reply, m, "KVSTASH", "ENGINE", m->state.etcd, etcd, at, NULL);
}

/* A restarted primary answers, but is considered down because it waits for its role. It needs an
 * owner before it can get that role. */
static bool
waits_for_role(const struct member *m)
{
    return member_is_connected(m) && m->state.at_ms && !m->state.is_primary &&
        clock_ms() - m->state.at_ms < TIMEOUT_MS;
}

/* Should the sentinel claim a before b? The primary comes first: the etcd that gets it gets all.
 * But if the old etcd may be alive (stored_group_is_silent), the primary comes last. Then the old
 * etcd can no longer promote a replica when this one starts to grant leases. */
static bool
comes_first(const struct member *a, const struct member *b, const struct member *primary, bool last)
{
    if (!b)
        return true;
    if (a == primary || b == primary)
        return (a == primary) != last;
    return strcmp(a->name, b->name) < 0;
}

/* Returns the next server to claim. NULL: none, or not yet, or another etcd owns the group. */
static struct member *
next_to_claim(const struct group *g)
{
    struct member *primary = group_current_primary(g), *next = NULL;
    const struct node_hooks *hooks = g->sentinel->hooks;
    bool owns_primary = counts(primary) && owner_has(primary), silent = stored_group_is_silent(g);
    for (struct member *m = NULL; (m = member_next(g, m));) {
        if ((m->down && !waits_for_role(m)) || m->refuses_kvstash ||
            (m->info_ms && !m->is_kvstash) || owner_has(m) || (hooks && hooks->is_strange(m)))
            continue;
        bool known = m->is_kvstash && m->state.at_ms;
        bool free = is_free(m) || silent || (owns_primary && replicates(m, primary));
        if (!owns_primary && (!known || !free))
            return NULL;
        if (known && free && comes_first(m, next, primary, silent && !is_free(primary)))
            next = m;
    }
    return next;
}

static void
log_ownership(struct group *g, const struct member *m)
{
    if (m && !g->has_other_owner)
        log_warning(
            "%s belongs to another etcd cluster, '%s', so this sentinel does not manage %s. %s",
            m->name, m->state.etcd, g->name,
            etcd_of(g->sentinel)->is_external
                ? "Point the directive `engine` to that etcd cluster"
                : "It will switch to that etcd cluster when another sentinel reports its address");
    else if (!m && g->has_other_owner && owner_allows(g))
        log_notice("%s belongs to this sentinel's etcd cluster now", g->name);
    g->has_other_owner = m || (g->has_other_owner && !owner_allows(g));
}

void
owner_turn(struct sentinel *s)
{
    struct etcd_cluster *e = etcd_of(s);
    identify(s);
    e->is_refused = false;
    if (!e->identity[0] || !consensus_is_fresh(s))
        return;
    for (struct group *g = s->groups; g; g = g->next) {
        struct member *m = next_to_claim(g);
        if (!owner_allows(g))
            g->owned_ms = 0;
        else if (!g->owned_ms)
            g->owned_ms = clock_ms();
        if (m && m->commands && clock_ms() - m->state.claimed_ms > REPEAT_MS)
            set_owner(m, e->identity);
        log_ownership(g, owner_rival(g));
        e->is_refused |= g->has_other_owner;
        for (m = NULL; (m = member_next(g, m));)
            e->owns |= counts(m) && owner_has(m);
    }
}

void
owner_free(struct member *m)
{
    if (owner_has(m))
        set_owner(m, "");
}
