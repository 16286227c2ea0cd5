/* failover.c - see failover.h. */
#include "replication/replica/failover.h"

#include <string.h>
#include <strings.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "replication/replica/managed.h"
#include "runtime/call/cmd.h"
#include "runtime/config/config.h"
#include "runtime/server/order.h"
#include "shm/shm_crash.h"
#include "shm/alloc/shm_epoch.h"

static struct failover_sh *
failover_shared(const struct engine *e)
{
    return &replica_shared(e->control)->failover;
}

/* ---- clients' writes ------------------------------------------------------------------------- */

/* Call it under CONFIG, after the state is published. If the worker that began the failover dies
 * here, the replicator pauses the writes. */
static void
pause_writes(struct engine *e)
{
    struct control_sh *c = e->control;
    atomic_store(&c->pause_all, 0);
    atomic_store(&c->pause_until_ms, INT64_MAX);
}

static void
resume_writes(struct engine *e, const struct failover_sh *f)
{
    struct control_sh *c = e->control;
    if (atomic_load(&c->pause_until_ms) != INT64_MAX)
        return; /* CLIENT UNPAUSE */
    atomic_store(&c->pause_all, f->pause_all);
    atomic_store(&c->pause_until_ms, f->pause_ms);
}

/* ---- the replicas ---------------------------------------------------------------------------- */

/* NULL: there is none at this address. */
static const struct downstream_sh *
find(const struct replica_sh *r, const struct replica_role *at)
{
    for (unsigned i = 0; i < DOWNSTREAM_MAX; i++) {
        const struct downstream_sh *f = &r->downstream[i];
        if (atomic_load(&f->state) != DOWNSTREAM_NONE && f->port == at->port &&
            strcasecmp(f->ip, at->host) == 0)
            return f;
    }
    return NULL;
}

/* Returns the next primary: the named replica, or any, once it has caught up. In a group that votes
 * the stream continues with pings, which the next primary copies when it is elected. */
static const struct downstream_sh *
successor(const struct engine *e, unsigned excluded)
{
    const struct replica_sh *r = replica_shared(e->control);
    const struct replica_role *to = &r->failover.to;
    uint64_t end = votes_on(e) ? r->failover.end : replica_offset(r);
    for (unsigned i = 0; i < DOWNSTREAM_MAX; i++) {
        const struct downstream_sh *f = &r->downstream[i];
        if (excluded & (1u << atomic_load(&f->member) >> 1))
            continue;
        /* if the stream is empty, only an acknowledgement shows that it has loaded its full sync */
        if (atomic_load(&f->state) == DOWNSTREAM_ONLINE && atomic_load(&f->says) &&
            atomic_load(&f->acked) >= end && (!to->host[0] || f == find(r, to)))
            return f;
    }
    return NULL;
}

/* ---- the steps of a failover ----------------------------------------------------------------- */

void
failover_end(struct engine *e, bool resumes_as_primary, const char *why)
{
    static const struct replica_role none;
    struct failover_sh *f = failover_shared(e);
    config_enter(e);
    bool runs = atomic_load(&f->state) != FAILOVER_NONE;
    if (runs && resumes_as_primary)
        replica_ask_role_locked(
            e, &none, NULL); /* first, so that the failover continues after a crash here */
    if (runs)
        resume_writes(e, f);
    atomic_store(&f->state, FAILOVER_NONE);
    config_leave(e);
    if (runs)
        log_notice("failover ended: %s", why);
}

bool
failover_yields(struct engine *e, const struct replica_role *to)
{
    const struct failover_sh *f = failover_shared(e);
    config_enter(e);
    bool runs = atomic_load(&f->state) != FAILOVER_NONE;
    bool other = atomic_load(&f->state) == FAILOVER_REPLICATES &&
        (f->to.port != to->port || strcasecmp(f->to.host, to->host) != 0);
    config_leave(e);
    if (other)
        failover_end(e, false, "REPLICAOF named another primary");
    return !runs || other;
}

static void
switch_to_successor(struct engine *e, const struct replica_role *to)
{
    struct failover_sh *f = failover_shared(e);
    config_enter(e);
    bool waits = atomic_load(&f->state) == FAILOVER_WAITS;
    if (waits) {
        f->to = *to;
        atomic_store(&f->state, FAILOVER_REPLICATES);
        SHM_POINT();
    }
    config_leave(e);
    if (waits)
        log_notice("failover: promoting %s:%u to primary", to->host, to->port);
}

/* Must this server replicate the next primary, and has no process ordered that yet? */
static bool
lacks_order(const struct engine *e)
{
    const struct replica_sh *r = replica_shared(e->control);
    return failover_state(r) == FAILOVER_REPLICATES && !replica_role(r).host[0] &&
        !order_is_open(order_of(e->control, ORDER_REPLICAOF));
}

static void
ask_to_replicate(struct engine *e)
{
    config_enter(e);
    if (lacks_order(e)) /* check again: FAILOVER ABORT may have run */
        replica_ask_role_locked(e, &failover_shared(e)->to, NULL);
    config_leave(e);
}

/* Have all writes that began before the pause reached the stream? */
static bool
writes_have_drained(struct engine *e, struct failover_sh *f)
{
    if (f->epoch == 0) {
        config_enter(e);
        if (atomic_load(&f->state) == FAILOVER_WAITS) /* FAILOVER ABORT may have run */
            pause_writes(e);
        config_leave(e);
        f->end = 0;
        f->epoch = shm_epoch_raise(e->region);
    }
    if (f->end != 0)
        return true;
    if (!shm_epoch_passed(e->region, f->epoch, e->slot) ||
        tickets_offset(&replica_shared(e->control)->tickets,
            atomic_load(&e->region->header->ticket) - 1) == UINT64_MAX)
        return false;
    f->end = replica_offset(replica_shared(e->control)); /* still 0 if the stream is empty */
    return true;
}

/* Promotes a replica that is ready, or ends a failover that cannot succeed. */
static void
look_for_successor(struct engine *e, struct failover_sh *f, struct failover_survey survey)
{
    bool late = f->until_ms != 0 && clock_ms() >= f->until_ms;
    bool caught_up = writes_have_drained(e, f) && successor(e, 0);
    unsigned excluded = survey.unable | (late ? 0 : survey.pending);
    const struct downstream_sh *next = caught_up ? successor(e, excluded) : NULL;
    struct votes_sh *v = votes_shared(e->control);
    uint64_t chosen = atomic_load(&v->successor);
    if (next && chosen) /* stay the primary until the successor requests a vote (resign.h) */
        atomic_store(&v->handover, MEMBERSHIP_PROBE + chosen);
    if (next && !chosen) {
        struct replica_role to = {.port = next->port};
        memcpy(to.host, next->ip, sizeof next->ip);
        switch_to_successor(e, &to);
    } else if (late && f->force) {
        struct replica_role to = f->to;
        switch_to_successor(e, &to);
    } else if (caught_up && !f->force && !successor(e, survey.unable)) {
        failover_end(e, false,
            "the replica could not be elected: it must reach itself and a majority at the "
            "addresses in quorum-members");
    } else if (late) {
        failover_end(e, false,
            next ? "the successor was not elected in time"
                 : "no replica caught up before the timeout");
    }
}

void
failover_look(struct engine *e, struct failover_survey survey)
{
    const struct replica_sh *r = replica_shared(e->control);
    bool waits = failover_state(r) == FAILOVER_WAITS;
    if (waits && replica_role(r).host[0]) /* its group has elected another one meanwhile */
        failover_end(e, false, "this server is no longer the primary");
    else if (waits)
        look_for_successor(e, failover_shared(e), survey);
    if (lacks_order(e)) /* also if the previous replicator died before this step */
        ask_to_replicate(e);
}

/* ---- the command ----------------------------------------------------------------------------- */

struct words {
    struct replica_role to;
    int64_t timeout_ms;
    bool force;
};

/* TO host port, TIMEOUT milliseconds, FORCE: each once. False: an error was replied. */
static bool
read_options(struct cmd *c, struct words *w)
{
    int64_t port;
    for (int i = 1; i < c->argc; i++) {
        if (cmd_arg_is(c, i, "timeout") && i + 1 < c->argc && w->timeout_ms == 0) {
            if (!cmd_arg_int(c, ++i, &w->timeout_ms))
                return false;
            if (w->timeout_ms <= 0) {
                cmd_error(c, "ERR FAILOVER timeout must be greater than 0");
                return false;
            }
        } else if (cmd_arg_is(c, i, "to") && i + 2 < c->argc && !w->to.host[0]) {
            size_t n = cmd_arg_len(c, i + 1);
            if (!cmd_arg_int(c, i + 2, &port))
                return false;
            memcpy(w->to.host, cmd_arg(c, i + 1), n < REPLICA_HOST_MAX ? n : REPLICA_HOST_MAX - 1);
            w->to.port = port > 0 && port <= UINT16_MAX ? (uint32_t)port : UINT32_MAX;
            i += 2;
        } else if (cmd_arg_is(c, i, "force") && !w->force) {
            w->force = true;
        } else {
            cmd_error_syntax(c);
            return false;
        }
    }
    return true;
}

/* Returns the error that refuses the failover, or NULL. */
static const char *
refusal(const struct replica_sh *r, const struct words *w)
{
    const struct downstream_sh *to = w->to.host[0] ? find(r, &w->to) : NULL;
    if (failover_state(r) != FAILOVER_NONE)
        return "ERR FAILOVER already in progress.";
    if (replica_role(r).host[0])
        return "ERR FAILOVER is not valid when server is a replica.";
    if (replica_count_connected(r) == 0)
        return "ERR FAILOVER requires connected replicas.";
    if (w->force && (!w->to.host[0] || w->timeout_ms == 0))
        return "ERR FAILOVER with force option requires both a timeout and target HOST and IP.";
    if (w->to.host[0] && !to)
        return "ERR FAILOVER target HOST and PORT is not a replica.";
    if (to && atomic_load(&to->state) != DOWNSTREAM_ONLINE)
        return "ERR FAILOVER target replica is not online.";
    return NULL;
}

/* Returns an error, or NULL if the failover has begun. */
static const char *
begin(struct engine *e, const struct words *w)
{
    struct failover_sh *f = failover_shared(e);
    config_enter(e);
    const char *why = refusal(replica_shared(e->control), w);
    if (!why) {
        f->to = w->to;
        f->force = w->force;
        f->until_ms = w->timeout_ms ? clock_ms() + MIN(w->timeout_ms, INT64_MAX / 2) : 0;
        f->pause_ms = atomic_load(&e->control->pause_until_ms);
        f->pause_all = atomic_load(&e->control->pause_all);
        f->epoch = 0;
        SHM_POINT();
        atomic_store(&f->state, FAILOVER_WAITS);
        SHM_POINT();
        pause_writes(e);
    }
    config_leave(e);
    return why;
}

bool
failover_begin(struct engine *e, const struct replica_role *to, int64_t timeout_ms)
{
    return begin(e, &(struct words){.to = *to, .timeout_ms = timeout_ms}) == NULL;
}

void
cmd_failover(struct cmd *c)
{
    const struct replica_sh *r = replica_shared(c->engine->control);
    struct words w = {0};
    if (c->engine->cluster) {
        cmd_error(
            c, "ERR FAILOVER not allowed in cluster mode. Use CLUSTER FAILOVER command instead.");
        return;
    }
    if (managed_refuses(c))
        return;
    if (c->argc != 2 || !cmd_arg_is(c, 1, "abort")) {
        if (!read_options(c, &w))
            return;
        const char *why = begin(c->engine, &w);
        if (why)
            cmd_error(c, "%s", why);
        else
            resp_out_ok(c->out);
        return;
    }
    if (failover_state(r) == FAILOVER_NONE) {
        cmd_error(c, "ERR No failover in progress.");
        return;
    }
    failover_end(c->engine, failover_state(r) == FAILOVER_REPLICATES, "FAILOVER ABORT");
    resp_out_ok(c->out);
}
