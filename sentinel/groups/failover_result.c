/* failover_result.c - see failover_result.h. */
#include "sentinel/groups/failover_result.h"

#include <stdio.h>
#include <string.h>

#include "sentinel/groups/groups.h"

/* Lists the servers that have not yet promised to accept a new primary. */
static void
name_missing(const struct group *g, char text[FAILOVER_RESULT_TEXT])
{
    size_t n = 0;
    for (const struct member *m = NULL; (m = member_next(g, m)) && n < FAILOVER_RESULT_TEXT;)
        if (m->is_kvstash && (!m->commands || m->state.held != g->failover.epoch))
            n += (size_t)snprintf(
                text + n, FAILOVER_RESULT_TEXT - n, "%s%s", n ? ", " : "", m->name);
    if (n == 0)
        snprintf(text, FAILOVER_RESULT_TEXT, "no replica has the primary's data");
    else if (n < FAILOVER_RESULT_TEXT)
        snprintf(text + n, FAILOVER_RESULT_TEXT - n, " did not agree to accept a new primary");
}

static void
explain(const struct group *g, char text[FAILOVER_RESULT_TEXT])
{
    const struct failover *c = &g->failover;
    if (c->state == FAILOVER_PROMISING)
        name_missing(g, text);
    else if (c->state == FAILOVER_CLAIMING && g->record.epoch >= c->epoch)
        snprintf(text, FAILOVER_RESULT_TEXT, "another sentinel is running the failover");
    else if (c->state == FAILOVER_CLAIMING || c->state == FAILOVER_RECORDING)
        snprintf(text, FAILOVER_RESULT_TEXT, "etcd did not answer");
    else if (c->chosen && c->state >= FAILOVER_PROMOTING)
        snprintf(text, FAILOVER_RESULT_TEXT, "%s did not become the primary", c->chosen->name);
    else if (g->primary->lacks_pause)
        snprintf(text, FAILOVER_RESULT_TEXT, "%s refuses CLIENT PAUSE", g->primary->name);
    else if (c->state == FAILOVER_CATCHING_UP)
        snprintf(text, FAILOVER_RESULT_TEXT, "%s lacks the primary's last writes", c->chosen->name);
    else
        snprintf(text, FAILOVER_RESULT_TEXT, "no replica was ready for promotion");
}

void
failover_result_aborted(struct group *g)
{
    g->failed_epoch = g->failover.epoch;
    explain(g, g->stays);
}

void
failover_result_may_reelect(struct group *g)
{
    g->failover.may_stay = true;
    g->failed_epoch = 0;
    explain(g, g->stays);
}

void
failover_result_reelected(struct group *g)
{
    if (g->failover.may_stay)
        g->failed_epoch = g->failover.epoch;
}

enum failover_result
failover_result_of(const struct group *g, uint64_t epoch, char text[FAILOVER_RESULT_TEXT])
{
    const struct failover *c = &g->failover;
    text[0] = '\0';
    if (g->failed_epoch == epoch) {
        memcpy(text, g->stays, FAILOVER_RESULT_TEXT);
        return FAILOVER_RESULT_FAILED;
    }
    if (c->epoch != epoch || c->state == FAILOVER_IDLE || c->state >= FAILOVER_RECONFIGURING)
        return FAILOVER_RESULT_DONE;
    explain(g, text);
    return FAILOVER_RESULT_RUNNING;
}
