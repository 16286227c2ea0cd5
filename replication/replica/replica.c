/* replica.c - see replica.h. */
#include "replication/replica/replica.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "lib/base/xassert.h"
#include "replication/replica/managed.h"
#include "replication/replica/votes.h"
#include "runtime/config/config.h"
#include "runtime/memory/room.h"
#include "runtime/server/engine.h"
#include "runtime/server/order.h"
#include "shm/tx/shm_mode.h"
#include "shm/log/shm_ring.h"
#include "shm/tx/shm_tx.h"

void
replica_draw_id(char id[REPLICA_ID + 1])
{
    uint8_t bytes[REPLICA_ID / 2];
    if (getrandom(bytes, sizeof bytes, 0) != sizeof bytes)
        memset(bytes, 0, sizeof bytes); /* cannot happen: it has just worked for the master */
    for (size_t i = 0; i < sizeof bytes; i++)
        snprintf(id + 2 * i, 3, "%02x", bytes[i]);
}

void
replica_ids(const struct replica_sh *r, struct replica_ids *ids)
{
    uint64_t now;
    do {
        now = atomic_load(&r->ids_now);
        *ids = *(const volatile struct replica_ids *)&r->ids[now % 2];
        atomic_thread_fence(memory_order_acquire);
    } while (atomic_load(&r->ids_now) != now);
}

struct history_end
replica_end(const struct replica_sh *r)
{
    struct replica_ids ids;
    replica_ids(r, &ids);
    const uint64_t offset = replica_role(r).host[0] ? r->upstream.applied : replica_offset(r);
    return history_make_end(ids.id, offset, true);
}

void
replica_set_ids(struct replica_sh *r, const struct replica_ids *ids)
{
    if (ids->second != UINT64_MAX)
        history_remember(&r->history, history_make_end(ids->id2, ids->second - 1, true));
    uint64_t next = atomic_load(&r->ids_now) + 1;
    r->ids[next % 2] = *ids;
    atomic_store(&r->ids_now, next); /* pairs with replica_ids */
}

/* Gives the stream a new replication ID, without a previous one. */
static void
reset_ids(struct replica_sh *r)
{
    struct replica_ids ids = {.second = UINT64_MAX};
    replica_draw_id(ids.id);
    memset(ids.id2, '0', REPLICA_ID);
    replica_set_ids(r, &ids);
}

/* The primary that the setting replicaof names, as "host port". */
static struct replica_role
configured(const struct control_sh *c)
{
    struct replica_role role = {0};
    struct param_value v = {0};
    char text[PARAM_TEXT_MAX];
    config_get(&c->config.live, PARAM_REPLICAOF, &v);
    param_format(&params[PARAM_REPLICAOF], &v, text);
    char *port = strrchr(text, ' ');
    if (!port || (size_t)(port - text) >= sizeof role.host)
        return role;
    memcpy(role.host, text, (size_t)(port - text));
    role.port = (uint32_t)strtoul(port + 1, NULL, 10);
    return role;
}

bool
replica_role_is_same(const struct replica_role *a, const struct replica_role *b)
{
    return strcmp(a->host, b->host) == 0 && a->port == b->port;
}

/* The configuration was changed while the server was down. Its stream may lack an unknown part of
 * the data. */
static void
change_role(struct replica_sh *r, const struct replica_role *role)
{
    bool is_primary = replica_role(r).host[0] == '\0';
    if (is_primary && role->host[0])
        atomic_store(&r->upstream.data, UPSTREAM_DATA_NONE);
    if (!is_primary && !role->host[0]) {
        /* its own replicas may have got a command that it has not run */
        if (r->upstream.applied != replica_offset(r))
            atomic_store(&r->upstream.data, UPSTREAM_DATA_NONE);
        replica_shift_ids(r);
        atomic_store(&r->upstream.data, UPSTREAM_DATA_APPLIED);
        atomic_store(&r->wanted, 1);
    }
    replica_set_role(r, role);
}

/* A server that still has its region keeps its replication IDs and its role. A promotion overrides
 * the configuration from before it, and sentinels override any configuration. */
static void
start(struct control_sh *c)
{
    struct replica_sh *r = replica_shared(c);
    const struct replica_role role = configured(c);
    const bool was_primary = atomic_load(&r->ids_now) != 0 && !replica_role(r).host[0];
    if (atomic_load(&r->ids_now) == 0) {
        const struct replica_role first = votes_had_primary(c) ? (struct replica_role){0} : role;
        reset_ids(r);
        replica_set_role(r, &first);
        atomic_store(&r->needed, UINT64_MAX);
        atomic_store(&r->upstream.data, first.host[0] ? UPSTREAM_DATA_NONE : UPSTREAM_DATA_APPLIED);
    } else if (atomic_load(&c->managed) == 0 &&
        !replica_role_is_same(&role, &r->upstream.configured)) {
        change_role(r, &role);
    }
    r->upstream.configured = role;
    atomic_store(&r->upstream.role_ms, clock_ms());
    /* a former primary steps down once its stream has all of its log (replicator/role.c) */
    if (!was_primary && !replica_role(r).host[0] && votes_must_wait(c))
        replica_set_role(r, &votes_alone);
    atomic_store(
        &c->alone, votes_is_alone(&r->upstream.role[atomic_load(&r->upstream.role_now) % 2]));
    bool follows = replica_role(r).host[0] != '\0';
    atomic_store(&r->upstream.state, follows ? UPSTREAM_CONNECT : UPSTREAM_NONE);
    atomic_store(&r->upstream.reads, follows);
    atomic_store(&r->upstream.feeds, 0);
    if (follows) /* it may have stopped just after it was elected */
        atomic_store(&votes_shared(c)->primary_token, 0);
}

void
replica_begin(struct shm_region *region)
{
    struct replica_sh *r = replica_shared(region->shared);
    if (replica_role(r).host[0])
        shm_mode_start_as_replica(region);
    else if (shm_ring_used_for(region, SHM_RING_STREAM))
        atomic_store(&r->upstream.feeds, UPSTREAM_FEEDS);
}

void
replica_shift_ids(struct replica_sh *r)
{
    struct replica_ids ids;
    if (atomic_load(&r->upstream.data) != UPSTREAM_DATA_APPLIED) {
        reset_ids(r); /* a full sync has failed: the data match no stream */
        /* ends the state of emptied.h */
        history_remember(&r->history, history_make_end(replica_end(r).id, 0, true));
        return;
    }
    replica_ids(r, &ids);
    memcpy(ids.id2, ids.id, sizeof ids.id2);
    ids.second = replica_offset(r) + 1;
    replica_draw_id(ids.id);
    replica_set_ids(r, &ids);
}

struct replica_role
replica_role(const struct replica_sh *r)
{
    for (;;) {
        uint64_t now = atomic_load(&r->upstream.role_now);
        struct replica_role role = *(
            const volatile struct replica_role *)&r->upstream.role[now % 2];
        atomic_thread_fence(memory_order_acquire);
        if (atomic_load(&r->upstream.role_now) == now)
            return role;
    }
}

void
replica_set_role(struct replica_sh *r, const struct replica_role *role)
{
    uint64_t next = atomic_load(&r->upstream.role_now) + 1;
    r->upstream.role[next % 2] = *role;
    atomic_store(&r->upstream.role_ms, clock_ms());
    atomic_store(&r->upstream.role_now, next); /* pairs with replica_role */
}

/* The role is stored before the order's number, and the replicator reads the newest one. */
uint64_t
replica_ask_role_locked(
    struct engine *e, const struct replica_role *role, const struct managed_order *by)
{
    static const struct managed_order nobody;
    managed_shared(e->control)->role = by ? *by : nobody;
    replica_shared(e->control)->upstream.asked = *role;
    replica_shared(e->control)->upstream.asked_ms = clock_ms();
    return order_ask(e, ORDER_REPLICAOF, 0);
}

uint64_t
replica_ask_role(struct engine *e, const struct replica_role *role)
{
    config_enter(e);
    uint64_t awaits = replica_ask_role_locked(e, role, NULL);
    config_leave(e);
    return awaits;
}

bool
replica_continues(const struct replica_sh *r, const char *id, uint64_t offset)
{
    struct replica_ids ids;
    replica_ids(r, &ids);
    return strcmp(id, ids.id) == 0 || (strcmp(id, ids.id2) == 0 && offset < ids.second);
}

bool
replica_has_all_before(const struct replica_sh *r, const char *id, uint64_t from)
{
    return from != 0 && replica_continues(r, id, from - 1) && replica_has_data(r) &&
        from - 1 <= replica_offset(r);
}

/* The offset of the snapshot that is being written. Its receivers need the stream from there on. */
static uint64_t
copy_needs(const struct replica_copy_sh *c)
{
    uint64_t asked = atomic_load(&c->asked);
    bool runs = atomic_load(&c->ended) >> 1 != asked && atomic_load(&c->cut) == asked;
    return runs ? atomic_load(&c->offset) : UINT64_MAX;
}

void
replica_trim(const struct replica_sh *r, struct shm_stream *s, uint64_t backlog)
{
    uint64_t needed = atomic_load(&r->needed), copy = copy_needs(&r->copy);
    const struct shm_region *region = s->region;
    struct control_sh *control = region->shared;
    if (copy < needed && copy >= atomic_load(&s->sh->first)) /* else the stream has a gap */
        needed = copy;
    uint64_t kept = room_stream_keeps(region, backlog, needed < s->at ? s->at - needed : 0);
    shm_stream_trim(s, s->at > kept ? s->at - kept : 0);
    atomic_store_explicit(&control->stream_bytes, shm_stream_memory(s->sh), memory_order_relaxed);
}

void
replica_truncate(const struct replica_sh *r, struct shm_stream *s)
{
    uint64_t applied = r->upstream.applied;
    if (atomic_load(&r->upstream.data) != UPSTREAM_DATA_APPLIED || applied >= s->at)
        return;
    if (applied < atomic_load(&s->sh->first)) {
        shm_stream_reset(s, applied, 0);
        return;
    }
    s->at = applied;
    shm_stream_publish(s, 0);
}

void
replica_rewritten(struct control_sh *c)
{
    replica_shared(c)->upstream.configured = configured(c);
}

void
replica_forget(struct replica_sh *r)
{
    history_remember(&r->history, replica_end(r));
    atomic_store(&r->wanted, 0);
    reset_ids(r);
}

void
replica_loaded(struct shm_region *region, unsigned rings)
{
    struct control_sh *c = region->shared;
    struct replica_sh *r = replica_shared(c);
    struct shm_error e;
    struct loading_stream stream = c->loading.stream, *s = &stream;
    struct replica_ids ids = {.second = UINT64_MAX};
    bool knows = strlen(s->id) == REPLICA_ID, log = atomic_load(&c->loading.source) != LOADING_RDB;
    bool whole;
    uint64_t token = votes_loaded(c, s, knows || log, &whole);
    knows = strlen(s->id) == REPLICA_ID;
    if (!knows && token != 0) { /* a log states no offset, but its data count */
        r->upstream.applied = votes_shared(c)->end.next ? votes_shared(c)->end.offset : 0;
        atomic_store(&r->upstream.data, UPSTREAM_DATA_APPLIED);
    }
    if (!knows || (token == 0 && !s->has_offset))
        return;
    if (replica_role(r).host[0]) {
        memset(ids.id2, '0', REPLICA_ID);
        memcpy(ids.id, s->id, sizeof ids.id);
        r->upstream.copy = (struct upstream_copy){
            .ids = ids, .offset = s->offset, .token = token, .whole = whole};
        c->loading.stream.db = s->db; /* the replicator reads it there, as after a full sync */
        atomic_store(&r->upstream.data, UPSTREAM_DATA_COPIED);
        return;
    }
    if (!shm_ring_switch_alone(region, rings, SHM_RING_STREAM, &e))
        return; /* replicas get a full sync */
    replica_draw_id(ids.id);
    memcpy(ids.id2, s->id, sizeof ids.id2);
    ids.second = s->offset + 1;
    shm_stream_begin(&r->stream, s->offset, atomic_load(&region->header->ticket) - 1);
    replica_set_ids(r, &ids);
    atomic_store(&r->wanted, 1);
}

#define RANGE(number, from, to)                                                                    \
    {                                                                                              \
        number, offsetof(struct replica_sh, from),                                                 \
            offsetof(struct replica_sh, to) - offsetof(struct replica_sh, from)                    \
    }

/* An upgrade leaves the stream's bytes in place; their spans identify them
 * (shm_stream_take_over). */
static const struct part_carryover carryover[] = {RANGE(CARRYOVER_REPLICA_IDS, ids_now, wanted),
    RANGE(CARRYOVER_REPLICA_WANTED, wanted, needed),
    RANGE(CARRYOVER_REPLICA_ROLE, upstream.role_now, upstream.asked),
    RANGE(CARRYOVER_REPLICA_APPLIED, upstream.applied, upstream.copy),
    RANGE(CARRYOVER_REPLICA_LACKS_DB, upstream.lacks_db, upstream.divergences),
    RANGE(CARRYOVER_REPLICA_HISTORY, history, downstream),
    RANGE(CARRYOVER_REPLICA_STREAM, stream, stream.span), {0}};

const struct part part_replica = {.name = "replica",
    .carryover = carryover,
    .shared = sizeof(struct replica_sh),
    .later = {offsetof(struct replica_sh, stream.span),
        sizeof(((struct replica_sh *)0)->stream.span)},
    .start = start};

const char *
downstream_state_name(uint32_t state)
{
    static const char *const names[] = {[DOWNSTREAM_NONE] = "none",
        [DOWNSTREAM_WAITS] = "wait_bgsave",
        [DOWNSTREAM_SYNCS] = "send_bulk",
        [DOWNSTREAM_ONLINE] = "online",
        [DOWNSTREAM_IMPORTS] = "takes_slots"};
    return names[state];
}

unsigned
replica_count_connected(const struct replica_sh *r)
{
    unsigned n = 0;
    for (unsigned i = 0; i < DOWNSTREAM_MAX; i++)
        n += atomic_load(&r->downstream[i].state) != DOWNSTREAM_NONE;
    return n;
}

/* ---- online replicas ------------------------------------------------------------------------- */

static bool
meets_condition(const struct downstream_sh *f, enum replica_fact fact, uint64_t than)
{
    bool says = atomic_load(&f->says) != 0;
    uint64_t acked = atomic_load(&f->acked);
    switch (fact) {
    case REPLICA_IS_ONLINE:
        return true;
    case REPLICA_HAS:
        return says && acked >= than;
    case REPLICA_VOTES_AND_HAS:
        return says && acked >= than && atomic_load(&f->member) != 0;
    case REPLICA_HAS_SYNCED:
        return atomic_load(&f->synced) >= than;
    case REPLICA_LACKS:
        return acked < than;
    case REPLICA_ACKED_SINCE:
        return atomic_load(&f->acked_ms) >= (int64_t)than;
    }
    never_reached("unknown replication condition");
}

unsigned
replica_count(const struct replica_sh *r, enum replica_fact fact, uint64_t than)
{
    unsigned n = 0;
    for (unsigned i = 0; i < DOWNSTREAM_MAX; i++)
        n += atomic_load(&r->downstream[i].state) == DOWNSTREAM_ONLINE &&
            meets_condition(&r->downstream[i], fact, than);
    return n;
}

uint64_t
replica_newest(const struct replica_sh *r)
{
    uint64_t newest = 0;
    for (unsigned i = 0; i < DOWNSTREAM_MAX; i++) {
        const struct downstream_sh *f = &r->downstream[i];
        bool speaks = atomic_load(&f->state) == DOWNSTREAM_ONLINE && atomic_load(&f->says);
        newest = speaks && f->client > newest ? f->client : newest;
    }
    return newest;
}

bool
replica_is_written(const struct replica_sh *r, uint64_t ticket)
{
    return atomic_load(&r->upstream.feeds) != UPSTREAM_FEEDS ||
        shm_stream_place(&r->stream).mark + 1 >= ticket;
}
