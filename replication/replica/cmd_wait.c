/* cmd_wait.c - see cmd_wait.h. */
#include "replication/replica/cmd_wait.h"

#include "runtime/clients/waiting.h"
#include "replication/replica/replica.h"
#include "runtime/call/cmd.h"
#include "runtime/server/persist.h"

#define NO_FILE "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled."

/* A session's wait. It is in its worker's list while the client waits, and perhaps a little
 * longer. */
struct ack_wait {
    struct session *session; /* NULL: it is not in the list */
    struct ack_wait *next;
    uint64_t name; /* identifies this wait (waiting_name) */
    uint64_t goal; /* offset; UINT64_MAX: the client's writes are not in the stream yet */
    int64_t replicas;
    bool disks;      /* WAITAOF: the replicas' disks count */
    int64_t local;   /* 1: this server's disk must have all writes */
    uint64_t ticket; /* up to this ticket */
};

/* How many local disks and replicas have the writes. */
struct acks {
    int64_t local, replicas;
};

static void
unlink_wait(struct engine *e, const struct ack_wait *w)
{
    for (struct ack_wait **at = &e->ack_waits; *at; at = &(*at)->next) {
        if (*at != w)
            continue;
        *at = w->next;
        return;
    }
}

static void
end_session(struct engine *e, struct session *s)
{
    const struct ack_wait *w = part_session_peek(s, PART_replica_wait);
    if (w && w->session)
        unlink_wait(e, w);
}

const struct part part_replica_wait = {.name = "replica_wait",
    .session = sizeof(struct ack_wait),
    .session_end = end_session};

/* ---- counting -------------------------------------------------------------------------------- */

static struct acks
count(const struct engine *e, const struct session *s, struct ack_wait *w)
{
    const struct replica_sh *r = replica_shared(e->control);
    if (w->goal == UINT64_MAX)
        w->goal = s->written ? tickets_offset(&r->tickets, s->written) : 0;
    if (!w->disks)
        return (struct acks){.replicas = replica_count(r, REPLICA_HAS, w->goal)};
    return (struct acks){.local = persist_synced(e) > w->ticket,
        .replicas = replica_count(r, REPLICA_HAS_SYNCED, w->goal ? w->goal : 1)};
}

static bool
is_enough(const struct ack_wait *w, const struct acks *n)
{
    return n->local >= w->local && n->replicas >= w->replicas;
}

/* ---- replies --------------------------------------------------------------------------------- */

static void
put(struct resp_out *out, const struct ack_wait *w, const struct acks *n)
{
    if (w->disks) {
        resp_out_array(out, 2);
        resp_out_int(out, n->local);
    }
    resp_out_int(out, n->replicas);
}

/* Does the client wait for this server's disk, although appendonly is off? */
static bool
lacks_file(const struct engine *e, const struct ack_wait *w)
{
    return w->local > 0 && !config_wants_log(&e->control->config.live);
}

static void
end_wait(struct engine *e, struct session *s, struct resp_out *out)
{
    struct ack_wait *w = part_session_peek(s, PART_replica_wait);
    const struct acks n = count(e, s, w);
    if (lacks_file(e, w))
        resp_out_error(out, NO_FILE);
    else
        put(out, w, &n);
}

/* ---- waiting --------------------------------------------------------------------------------- */

static void
wait_on(struct cmd *c, const struct ack_wait *what)
{
    struct engine *e = c->engine;
    struct replica_sh *r = replica_shared(e->control);
    struct ack_wait *w = part_session_peek(c->session, PART_replica_wait);
    bool listed = w->session != NULL;
    struct ack_wait *next = listed ? w->next : e->ack_waits;
    *w = *what;
    w->session = c->session;
    w->next = next;
    if (!listed)
        e->ack_waits = w;
    w->name = waiting_name(c->session);
    waiting_ends_with(c->session, end_wait);
    /* Set this before asking the replicas and checking the disk, so that no answer is missed. */
    atomic_fetch_or(
        &r->awaited[e->slot], REPLICA_CLIENTS_WAIT | (w->local > 0 ? REPLICA_DISKS_WAIT : 0));
    e->synced_seen = UINT64_MAX; /* forces a check in this turn */
    if (w->replicas > 0) { /* also with a quorum, because a new replica may have said nothing */
        atomic_fetch_add(&r->asks, 1);
        e->has_asked_replicas = true;
    }
    if (w->disks)
        persist_ask(e);
}

static void
wait_for(struct cmd *c, struct ack_wait *w, int64_t timeout_ms)
{
    w->goal = UINT64_MAX;
    w->ticket = atomic_load(&c->engine->region->header->ticket) - 1;
    const struct acks n = count(c->engine, c->session, w);
    if (is_enough(w, &n) || !part_session(c->session, PART_replica_wait) ||
        !waiting_begin(c, timeout_ms))
        put(c->out, w, &n);
    else if (c->session->waiting)
        wait_on(c, w);
}

static bool
is_replica(const struct cmd *c)
{
    return replica_role(replica_shared(c->engine->control)).host[0] != '\0';
}

void
cmd_wait(struct cmd *c)
{
    struct ack_wait w = {0};
    int64_t timeout_ms;
    if (is_replica(c)) {
        cmd_error(c,
            "ERR WAIT cannot be used with replica instances. Please also note that since "
            "Redis 4.0 if a replica is configured to be writable (which is not the default) writes "
            "to replicas are just local and are not propagated.");
        return;
    }
    if (cmd_arg_int(c, 1, &w.replicas) && cmd_arg_timeout_ms(c, 2, &timeout_ms))
        wait_for(c, &w, timeout_ms);
}

void
cmd_waitaof(struct cmd *c)
{
    struct ack_wait w = {.disks = true};
    int64_t timeout_ms;
    if (!cmd_arg_int_range(c, 1, 0, 1, &w.local, NULL) ||
        !cmd_arg_int_range(
            c, 2, 0, INT64_MAX, &w.replicas, "ERR value is out of range, must be positive") ||
        !cmd_arg_timeout_ms(c, 3, &timeout_ms))
        return;
    if (is_replica(c))
        cmd_error(c,
            "ERR WAITAOF cannot be used with replica instances. Please also note that writes to "
            "replicas are just local and are not propagated.");
    else if (lacks_file(c->engine, &w))
        cmd_error(c, NO_FILE);
    else
        wait_for(c, &w, timeout_ms);
}

/* ---- ending waits ---------------------------------------------------------------------------- */

/* Is the client still waiting? */
static bool
waits(struct engine *e, struct ack_wait *w)
{
    if (waiting_name(w->session) != w->name)
        return false; /* it has timed out, or was unblocked */
    const struct acks n = count(e, w->session, w);
    return (!is_enough(w, &n) && !lacks_file(e, w)) || !waiting_time_out(e, w->session);
}

static void
check_acks(struct engine *e)
{
    uint32_t awaited = 0;
    for (struct ack_wait **at = &e->ack_waits, *w; (w = *at) != NULL;) {
        if (waits(e, w)) {
            awaited |= REPLICA_CLIENTS_WAIT | (w->local > 0 ? REPLICA_DISKS_WAIT : 0);
            at = &w->next;
            continue;
        }
        *at = w->next;
        w->session = NULL;
    }
    atomic_fetch_and(&replica_shared(e->control)->awaited[e->slot],
        ~((REPLICA_CLIENTS_WAIT | REPLICA_DISKS_WAIT) & ~awaited));
}

void
cmd_wait_turn(struct engine *e)
{
    const struct replica_sh *r = replica_shared(e->control);
    uint64_t acks = atomic_load_explicit(&r->acks, memory_order_acquire);
    uint64_t role = atomic_load_explicit(&r->upstream.role_now, memory_order_acquire);
    if (__builtin_expect(role != e->role_seen, 0)) {
        if (e->role_seen != 0 && replica_role(r).host[0])
            waiting_close_all(e,
                "UNBLOCKED force unblock from blocking operation, instance state changed "
                "(master -> replica?)");
        e->role_seen = role;
    }
    if (__builtin_expect(
            e->ack_waits && (acks != e->acks_seen || persist_synced(e) != e->synced_seen), 0)) {
        e->acks_seen = acks;
        e->synced_seen = persist_synced(e);
        check_acks(e);
    }
}
