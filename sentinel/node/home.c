/* home.c - see home.h. */
#include "sentinel/node/home.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/groups/groups.h"
#include "sentinel/lines.h"
#include "sentinel/need.h"
#include "sentinel/node/slots/closing.h"
#include "sentinel/node/slots/imports.h"
#include "sentinel/node/node_change.h"
#include "sentinel/node/node_leaders.h"
#include "sentinel/node/nodes_conf.h"
#include "sentinel/node/slots/release.h"
#include "sentinel/node/tasks/tasks.h"
#include "sentinel/tls.h"
#include "sentinel/groups/watch.h"
#include "lib/topology/slot_rules.h"

#define CONNECT_MS 300
#define LOOK_MS 500 /* who is down changes without a new roster */
#define STATE_MS 1000
#define REFUSED_MS 1000 /* from a map that was refused to the next */
#define DIGITS 24

struct home {
    struct peer *peer;
    int64_t tried_ms, looked_ms, refused_ms, stated_ms;
    uint64_t generation;          /* of the next map */
    uint64_t version, told, sent; /* the newest; the one that the server has; the one under way */
    char group[SENTINEL_ID + 1];  /* the own one, by the newest map */
    struct buf text, next;        /* the map that it has, empty: none; the one under way */
    uint64_t signs;               /* node_signs, as the newest map tells them */
    bool busy;                    /* a map is under way */
    bool struck, strikes; /* since this connection began: see awaits_strike; it is under way */
    bool looks;     /* instead of a strike: the newest roster is to be read, and that is enough */
    uint64_t leads; /* its group, under this token, by what was known then; 0: it does not; */
    bool again;     /* since then another strike is due, behind the one under way */
    bool is_blamed; /* the log was told that it refuses maps */
    bool followed;  /* until this process gave it free */
    bool empties;   /* as soon as it is free */
    bool waits;     /* it is given free only when its lease is over */
};

struct peer *
home_peer(const struct sentinel *s)
{
    return s->node->home->peer;
}

uint64_t
home_newest(const struct sentinel *s)
{
    return s->node->home->version;
}

bool
home_knows(const struct sentinel *s, uint64_t version)
{
    return s->node->home->told >= version;
}

/* A server that has taken no map over this connection yet may refuse this one. */
bool
home_is_told(const struct sentinel *s, uint64_t version)
{
    const struct home *h = s->node->home;
    return home_knows(s, version) ||
        (h->peer && h->busy && h->sent >= version && buf_pending(&h->text) && !h->refused_ms);
}

bool
home_order(struct sentinel *s, peer_answer *answer, void *arg, const char *what,
    const struct slot_set *slots, const char *word)
{
    struct peer *home = home_peer(s);
    struct buf text;
    if (!home)
        return false;
    buf_init(&text);
    slot_set_write(slots, &text);
    buf_append(&text, "", 1);
    peer_ask(home, answer, arg, "KVSTASH", what, buf_head(&text), word, NULL);
    buf_destroy(&text);
    return true;
}

/* Another node's data. */
static void
empty(struct home *h)
{
    log_notice("the local server is no longer a replica: deleting the replicated data");
    peer_ask(h->peer, NULL, NULL, "FLUSHALL", NULL);
    h->followed = h->empties = false;
}

void
home_empty(struct sentinel *s)
{
    struct home *h = s->node->home;
    h->empties = true;
    if (h->followed && h->peer)
        empty(h);
}

/* ---- the connection -------------------------------------------------------------------------- */

static void
logged_in(void *arg, const struct resp_value *v)
{
    (void)arg;
    if (v->type == RESP_ERROR)
        log_warning("cannot authenticate to another process of the cluster: %s; set masterauth and "
                    "masteruser to credentials that all nodes accept",
            v->text);
}

static void
log_in(const struct node *n, struct peer *p, peer_answer *answer)
{
    if (n->password && n->user)
        peer_ask(p, answer, NULL, "AUTH", n->user, n->password, NULL);
    else if (n->password)
        peer_ask(p, answer, NULL, "AUTH", n->password, NULL);
}

/* The log has the first refusal. */
static void
log_in_quietly(void *arg, struct peer *p)
{
    log_in(arg, p, NULL);
}

struct peer *
home_connect(
    struct sentinel *s, const struct endpoint *to, bool tls, const struct peer_callbacks *callbacks)
{
    const char *source = s->settings.source ? s->settings.source : "";
    struct peer *p = peer_open(s->loop, to, source, tls ? tls_any(s) : NULL, callbacks);
    log_in(s->node, p, logged_in);
    peer_keep_login(p, log_in_quietly, s->node);
    return p;
}

static void
lose(void *arg, const char *why)
{
    struct sentinel *s = arg;
    struct home *h = s->node->home;
    log_verbose("the local server has closed the connection: %s", why);
    peer_close(h->peer);
    h->peer = NULL;
    h->busy = h->struck = h->looks = false;
    buf_clear(&h->text, SIZE_MAX); /* it may have been started anew, without a map */
    release_lost(s);
    closing_lost(s);
}

static void
reconnect(struct sentinel *s)
{
    struct home *h = s->node->home;
    int64_t now = clock_ms();
    if (h->peer || (h->tried_ms && now - h->tried_ms < CONNECT_MS))
        return;
    h->tried_ms = now;
    h->peer = home_connect(s, &s->node->server, s->settings.tls_server,
        &(struct peer_callbacks){.lost = lose, .arg = s});
    peer_ask(h->peer, NULL, NULL, "CLIENT", "SETNAME", "cluster-agent", NULL);
}

/* ---- the map --------------------------------------------------------------------------------- */

static void push(struct sentinel *s);

static void
struck(struct sentinel *s, void *arg, const char *wrong)
{
    struct home *h = s->node->home;
    (void)arg;
    h->strikes = false;
    h->struck = !wrong && !h->again; /* else again in a later turn */
    h->again = false;
    if (!wrong)
        push(s);
}

/* Under which token does this node lead its group? 0: it does not. */
static uint64_t
led_under(const struct sentinel *s)
{
    return node_leads(s) ? 1 + node_epoch_of(s, roster_find(&s->node->roster, s->id)->group) : 0;
}

/* The server, or the agent before this one, may have let slots go and not know of it any more. Who was
 * to get them must not enter itself once the server has a map again. The same holds for a replica that
 * begins to lead: the last master may have let slots go, or marked them, and this node's roster may be
 * older. The transaction reads the newest one. So does a master with another token: somebody else may have
 * led in between while this process hung. True: that is not sure yet. */
static bool
awaits_strike(struct sentinel *s)
{
    struct home *h = s->node->home;
    uint64_t leads = led_under(s);
    bool again = leads != 0 && h->leads != 0 && leads != h->leads;
    if (again || slot_must_strike(leads != 0, h->leads != 0)) {
        h->looks = again && (h->struck || h->looks);
        h->struck = false;
        h->again = h->strikes;
    }
    h->leads = leads;
    if (s->node->state != NODE_MEMBER || h->struck)
        return false;
    if (!h->strikes) {
        h->strikes = true;
        (h->looks ? node_look : node_strike)(s, struck, NULL);
    }
    return !h->struck;
}

void
home_strikes(struct sentinel *s)
{
    struct home *h = s->node->home;
    h->struck = h->peer != NULL;
    h->leads = led_under(s);
}

static void
pushed(void *arg, const struct resp_value *v)
{
    struct sentinel *s = arg;
    struct home *h = s->node->home;
    uint64_t newer;
    h->busy = false;
    if (v->type == RESP_ERROR && sscanf(v->text, "STALE %" SCNu64, &newer) == 1) {
        h->generation = newer + 1; /* of an agent before this one */
        push(s);
        return;
    }
    if (v->type == RESP_ERROR) {
        h->refused_ms = clock_ms();
        if (!h->is_blamed && strncmp(v->text, "LOADING", 7) != 0)
            log_warning("the local server rejected the cluster map: %s", v->text);
        h->is_blamed = true;
        return;
    }
    h->is_blamed = false;
    h->refused_ms = 0;
    struct buf had = h->text;
    h->text = h->next;
    h->next = had;
    h->told = h->sent;
    nodes_conf_keep(s);
    if (h->told < h->version)
        push(s);
    tasks_turn(s);
}

static void
write_map(const struct sentinel *s, struct buf *to)
{
    struct roster shown = {0};
    buf_clear(to, SIZE_MAX);
    roster_copy(&shown, &s->node->roster);
    imports_show(s, &shown);
    closing_apply(s, &shown);
    nodes_conf_write(s, &shown, to);
    roster_clear(&shown);
    buf_append(to, "", 1);
}

static void
push(struct sentinel *s)
{
    struct home *h = s->node->home;
    char generation[DIGITS];
    /* before it has joined it keeps the map that it has: what this node knew may be old */
    if (!h->peer || h->busy || s->node->state == NODE_JOINS ||
        (h->refused_ms && clock_ms() - h->refused_ms < REFUSED_MS) || awaits_strike(s))
        return;
    do { /* a node may count as dead from one moment to the next */
        h->signs = node_signs(s);
        write_map(s, &h->next);
    } while (h->signs != node_signs(s));
    h->sent = h->version;
    if (buf_pending(&h->text) && strcmp(h->text.data, h->next.data) == 0) {
        h->told = h->sent;
        return;
    }
    h->busy = true;
    snprintf(generation, sizeof generation, "%" PRIu64, h->generation++);
    peer_ask(h->peer, pushed, s, "KVSTASH", "MAP", generation, h->next.data, NULL);
}

uint64_t
home_touch(struct sentinel *s)
{
    struct home *h = s->node->home;
    const struct roster_node *own = roster_find(&s->node->roster, s->id);
    uint64_t version = ++h->version;
    release_forget(s);
    if (!own || strcmp(own->group, h->group) != 0)
        h->stated_ms = 0; /* at once: it has come to another group */
    snprintf(h->group, sizeof h->group, "%s", own ? own->group : "");
    push(s);
    return version;
}

/* ---- whose it is ----------------------------------------------------------------------------- */

/* Now it takes orders from its new group, which need not wait for its next regular look. A server of an
 * earlier version does not know LEAVE. */
static void
freed(void *arg, const struct resp_value *v)
{
    const struct sentinel *s = arg;
    s->node->home->waits |= v->type == RESP_ERROR && strstr(v->text, "syntax");
    for (struct group *g = s->groups; g; g = g->next)
        for (struct member *m = NULL; (m = member_next(g, m));)
            watch_ask(m);
}

/* A server that was another group's, or another cluster's, is given free. It need not wait for the end of its
 * lease once it goes by a map in which this node is not in that group. One without a cluster leads. */
static void
take_state(void *arg, const struct resp_value *v)
{
    struct sentinel *s = arg;
    struct home *h = s->node->home;
    const struct roster_node *own = roster_find(&s->node->roster, s->id);
    char group[GROUP_NAME_MAX], engine[IDENTITY_MAX + 1], digits[DIGITS];
    if (v->type != RESP_BULK || s->node->state == NODE_JOINS || !own)
        return;
    lines_copy(v->text, "group", group, sizeof group);
    lines_copy(v->text, "engine", engine, sizeof engine);
    bool alone = s->node->state == NODE_ALONE, leads = strstr(v->text, "role:leader");
    bool managed = lines_number(v->text, "managed") != 0, strays = managed && group[0];
    uint64_t token = lines_number(v->text, "token");
    if (alone ? leads && !managed && !engine[0] : !strays || strcmp(group, own->group) == 0) {
        h->empties = false;
        return;
    }
    snprintf(digits, sizeof digits, "%" PRIu64, token + (alone && !leads) + (token == 0));
    if (alone && !leads) {
        peer_ask(h->peer, NULL, NULL, "KVSTASH", "ROLE", digits, "HOLD", NULL);
        peer_ask(h->peer, NULL, NULL, "KVSTASH", "ROLE", digits, "LEAD", NULL);
    }
    const char *how = alone || h->waits || h->told < h->version ? "FREE" : "LEAVE";
    peer_ask(h->peer, freed, s, "KVSTASH", "ROLE", digits, how, NULL);
    h->followed |= alone && strstr(v->text, "role:follower");
    if (h->followed && h->empties)
        empty(h);
}

/* The text of a large map is long, so it is only made when it says something else. */
static void
look_for_signs(struct sentinel *s)
{
    struct home *h = s->node->home;
    if (clock_ms() - h->looked_ms <= LOOK_MS)
        return;
    h->looked_ms = clock_ms();
    if (node_signs(s) != h->signs)
        home_touch(s);
}

void
home_turn(struct sentinel *s)
{
    struct home *h = s->node->home;
    int64_t now = clock_ms();
    reconnect(s);
    look_for_signs(s);
    if (h->told < h->version || !buf_pending(&h->text))
        push(s);
    if (h->peer && now - h->stated_ms > STATE_MS) {
        h->stated_ms = now;
        peer_ask(h->peer, take_state, s, "KVSTASH", "STATE", NULL);
    }
}

void
home_open(struct sentinel *s)
{
    struct home *h = s->node->home = need(sizeof *h);
    h->generation = h->version = 1;
    buf_init(&h->text);
    buf_init(&h->next);
}

void
home_close(struct sentinel *s)
{
    struct home *h = s->node->home;
    peer_close(h->peer);
    buf_destroy(&h->text);
    buf_destroy(&h->next);
    free(h);
}
