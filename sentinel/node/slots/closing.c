/* closing.c - see closing.h. */
#include "sentinel/node/slots/closing.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/need.h"
#include "sentinel/node/home.h"
#include "sentinel/node/slots/imports.h"
#include "sentinel/node/mesh.h"
#include "sentinel/node/node_change.h"
#include "sentinel/node/node_leaders.h"
#include "sentinel/node/tasks/tasks.h"
#include "lib/topology/key_rules.h"

#define ANSWER_MS 1000 /* then nobody asks for a result any more, or no answer comes */
#define DIGITS 24

struct closing {
    struct sentinel *sentinel;

    enum { IDLE, REFUSES, COUNTS, WRITES, TELLS, ENDED } step;
    int slot;
    int64_t wanted_ms; /* when somebody asked for the result last */
    bool unsure;       /* a transaction that takes the marks away may still happen */
    uint64_t version;  /* of the first map by which the server refuses them */
    int64_t revision;  /* of the first roster without the marks */
    int64_t told_ms;   /* when the owner was asked whether it has that; 0: it is to be asked */
    int64_t keys, ended_ms;
};

void
closing_open(struct sentinel *s)
{
    s->node->closing = need(sizeof *s->node->closing);
    s->node->closing->sentinel = s;
}

void
closing_close(struct sentinel *s)
{
    free(s->node->closing);
    s->node->closing = NULL;
}

/* ---- the master that was to get it ----------------------------------------------------------- */

static void
end(struct closing *c, int64_t keys)
{
    c->step = ENDED;
    c->keys = keys;
    c->ended_ms = clock_ms();
    home_touch(c->sentinel);
    tasks_turn(c->sentinel);
}

/* An owner of an earlier version does not know the question. */
static void
told(void *arg, const struct resp_value *v)
{
    struct closing *c = arg;
    if (c->step != TELLS)
        return;
    c->told_ms = 0;
    if (v->type == RESP_ERROR || v->integer >= c->revision)
        end(c, 0);
}

static void
ask_owner(struct closing *c)
{
    struct sentinel *s = c->sentinel;
    const char *owner = roster_owner(&s->node->roster, c->slot);
    const struct roster_node *leader = owner ? node_leader(s, owner) : NULL;
    if (!leader || strcmp(leader->id, s->id) == 0) {
        end(c, 0); /* it has another owner since */
        return;
    }
    c->told_ms = clock_ms();
    peer_ask(mesh_peer(s, leader), told, c, "SENTINEL", "NODE", "KNOWS", NULL);
}

static const char *
unmark(struct sentinel *s, struct roster *r, void *arg)
{
    const struct closing *c = arg;
    const struct roster_node *own = roster_find(r, s->id);
    if (!own || !node_leads(s)) /* the master may take keys again */
        return "this node is no longer a primary";
    if (roster_is_owner(r, c->slot, own->group))
        return NULL; /* it has got the slot, and may be marked as giving it away */
    roster_unmark(r, c->slot, own->group);
    r->strikes++; /* a change under way may be about to mark it for this node */
    return NULL;
}

static void
unmarked(struct sentinel *s, void *arg, const char *wrong)
{
    struct closing *c = arg;
    if (!wrong)
        imports_drop(s, c->slot);
    c->unsure = wrong != NULL;
    c->step = wrong ? REFUSES : TELLS;
    c->revision = s->node->roster.revision;
    c->told_ms = 0;
    closing_turn(s);
}

/* A transaction that a silent engine gets may happen much later: until then the server could take no keys. So it is
 * only sent when the engine has just answered. */
static void
looked(struct sentinel *s, void *arg, const char *wrong)
{
    struct closing *c = arg;
    if (wrong)
        c->step = REFUSES;
    else
        node_change_led(s, node_own_group(s), unmark, unmarked, c);
}

static void
counted(void *arg, const struct resp_value *v)
{
    struct closing *c = arg;
    if (c->step != COUNTS)
        return;
    if (v->type != RESP_INT) {
        c->step = REFUSES;
    } else if (!key_marks_may_end(v->integer)) {
        end(c, v->integer);
    } else {
        c->step = WRITES;
        node_look(c->sentinel, looked, c);
    }
}

void
closing_lost(struct sentinel *s)
{
    if (s->node->closing->step == COUNTS)
        s->node->closing->step = REFUSES;
}

static void
struck(struct sentinel *s, void *arg, const char *wrong)
{
    struct closing *c = arg;
    (void)s;
    c->unsure = wrong != NULL;
    c->step = REFUSES;
}

/* The server takes keys again, but none while the marks may still go: nobody would find it. */
static void
give_up(struct closing *c)
{
    c->step = c->unsure ? WRITES : IDLE;
    if (c->unsure)
        node_strike(c->sentinel, struck, c);
    else
        home_touch(c->sentinel);
}

void
closing_turn(struct sentinel *s)
{
    struct closing *c = s->node->closing;
    char slot[DIGITS];
    if (c->step == REFUSES && clock_ms() - c->wanted_ms > ANSWER_MS)
        give_up(c);
    if ((c->step == REFUSES || c->step == TELLS) && !node_leads(s))
        c->step = IDLE;
    if (c->step == TELLS && clock_ms() - c->told_ms > ANSWER_MS)
        ask_owner(c);
    if (c->step != REFUSES || !home_peer(s) || !home_knows(s, c->version))
        return;
    c->step = COUNTS;
    snprintf(slot, sizeof slot, "%d", c->slot);
    peer_ask(home_peer(s), counted, c, "CLUSTER", "COUNTKEYSINSLOT", slot, NULL);
}

void
closing_apply(const struct sentinel *s, struct roster *shown)
{
    const struct closing *c = s->node->closing;
    const char *own = node_own_group(s);
    const struct roster_mark *m = roster_marked(shown, c->slot, own);
    if (m && m->imports && c->step != IDLE && c->step != ENDED)
        roster_unmark(shown, c->slot, own);
}

int64_t
closing_here(struct sentinel *s, int slot)
{
    struct closing *c = s->node->closing;
    bool fresh = c->slot == slot && clock_ms() - c->ended_ms <= ANSWER_MS;
    if (!node_leads(s))
        return CLOSING_WAITS;
    if (roster_is_owner(&s->node->roster, slot, node_own_group(s)))
        return 0; /* the question is an old one */
    if (c->step == ENDED && fresh) {
        c->step = IDLE;
        return c->keys;
    }
    if (c->step == IDLE || c->step == ENDED) {
        c->slot = slot;
        c->step = REFUSES;
        c->unsure = false;
        c->version = home_touch(s);
    }
    if (c->slot == slot)
        c->wanted_ms = clock_ms();
    closing_turn(s);
    return CLOSING_WAITS;
}

/* ---- another node is asked ------------------------------------------------------------------- */

int64_t
closing_keys(struct sentinel *s, int slot, const char *group)
{
    const struct roster_node *leader = node_leader(s, group);
    const char *answer;
    int64_t keys = CLOSING_SILENT;
    if (strcmp(node_own_group(s), group) == 0)
        return closing_here(s, slot);
    if (!leader || node_is_down(s, leader, false))
        return CLOSING_SILENT;
    enum asked result = ask_agent(s, leader, "CLOSE", slot, (const char *const[3]){NULL}, &answer);
    if (result == ASKED_DONE)
        sscanf(answer, "%*d %" SCNd64, &keys);
    return result == ASKED_DONE || result == ASKED_REFUSED ? keys : CLOSING_WAITS;
}
