/* resign.c - see resign.h. */
#include "replication/replicator/resign.h"

#include <stdio.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "replication/replica/failover.h"
#include "replication/replicator/downstream.h"
#include "replication/replicator/replicator.h"
#include "runtime/server/order.h"
#include "runtime/server/process.h"
#include "shm/shm_proc.h"

static bool
try_successor(struct replicator *r, const struct replica_link *link)
{
    struct replica_role to = {.port = link->port};
    snprintf(to.host, sizeof to.host, "%s", link->host);
    atomic_store(&votes_shared(r->engine.control)->successor, link->member);
    log_notice("this primary is shutting down: asking %s:%u to take over", to.host, to.port);
    return failover_begin(&r->engine, &to, RESIGNATION_TRY_MS);
}

/* Takes the next step. True: the handover is still in progress. */
static bool
hands_over(struct replicator *r)
{
    struct votes_sh *v = votes_shared(r->engine.control);
    const struct replica_role role = replica_role(r->sh);
    struct replica_links links;
    downstream_links(r, &links);
    const struct resignation_facts f = {.now_ms = clock_ms(),
        .is_primary = atomic_load(&v->primary_token) != 0,
        .paused = failover_state(r->sh) == FAILOVER_WAITS,
        .awaits_primary = failover_state(r->sh) == FAILOVER_REPLICATES || votes_is_alone(&role),
        .quorum = persist_quorum(&r->engine),
        .links = &links};
    enum resignation_action action = resignation_step(&r->resign.state, &f);
    if (action == RESIGNATION_GIVE_UP)
        log_warning("no replica can take over, because the replicas do not reach each other at the "
                    "addresses in quorum-members");
    if (action != RESIGNATION_PROBE && action != RESIGNATION_TRY)
        return action == RESIGNATION_WAIT;
    atomic_store(&v->successor, 0);
    atomic_store(&v->handover, MEMBERSHIP_PROBE);
    return action == RESIGNATION_PROBE || try_successor(r, &links.link[r->resign.state.chosen]);
}

struct failover_survey
resign_survey(struct replicator *r)
{
    struct failover_survey survey = {0};
    if (failover_state(r->sh) != FAILOVER_WAITS || !votes_on(&r->engine) || r->resign.order != 0) {
        r->resign.survey_ms = 0;
        return survey;
    }
    if (r->resign.survey_ms == 0)
        r->resign.survey_ms = clock_ms();
    bool waits = clock_ms() - r->resign.survey_ms < RESIGNATION_TRY_MS;
    unsigned majority = member_list_count(r->members.list.text) / 2 + 1;
    struct replica_links links;
    downstream_links(r, &links);
    for (const struct replica_link *l = links.link; l < links.link + links.n; l++) {
        unsigned bit = 1u << l->member >> 1;
        if (l->reported_ms < r->resign.survey_ms)
            survey.pending |= waits ? bit : 0;
        else if (!(l->reaches & bit) || (unsigned)__builtin_popcount(l->reaches) < majority)
            survey.unable |= bit;
    }
    return survey;
}

void
resign_watch(struct replicator *r)
{
    struct order_sh *order = order_of(r->engine.control, ORDER_AWAY);
    struct votes_sh *v = votes_shared(r->engine.control);
    if (r->engine.cluster || !order_is_open(order)) { /* a node's agent answers */
        uint64_t request = r->resign.survey_ms != 0 ? MEMBERSHIP_PROBE : 0;
        r->resign.order = 0;
        if (atomic_load(&v->handover) != request) {
            atomic_store(&v->successor, 0);
            atomic_store(&v->handover, request);
        }
    } else {
        uint64_t number = order_last(order).number;
        if (r->resign.order != number)
            r->resign = (struct resign){.order = number};
        if (!hands_over(r))
            order_answer(order, number, 0);
    }
    if (r->resign.told != atomic_load(&v->handover))
        process_want(
            r->heritage, heritage_first(r->heritage, SHM_PROC_PERSISTER), SHM_PROC_WANTED_LOG);
    r->resign.told = atomic_load(&v->handover);
}
