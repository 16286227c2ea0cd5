/* lease.c - see lease.h. */
#include "replication/replicator/lease.h"

#include <stdio.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "replication/replica/link_acks.h"
#include "replication/replica/managed.h"
#include "replication/replica/quorum.h"
#include "replication/replicator/token_store.h"
#include "replication/replicator/replicator.h"
#include "runtime/config/config.h"
#include "replication/replicator/downstream.h"

void
lease_note(struct replicator *r)
{
    int64_t now = clock_boot_ns(); /* before the offset is read */
    if (!votes_needs_lease(&r->engine) ||
        !lease_state_note(&r->lease.state, now, replica_offset(r->sh)))
        return;
    if (managed_on(&r->engine) || atomic_load(&r->engine.control->members) == 1)
        lease_renew(r); /* a primary without possible successors needs no acknowledgement */
}

/* Returns the offset acknowledged by all the successors that the sentinels have named. */
static uint64_t
confirmed_by_all(struct replicator *r, const struct replica_links *links)
{
    struct managed_sh *m = managed_shared(r->engine.control);
    struct managed_successors *others = &r->lease.others;
    uint64_t given = atomic_load(&m->others_given);
    if (given != r->lease.others_given) {
        config_enter(&r->engine);
        *others = m->others;
        config_leave(&r->engine);
        r->lease.others_given = given;
    }
    return others->known ? replica_links_confirmed_by(links, others->at, others->n) : 0;
}

void
lease_renew(struct replicator *r)
{
    struct votes_sh *v = votes_shared(r->engine.control);
    bool managed = managed_on(&r->engine);
    int64_t had = atomic_load(&v->lease_ns); /* read before the successors (managed.c) */
    struct replica_links links;
    if (!votes_needs_lease(&r->engine) || atomic_load(&v->primary_token) == 0)
        return;
    downstream_links(r, &links);
    uint64_t offset = managed ? confirmed_by_all(r, &links)
                              : replica_links_confirmed(&links, quorum_rule(&r->engine).replicas);
    const struct votes_store s = token_store_handle(r);
    if (managed && lease_state_own_data(&s))
        link_acks_wake_workers(r->heritage, &r->engine);
    if (lease_state_renew(&r->lease.state, &s, had, offset, managed, clock_boot_ns()))
        atomic_store(&r->sh->upstream.down_ms, 0);
}

/* A primary without a majority answers clients with errors. Its log and INFO show which members are
 * missing. */
void
lease_watch(struct replicator *r)
{
    struct votes_sh *v = votes_shared(r->engine.control);
    uint64_t refuse = atomic_load(&v->refuse); /* known only after the first warning */
    char missing[VOTES_WHY], why[VOTES_WHY + 120];
    bool lacks = lease_state_lacks_majority(&r->lease.state, v, clock_boot_ns()) &&
        votes_on(&r->engine);
    if (!lacks && r->lease.told) {
        r->lease.told = false;
        atomic_store(&v->refuse, 0);
        if (atomic_load(&v->primary_token) != 0) {
            votes_set_why(&r->engine, "");
            log_notice("this server is serving clients again");
        }
    }
    if (!lacks || (r->lease.told && r->lease.refuse == refuse))
        return;
    r->lease.told = true;
    r->lease.refuse = refuse;
    if (votes_missing(&r->engine, missing) > 0)
        snprintf(why, sizeof why,
            "this primary is not serving clients because no majority of the group is connected: %s",
            missing);
    else
        snprintf(why, sizeof why,
            "this primary is not serving clients because no majority of the group acknowledges its "
            "replication stream: check the replicas' disks and the network");
    votes_set_why(&r->engine, why);
    log_warning("%s", why);
}
