/* role.c - see role.h. */
#include "replication/replicator/role.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "runtime/clients/moving_clients.h"
#include "replication/replica/failover.h"
#include "replication/replica/managed.h"
#include "replication/replicator/candidate.h"
#include "replication/replicator/downstream.h"
#include "replication/replicator/token_store.h"
#include "replication/replicator/upstream.h"
#include "runtime/server/order.h"
#include "runtime/server/process.h"
#include "shm/alloc/shm_back.h"
#include "shm/shm_crash.h"
#include "shm/tx/shm_mode.h"
#include "shm/shm_proc.h"

static struct order_sh *
order(const struct replicator *r)
{
    return order_of(r->engine.control, ORDER_REPLICAOF);
}

static void
wake_persister(const struct replicator *r)
{
    process_want(r->heritage, heritage_first(r->heritage, SHM_PROC_PERSISTER), SHM_PROC_WANTED_LOG);
}

/* Has the persister started (`wanted`) or stopped writing the stream? */
static bool
feeds(const struct replicator *r, bool wanted)
{
    return atomic_load(&r->sh->upstream.feeds) == (wanted ? UPSTREAM_FEEDS : UPSTREAM_FEEDS_NOT);
}

static void
put_text(char text[REPLICA_HOST_MAX + 16], const struct replica_role *role)
{
    text[0] = '\0';
    if (role->host[0] && !votes_is_alone(role))
        snprintf(text, REPLICA_HOST_MAX + 16, "%s %u", role->host, role->port);
}

static bool
matches_replicaof(struct replicator *r, const struct replica_role *role)
{
    char text[REPLICA_HOST_MAX + 16], current[PARAM_TEXT_MAX];
    put_text(text, role);
    config_read_text(&r->engine, PARAM_REPLICAOF, current);
    return strcmp(text, current) == 0;
}

/* Updates the parameter `replicaof`, so that CONFIG GET shows the primary and CONFIG REWRITE keeps
 * it. */
static void
set_replicaof(struct replicator *r, const struct replica_role *role)
{
    struct param_value v = {0};
    char text[REPLICA_HOST_MAX + 16], error[PARAM_ERROR_MAX];
    put_text(text, role);
    if (!param_parse_text(&params[PARAM_REPLICAOF], text, strlen(text), &v, error)) {
        log_warning("replicaof '%s': %s", text, error);
        return;
    }
    config_enter(&r->engine);
    config_put(config_begin(&r->engine), PARAM_REPLICAOF, &v);
    config_publish(&r->engine);
    config_leave(&r->engine);
}

/* ---- becoming a replica ---------------------------------------------------------------------- */

/* Makes this process the stream's writer. */
static void
take_stream(struct replicator *r)
{
    struct shm_stream_sh *s = &r->sh->stream;
    if (shm_back(r->engine.region, s->span, sizeof s->span))
        shm_stream_take_over(&r->stream, r->engine.region, s, r->engine.slot);
}

/* Ends the CLIENT PAUSE that stopped writers for the failover. A paused replica would not apply the
 * stream. */
static void
end_pause(const struct replicator *r)
{
    atomic_store(&r->engine.control->pause_until_ms, 0);
}

/* A former primary without its group's data keeps refusing reads until its full sync is done.
 * Otherwise its clients would think that all keys were deleted. */
static void
settle_alone(const struct replicator *r, const struct replica_role *role)
{
    const struct engine *e = &r->engine;
    const bool awaits_data = managed_on(e) && !e->cluster && atomic_load(&e->control->alone) != 0 &&
        atomic_load(&votes_shared(e->control)->data) == 0 &&
        atomic_load(&r->sh->upstream.state) != UPSTREAM_CONNECTED;
    atomic_store(&e->control->alone, votes_is_alone(role) || awaits_data);
}

void
role_note_link(const struct replicator *r)
{
    const struct replica_role role = replica_role(r->sh);
    if (!atomic_load(&votes_shared(r->engine.control)->closes))
        settle_alone(r, &role);
}

/* False: not yet. */
static bool
become_replica(struct replicator *r, const struct replica_role *role)
{
    struct upstream_sh *l = &r->sh->upstream;
    struct votes_sh *v = votes_shared(r->engine.control);
    bool was_primary = atomic_load(&v->primary_token) != 0 ||
        /* a primary from before management */
        (managed_on(&r->engine) && !replica_role(r->sh).host[0]);
    if (shm_mode_role(r->engine.region) != SHM_ROLE_REPLICA)
        atomic_store(&l->role_ms, clock_ms()); /* a cluster's clients wait from now on */
    if (was_primary) { /* first of all, nobody may take it for the primary any more */
        atomic_store(&r->engine.control->alone, 1);
        /* A cluster redirects its clients to the new primary. Workers close those whose delayed
         * replies no replica will confirm (worker/hold.c). */
        if (!r->engine.cluster)
            atomic_store(&v->closes, atomic_load(&r->engine.control->next_client));
        atomic_store(&v->lease_ns, 0);
        /* management may end later */
        atomic_store(&managed_shared(r->engine.control)->leased_ns, 0);
    }
    if (shm_mode_role(r->engine.region) != SHM_ROLE_REPLICA || !atomic_load(&l->reads)) {
        shm_mode_set_role(r->engine.region, r->engine.slot, SHM_ROLE_REPLICA);
        SHM_POINT();
        atomic_store(&l->reads, 1);
        SHM_POINT();
        wake_persister(r);
    }
    if (!feeds(r, false))
        return false;
    if (replica_role(r->sh).host[0] == '\0') { /* the new stream continues after its own writes */
        take_stream(r);
        l->applied = replica_offset(r->sh);
        l->applied_db = 0; /* the next primary's stream begins with a SELECT */
        atomic_store(&l->lacks_db, 0);
        r->demoted = replica_end(r->sh);
        if (l->applied == 0 && !atomic_load(&r->sh->wanted)) { /* its data belong to no stream */
            /* a slot move's receipt may name it (slot_saves.h) */
            history_remember(&r->sh->history, r->demoted);
            atomic_store(&l->data, UPSTREAM_DATA_NONE);
        }
    }
    atomic_store(&v->primary_token, 0); /* its final offset is known now */
    atomic_store(&v->forced_ns, 0);
    candidate_end(r->candidate);
    downstream_close_all(r, "this server is switching to another primary");
    atomic_store(&l->renames, 0);
    if (!atomic_load(&v->closes) && was_primary) /* else paused clients must be closed first */
        end_pause(r);
    SHM_POINT();
    replica_set_role(r->sh, role);
    if (atomic_load(&v->closes)) /* newer clients may also take it for the primary */
        atomic_store(&v->closes, atomic_load(&r->engine.control->next_client));
    else
        settle_alone(r, role);
    SHM_POINT();
    for (unsigned i = 0; i < r->engine.control->workers; i++)
        process_want(r->heritage, i, SHM_PROC_WANTED_LOOK); /* workers notify waiting clients */
    set_replicaof(r, role);
    SHM_POINT();
    upstream_clear_faults(r->upstream);
    upstream_reconnect(r->upstream);
    upstream_watch(r->upstream); /* connect now: the next regular call is up to 0.1 s away */
    return true;
}

/* ---- becoming the primary -------------------------------------------------------------------- */

/* Truncates the stream at the applied offset, and gives it a new replication ID. Each promotion
 * makes exactly one new ID, even if the previous replicator died in here. */
static void
rename_stream(struct replicator *r)
{
    struct upstream_sh *l = &r->sh->upstream;
    if (atomic_load(&l->renames) == 0) {
        replica_truncate(r->sh, &r->stream);
        SHM_POINT();
        atomic_store(&l->promoted, replica_offset(r->sh) + 1);
        atomic_store(&l->renames, atomic_load(&r->sh->ids_now) + 1);
        SHM_POINT();
    }
    if (atomic_load(&r->sh->ids_now) < atomic_load(&l->renames))
        replica_shift_ids(r->sh);
    SHM_POINT();
    atomic_store(&l->data, UPSTREAM_DATA_APPLIED);
    SHM_POINT();
}

/* The persister's feed writes the stream from now on. False: not yet. */
static bool
give_stream(struct replicator *r)
{
    struct upstream_sh *l = &r->sh->upstream;
    atomic_store(&r->sh->wanted, 1); /* the old primary's replicas may ask for a partial sync */
    if (atomic_load(&l->reads)) {
        if (!feeds(r, false))
            return false; /* the feed is still stopping for a superseded order to replicate */
        SHM_POINT();
        atomic_store(&l->reads, 0);
        SHM_POINT();
        wake_persister(r);
    }
    return feeds(r, true);
}

/* This must run before the stream starts, because the stream announces the token first. */
static void
begin_lease(struct replicator *r)
{
    const struct votes_store s = token_store_handle(r);
    if (awaited_count(&r->engine) > 0 && replica_role(r->sh).host[0])
        lease_state_begin_unrecorded(&s);
    else
        lease_state_begin(&s);
    SHM_POINT();
}

/* False: not yet. */
static bool
become_primary(struct replicator *r)
{
    static const struct replica_role none;
    const struct votes_sh *v = votes_shared(r->engine.control);
    if (managed_on(&r->engine) && atomic_load(&v->primary_token) != atomic_load(&v->promised))
        begin_lease(r); /* also if it is the primary already: its clients stay */
    if (replica_role(r->sh).host[0]) {
        candidate_end(r->candidate);
        if (votes_on(&r->engine))
            begin_lease(r);
        upstream_disconnect(r->upstream);
        if (!votes_on(&r->engine)) /* else with its first lease (lease.c) */
            atomic_store(&r->sh->upstream.down_ms, 0);
        downstream_close_all(r, "the replication ID changed");
        atomic_store(&votes_shared(r->engine.control)->began,
            managed_on(&r->engine) ? atomic_load(&v->promised) : 0);
        rename_stream(r);
        replica_set_role(r->sh, &none);
        atomic_store(&r->engine.control->alone, 0);
        SHM_POINT();
        set_replicaof(r, &none);
        SHM_POINT();
    }
    atomic_store(&r->sh->upstream.renames, 0);
    if (shm_mode_role(r->engine.region) == SHM_ROLE_PRIMARY)
        return true;
    if (!give_stream(r))
        return false;
    shm_mode_set_role(r->engine.region, r->engine.slot, SHM_ROLE_PRIMARY);
    if (votes_needs_lease(&r->engine))
        log_notice("this server is now the primary, with token %lu",
            (unsigned long)atomic_load(&v->primary_token));
    else
        log_notice("this server is now the primary");
    return true;
}

/* ---- in a group that votes, or that sentinels manage ----------------------------------------- */

/* Must this client stay connected to get its reply? That applies to a polling sentinel, a candidate
 * that waits for this server's vote, and a client that has sent REPLICAOF, CLUSTER RESET or
 * SHUTDOWN. */
static bool
is_needed(const struct client_sh *c)
{
    static const char *const commands[] = {
        "replconf", "replicaof", "slaveof", "cluster|reset", "shutdown"};
    bool needed = strncmp(c->command, "kvstash|", 8) == 0;
    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++)
        needed |= strcmp(c->command, commands[i]) == 0;
    return needed;
}

/* The disconnect makes clients that take this server for the primary look for the new one. */
void
role_close_clients(struct replicator *r)
{
    struct votes_sh *v = votes_shared(r->engine.control);
    const struct replica_role role = replica_role(r->sh);
    const uint64_t last = atomic_load(&v->closes);
    size_t n = 0;
    if (last == 0 || shm_mode_role(r->engine.region) != SHM_ROLE_REPLICA)
        return;
    struct client_view *all = moving_clients_and_all(&r->engine, &n);
    if (!all)
        return; /* no private memory: the next call tries again */
    for (size_t i = 0; i < n; i++)
        if (all[i].worker != r->engine.slot && all[i].copy.id <= last && !is_needed(&all[i].copy))
            clients_kill(&r->engine, &all[i]);
    free(all);
    end_pause(r);
    atomic_store(&v->closes, 0);
    settle_alone(r, &role);
}

bool
role_step_down(struct replicator *r)
{
    if (!become_replica(r, &votes_alone))
        return false;
    log_warning(
        "this server is no longer the primary: another member of the group may have been elected");
    role_close_clients(r); /* at once: none of them has ordered this */
    return true;
}

/* Did the previous replicator win the election and die before the promotion, with no promise to
 * anybody else since? */
static bool
has_won(const struct votes_sh *v)
{
    uint64_t primary_token = atomic_load(&v->primary_token);
    return primary_token != 0 && primary_token == atomic_load(&v->promised);
}

/* The latest order: its number, the requested role, and the sentinel's token if a sentinel sent
 * it. */
struct role_order {
    bool ordered; /* else `role` is the current role */
    uint64_t number;
    struct replica_role role;
    struct managed_order by;
    bool found; /* it was to be promoted, but has found another primary, which `role` names */
};

/* Runs the election if one is needed. True: w->role is decided. With a promotion order the server
 * stands for election; without one it asks the others first, and may find a primary. */
static bool
is_elected(struct replicator *r, struct role_order *w, bool *soon)
{
    if (!r->looks &&
        (!votes_on(&r->engine) || !replica_role(r->sh).host[0] ||
            has_won(votes_shared(r->engine.control))))
        return true;
    enum candidate_result got = candidate_turn(r->candidate, w->number);
    /* Old clients must be closed first, or they would get the replies that no replica confirmed
     * when this server was last the primary. */
    if (got == CANDIDATE_WINS && atomic_load(&votes_shared(r->engine.control)->closes))
        got = CANDIDATE_RUNS;
    *soon = got == CANDIDATE_RUNS;
    w->found = got == CANDIDATE_FINDS;
    if (w->found)
        w->role = candidate_primary(r->candidate);
    if (got == CANDIDATE_LEAVES)
        w->role = votes_alone;
    return got == CANDIDATE_WINS || got == CANDIDATE_LEAVES || w->found;
}

/* ---- the order ------------------------------------------------------------------------------- */

void
role_open(struct replicator *r)
{
    struct replica_role role = replica_role(r->sh);
    if (!matches_replicaof(r, &role))
        set_replicaof(r, &role); /* the role in the region overrides the configuration */
    if (!role.host[0]) {
        atomic_store(&r->sh->upstream.state, UPSTREAM_NONE);
        return; /* role_turn repeats an interrupted order */
    }
    shm_mode_set_role(r->engine.region, r->engine.slot, SHM_ROLE_REPLICA);
    atomic_store(&r->sh->upstream.reads, 1);
    take_stream(r);
    upstream_reconnect(r->upstream);
}

static void
read_order(struct replicator *r, struct role_order *w)
{
    const struct order_sh *o = order(r);
    w->ordered = order_is_open(o);
    w->found = false;
    w->number = 0;
    w->role = replica_role(r->sh);
    if (!w->ordered)
        return;
    config_enter(&r->engine);
    w->number = order_last(o).number;
    w->role = r->sh->upstream.asked;
    w->by = managed_shared(r->engine.control)->role;
    config_leave(&r->engine);
}

/* Without an order: is there nothing to do? */
static bool
is_settled(struct replicator *r, const struct replica_role *role)
{
    if (votes_is_alone(role)) /* it awaits an election or an order; a primary may exist */
        return !votes_on(&r->engine);
    return shm_mode_role(r->engine.region) == (role->host[0] ? SHM_ROLE_REPLICA : SHM_ROLE_PRIMARY);
}

bool
role_turn(struct replicator *r)
{
    static const struct replica_role none;
    bool soon = true;
    struct role_order w;
    read_order(r, &w);
    if (!w.ordered && !w.role.host[0] && votes_must_wait(r->engine.control))
        return !role_step_down(r); /* quorum-members was set */
    bool settled = !w.ordered && is_settled(r, &w.role);
    bool looks = !w.ordered && (settled || votes_is_alone(&w.role)) &&
        candidate_looks(r->candidate);
    if (r->looks && !looks)
        candidate_end(r->candidate);
    r->looks = looks;
    if (settled && !looks)
        return false;
    if (looks || (!w.ordered && votes_is_alone(&w.role)))
        w.role = none;
    if (!upstream_settle(r->upstream))
        return true;
    if (w.ordered && !token_store_accept_order(r, &w.by)) {
        order_answer(order(r), w.number, 1);
        return false;
    }
    if (!w.role.host[0] && !is_elected(r, &w, &soon))
        return soon;
    if (!(w.role.host[0] ? become_replica(r, &w.role) : become_primary(r)))
        return true;
    if (w.found)
        log_notice("%s:%u is the group's primary: this server becomes its replica", w.role.host,
            w.role.port);
    if (w.ordered) {
        atomic_store(&managed_shared(r->engine.control)->held, 0);
        order_answer(order(r), w.number, w.found);
    }
    return false;
}
