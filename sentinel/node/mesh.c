/* mesh.c - see mesh.h. */
#include "sentinel/node/mesh.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/groups/agree.h"
#include "sentinel/node/home.h"
#include "sentinel/node/node_change.h"
#include "sentinel/node/node_leaders.h"
#include "sentinel/need.h"

#define KEPT_MS 60000     /* without a message */
#define LOOK_MS 50        /* from one look at the engine to the next, however much is told */
#define UNREAD_MAX 10000u /* messages that a node has not answered */
#define ROSTER_MAX 16384u /* bytes of a roster that is sent to all: that of some 60 nodes */

struct link {
    struct link *next;
    char id[SENTINEL_ID + 1];
    struct peer *peer; /* NULL: it was lost; when the node answered last still counts */
    int64_t used_ms;
    int64_t answered_ms; /* the last PING; 0: none */
};

/* ---- telling --------------------------------------------------------------------------------- */

static void
lose(void *arg, const char *why)
{
    struct link *l = arg;
    (void)why;
    peer_close(l->peer);
    l->peer = NULL;
}

static struct link *
link_to(struct sentinel *s, const struct roster_node *to)
{
    struct link *l = s->node->links;
    struct endpoint at;
    while (l && strcmp(l->id, to->id) != 0)
        l = l->next;
    if (!l) {
        l = need(sizeof *l);
        memcpy(l->id, to->id, sizeof l->id);
        l->next = s->node->links;
        s->node->links = l;
    }
    l->used_ms = clock_ms();
    endpoint_set(&at, to->ip, to->bus, false);
    if (!l->peer)
        l->peer = home_connect(
            s, &at, s->settings.tls_port != 0, &(struct peer_callbacks){.lost = lose, .arg = l});
    return l;
}

struct peer *
mesh_peer(struct sentinel *s, const struct roster_node *to)
{
    return link_to(s, to)->peer;
}

void
mesh_send(struct sentinel *s, unsigned n, const char *const words[], const size_t len[])
{
    const struct roster *r = &s->node->roster;
    for (unsigned i = 0; i < r->count; i++) {
        const struct roster_node *to = &r->nodes[i];
        if (strcmp(to->id, s->id) == 0 || !to->ip[0] || node_is_down(s, to, true))
            continue;
        struct link *l = link_to(s, to);
        if (peer_waits(l->peer) < UNREAD_MAX)
            peer_ask_words(l->peer, NULL, NULL, n, words, len);
    }
}

void
mesh_tell(struct sentinel *s, int64_t revision)
{
    char digits[24];
    int n = snprintf(digits, sizeof digits, "%" PRId64, revision);
    mesh_send(s, 4, (const char *const[]){"SENTINEL", "NODE", "CHANGED", digits},
        (const size_t[]){8, 4, 7, (size_t)n});
}

void
mesh_share(struct sentinel *s, const json_t *roster, int64_t revision)
{
    char engine[24], digits[24];
    char *text = needed(json_dumps(roster, JSON_COMPACT));
    size_t n = strlen(text);
    int e = snprintf(engine, sizeof engine, "%" PRIu64, agree_engine(s));
    int r = snprintf(digits, sizeof digits, "%" PRId64, revision);
    if (n <= ROSTER_MAX)
        mesh_send(s, 6, (const char *const[]){"SENTINEL", "NODE", "ROSTER", engine, digits, text},
            (const size_t[]){8, 4, 6, (size_t)e, (size_t)r, n});
    free(text);
    mesh_tell(s, revision);
}

/* ---- who lives ------------------------------------------------------------------------------- */

static void
answered(void *arg, const struct resp_value *v)
{
    struct link *l = arg;
    (void)v;
    l->answered_ms = clock_ms();
}

static void
ask_all(struct sentinel *s)
{
    struct node *n = s->node;
    if (n->state != NODE_MEMBER || agree_is_fresh(s) ||
        clock_ms() - n->asked_ms < agree_period_ms(s))
        return;
    n->asked_ms = clock_ms();
    for (unsigned i = 0; i < n->roster.count; i++) {
        const struct roster_node *to = &n->roster.nodes[i];
        struct link *l = strcmp(to->id, s->id) != 0 && to->ip[0] ? link_to(s, to) : NULL;
        if (l && peer_waits(l->peer) == 0)
            peer_ask(l->peer, answered, l, "PING", NULL);
    }
}

int64_t
mesh_silent_ms(const struct sentinel *s, const char *id)
{
    for (const struct link *l = s->node->links; l; l = l->next)
        if (strcmp(l->id, id) == 0 && l->answered_ms)
            return clock_ms() - l->answered_ms;
    return INT64_MAX;
}

void
mesh_turn(struct sentinel *s)
{
    struct node *n = s->node;
    ask_all(s);
    for (struct link **place = &n->links; *place;) {
        struct link *l = *place;
        if (clock_ms() - l->used_ms < KEPT_MS) {
            place = &l->next;
            continue;
        }
        *place = l->next;
        peer_close(l->peer);
        free(l);
    }
    if (n->told_revision > n->roster.revision)
        mesh_hear(s, n->told_revision);
}

void
mesh_close(struct sentinel *s)
{
    for (struct link *l = s->node->links, *next; l; l = next) {
        next = l->next;
        peer_close(l->peer);
        free(l);
    }
    s->node->links = NULL;
}

/* ---- hearing --------------------------------------------------------------------------------- */

static void
looked(struct sentinel *s, void *arg, const char *wrong)
{
    (void)arg;
    (void)wrong;
    s->node->looks = false;
}

void
mesh_hear(struct sentinel *s, int64_t revision)
{
    struct node *n = s->node;
    if (revision == 0)
        agree_hurry(s);
    if (revision > n->told_revision)
        n->told_revision = revision;
    if (n->state != NODE_MEMBER || n->told_revision <= n->roster.revision || n->looks ||
        clock_ms() - n->heard_ms < LOOK_MS)
        return; /* again in the next turn */
    n->heard_ms = clock_ms();
    n->looks = true;
    node_look(s, looked, NULL);
}

bool
mesh_take(struct sentinel *s, uint64_t engine, int64_t revision, const char *text)
{
    json_t *value = json_loads(text, 0, NULL);
    bool good = json_is_object(value);
    if (good && engine == agree_engine(s))
        node_take_roster(s, value, revision);
    json_decref(value);
    return good;
}
