/* clients.c - writes and copies the records of clients (see clients.h).
 *
 * Each slot has a list of spans of records; a new span is complete before it becomes the head. A
 * reader copies a record between two reads of its sequence, and then checks that the span is still
 * the slot's. It waits for an owner that lost the processor in the middle of a change, because
 * CLIENT KILL would miss that client. A walk over a list has a bound, since the slot's owner may
 * die and its successor begin a new list.
 */
#include "runtime/clients/clients.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "lib/acl/acl_user.h"
#include "lib/base/buf.h"
#include "lib/base/clock.h"
#include "runtime/clients/observing.h"
#include "runtime/clients/waiting.h"
#include "runtime/config/redis_version.h"
#include "runtime/connections/conn_table.h"
#include "runtime/exec/multi.h"
#include "runtime/pubsub/channels.h"
#include "runtime/server/control.h"
#include "runtime/server/part.h"
#include "shm/shm_proc.h"
#include "shm/alloc/shm_alloc.h"
#include "shm/alloc/shm_headroom.h"
#include "shm/alloc/shm_span.h"

#define SPINS 100          /* a change takes some nanoseconds */
#define WAIT_NS 100000     /* after the spins, for an owner that is not running */
#define WAITS_MAX 2000     /* 200 ms: the limit for an owner that was stopped */
#define REPLY_SHORT 16384u /* unsent bytes up to this are obl, as in Redis; more are omem */
#define FEW_SPANS 16u      /* of records fit even a small full replica */
#define CHAIN_MAX 4096     /* spans of one slot that a reader follows */

/* ---- the worker's side ----------------------------------------------------------------------- */

/* The search continues after the last free record found, so that a takeover of thousands of clients
 * does not scan all records each time. */
static struct {
    const struct engine *of;
    struct clients_span_sh *span;
    size_t next;
} last;

static struct client_sh *
find_next_free(const struct engine *e)
{
    for (; last.of == e && last.next < CLIENTS_PER_SPAN; last.next++)
        if (atomic_load_explicit(&last.span->client[last.next].id, memory_order_relaxed) == 0)
            return &last.span->client[last.next];
    return NULL;
}

static struct client_sh *
find_free(struct engine *e)
{
    struct client_sh *next = find_next_free(e);
    if (next)
        return next;
    uint64_t off = atomic_load(&e->region->slots[e->slot].own_spans);
    for (; off; off = atomic_load(&((struct clients_span_sh *)shm_at(e->region, off))->own.next)) {
        struct clients_span_sh *span = shm_at(e->region, off);
        for (size_t i = 0; i < CLIENTS_PER_SPAN; i++)
            if (atomic_load_explicit(&span->client[i].id, memory_order_relaxed) == 0) {
                last.of = e;
                last.span = span;
                last.next = i;
                return &span->client[i];
            }
    }
    return NULL;
}

/* Records are never freed, so many clients must leave the spans that a snapshot needs. If something
 * else has taken the headroom, clients still come in: one of them may have to make room. */
static bool
may_add_span(const struct engine *e)
{
    struct shm_region *r = e->region;
    if (atomic_load(&r->slots[e->slot].own_spans) == 0 || shm_headroom_admits(r, SHM_RANK_SERVER))
        return true;
    /* After a refusal the worker would wait for the pool, which need not grow until it is empty. */
    if (shm_alloc_want(r) == SHM_WANT_POOL) {
        shm_span_want_more(r);
        return true;
    }
    const size_t records = offsetof(struct control_slot_sh, client_records);
    return control_sum(e->control, records) / CLIENTS_PER_SPAN <
        e->control->workers + FEW_SPANS + shm_headroom_spans(r) / 2;
}

/* Adds a span of records at the head of the slot's list. */
static bool
add_record_span(struct engine *e)
{
    _Atomic uint64_t *records = &e->control->slot[e->slot].client_records;
    if (atomic_load(&e->region->slots[e->slot].own_spans) == 0)
        atomic_store(records, 0); /* those of a predecessor were freed */
    /* from the front, so that an empty server needs one extent alone */
    uint64_t word, rover = 0,
                   number = shm_span_claim(e->region, e->slot, SHM_CLASS_WHOLE, &rover, &word);
    if (number == UINT64_MAX)
        return false;
    shm_off off = shm_span_off(e->region, number);
    struct clients_span_sh *span = shm_at(e->region, off);
    memset(span, 0, SHM_SPAN_BYTES);
    span->own.magic = CLIENTS_MAGIC;
    span->own.slot = e->slot;
    atomic_store(&span->own.next, atomic_load(&e->region->slots[e->slot].own_spans));
    atomic_store(&e->region->slots[e->slot].own_spans, off);
    atomic_fetch_add(records, CLIENTS_PER_SPAN);
    return true;
}

static void
begin_change(struct client_sh *r)
{
    atomic_store_explicit(
        &r->seq, atomic_load_explicit(&r->seq, memory_order_relaxed) + 1, memory_order_relaxed);
    atomic_thread_fence(
        memory_order_release); /* odd before the change; pairs with copy_record's acquire */
}

static void
end_change(struct client_sh *r)
{
    atomic_store_explicit(
        &r->seq, atomic_load_explicit(&r->seq, memory_order_relaxed) + 1, memory_order_release);
}

static void
put_text(char *to, size_t room, const char *from)
{
    size_t n = from ? strnlen(from, room - 1) : 0;
    if (n > 0)
        memcpy(to, from, n);
    memset(to + n, 0, room - n);
}

bool
clients_have_room(struct engine *e)
{
    return find_free(e) || (may_add_span(e) && add_record_span(e));
}

void
clients_reserve(struct engine *e)
{
    struct control_slot_sh *own = &e->control->slot[e->slot];
    const uint64_t wanted = atomic_load(&own->clients) + CLIENTS_PER_SPAN / 2;
    if (atomic_load(&own->client_records) < wanted && may_add_span(e))
        add_record_span(e);
}

bool
clients_add(struct engine *e, struct session *s)
{
    const bool is_resumed = s->created_ms != 0; /* another worker has admitted and served it */
    struct client_sh *r = clients_have_room(e) || (is_resumed && add_record_span(e)) ? find_free(e)
                                                                                     : NULL;
    if (!r || !hash_table_add(&e->sessions, &s->by_id, s->id))
        return false;
    s->record = r;
    s->last_ms = clock_wall_ms();
    if (!is_resumed)
        s->created_ms = s->last_ms;
    atomic_store(&r->kill, ~s->id);
    atomic_store(&r->waits, 0);
    begin_change(r);
    atomic_store_explicit(&r->id, s->id, memory_order_relaxed);
    r->created_ms = s->created_ms;
    r->fd = (uint32_t)s->fd;
    put_text(r->peer, sizeof r->peer, s->peer);
    put_text(r->local, sizeof r->local, s->local);
    r->in_bytes = r->in_free = r->out_bytes = r->memory = 0;
    r->net_in = r->net_out = r->commands = 0;
    end_change(r);
    clients_update(e, s);
    return true;
}

void
clients_remove(struct engine *e, struct session *s)
{
    hash_table_remove(&e->sessions, &s->by_id);
    begin_change(s->record);
    atomic_store_explicit(&s->record->id, 0, memory_order_relaxed);
    end_change(s->record);
}

struct session *
clients_find(const struct engine *e, uint64_t id)
{
    struct hash_table_node *n = hash_table_find(&e->sessions, id);
    return n ? HASH_TABLE_OWNER(n, struct session, by_id) : NULL;
}

void
clients_update(struct engine *e, struct session *s)
{
    struct client_sh *r = s->record;
    (void)e;
    conn_mark.text_changed |= conn_mark.out != NULL; /* else the cron is calling */
    begin_change(r);
    r->active_ms = s->last_ms;
    r->db = s->db;
    r->flags = (uint32_t)s->flags;
    r->resp = (uint32_t)s->resp;
    r->redirect = s->flags & SESSION_TRACKING ? (int64_t)s->redirect : -1;
    for (unsigned i = 0; i < SESSION_KINDS; i++)
        r->listens[i] = s->listens[i].count;
    r->multi = s->multi ? s->multi->count : -1;
    r->multi_bytes = multi_bytes(s);
    r->watched = s->watch ? s->watch->count : 0;
    r->in_bytes = s->in_bytes;
    r->in_free = s->in_free;
    r->out_bytes = s->out_bytes;
    r->memory = s->memory;
    put_text(r->command, sizeof r->command, s->last_command ? s->last_command : "NULL");
    put_text(r->user, sizeof r->user,
        s->user                          ? s->user->name
            : s->flags & SESSION_PRIMARY ? "(superuser)"
                                         : ACL_DEFAULT);
    put_text(r->name, sizeof r->name, s->name);
    parts_session_describe(s, r->more, sizeof r->more);
    end_change(r);
}

void
clients_update_state(struct session *s)
{
    struct client_sh *r = s->record;
    begin_change(r);
    r->db = s->db;
    r->multi = s->multi ? s->multi->count : -1;
    end_change(r);
}

void
clients_update_buffers(struct session *s)
{
    struct client_sh *r = s->record;
    begin_change(r);
    r->in_bytes = s->in_bytes;
    r->in_free = s->in_free;
    r->out_bytes = s->out_bytes;
    r->memory = s->memory;
    end_change(r);
}

/* ---- everybody's side ------------------------------------------------------------------------ */

static bool
try_copy(const struct client_sh *r, struct client_sh *copy)
{
    uint64_t before = atomic_load_explicit(&r->seq, memory_order_acquire);
    if (before & 1)
        return false;
    memcpy(copy, (const void *)r, sizeof *copy);
    atomic_thread_fence(memory_order_acquire);
    return atomic_load_explicit(&r->seq, memory_order_relaxed) == before;
}

/* Makes a consistent copy of a record. False: it is free or marked, or its worker has died or
 * stopped in the middle of a change. */
static bool
copy_record(
    const struct engine *e, unsigned slot, const struct client_sh *r, struct client_sh *copy)
{
    bool ok = false;
    for (int i = 0; !ok && i < SPINS; i++)
        ok = try_copy(r, copy);
    for (int i = 0; !ok && i < WAITS_MAX && !shm_proc_is_dead(e->region, slot); i++) {
        nanosleep(&(struct timespec){.tv_nsec = WAIT_NS}, NULL);
        ok = try_copy(r, copy);
    }
    uint64_t id = atomic_load_explicit(&copy->id, memory_order_relaxed);
    return ok && id != 0 && atomic_load_explicit(&r->kill, memory_order_relaxed) != id;
}

struct views {
    struct client_view *view;
    size_t n, cap;
    uint64_t only; /* the id that is looked for; 0: all are */
};

static bool
add_view(struct views *v, const struct client_sh *copy, struct client_sh *record, unsigned worker)
{
    if (v->n == v->cap) {
        size_t cap = v->cap ? v->cap * 2 : 64;
        struct client_view *more = realloc(v->view, cap * sizeof *more);
        if (!more)
            return false;
        v->view = more;
        v->cap = cap;
    }
    v->view[v->n++] = (struct client_view){.copy = *copy, .record = record, .worker = worker};
    return true;
}

/* Copies the records of one span, if it stays the slot's. False: no private memory. */
static bool
copy_span(struct engine *e, struct views *v, unsigned slot, shm_off off, uint64_t *next)
{
    uint64_t number = shm_span_of(e->region, off),
             word = atomic_load(&e->region->span_words[number]);
    struct clients_span_sh *span = shm_at(e->region, off);
    size_t mark = v->n;
    *next = 0;
    if (shm_span_word_state(word) != SHM_SPAN_CLAIMED || shm_span_word_owner(word) != slot ||
        span->own.magic != CLIENTS_MAGIC)
        return true;
    *next = atomic_load(&span->own.next);
    for (size_t i = 0; i < CLIENTS_PER_SPAN; i++) {
        struct client_sh copy;
        if (v->only && atomic_load(&span->client[i].id) != v->only)
            continue;
        if (copy_record(e, slot, &span->client[i], &copy) &&
            !add_view(v, &copy, &span->client[i], slot))
            return false;
    }
    atomic_thread_fence(memory_order_acquire);
    if (atomic_load(&e->region->span_words[number]) != word) { /* its worker died meanwhile */
        v->n = mark;
        *next = 0;
    }
    return true;
}

static bool
is_span_offset(const struct shm_region *r, shm_off off)
{
    uint64_t first = r->header->off_extents;
    return off >= first && (off - first) % SHM_SPAN_BYTES == 0 &&
        (off - first) / SHM_EXTENT_BYTES < atomic_load(&r->header->committed_extents);
}

static int
by_id(const void *a, const void *b)
{
    uint64_t x = ((const struct client_view *)a)->copy.id,
             y = ((const struct client_view *)b)->copy.id;
    return x < y ? -1 : x > y;
}

/* Copies all records of one process. False: no private memory. */
static bool
copy_slot(struct engine *e, struct views *v, unsigned slot)
{
    uint64_t off = atomic_load(&e->region->slots[slot].own_spans);
    for (unsigned i = 0; off && i < CHAIN_MAX && is_span_offset(e->region, off); i++)
        if (!copy_span(e, v, slot, off, &off))
            return false;
    return true;
}

struct client_view *
clients_all(struct engine *e, size_t *n)
{
    struct views v = {0};
    if (!(v.view = malloc(sizeof *v.view)))
        return NULL;
    v.cap = 1;
    bool ok = true;
    for (unsigned slot = 0; ok && slot < e->control->workers; slot++)
        ok = copy_slot(e, &v, slot);
    if (!ok || !copy_slot(e, &v, e->control->first_slot[SHM_PROC_REPLICATOR])) {
        free(v.view);
        return NULL;
    }
    qsort(v.view, v.n, sizeof *v.view, by_id);
    *n = v.n;
    return v.view;
}

struct client_view *
clients_some(struct engine *e, struct clients_place *at, size_t *n)
{
    struct views v = {0};
    uint64_t off = at->off ? at->off : atomic_load(&e->region->slots[at->slot].own_spans);
    at->off = 0;
    if (off && at->spans++ < CHAIN_MAX && is_span_offset(e->region, off) &&
        !copy_span(e, &v, at->slot, off, &at->off))
        v.n = 0;
    if (at->off == 0)
        *at = (struct clients_place){.slot = (at->slot + 1) % e->control->workers};
    *n = v.n;
    return v.view;
}

bool
clients_one(struct engine *e, unsigned slot, uint64_t id, struct client_view *v)
{
    struct views found = {.only = id, .view = malloc(sizeof *v), .cap = 1};
    bool is = found.view && slot < e->control->workers && copy_slot(e, &found, slot) && found.n > 0;
    if (is)
        *v = found.view[0];
    free(found.view);
    return is;
}

/* False: the client is not in that place any more. */
static bool
mark_record(struct engine *e, const struct client_view *v)
{
    if (!v->record || atomic_load(&v->record->id) != v->copy.id)
        return false;
    /* The memory may be another client's record by now, or some key's if the worker has died. Then
     * it does not hold ~id, and nothing changes. */
    uint64_t alive = ~v->copy.id;
    if (!atomic_compare_exchange_strong(&v->record->kill, &alive, v->copy.id) &&
        alive != v->copy.id)
        return false;
    waiting_kill(e, v->worker, atomic_load(&v->copy.waits));
    if (e->hooks.wake)
        e->hooks.wake(e->hooks.arg, v->worker, SHM_PROC_WANTED_KILLS);
    return true;
}

/* The mark in the table of connections outlives the worker, and goes along with a move. NULL: the
 * client is not there. */
static const struct conn_sh *
mark_table(const struct client_view *v)
{
    int fd = (int)v->copy.fd;
    struct conn_sh *c = conn_table_look(fd);
    enum conn_state state = c ? conn_owner_state(atomic_load(&c->owner)) : CONN_FREE;
    if ((state != CONN_OPEN && state != CONN_MOVED) ||
        conn_table_session(fd, atomic_load(&c->session))->id != v->copy.id)
        return NULL;
    atomic_store(&c->killed, (uint32_t)v->copy.id);
    return c;
}

/* A worker that receives a client lists it, and then reads the table's mark (worker/takeover.c). So
 * either it sees the mark, or this finds the client in its list. */
bool
clients_kill(struct engine *e, const struct client_view *v)
{
    struct client_view now;
    const struct conn_sh *c = mark_table(v);
    if (mark_record(e, v))
        return true;
    if (c && clients_one(e, conn_owner_slot(atomic_load(&c->owner)), v->copy.id, &now))
        mark_record(e, &now);
    return c != NULL;
}

void
clients_flags(const struct client_sh *c, char flags[CLIENTS_FLAGS_MAX])
{
    char *f = flags;
    if (c->flags & SESSION_REPLICA)
        *f++ = 'S';
    if (c->flags & SESSION_PRIMARY)
        *f++ = 'M';
    if (c->flags & SESSION_MONITOR)
        *f++ = 'O';
    if (c->listens[0] | c->listens[1] | c->listens[2])
        *f++ = 'P';
    if (c->multi >= 0)
        *f++ = 'x';
    if (atomic_load_explicit(&c->waits, memory_order_relaxed))
        *f++ = 'b';
    if (c->flags & SESSION_TRACKING)
        *f++ = 't';
    if (c->flags & SESSION_REDIRECT_BROKEN)
        *f++ = 'R';
    if (c->flags & SESSION_BCAST)
        *f++ = 'B';
    if (c->flags & SESSION_CLOSE_AFTER_REPLY)
        *f++ = 'c';
    if (c->flags & SESSION_UNIX)
        *f++ = 'U';
    if (c->flags & SESSION_READONLY)
        *f++ = 'r';
    if (c->flags & SESSION_NO_EVICT)
        *f++ = 'e';
    if ((c->flags & (SESSION_NO_TOUCH | SESSION_PRIMARY)) == SESSION_NO_TOUCH)
        *f++ = 'T';
    if (f == flags)
        *f++ = 'N';
    *f = '\0';
}

void
clients_line(const struct engine *e, struct buf *out, const struct client_view *v, int64_t now_ms)
{
    const struct client_sh *c = &v->copy;
    char flags[CLIENTS_FLAGS_MAX];
    clients_flags(c, flags);
    bool long_reply = c->out_bytes >
        REPLY_SHORT; /* administrators look at omem to find clients that do not read */
    buf_printf(out,
        "id=%lu addr=%s laddr=%s fd=%u name=%s age=%ld idle=%ld flags=%s db=%u sub=%u psub=%u "
        "ssub=%u multi=%d",
        (unsigned long)c->id, c->peer, c->local, c->fd, c->name,
        (long)((now_ms - c->created_ms) / 1000), (long)((now_ms - c->active_ms) / 1000), flags,
        c->db, c->listens[CHANNELS_PLAIN], c->listens[CHANNELS_PATTERNS],
        c->listens[CHANNELS_SHARD], c->multi);
    if (redis_is(e, REDIS_7_4))
        buf_printf(out, " watch=%lu", (unsigned long)c->watched);
    buf_printf(out,
        " qbuf=%lu qbuf-free=%lu argv-mem=0 multi-mem=%lu rbs=0 rbp=0 obl=%lu oll=%d omem=%lu "
        "tot-mem=%lu events=%s cmd=%s user=%s redir=%ld resp=%u%s",
        (unsigned long)c->in_bytes, (unsigned long)c->in_free, (unsigned long)c->multi_bytes,
        (unsigned long)(long_reply ? 0 : c->out_bytes), long_reply,
        (unsigned long)(long_reply ? c->out_bytes : 0), (unsigned long)c->memory,
        v->record ? "r" : "", c->command, c->user, (long)c->redirect, c->resp, c->more);
    if (redis_is(e, REDIS_8_2))
        buf_printf(out, " tot-net-in=%lu tot-net-out=%lu tot-cmds=%lu", (unsigned long)c->net_in,
            (unsigned long)c->net_out, (unsigned long)c->commands);
    if (c->flags & SESSION_ROLLS_BACK) /* no letter in flags: libraries refuse unknown ones */
        buf_append_str(out, " rollback-on-error=on");
    buf_printf(out, " worker=%u", v->worker);
}

void
clients_describe(struct engine *e, struct session *s, struct buf *out)
{
    struct client_view v = {.record = s->record, .worker = e->slot};
    clients_update(e, s);
    memcpy(&v.copy, (const void *)s->record, sizeof v.copy);
    clients_line(e, out, &v, clock_wall_ms());
}
