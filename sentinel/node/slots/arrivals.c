/* arrivals.c - see arrivals.h. */
#include "sentinel/node/slots/arrivals.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/xassert.h"
#include "sentinel/groups/groups.h"
#include "sentinel/lines.h"
#include "sentinel/need.h"
#include "sentinel/node/home.h"
#include "sentinel/node/node_change.h"
#include "sentinel/node/node_leaders.h"

#define ASK_MS 100

enum outcome {
    OUTCOME_OPEN,    /* the entry stays */
    OUTCOME_SAFE,    /* the source's copy is not needed any more */
    OUTCOME_RETURNS, /* the slots go back */
    OUTCOME_LOST,    /* they should, but the source has failed too */
};

/* What the own server has said as the primary under one token. */
struct history {
    uint64_t epoch; /* 0: it has said nothing */
    int64_t since_ms;
    char stream[SENTINEL_ID + 1];
    char former[SENTINEL_ID + 1]; /* the stream that it followed before, */
    uint64_t former_end;          /* and the first byte of that one which it lacks */
    uint64_t confirmed_end;       /* its replicas have all offsets of `stream` below this */
};

struct arrivals {
    struct history own;
    bool asks; /* a question is under way, with these facts: */
    int64_t asked_ms;
    uint64_t asked_epoch, asked_offset;
    bool changes; /* a change of the roster is under way, with this result: */
    enum outcome outcome;
    unsigned returned; /* slots */
};

void
arrivals_open(struct sentinel *s)
{
    s->node->arrivals = need(sizeof *s->node->arrivals);
}

void
arrivals_close(struct sentinel *s)
{
    free(s->node->arrivals);
}

static uint64_t
own_epoch(const struct sentinel *s)
{
    return node_epoch_of(s, node_own_group(s));
}

/* NULL: the server has not answered under the current token. */
static const struct history *
own_history(const struct sentinel *s)
{
    const struct history *h = &s->node->arrivals->own;
    return h->epoch != 0 && h->epoch == own_epoch(s) ? h : NULL;
}

/* The oldest entry that this node has to end; NULL: there is none. */
static struct roster_arrival *
first_own(const struct sentinel *s, const struct roster *r)
{
    for (unsigned i = 0; i < r->arrived; i++)
        if (strcmp(r->arrivals[i].to, node_group_in(s, r)) == 0)
            return node_leads(s) ? &r->arrivals[i] : NULL;
    return NULL;
}

bool
arrivals_delay_map(const struct sentinel *s)
{
    const struct roster_arrival *a = first_own(s, &s->node->roster);
    const struct history *h = a ? own_history(s) : NULL;
    return a && !(h && strcmp(h->stream, a->stream) == 0);
}

void
arrivals_add(struct sentinel *s, struct roster *r, struct roster_arrival *a)
{
    struct history *h = &s->node->arrivals->own;
    xassert(node_leads(s) && strlen(a->stream) == SENTINEL_ID);
    /* clients wait for the next map, so it must not wait for a question */
    if (!own_history(s) || strcmp(h->stream, a->stream) != 0) {
        *h = (struct history){.epoch = own_epoch(s), .since_ms = clock_ms()};
        memcpy(h->stream, a->stream, sizeof h->stream);
    }
    snprintf(a->to, sizeof a->to, "%s", node_group_in(s, r));
    a->absent[0] = '\0';
    for (const struct roster_node *n = r->nodes; n < r->nodes + r->count; n++) {
        const size_t len = strlen(a->absent);
        if (strcmp(n->group, a->to) == 0 && node_is_down(s, n, false))
            snprintf(a->absent + len, sizeof a->absent - len, "%s ", n->id);
    }
    roster_add_arrival(r, a);
}

/* ---- the decision ---------------------------------------------------------------------------- */

/* A server that started from files may not know its stream, and still have later writes. So without
 * an offset only a replica counts that was down during the move. */
static bool
lacks_keys(const struct sentinel *s, const struct history *h, const struct roster_arrival *a)
{
    if (strcmp(h->former, a->stream) == 0)
        return h->former_end <= a->offset;
    return strstr(a->absent, s->id) != NULL;
}

/* One fault may have hit both shards. So the source has to show that it still lives. */
static enum outcome
judge_source(const struct sentinel *s, const struct history *h, const struct roster_arrival *a)
{
    const struct roster_node *source = node_leader(s, a->from);
    const struct other *agent = source ? other_find(s, source->id) : NULL;
    if (!agent || node_epoch_of(s, a->from) != a->epoch || node_is_down(s, source, false))
        return OUTCOME_LOST;
    return agent->seen_ms > h->since_ms ? OUTCOME_RETURNS : OUTCOME_OPEN;
}

static enum outcome
judge_arrival(const struct sentinel *s, const struct roster_arrival *a)
{
    const struct history *h = a ? own_history(s) : NULL;
    if (!h)
        return OUTCOME_OPEN;
    if (strcmp(h->stream, a->stream) == 0)
        return h->confirmed_end > a->offset ? OUTCOME_SAFE : OUTCOME_OPEN;
    return lacks_keys(s, h, a) ? judge_source(s, h, a) : OUTCOME_SAFE;
}

/* A slot that has begun to move on stays, because a third shard may have newer keys. */
static unsigned
return_slots(struct roster *r, const struct roster_arrival *a)
{
    unsigned count = 0;
    for (int slot = -1; (slot = slot_set_next(&a->slots, slot)) >= 0;) {
        if (!roster_is_owner(r, slot, a->to) || roster_leaves(r, slot) ||
            !roster_has_leftover(r, a->from, slot))
            continue;
        roster_give(r, slot, a->from);
        roster_add_leftover(r, a->to, (unsigned)slot);
        count++;
    }
    return count;
}

static const char *
end_arrival(struct sentinel *s, struct roster *r, void *arg)
{
    struct arrivals *x = arg;
    struct roster_arrival *a = first_own(s, r);
    x->outcome = judge_arrival(s, a);
    if (x->outcome == OUTCOME_OPEN)
        return "the cluster has changed meanwhile";
    x->returned = x->outcome == OUTCOME_RETURNS ? return_slots(r, a) : 0;
    roster_drop_arrival(r, a);
    return NULL;
}

static void
arrival_ended(struct sentinel *s, void *arg, const char *wrong)
{
    struct arrivals *x = arg;
    x->changes = false;
    s->hurries |= !wrong;
    if (!wrong && x->returned > 0)
        log_warning("this node took over without the last keys of a slot migration, so %u slots "
                    "return to their source, which still has them: start the migration again",
            x->returned);
    else if (!wrong && x->outcome == OUTCOME_LOST)
        log_warning("this node took over without the last keys of a slot migration, and their "
                    "source has failed or restarted too: these keys are lost");
}

/* ---- questions to the own server ------------------------------------------------------------- */

static void
take_history(void *arg, const struct resp_value *v)
{
    struct sentinel *s = arg;
    struct arrivals *x = s->node->arrivals;
    x->asks = false;
    if (v->type != RESP_BULK || !strstr(v->text, "\nrole:master"))
        return; /* it has not been promoted yet */
    x->own = (struct history){.epoch = x->asked_epoch,
        .since_ms = clock_ms(),
        .former_end = lines_number(v->text, "second_repl_offset")};
    lines_copy(v->text, "master_replid", x->own.stream, sizeof x->own.stream);
    lines_copy(v->text, "master_replid2", x->own.former, sizeof x->own.former);
    s->hurries = true;
}

static void
take_confirmation(void *arg, const struct resp_value *v)
{
    struct arrivals *x = arg;
    x->asks = false;
    if (v->type == RESP_INT && v->integer == 1 && x->own.epoch == x->asked_epoch)
        x->own.confirmed_end = x->asked_offset + 1;
}

static void
ask_server(struct sentinel *s, const struct roster_arrival *a)
{
    struct arrivals *x = s->node->arrivals;
    struct peer *home = home_peer(s);
    char offset[24];
    /* after a reconnection no answer is due, whatever `asks` says */
    if (!home || (x->asks && peer_waits(home) > 0) || clock_ms() - x->asked_ms < ASK_MS)
        return;
    x->asks = true;
    x->asked_ms = clock_ms();
    x->asked_epoch = own_epoch(s);
    x->asked_offset = a->offset;
    snprintf(offset, sizeof offset, "%" PRIu64, a->offset);
    if (own_history(s))
        peer_ask(home, take_confirmation, x, "KVSTASH", "REPLICATED", offset, NULL);
    else
        peer_ask(home, take_history, s, "INFO", "replication", NULL);
}

void
arrivals_turn(struct sentinel *s)
{
    struct arrivals *x = s->node->arrivals;
    const struct roster_arrival *a = first_own(s, &s->node->roster);
    if (!a || x->changes)
        return;
    if (judge_arrival(s, a) != OUTCOME_OPEN) {
        x->changes = true;
        node_change_led(s, a->from, end_arrival, arrival_ended, x);
    } else if (!own_history(s) || !arrivals_delay_map(s)) {
        ask_server(s, a);
    }
}
