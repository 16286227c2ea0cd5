/* lease.c - see lease.h. */
#include "replication/replicator/lease.h"

#include <stdio.h>
#include <strings.h>

#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "replication/replica/managed.h"
#include "replication/replicator/hold.h"
#include "replication/replicator/replicator.h"
#include "runtime/config/config.h"
#include "lib/topology/lease_rules.h"

#define TELL_MS 1500                  /* a leader without a lease for so long says so */
#define NOTE_NS (VOTES_LEASE_NS / 64) /* so the notes of two leases are kept */

void
lease_note(struct replicator *r)
{
    struct lease *l = &r->lease;
    int64_t now = clock_boot_ns();
    if (!votes_needs_lease(&r->engine) || now - l->at[(l->next - 1) % LEASE_TIMES].ns < NOTE_NS)
        return;
    l->at[l->next % LEASE_TIMES].ns = now;
    l->at[l->next % LEASE_TIMES].end = replica_offset(r->sh);
    l->next++;
    if (managed_on(&r->engine) || atomic_load(&r->engine.control->members) == 1)
        lease_renew(r); /* nobody has to acknowledge anything if nobody else may lead */
}

/* What so many members other than this server have acknowledged; 0: nothing. */
static uint64_t
confirmed(const struct replica_sh *sh, unsigned others)
{
    uint64_t acked[REPLICA_FOLLOWERS];
    unsigned n = 0;
    for (unsigned i = 0; i < REPLICA_FOLLOWERS; i++)
        if (atomic_load(&sh->follower[i].state) == FOLLOWER_ONLINE &&
            atomic_load(&sh->follower[i].member) != 0)
            acked[n++] = atomic_load(&sh->follower[i].acked);
    return lease_rules_confirmed(acked, n, others);
}

/* The newest that a server at this address has acknowledged; 0: nothing, or it is not there. */
static uint64_t
acknowledged(const struct replica_sh *sh, const struct replica_role *other)
{
    uint64_t most = 0;
    for (unsigned i = 0; i < REPLICA_FOLLOWERS; i++) {
        const struct follower_sh *f = &sh->follower[i];
        uint64_t offset = atomic_load(&f->acked);
        if (atomic_load(&f->state) == FOLLOWER_ONLINE && offset > most && f->port == other->port &&
            strcasecmp(f->ip, other->host) == 0)
            most = offset;
    }
    return most;
}

/* What all those have acknowledged whom the sentinels have named. */
static uint64_t
confirmed_by_all(struct replicator *r)
{
    struct managed_sh *m = managed_shared(r->engine.control);
    struct managed_others *others = &r->lease.others;
    uint64_t given = atomic_load(&m->others_given), least = UINT64_MAX;
    if (given != r->lease.others_given) {
        config_enter(&r->engine);
        *others = m->others;
        config_leave(&r->engine);
        r->lease.others_given = given;
    }
    for (unsigned i = 0; i < others->n; i++) {
        uint64_t offset = acknowledged(r->sh, &others->at[i]);
        least = offset < least ? offset : least;
    }
    return others->known ? least : 0;
}

/* When was the stream shorter than this, the last time? 0: that is not known. */
static int64_t
last_shorter(const struct lease *l, uint64_t offset)
{
    for (unsigned i = 1; i <= LEASE_TIMES; i++) {
        unsigned at = (l->next - i) % LEASE_TIMES;
        if (l->at[at].ns == 0 || l->at[at].end < offset)
            return l->at[at].ns;
    }
    return 0;
}

void
lease_renew(struct replicator *r)
{
    struct votes_sh *v = votes_shared(r->engine.control);
    bool managed = managed_on(&r->engine);
    int64_t had = atomic_load(&v->lease_ns); /* before the look at who else may lead (managed.c) */
    uint64_t leads = atomic_load(&v->leads);
    if (!votes_needs_lease(&r->engine) || leads == 0)
        return;
    uint64_t offset = managed ? confirmed_by_all(r) : confirmed(r->sh, votes_others(&r->engine));
    int64_t since = last_shorter(&r->lease, offset);
    int64_t until = lease_rules_end(had, since, VOTES_LEASE_NS, clock_boot_ns(), managed);
    if (until == had)
        return;
    if (!managed && atomic_load(&v->data) != leads) /* a majority has them now (role.c) */
        hold_own_data(r, leads);
    atomic_store(&r->sh->leader.down_ms, 0);
    atomic_compare_exchange_strong(&v->lease_ns, &had, until);
}

/* Clients of a leader that no majority follows get errors. Its log and INFO say who is missing. */
void
lease_watch(struct replicator *r)
{
    struct votes_sh *v = votes_shared(r->engine.control);
    uint64_t refuse = atomic_load(&v->refuse); /* known after the first words */
    char missing[VOTES_WHY], why[VOTES_WHY + 120];
    bool answers = !votes_on(&r->engine) || atomic_load(&v->leads) == 0 ||
        votes_has_lease(&r->engine);
    if (answers && r->lease.told) {
        r->lease.told = false;
        atomic_store(&v->refuse, 0);
        if (atomic_load(&v->leads) != 0) {
            votes_tell_why(&r->engine, "");
            log_notice("this server is serving clients again");
        }
    }
    if (answers)
        r->lease.answered_ms = clock_ms();
    bool told = r->lease.told && r->lease.refuse == refuse;
    if (answers || told || clock_ms() - r->lease.answered_ms < TELL_MS)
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
    votes_tell_why(&r->engine, why);
    log_warning("%s", why);
}

bool
lease_is_over(struct replicator *r)
{
    struct votes_sh *v = votes_shared(r->engine.control);
    int64_t had = atomic_load(&v->lease_ns);
    if (!managed_on(&r->engine) || atomic_load(&v->leads) == 0 || had < 0)
        return false;
    return had == 0 ||
        (clock_boot_ns() >= had && atomic_compare_exchange_strong(&v->lease_ns, &had, 0));
}
