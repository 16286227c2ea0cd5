/* managed.c - see managed.h. */
#include "replication/replica/managed.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "runtime/call/cmd.h"
#include "runtime/config/config.h"
#include "runtime/server/order.h"
#include "shm/shm_proc.h"

/* Copies all fields but the etcd cluster's identifier. */
static void
remember(struct managed_sh *m, const struct token_memory *memory)
{
    memcpy(m->etcd_at, memory->etcd_at, sizeof m->etcd_at);
    memcpy(m->members, memory->members, sizeof m->members);
    memcpy(m->known_as, memory->known_as, sizeof m->known_as);
    memcpy(m->sentinels, memory->sentinels, sizeof m->sentinels);
    memcpy(m->receipts, memory->receipts, sizeof m->receipts);
    m->leases_ms = memory->leases_ms;
}

/* This runs before clients are served, so that a managed primary never starts without a lease. If
 * the file cannot be read, the server may be managed, and waits; the replicator reports the
 * reason. */
static void
start(struct control_sh *c)
{
    struct managed_sh *m = managed_shared(c);
    struct token_file f;
    if (!atomic_load(&m->known)) {
        bool read = votes_read_file(c, &f);
        memcpy(m->group, f.group, sizeof m->group);
        atomic_store(&m->on, !read || f.managed);
        atomic_store(&m->known, read);
        /* the replicator reads the file again; until then sentinels get these values */
        atomic_store(&votes_shared(c)->promised, f.promised);
        atomic_store(&votes_shared(c)->acked_ns, clock_boot_ns());
        memcpy(m->etcd, f.memory.etcd, sizeof m->etcd);
        if (read && f.managed && !votes_runs_sentinel(c))
            log_notice("kvstash-sentinel manages this server's role, so it waits for a sentinel. A "
                       "cluster's node needs cluster-enabled yes. To run the server alone, send "
                       "KVSTASH ROLE %lu FREE, and REPLICAOF NO ONE",
                (unsigned long)f.promised);
    }
    const bool has_file = votes_read_file(c, &f);
    if (has_file && strcmp(m->etcd, f.memory.etcd) == 0)
        remember(m, &f.memory);
    if (has_file && !m->awaited.node[0] && !config_value(&c->config.live, PARAM_CLUSTER_ENABLED))
        memcpy(m->awaited.node, f.node, sizeof f.node);
    m->backup = has_file ? f.argument : 0;
    m->backup_token = has_file && f.restored ? f.data : 0;
    atomic_store(&m->awaited.received, 0);
    atomic_store(&m->told, 1); /* an older version may have dropped it from the file */
    atomic_store(&m->spoken_ns, clock_boot_ns());
    atomic_store(&m->looked_ns, clock_boot_ns());
    atomic_store(&c->managed, (uint32_t)atomic_load(&m->on));
}

static const struct part_carryover carryover[] = {
    {CARRYOVER_MANAGED, 0, offsetof(struct managed_sh, hold)},
    {CARRYOVER_MANAGED_OTHERS, offsetof(struct managed_sh, others),
        offsetof(struct managed_sh, leased_ns) - offsetof(struct managed_sh, others)},
    {CARRYOVER_MANAGED_IN_SYNC, offsetof(struct managed_sh, awaited),
        offsetof(struct awaited_sh, received)},
    {0},
};

const struct part part_managed = {.name = "managed",
    .carryover = carryover,
    .shared = sizeof(struct managed_sh),
    .start = start};

bool
managed_is_foreign(const struct engine *e, const char *group, size_t n)
{
    const char *own = managed_shared(e->control)->group;
    return managed_on(e) && own[0] && (strlen(own) != n || memcmp(own, group, n) != 0);
}

bool
managed_refuses(struct cmd *c)
{
    if (!managed_on(c->engine))
        return false;
    cmd_error(c,
        "ERR kvstash-sentinel manages this server's role. Send SENTINEL FAILOVER to a sentinel, or "
        "take manual control with KVSTASH ROLE %lu free",
        (unsigned long)atomic_load(&votes_shared(c->engine->control)->promised));
    return true;
}

/* ---- orders ---------------------------------------------------------------------------------- */

uint64_t
managed_ask_hold(struct engine *e, const struct managed_order *o, enum managed_hold what)
{
    config_enter(e);
    managed_shared(e->control)->hold = *o;
    uint64_t awaits = order_ask(e, ORDER_HOLD, what);
    config_leave(e);
    return awaits;
}

uint64_t
managed_ask_role(struct engine *e, const struct managed_order *o, const struct replica_role *role)
{
    config_enter(e);
    uint64_t awaits = replica_ask_role_locked(e, role, o);
    config_leave(e);
    return awaits;
}

/* ---- the lease ------------------------------------------------------------------------------- */

bool
managed_read_successors(
    const char *text, size_t len, struct managed_successors *o, char error[PARAM_ERROR_MAX])
{
    struct param_value v = {0};
    if (!param_parse_text(&params[PARAM_QUORUM_MEMBERS], text, len, &v, error))
        return false;
    *o = (struct managed_successors){.known = 1};
    o->n = votes_split(v.text, o->at);
    return true;
}

void
managed_wake_workers(struct engine *e)
{
    const struct replica_sh *r = replica_shared(e->control);
    for (unsigned i = 0; e->hooks.wake && i < e->control->workers; i++)
        if (atomic_load(&r->awaited[i]) != 0)
            e->hooks.wake(e->hooks.arg, i, SHM_PROC_WANTED_LOOK);
}

/* The list is stored before the lease, and each grant changes lease_ns. So a concurrent renewal
 * that uses the old list fails (replicator/lease.c). */
static void
set_successors(struct engine *e, const struct managed_successors *others)
{
    struct managed_sh *m = managed_shared(e->control);
    config_enter(e);
    if (memcmp(&m->others, others, sizeof *others) != 0) {
        m->others = *others;
        atomic_fetch_add(&m->others_given, 1);
    }
    config_leave(e);
}

enum lease_grant
managed_give_lease(struct engine *e, uint64_t token, int64_t clock_ns, int64_t ms,
    const struct managed_successors *others)
{
    struct votes_sh *v = votes_shared(e->control);
    int64_t until = clock_ns + ms * 1000000;
    enum lease_grant result = lease_state_check(v, token, until, clock_boot_ns());
    if (result != LEASE_GRANTED)
        return result;
    set_successors(e, others);
    result = lease_state_grant(v, token, until, clock_boot_ns());
    if (result != LEASE_GRANTED)
        return result;
    atomic_store(&managed_shared(e->control)->leased_ns, until);
    atomic_store(&managed_shared(e->control)->spoken_ns, until);
    managed_wake_workers(e);
    return LEASE_GRANTED;
}

bool
managed_is_leased(const struct engine *e)
{
    const struct managed_sh *m = managed_shared(e->control);
    return m->etcd[0] && clock_boot_ns() < atomic_load(&m->leased_ns);
}

/* ---- the etcd cluster ------------------------------------------------------------------------ */

bool
managed_bind_etcd(struct engine *e, const char *old, const char *new, const char *at)
{
    struct managed_sh *m = managed_shared(e->control);
    config_enter(e);
    bool same = strcmp(m->etcd, old) == 0;
    if (same && new[0]) {
        /* `members` stays: the new etcd cluster learns the possible successors from it */
        snprintf(m->etcd, sizeof m->etcd, "%s", new);
        snprintf(m->etcd_at, sizeof m->etcd_at, "%s", at);
        atomic_fetch_add(&m->told, 1);
    } else if (same) {
        managed_forget(m);
    }
    config_leave(e);
    if (same)
        managed_note_order(e);
    return same;
}

/* ---- state stored for sentinels -------------------------------------------------------------- */

void
managed_forget(struct managed_sh *m)
{
    static const struct token_memory nothing;
    m->etcd[0] = '\0';
    remember(m, &nothing);
    atomic_fetch_add(&m->told, 1);
}

void
managed_unbind_etcd(struct engine *e)
{
    config_enter(e);
    managed_forget(managed_shared(e->control));
    config_leave(e);
}

bool
managed_keep(struct engine *e, const struct token_memory *memory)
{
    struct managed_sh *m = managed_shared(e->control);
    config_enter(e);
    bool same = strcmp(m->etcd, memory->etcd) == 0;
    if (same) {
        remember(m, memory);
        atomic_fetch_add(&m->told, 1);
    }
    config_leave(e);
    return same;
}

struct token_memory
managed_memory(const struct managed_sh *m)
{
    struct token_memory x = {.leases_ms = m->leases_ms};
    snprintf(x.etcd, sizeof x.etcd, "%s", m->etcd);
    snprintf(x.etcd_at, sizeof x.etcd_at, "%s", m->etcd_at);
    snprintf(x.members, sizeof x.members, "%s", m->members);
    snprintf(x.known_as, sizeof x.known_as, "%s", m->known_as);
    snprintf(x.sentinels, sizeof x.sentinels, "%s", m->sentinels);
    snprintf(x.receipts, sizeof x.receipts, "%s", m->receipts);
    return x;
}

void
managed_note_order(struct engine *e)
{
    _Atomic int64_t *spoken = &managed_shared(e->control)->spoken_ns;
    int64_t had = atomic_load(spoken), now = clock_boot_ns();
    while (had < now && !atomic_compare_exchange_weak(spoken, &had, now))
        ;
}

static long
since_ms(const _Atomic int64_t *then_ns)
{
    int64_t since = clock_boot_ns() - atomic_load(then_ns);
    return since > 0 ? (long)(since / 1000000) : 0;
}

long
managed_silent_ms(const struct engine *e)
{
    return since_ms(&managed_shared(e->control)->spoken_ns);
}

void
managed_note_poll(struct engine *e)
{
    atomic_store(&managed_shared(e->control)->looked_ns, clock_boot_ns());
}

long
managed_unseen_ms(const struct engine *e)
{
    return since_ms(&managed_shared(e->control)->looked_ns);
}
