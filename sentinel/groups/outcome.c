/* outcome.c - see outcome.h. */
#include "sentinel/groups/outcome.h"

#include <stdio.h>
#include <string.h>

#include "sentinel/groups/groups.h"

/* The servers that have not promised yet to follow a new leader. */
static void
name_missing(const struct group *g, char text[OUTCOME_TEXT])
{
    size_t n = 0;
    for (const struct member *m = NULL; (m = member_next(g, m)) && n < OUTCOME_TEXT;)
        if (m->speaks && (!m->commands || m->orders.held != g->change.epoch))
            n += (size_t)snprintf(text + n, OUTCOME_TEXT - n, "%s%s", n ? ", " : "", m->name);
    if (n == 0)
        snprintf(text, OUTCOME_TEXT, "no replica has the primary's data");
    else if (n < OUTCOME_TEXT)
        snprintf(text + n, OUTCOME_TEXT - n, " did not agree to accept a new primary");
}

static void
explain(const struct group *g, char text[OUTCOME_TEXT])
{
    const struct change *c = &g->change;
    if (c->state == CHANGE_HOLDS)
        name_missing(g, text);
    else if (c->state == CHANGE_CLAIMS && g->record.epoch >= c->epoch)
        snprintf(text, OUTCOME_TEXT, "another sentinel is running the failover");
    else if (c->state == CHANGE_CLAIMS || c->state == CHANGE_RECORDS)
        snprintf(text, OUTCOME_TEXT, "etcd did not answer");
    else if (c->chosen && c->state >= CHANGE_PROMOTES)
        snprintf(text, OUTCOME_TEXT, "%s did not become the primary", c->chosen->name);
    else if (g->leader->lacks_pause)
        snprintf(text, OUTCOME_TEXT, "%s refuses CLIENT PAUSE", g->leader->name);
    else if (c->state == CHANGE_CATCHES)
        snprintf(text, OUTCOME_TEXT, "%s lacks the primary's last writes", c->chosen->name);
    else
        snprintf(text, OUTCOME_TEXT, "no replica was ready for promotion");
}

void
outcome_stays(struct group *g)
{
    g->stays_epoch = g->change.epoch;
    explain(g, g->stays);
}

void
outcome_may_stay(struct group *g)
{
    g->change.may_stay = true;
    g->stays_epoch = 0;
    explain(g, g->stays);
}

void
outcome_leads_on(struct group *g)
{
    if (g->change.may_stay)
        g->stays_epoch = g->change.epoch;
}

enum outcome
outcome_of(const struct group *g, uint64_t epoch, char text[OUTCOME_TEXT])
{
    const struct change *c = &g->change;
    text[0] = '\0';
    if (g->stays_epoch == epoch) {
        memcpy(text, g->stays, OUTCOME_TEXT);
        return OUTCOME_FAILED;
    }
    if (c->epoch != epoch || c->state == CHANGE_NONE || c->state >= CHANGE_FOLLOWS)
        return OUTCOME_DONE;
    explain(g, text);
    return OUTCOME_RUNS;
}
