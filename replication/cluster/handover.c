/* handover.c - see handover.h. */
#include "replication/cluster/handover.h"

#include "lib/base/clock.h"
#include "lib/base/slot_set.h"
#include "replication/cluster/cluster.h"
#include "replication/cluster/cluster_change.h"
#include "replication/cluster/cluster_route.h"
#include "runtime/exec/departure.h"
#include "replication/replica/replica.h"
#include "runtime/server/check.h"
#include "runtime/server/restoring.h"
#include "runtime/config/config.h"
#include "runtime/server/moving.h"

static bool
any(const struct cluster_map_sh *m)
{
    uint64_t bits = 0;
    for (size_t i = 0; i < sizeof m->handover / sizeof m->handover[0]; i++)
        bits |= m->handover[i];
    return bits != 0;
}

/* ---- paused requests ------------------------------------------------------------------------- */

bool
handover_holds(const struct check_request *q)
{
    const struct cluster_map_sh *m = q->engine->map;
    unsigned slot;
    return m->handover_ms != 0 && !(q->session->flags & SESSION_FILLS) &&
        cluster_route_slot(q, &slot) && cluster_map_in_handover(m, slot);
}

/* ---- the slots ------------------------------------------------------------------------------- */

bool
handover_slots(struct cmd *c, struct slot_set *s)
{
    if (!cluster_is_on(c))
        return false;
    if (slot_set_read(s, cmd_arg(c, 2), cmd_arg_len(c, 2)))
        return true;
    cmd_error(c, "ERR Slots must be numbers or ranges, for example: 0-5460 7000");
    return false;
}

/* The slots, if there is a map. False: an error was replied. */
static bool
read_map(struct cmd *c, const struct cluster_map_sh *old, struct slot_set *s)
{
    if (!old)
        cmd_error(c, "CLUSTERDOWN This node has no cluster map yet");
    return old && handover_slots(c, s);
}

/* The node in argument 3; CLUSTER_NOBODY: an error was replied. */
static unsigned
read_node(struct cmd *c, const struct cluster_map_sh *m)
{
    unsigned node = cluster_map_find(m, cmd_arg(c, 3), cmd_arg_len(c, 3));
    if (node == CLUSTER_NOBODY)
        cmd_error(c, "ERR Unknown node %.*s", (int)cmd_arg_len(c, 3), cmd_arg(c, 3));
    return node;
}

/* ---- changes of the map ---------------------------------------------------------------------- */

/* With RELEASE nobody copies the slots, which should be empty or migrate key by key. */
static bool
is_release(const struct cmd *c)
{
    return c->row->run == cmd_kvstash_release;
}

static bool
pause_slots(struct cmd *c, const struct cluster_map_sh *old, struct cluster_map_sh *m)
{
    struct slot_set s;
    if (!read_map(c, old, &s) || read_node(c, m) == CLUSTER_NOBODY)
        return false;
    /* the target would not learn that a restore is unfinished */
    if (restoring_is_on(c->engine->control)) {
        cmd_error(c, RESTORING_TEXT);
        return false;
    }
    if (moving_is_on(c->engine->control)) { /* its record covers the slots that it has now */
        cmd_error(c, MOVING_TEXT);
        return false;
    }
    for (unsigned slot = 0; slot < CLUSTER_SLOTS; slot++) {
        if (!slot_set_has(&s, slot))
            continue;
        if (m->owner[slot] != m->myself || (m->other[slot] != CLUSTER_NOBODY && !is_release(c))) {
            cmd_error(
                c, "ERR Slot %u is not owned by this node, or is already being migrated", slot);
            return false;
        }
        if (cluster_map_in_handover(m, slot)) { /* KEEP of that hand-over may still come */
            cmd_error(
                c, "ERR Slot %u is being handed over already: try again in some seconds", slot);
            return false;
        }
        m->handover[slot / 64] |= 1ull << (slot % 64);
    }
    if (m->handover_ms == 0) { /* else keep the deadline of the clients that already wait */
        atomic_store(&cluster_shared(c->engine->control)->handover_abandoned, 0);
        m->handover_ms = clock_ms();
    }
    return true;
}

static bool
hand_over(struct cmd *c, const struct cluster_map_sh *old, struct cluster_map_sh *m)
{
    struct slot_set s;
    unsigned node = read_map(c, old, &s) ? read_node(c, m) : CLUSTER_NOBODY;
    for (unsigned slot = 0; slot < CLUSTER_SLOTS && node != CLUSTER_NOBODY; slot++)
        if (slot_set_has(&s, slot) && cluster_map_in_handover(m, slot))
            m->owner[slot] = (uint16_t)node;
    return node != CLUSTER_NOBODY;
}

static bool
resume_slots(struct cmd *c, const struct cluster_map_sh *old, struct cluster_map_sh *m)
{
    struct slot_set s;
    if (!read_map(c, old, &s))
        return false;
    for (unsigned slot = 0; slot < CLUSTER_SLOTS; slot++)
        if (slot_set_has(&s, slot) && cluster_map_in_handover(m, slot)) {
            m->owner[slot] = m->myself;
            m->handover[slot / 64] &= ~(1ull << (slot % 64));
        }
    if (!any(m))
        m->handover_ms = 0;
    return true;
}

void
handover_carry(const struct cluster_map_sh *old, struct cluster_map_sh *new)
{
    for (unsigned slot = 0; slot < CLUSTER_SLOTS && old->handover_ms != 0; slot++) {
        if (!cluster_map_in_handover(old, slot) || new->owner[slot] != new->myself)
            continue;
        unsigned owner = cluster_map_find(new, old->node[old->owner[slot]].id, CLUSTER_ID);
        new->handover[slot / 64] |= 1ull << (slot % 64);
        new->handover_ms = old->handover_ms;
        new->owner[slot] = (uint16_t)owner;
    }
}

void
handover_session_end(struct engine *e, struct session *s)
{
    if (s->flags & SESSION_HANDS)
        atomic_store(&cluster_shared(e->control)->handover_abandoned, 1);
}

/* The handover's outcome is known. */
static void
end_handover(struct cmd *c)
{
    c->session->flags &= ~(uint64_t)SESSION_HANDS;
    resp_out_ok(c->out);
}

/* Does the replication stream have the last writes to these slots? A busy server cannot wait for
 * those to all slots. */
static bool
stream_has_writes(const struct cmd *c)
{
    return tickets_offset(&replica_shared(c->engine->control)->tickets, cluster_change_ticket(c)) !=
        UINT64_MAX;
}

/* Replies the slots whose handover has timed out or lost its client, or an empty string. That
 * includes slots after HANDED that no map has confirmed: they may have come back before the agent
 * noticed. */
static void
reply_stuck(struct cmd *c)
{
    const struct cluster_map_sh *m = c->engine->map;
    struct slot_set s = {{0}};
    struct buf text;
    bool late = m && m->handover_ms != 0 &&
        (cluster_map_handover_is_late(m) ||
            atomic_load(&cluster_shared(c->engine->control)->handover_abandoned) != 0);
    for (unsigned slot = 0; late && slot < CLUSTER_SLOTS; slot++)
        if (cluster_map_in_handover(m, slot))
            slot_set_add(&s, slot);
    buf_init(&text);
    slot_set_write(&s, &text);
    resp_out_bulk(c->out, buf_pending(&text) ? buf_head(&text) : "", buf_pending(&text));
    buf_destroy(&text);
}

/* Counts the keys of the slots that were just paused, to which nobody can add any. */
static uint64_t
count_keys(struct cmd *c)
{
    struct slot_set s = {{0}};
    uint64_t n = 0;
    handover_slots(c, &s); /* already validated */
    for (unsigned slot = 0; slot < CLUSTER_SLOTS; slot++)
        n += slot_set_has(&s, slot) ? departure_slot_keys(c->engine, slot) : 0;
    return n;
}

/* Do clients of the slots wait now? False: an error was replied, or the request runs again. */
static bool
has_paused(struct cmd *c)
{
    c->session->flags |= SESSION_HANDS;
    if (cluster_change(c, pause_slots))
        return true;
    if (!c->again)
        c->session->flags &= ~(uint64_t)SESSION_HANDS;
    return false;
}

void
cmd_kvstash_release(struct cmd *c)
{
    if (has_paused(c))
        resp_out_int(c->out, (int64_t)count_keys(c));
}

void
cmd_kvstash_hand(struct cmd *c)
{
    if (c->argc == 2 && cluster_is_on(c))
        reply_stuck(c);
    if (c->argc == 3 || c->argc > 4)
        cmd_error_syntax(c);
    if (c->argc != 4 || !has_paused(c))
        return;
    if (stream_has_writes(c))
        resp_out_int(c->out, (int64_t)replica_offset(replica_shared(c->engine->control)));
    else
        c->again = true;
}

void
cmd_kvstash_handed(struct cmd *c)
{
    if (cluster_change(c, hand_over))
        end_handover(c);
}

void
cmd_kvstash_keep(struct cmd *c)
{
    if (cluster_change(c, resume_slots))
        end_handover(c);
}

/* ---- keys ------------------------------------------------------------------------------------ */

/* Makes this client the one that may write to other nodes' slots. False: a newer client, with a
 * higher id, already is. */
static bool
take_right(struct engine *e, uint64_t client)
{
    struct cluster_sh *shared = cluster_shared(e->control);
    config_enter(e);
    bool newest = atomic_load(&shared->fills) <= client;
    if (newest)
        atomic_store(&shared->fills, client);
    config_leave(e);
    return newest;
}

/* Gives the right to a new id, which no client has. */
static void
revoke_right(struct cmd *c)
{
    struct engine *e = c->engine;
    if (!c->session->awaits) {
        take_right(e, atomic_fetch_add(&e->control->next_client, 1) + 1);
        e->exec.fills = atomic_load(&cluster_shared(e->control)->fills);
        cluster_change_await(c);
    }
    if (cluster_change(c, NULL))
        resp_out_ok(c->out);
}

void
handover_note_flush(const struct engine *e)
{
    atomic_fetch_add(&cluster_shared(e->control)->flushes, 1);
}

void
cmd_kvstash_fill(struct cmd *c)
{
    if (!cluster_is_on(c))
        return;
    if (cmd_arg_is(c, 2, "revoke")) {
        revoke_right(c);
        return;
    }
    if (cmd_arg_is(c, 2, "flushes")) {
        resp_out_int(c->out, (int64_t)atomic_load(&cluster_shared(c->engine->control)->flushes));
        return;
    }
    if (!cmd_arg_is(c, 2, "nowait")) {
        cmd_error_syntax(c);
        return;
    }
    if (!c->session->awaits) {
        if (!take_right(c->engine, c->session->id)) {
            cmd_error(c, "ERR Another client is copying slots to this node");
            return;
        }
        c->session->flags |= SESSION_FILLS;
        c->session->flags &= ~SESSION_ROLLS_BACK; /* it repeats what has committed elsewhere */
        c->engine->exec.fills = c->session->id;   /* this worker is in the middle of a turn */
        cluster_change_await(c);
    }
    if (cluster_change(c, NULL))
        resp_out_int(c->out, (int64_t)c->session->id);
}
