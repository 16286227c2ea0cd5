/* owner.c - see owner.h. */
#include "sentinel/groups/owner.h"

#include <openssl/rand.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/groups/agree.h"
#include "sentinel/engine/engine.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/hello.h"
#include "sentinel/groups/orders.h"
#include "sentinel/groups/memory.h"
#include "sentinel/need.h"
#include "sentinel/peer.h"
#include "sentinel/engine/store.h"
#include "lib/topology/rule.h"

#define KEY "identity"
#define REPEAT_MS 300 /* a question without an answer */
#define TIMEOUT_MS 3000

/* ---- the engine's identity ------------------------------------------------------------------- */

struct question {
    struct sentinel *sentinel;
    unsigned engines; /* how many this sentinel had had */
};

static void
identified(void *arg, const struct store_answer *a)
{
    struct question q = *(struct question *)arg;
    struct engine *e = engine_of(q.sentinel);
    free(arg);
    if (q.engines != e->engines)
        return; /* it was another one's */
    e->identifies = false;
    for (unsigned i = 0; i < a->count; i++) {
        const char *text = json_string_value(json_object_get(a->items[i].value, "text"));
        if (strcmp(a->items[i].key, KEY) == 0 && text)
            snprintf(e->identity, sizeof e->identity, "%s", text);
    }
    if (e->identity[0] && !e->given)
        engine_remember(e); /* it may be dead when this sentinel begins anew */
}

/* Random, and with the address of who made it, for people. */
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

/* Reads it; the first sentinel writes it. */
static void
identify(struct sentinel *s)
{
    struct engine *e = engine_of(s);
    char text[IDENTITY_MAX + 1];
    if (e->identity[0] || e->identifies || !engine_store(s) || !agree_is_fresh(s) ||
        clock_ms() - e->identified_ms < REPEAT_MS)
        return;
    if (e->lost[0])
        snprintf(text, sizeof text, "%s", e->lost);
    else
        make_identity(s, text);
    struct question *q = need(sizeof *q);
    *q = (struct question){.sentinel = s, .engines = e->engines};
    struct store_txn *t = store_begin(engine_store(s));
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
    struct engine *e = engine_of(s);
    if (!same)
        e->lost[0] = '\0';
    else if (e->identity[0])
        memcpy(e->lost, e->identity, sizeof e->lost);
    e->identity[0] = '\0';
    e->identifies = e->owns = false;
    e->engines++;
}

void
owner_leave(struct sentinel *s, bool ends)
{
    struct engine *e = engine_of(s);
    const char *identity = e->identity[0] ? e->identity : e->lost;
    if (ends && identity[0])
        memcpy(e->left, identity, sizeof e->left);
    owner_restart(s, false);
}

/* ---- whose a server is ----------------------------------------------------------------------- */

/* It may be asked, and no other server has taken its address. */
static bool
counts(const struct member *m)
{
    const struct node_hooks *hooks = m->group->sentinel->hooks;
    return m->speaks && !m->down && !(hooks && hooks->is_strange(m));
}

bool
owner_has(const struct member *m)
{
    const struct engine *e = engine_of(m->group->sentinel);
    return e->identity[0] && strcmp(m->orders.engine, e->identity) == 0;
}

/* Does it belong to nobody who lives? */
static bool
is_free(const struct member *m)
{
    const struct engine *e = engine_of(m->group->sentinel);
    return !m->orders.engine[0] || strcmp(m->orders.engine, e->left) == 0 ||
        memory_engine_is_lost(m);
}

/* Are its data those of a leader that this engine has? A server that was away while its group came to
 * another engine follows there with the old text. */
static bool
copies(const struct member *m, const struct member *leader)
{
    return m != leader && m->link_up && m->orders.data && m->orders.data == leader->orders.leads;
}

bool
owner_allows(const struct group *g)
{
    const struct member *leader = group_leading(g);
    unsigned own = 0, others = 0;
    if (!RULE(OWNER))
        return true;
    if (counts(leader))
        return owner_has(leader);
    for (const struct member *m = NULL; (m = member_next(g, m));) {
        own += counts(m) && owner_has(m);
        others += counts(m) && !owner_has(m);
    }
    /* with leases the leader was this engine's, and only those lead next that are */
    return others == 0 || (own > 0 && g->record.leases);
}

const struct member *
owner_rival(const struct group *g)
{
    const struct member *leader = group_leading(g);
    if (owner_allows(g) || !engine_of(g->sentinel)->identity[0])
        return NULL;
    if (counts(leader))
        return is_free(leader) ? NULL : leader;
    for (const struct member *m = NULL; (m = member_next(g, m));)
        if (counts(m) && !owner_has(m) && !is_free(m))
            return m;
    return NULL;
}

/* ---- claims ---------------------------------------------------------------------------------- */

static void
change(struct member *m, const char *engine)
{
    const struct engine *e = engine_of(m->group->sentinel);
    char at[MEMORY_TEXT] = "";
    /* a server that is told where the engine's members are can tell it when they have lost their disks */
    if (engine[0] && !e->given && m->orders.names)
        memory_engine_at(m->group->sentinel, at);
    if (engine[0] && !e->given && m->orders.names && !at[0] && !m->group->sentinel->node &&
        clock_ms() - e->identified_ms < TIMEOUT_MS)
        return;
    if (m->orders.engine[0] && engine[0])
        log_notice(
            "moving %s from the etcd cluster '%s' to '%s'", m->name, m->orders.engine, engine);
    m->orders.claimed_ms = clock_ms();
    peer_ask(m->commands, orders_heard, m, "KVSTASH", "ENGINE", m->orders.engine, engine,
        m->orders.names ? at : NULL, NULL);
}

/* A leader that was started anew answers, though it is held for down, because it waits to be told to lead;
 * and it could not lead without an engine. */
static bool
waits_for_order(const struct member *m)
{
    return member_is_connected(m) && m->orders.at_ms && !m->orders.is_leader &&
        clock_ms() - m->orders.at_ms < TIMEOUT_MS;
}

/* Is a to be told before b? The leader is told first: of two engines the one that gets it gets all. But if
 * the old engine may live (memory_is_silent), the leader is told last: no follower can lead under that one
 * any more when this engine begins to give leases. */
static bool
comes_first(const struct member *a, const struct member *b, const struct member *leader, bool last)
{
    if (!b)
        return true;
    if (a == leader || b == leader)
        return (a == leader) != last;
    return strcmp(a->name, b->name) < 0;
}

/* Who is to be told next; NULL: nobody, or not yet, or another engine has the group. */
static struct member *
next_to_claim(const struct group *g)
{
    struct member *leader = group_leading(g), *next = NULL;
    const struct node_hooks *hooks = g->sentinel->hooks;
    bool led = counts(leader) && owner_has(leader), silent = memory_is_silent(g);
    for (struct member *m = NULL; (m = member_next(g, m));) {
        if ((m->down && !waits_for_order(m)) || m->is_mute || (m->info_ms && !m->speaks) ||
            owner_has(m) || (hooks && hooks->is_strange(m)))
            continue;
        bool known = m->speaks && m->orders.at_ms;
        bool free = is_free(m) || silent || (led && copies(m, leader));
        if (!led && (!known || !free))
            return NULL;
        if (known && free && comes_first(m, next, leader, silent && !is_free(leader)))
            next = m;
    }
    return next;
}

static void
complain(struct group *g, const struct member *m)
{
    if (m && !g->is_rivals)
        log_warning(
            "%s belongs to another etcd cluster, '%s', so this sentinel does not manage %s. %s",
            m->name, m->orders.engine, g->name,
            engine_of(g->sentinel)->given
                ? "Point the directive `engine` to that etcd cluster"
                : "It will switch to that etcd cluster when another sentinel reports its address");
    else if (!m && g->is_rivals && owner_allows(g))
        log_notice("%s belongs to this sentinel's etcd cluster now", g->name);
    g->is_rivals = m || (g->is_rivals && !owner_allows(g));
}

void
owner_turn(struct sentinel *s)
{
    struct engine *e = engine_of(s);
    identify(s);
    e->is_refused = false;
    if (!e->identity[0] || !agree_is_fresh(s))
        return;
    for (struct group *g = s->groups; g; g = g->next) {
        struct member *m = next_to_claim(g);
        if (!owner_allows(g))
            g->owned_ms = 0;
        else if (!g->owned_ms)
            g->owned_ms = clock_ms();
        if (m && m->commands && clock_ms() - m->orders.claimed_ms > REPEAT_MS)
            change(m, e->identity);
        complain(g, owner_rival(g));
        e->is_refused |= g->is_rivals;
        for (m = NULL; (m = member_next(g, m));)
            e->owns |= counts(m) && owner_has(m);
    }
}

void
owner_free(struct member *m)
{
    if (owner_has(m))
        change(m, "");
}
