/* downstream.c - see downstream.h. */
#include "replication/replicator/downstream_link.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/log/log.h"
#include "lib/format/rdb.h"
#include "replication/replica/link_acks.h"
#include "replication/replica/managed.h"
#include "replication/replicator/functions_rdb.h"
#include "replication/replicator/client_entry.h"
#include "runtime/config/config.h"
#include "runtime/memory/room.h"
#include "runtime/server/process.h"
#include "runtime/server/restoring.h"
#include "shm/alloc/shm_headroom.h"
#include "shm/shm_proc.h"

#define PIECE (64u << 10)         /* bytes of the stream read from the region at once */
#define TURN_BYTES (1u << 20)     /* for one replica before the next one's turn */
#define KEEPALIVE_NS 1000000000LL /* between keepalives while a replica waits for its snapshot */
#define OWED_NS 10000000000LL     /* disconnected replicas reconnect within this time */
#define OWED_FULL_NS 1500000000LL /* writes that lack memory wait no longer for them */
#define INPUT_MAX 65536u          /* a replica sends little */
#define REPLICA_CLASS 1u          /* of client-output-buffer-limit */

static void on_event(struct ev_loop *loop, ev_io *io, int events);
static void receive(struct downstream *f);

static enum downstream_state
state_of(const struct downstream *f)
{
    return (enum downstream_state)atomic_load_explicit(&f->sh->state, memory_order_relaxed);
}

bool
downstream_is_online(const struct downstream *f)
{
    return state_of(f) == DOWNSTREAM_ONLINE || state_of(f) == DOWNSTREAM_IMPORTS;
}

static void
publish_times(struct downstream *f)
{
    const struct ack_times *t = &f->sh->times;
    atomic_store_explicit(&f->sh->silent_ms, (uint32_t)t->silent_ms, memory_order_relaxed);
    atomic_store_explicit(&f->sh->delay_ms, (uint32_t)t->delay_ms, memory_order_relaxed);
    atomic_store_explicit(&f->sh->is_busy, ack_times_is_busy(t, clock_ms()), memory_order_relaxed);
}

/* ---- disconnecting --------------------------------------------------------------------------- */

static void
drop(struct downstream *f, const char *why)
{
    if (f->gone)
        return;
    if (f->asked.options & SYNC_HANDOFF_RDB_ONLY)
        log_verbose("snapshot transfer to %s: %s", f->asked.ip, why);
    else
        log_notice("%s replica %s:%u: %s",
            downstream_is_online(f) ? "disconnected" : "cannot accept", f->asked.ip, f->asked.port,
            why);
    f->gone = true;
    client_entry_end(f->r, &f->session);
    ev_io_stop(f->r->loop, &f->io);
    shutdown(f->fd, SHUT_RDWR);
    close(f->fd);
    if (f->file >= 0)
        close(f->file);
    f->file = -1;
    atomic_store(&f->sh->state, DOWNSTREAM_NONE);
    f->r->lend.is_outdated |= f->is_shared;
}

/* Keeps the whole backlog for OWED_NS, because a replica whose link broke will reconnect soon. */
static void
reserve_backlog(struct replicator *r)
{
    int64_t now = clock_ns();
    uint64_t first = atomic_load(&r->sh->stream.first);
    if (now >= r->owed_until_ns || r->owed < first)
        r->owed = first;
    r->owed_until_ns = now + OWED_NS;
}

void
downstream_drop_and_reserve(struct downstream *f, const char *why)
{
    if (state_of(f) == DOWNSTREAM_ONLINE)
        reserve_backlog(f->r);
    drop(f, why);
}

static void
sweep(struct replicator *r)
{
    for (struct downstream **at = &r->replicas, *f; (f = *at) != NULL;) {
        if (!f->gone) {
            at = &f->next;
            continue;
        }
        *at = f->next;
        buf_destroy(&f->in);
        buf_destroy(&f->out);
        resp_parser_destroy(&f->parser);
        free(f);
    }
}

/* Returns the first stream offset that the replica still needs. UINT64_MAX: none, or not known
 * yet. */
static uint64_t
needed_offset(const struct downstream *f)
{
    const struct replica_copy_sh *c = &f->r->sh->copy;
    if (f->gone || (f->asked.options & SYNC_HANDOFF_RDB_ONLY) ||
        (state_of(f) == DOWNSTREAM_WAITS && f->copy == 0))
        return UINT64_MAX;
    if (state_of(f) != DOWNSTREAM_WAITS)
        return f->at;
    return atomic_load(&c->cut) < f->copy ? UINT64_MAX : atomic_load(&c->offset);
}

/* Returns the limit on a replica's unsent bytes; 0: no limit. */
static uint64_t
hard_limit(struct replicator *r)
{
    const struct config_output_limit limit = config_output_limit(
        &r->engine.control->config.live, REPLICA_CLASS);
    uint64_t backlog = (uint64_t)config_number(&r->engine, PARAM_REPL_BACKLOG_SIZE);
    return limit.hard && limit.hard < backlog ? backlog : limit.hard;
}

static enum lag_verdict
judge_lag(struct downstream *f, int64_t now)
{
    const struct engine *e = &f->r->engine;
    const struct config_output_limit limit = config_output_limit(
        &e->control->config.live, REPLICA_CLASS);
    const struct lag_limits limits = {.hard_bytes = hard_limit(f->r),
        .soft_bytes = limit.soft,
        .soft_ns = (int64_t)limit.soft_s * 1000000000,
        .backpressure = config_yes(e, PARAM_REPL_BACKPRESSURE) &&
            state_of(f) == DOWNSTREAM_ONLINE && !atomic_load(&f->r->sh->upstream.reads),
        .memory_bytes = shm_headroom_spans(e->region) * SHM_SPAN_BYTES / 4,
        .timeout_ns = config_number(e, PARAM_REPL_TIMEOUT) * 1000000000};
    return lag_judge(&f->lag, &limits, f->at, replica_offset(f->r->sh), now);
}

/* repl-backpressure. Workers get a deadline, so a replicator that hangs holds nobody up. */
static void
throttle_writers(struct replicator *r)
{
    _Atomic int64_t *until_ns = &r->engine.control->persist.throttled_until_ns;
    const int64_t before = atomic_load(until_ns);
    if (before == 0 && !config_yes(&r->engine, PARAM_REPL_BACKPRESSURE))
        return;
    const int64_t now = clock_ns();
    bool throttles = false;
    for (struct downstream *f = r->replicas; f; f = f->next)
        throttles |= !f->gone && downstream_is_online(f) && judge_lag(f, now) == LAG_THROTTLE;
    if (before != 0)
        atomic_fetch_add(
            &r->sh->throttled_ns, (uint64_t)(LAG_STALL_NS - (before > now ? before - now : 0)));
    if (before != 0 || throttles) /* every batch of commands reads this cache line */
        atomic_store(until_ns, throttles ? now + LAG_STALL_NS : 0);
}

/* Publishes the lowest offset that a replica still needs, so that the backlog is kept from
 * there. */
static void
publish_needed(struct replicator *r)
{
    uint64_t needed = UINT64_MAX, hard = hard_limit(r), first = atomic_load(&r->sh->stream.first);
    if (room_wanted(r->engine.control) > 0 &&
        r->owed_until_ns - clock_ns() < OWED_NS - OWED_FULL_NS)
        r->owed_until_ns = 0;
    if (clock_ns() < r->owed_until_ns && (!hard || replica_offset(r->sh) - r->owed <= hard))
        needed = r->owed;
    for (const struct downstream *f = r->replicas; f; f = f->next)
        /* else it needs a full sync anyway */
        if (needed_offset(f) >= first && needed_offset(f) < needed)
            needed = needed_offset(f);
    atomic_store(&r->sh->needed, needed);
    throttle_writers(r);
}

/* ---- sending --------------------------------------------------------------------------------- */

void
downstream_inherit(struct replicator *r)
{
    for (unsigned i = 0; i < DOWNSTREAM_MAX; i++)
        atomic_store(&r->sh->downstream[i].state, DOWNSTREAM_NONE);
    reserve_backlog(r);
    publish_needed(r);
}

void
downstream_forget_absent(struct replicator *r)
{
    r->owed_until_ns = 0;
    publish_needed(r);
    replica_trim(r->sh, &r->stream, (uint64_t)config_number(&r->engine, PARAM_REPL_BACKLOG_SIZE));
}

void
downstream_wait_for(struct downstream *f, int events)
{
    if (f->io.events == events && ev_is_active(&f->io))
        return;
    ev_io_stop(f->r->loop, &f->io);
    ev_io_set(&f->io, f->fd, events);
    ev_io_start(f->r->loop, &f->io);
}

/* Sends f->out. False: some of it is left, or the replica has disconnected. */
static bool
flush(struct downstream *f)
{
    size_t had = buf_pending(&f->out);
    if (!fd_send(f->fd, &f->out))
        downstream_drop_and_reserve(f, strerror(errno));
    else
        replicator_count(f->r, 0, had - buf_pending(&f->out));
    if (f->gone || buf_pending(&f->out) > 0)
        return false;
    buf_clear(&f->out, PIECE);
    return true;
}

/* True: the whole file is sent. False: some of it is left, or the replica has disconnected. */
static bool
send_file(struct downstream *f)
{
    size_t sent = 0;
    while (f->file_at < f->file_end && sent < TURN_BYTES) {
        ssize_t n = sendfile(f->fd, f->file, &f->file_at, PIECE);
        if (n < 0 && errno == EINTR)
            continue;
        if (n == 0 || (n < 0 && errno != EAGAIN)) {
            drop(f, n == 0 ? "the full sync file was truncated" : strerror(errno));
            return false;
        }
        if (n < 0)
            return false;
        sent += (size_t)n;
        f->sent_ns = clock_ns();
        replicator_count(f->r, 0, (size_t)n);
    }
    return f->file_at == f->file_end;
}

static void
go_online(struct downstream *f)
{
    lag_begin(&f->lag, f->at, f->syncs ? replica_offset(f->r->sh) - f->at : 0, clock_ns());
    f->copy = 0;
    atomic_store(&f->sh->acked_ms, clock_ms());
    atomic_store(&f->sh->state,
        f->asked.options & (SYNC_HANDOFF_SLOTS | SYNC_HANDOFF_READER) ? DOWNSTREAM_IMPORTS
                                                                      : DOWNSTREAM_ONLINE);
}

static void
end_transfer(struct downstream *f)
{
    close(f->file);
    f->file = -1;
    if (f->asked.options & SYNC_HANDOFF_RDB_ONLY) {
        drop(f, "transfer complete");
        return;
    }
    log_notice("replica %s:%u finished its full sync; streaming from offset %lu", f->asked.ip,
        f->asked.port, (unsigned long)f->at);
    go_online(f);
}

static void
send_stream(struct downstream *f)
{
    const struct replicator *r = f->r;
    for (size_t sent = 0; sent < TURN_BYTES;) {
        if (!buf_reserve(&f->out, PIECE))
            return; /* later */
        size_t n = shm_stream_read(
            r->engine.region, &r->sh->stream, f->at, f->out.data + f->out.len, PIECE);
        if (n == SIZE_MAX) {
            drop(f, "the data it needs is no longer in the replication backlog");
            return;
        }
        if (n == 0)
            return;
        link_acks_sent(&r->engine, f->sh, f->at);
        f->out.len += n;
        f->at += n;
        sent += n;
        if (!flush(f))
            return;
    }
}

static void
serve(struct downstream *f)
{
    if (!flush(f)) {
        if (!f->gone)
            downstream_wait_for(f, EV_READ | EV_WRITE);
        return;
    }
    if (f->file >= 0 && send_file(f))
        end_transfer(f);
    if (!f->gone && downstream_is_online(f))
        send_stream(f);
    if (f->gone)
        return;
    bool more = f->file >= 0 || buf_pending(&f->out) > 0 ||
        (downstream_is_online(f) && f->at < replica_offset(f->r->sh));
    downstream_wait_for(f, EV_READ | (more ? EV_WRITE : 0));
}

/* ---- full sync ------------------------------------------------------------------------------- */

/* A replica gets the format that it can read. A tool that only fetches a snapshot gets that of
 * rdb-dialect. */
static enum rdb_dialect
dialect_of(const struct downstream *f)
{
    if (f->asked.options & SYNC_HANDOFF_VALKEY)
        return RDB_DIALECT_VALKEY;
    if (f->asked.options & (SYNC_HANDOFF_RDB_ONLY | SYNC_HANDOFF_SYNC))
        return (enum rdb_dialect)config_number(&f->r->engine, PARAM_RDB_DIALECT);
    return RDB_DIALECT_REDIS;
}

/* Does the last requested snapshot have the keys and the format that this replica wants? */
static bool
wants_same(const struct downstream *f, const struct replica_copy_sh *c)
{
    bool some = f->asked.options & SYNC_HANDOFF_SLOTS;
    return c->dialect == dialect_of(f) && c->some == some &&
        (!some || memcmp(&c->slots, &f->asked.slots, sizeof c->slots) == 0);
}

/* Requests a snapshot, or shares the running one: the backlog has all writes since its snapshot
 * point. If that one has other keys or another format, the replica waits for the next. So does a
 * backup tool, which gets no stream, if the running snapshot may lack writes from before its
 * request. */
static void
request_snapshot(struct downstream *f)
{
    struct replica_copy_sh *c = &f->r->sh->copy;
    uint64_t asked = atomic_load(&c->asked);
    bool runs = atomic_load(&c->ended) >> 1 != asked;
    atomic_store(&f->sh->state, DOWNSTREAM_WAITS);
    f->syncs = true;
    f->copy = 0;
    if (runs && (!wants_same(f, c) || asked <= f->too_old))
        return;
    if (!runs) {
        c->some = (f->asked.options & SYNC_HANDOFF_SLOTS) != 0;
        c->dialect = dialect_of(f);
        c->slots = f->asked.slots;
        atomic_store(&c->asked, ++asked);
    }
    f->copy = asked;
    process_want(
        f->r->heritage, heritage_first(f->r->heritage, SHM_PROC_PERSISTER), SHM_PROC_WANTED_LOG);
}

/* Sends the offset together with the file, not earlier: if the persister dies, the next one starts
 * the snapshot again at another offset. */
static void
begin_transfer(struct downstream *f, uint64_t offset, off_t length)
{
    struct replica_ids ids;
    replica_ids(f->r->sh, &ids);
    f->at = offset;
    f->file_at = 0;
    f->file_end = length;
    if (!(f->asked.options & SYNC_HANDOFF_SYNC))
        buf_printf(&f->out, "+FULLRESYNC %s %lu\r\n", ids.id, (unsigned long)offset);
    buf_printf(&f->out, "$%lu\r\n", (unsigned long)length);
    atomic_store(&f->sh->state, DOWNSTREAM_SYNCS);
    serve(f);
}

/* Refuses a waiting backup tool if a restore has begun, because its snapshot may have incomplete
 * data. */
static void
refuse_if_restoring(struct downstream *f)
{
    if (f->gone || state_of(f) != DOWNSTREAM_WAITS || !(f->asked.options & SYNC_HANDOFF_SYNC) ||
        !restoring_is_marked(f->r->engine.control))
        return;
    buf_append_str(&f->out, "-" RESTORING_TEXT "\r\n");
    flush(f);
    drop(f, "a restore has begun");
}

/* A snapshot from before a full sync or a promotion may not fit the current stream. check_snapshot
 * then requests another one. */
void
downstream_take_snapshot(struct replicator *r, const struct sync_handoff *p, int fd)
{
    const off_t length = fd >= 0 ? lseek(fd, 0, SEEK_END) : -1;
    for (struct downstream *f = r->replicas; f; f = f->next) {
        refuse_if_restoring(f);
        if (f->gone || f->copy != p->number || f->file >= 0 ||
            !replica_continues(r->sh, p->id, p->from))
            continue;
        if (length < 0 || (f->file = fcntl(fd, F_DUPFD_CLOEXEC, 0)) < 0)
            drop(f, "cannot open the full sync file");
        else
            begin_transfer(f, p->from, length);
    }
    if (fd >= 0)
        close(fd);
}

/* ---- accepting a replica --------------------------------------------------------------------- */

/* Does this server keep a backlog? A replica always does. */
static bool
is_kept(const struct replica_sh *sh)
{
    return atomic_load(&sh->wanted) != 0 || atomic_load(&sh->upstream.reads) != 0;
}

/* Does the backlog still have everything that the replica lacks? */
static bool
can_sync_partially(const struct replicator *r, const struct sync_handoff *p)
{
    const struct replica_sh *sh = r->sh;
    return replica_has_all_before(sh, p->id, p->from) && is_kept(sh) &&
        p->from - 1 >= atomic_load(&sh->stream.first);
}

static struct downstream_sh *
free_place(const struct replicator *r)
{
    for (unsigned i = 0; i < DOWNSTREAM_MAX; i++)
        if (atomic_load(&r->sh->downstream[i].state) == DOWNSTREAM_NONE)
            return &r->sh->downstream[i];
    return NULL;
}

/* Finds a free entry. If there is none, checks for replicas that have disconnected unnoticed. */
static struct downstream_sh *
make_place(struct replicator *r)
{
    struct downstream_sh *sh = free_place(r);
    if (sh)
        return sh;
    for (struct downstream *f = r->replicas; f; f = f->next)
        if (!f->gone)
            receive(f);
    sweep(r);
    return free_place(r);
}

/* Answers PSYNC or SYNC with a partial or a full sync. */
static void
answer(struct downstream *f)
{
    struct replicator *r = f->r;
    const struct sync_handoff *p = &f->asked;
    struct replica_ids ids;
    if (can_sync_partially(r, p)) {
        atomic_fetch_add(&r->sh->partial, 1);
        f->at = p->from - 1;
        replica_ids(r->sh, &ids);
        buf_append_str(&f->out, "+CONTINUE");
        if (p->options & SYNC_HANDOFF_PSYNC2)
            buf_printf(&f->out, " %s", ids.id);
        buf_append_str(&f->out, "\r\n");
        go_online(f);
        log_notice("replica %s:%u resumes with a partial sync at offset %lu", p->ip, p->port,
            (unsigned long)f->at);
    } else if ((~p->options & (SYNC_HANDOFF_RDB_ONLY | SYNC_HANDOFF_FUNCTIONS)) == 0 &&
        (f->file = functions_rdb_open(&r->engine)) >= 0) {
        begin_transfer(f, 0, lseek(f->file, 0, SEEK_END));
    } else {
        if (!is_kept(r->sh)) /* the stream begins now, so no absent replica can resume it */
            r->owed_until_ns = 0;
        atomic_store(&r->sh->wanted, 1);
        if (!(p->options & SYNC_HANDOFF_SLOTS))
            atomic_fetch_add(&r->sh->full, 1);
        if (p->from != 0)
            atomic_fetch_add(&r->sh->refused, 1);
        if (p->options & SYNC_HANDOFF_RDB_ONLY)
            f->too_old = atomic_load(&r->sh->copy.asked);
        request_snapshot(f);
        log_notice("replica %s:%u is starting a full sync", p->ip, p->port);
    }
}

/* Returns the replica's position in the current member list, from 1 on; 0: none. */
static uint32_t
member_of(const struct downstream *f)
{
    return f->asked.options & SYNC_HANDOFF_VOTES ? members_find(f->r, f->asked.ip, f->asked.port)
                                                 : 0;
}

/* Behind NAT, a cluster's nodes can share an address. A node that connects before it knows its ID
 * still replaces the other's link; both then reconnect with their IDs. */
static bool
may_be_same_replica(const struct sync_handoff *a, const struct sync_handoff *b)
{
    const bool ids_differ = a->node[0] && b->node[0] && strcmp(a->node, b->node) != 0;
    return a->port == b->port && strcmp(a->ip, b->ip) == 0 && !ids_differ;
}

/* A member has one vote, even if it reconnects before its old link is found dead. */
static void
drop_earlier(struct replicator *r, const struct sync_handoff *p)
{
    for (struct downstream *f = r->replicas; f; f = f->next)
        if ((p->options & f->asked.options & SYNC_HANDOFF_VOTES) &&
            may_be_same_replica(&f->asked, p))
            downstream_drop_and_reserve(f, "it opened a new connection");
    sweep(r);
}

void
downstream_begin(struct replicator *r, const struct sync_handoff *p, int fd)
{
    if ((p->options & SYNC_HANDOFF_VOTES) &&
        membership_is_newer(r->members.list.version, p->list)) {
        if (fd >= 0)
            close(fd); /* a worker sent it a list that is outdated now; it will reconnect */
        return;
    }
    drop_earlier(r, p);
    struct downstream *f = fd >= 0 ? calloc(1, sizeof *f) : NULL;
    struct downstream_sh *sh = make_place(r);
    if (!f || !sh) {
        log_warning("cannot accept replica %s:%u: %s", p->ip, p->port,
            f ? "too many replicas" : "out of process memory");
        free(f);
        if (fd >= 0)
            close(fd);
        return;
    }
    *f = (struct downstream){
        .r = r, .next = r->replicas, .sh = sh, .fd = fd, .file = -1, .asked = *p};
    r->replicas = f;
    f->session = (struct session){.fd = fd, .id = p->number, .last_command = "psync"};
    memcpy(f->session.peer, p->peer, sizeof p->peer);
    memcpy(f->session.local, p->local, sizeof p->local);
    client_entry_begin(r, &f->session, SESSION_REPLICA);
    buf_init(&f->in);
    buf_init(&f->out);
    resp_parser_init(&f->parser);
    ev_io_init(&f->io, on_event, fd, EV_READ);
    f->io.data = f;
    sh->port = p->port;
    memcpy(sh->ip, p->ip, sizeof sh->ip);
    sh->client = p->number;
    memset(sh->node, 0, sizeof sh->node);
    atomic_store(&sh->acked, 0);
    atomic_store(&sh->received, 0);
    sh->times = (struct ack_times){0};
    publish_times(f);
    atomic_store(&sh->member, member_of(f));
    atomic_store(&sh->synced, 0);
    atomic_store(&sh->says, 0);
    atomic_store(&sh->acked_ms, clock_ms());
    answer(f);
    publish_needed(r);
    serve(f);
    sweep(r);
}

/* ---- requests from the replica --------------------------------------------------------------- */

/* REPLCONF kvstash-wish SINCE-MS priority NUMBER members TEXT. */
static void
handle_desired(struct downstream *f, const struct resp_request *q)
{
    struct managed_successors checked;
    char error[PARAM_ERROR_MAX];
    uint64_t since_ms, priority;
    if (q->argc != 7 || !link_acks_is_word(&q->argv[0], "replconf") ||
        !link_acks_option(q, 1, "kvstash-wish", &since_ms) ||
        !link_acks_option(q, 3, "priority", &priority))
        return;
    const struct resp_arg *text = &q->argv[6];
    f->declines = priority == 0;
    if (text->len >= sizeof f->desired.text || !param_is_line(text->data, text->len) ||
        !managed_read_successors(text->data, text->len, &checked, error))
        return;
    f->desired = (struct desired_members){.since_ms = (int64_t)since_ms};
    memcpy(f->desired.text, text->data, text->len);
}

/* REPLCONF kvstash-node ID leaves 0|1|2. A node that has moved may still have its former link, which
 * no longer counts for it. */
static void
handle_node(struct downstream *f, const struct resp_request *q)
{
    uint64_t leaves;
    if (q->argc != 5 || !link_acks_is_word(&q->argv[0], "replconf") ||
        !link_acks_is_word(&q->argv[1], "kvstash-node") || q->argv[2].len != IN_SYNC_ID ||
        !link_acks_option(q, 3, "leaves", &leaves))
        return;
    for (struct downstream *other = f->r->replicas; other; other = other->next)
        if (other != f && !other->gone && memcmp(other->sh->node, q->argv[2].data, IN_SYNC_ID) == 0)
            other->sh->node[0] = '\0';
    atomic_store(&f->sh->leaves, (uint32_t)MIN(leaves, IN_SYNC_SHUTS_DOWN));
    memcpy(f->sh->node, q->argv[2].data, IN_SYNC_ID);
}

/* REPLCONF kvstash-received OFFSET, and REPLCONF kvstash-busy OFFSET (upstream_ahead.c). */
static void
handle_progress(struct downstream *f, const struct resp_request *q)
{
    uint64_t number;
    if (q->argc != 3 || !link_acks_is_word(&q->argv[0], "replconf"))
        return;
    if (link_acks_option(q, 1, "kvstash-busy", &number)) {
        ack_times_note_busy(&f->sh->times, number, clock_ms());
        publish_times(f);
    } else if (link_acks_option(q, 1, "kvstash-received", &number) && number <= f->at) {
        ack_times_acked(&f->sh->times, number, clock_ms());
        atomic_store(&f->sh->received, number);
        link_acks_wake_workers(f->r->heritage, &f->r->engine);
    }
}

/* REPLCONF kvstash-change-stream RULES. */
static void
handle_rules(struct downstream *f, const struct resp_request *q)
{
    if (q->argc != 3 || !link_acks_is_word(&q->argv[0], "replconf") ||
        !link_acks_is_word(&q->argv[1], "kvstash-change-stream") ||
        q->argv[2].len >= sizeof f->rules || !param_is_line(q->argv[2].data, q->argv[2].len))
        return;
    snprintf(f->rules, sizeof f->rules, "%.*s", (int)q->argv[2].len, q->argv[2].data);
    f->rules_seen = 0;
}

/* A replica with other rules adds other entries once it is promoted, and readers see no jump. */
static void
compare_rules(struct downstream *f)
{
    struct engine *e = &f->r->engine;
    const uint64_t seen = atomic_load(&e->control->config.generation) + 1;
    char own[PARAM_TEXT_MAX];
    if (seen == f->rules_seen || e->tx.active || e->tx.reading)
        return;
    f->rules_seen = seen;
    config_read_text(e, PARAM_CHANGE_STREAM, own);
    const bool differ = strcmp(own, f->rules) != 0;
    if (differ && !f->rules_differ)
        log_warning("replica %s:%u has change-stream '%.200s', but this server has '%.200s'. Give "
                    "all servers the same rules, or a failover changes which events get entries",
            f->asked.ip, f->asked.port, f->rules, own);
    f->rules_differ = differ;
}

void
downstream_note_ack(struct downstream *f)
{
    if (atomic_exchange(&f->sh->says, 1) == 0 && votes_needs_lease(&f->r->engine))
        process_want(f->r->heritage, heritage_first(f->r->heritage, SHM_PROC_PERSISTER),
            SHM_PROC_WANTED_LOG); /* the stream must announce the token (persist/feed.c) */
    compare_rules(f);
    f->session.last_command = "replconf";
    client_entry_update(f->r, &f->session);
}

static void
handle_replconf(struct downstream *f, const struct resp_request *q)
{
    uint64_t reaches;
    handle_desired(f, q);
    handle_rules(f, q);
    handle_node(f, q);
    handle_progress(f, q);
    if (link_acks_option(q, 1, "kvstash-reaches", &reaches) &&
        link_acks_is_word(&q->argv[0], "replconf")) {
        f->reaches = (unsigned)reaches;
        f->reported_ms = clock_ms();
    }
    const enum link_ack ack = link_acks_take(f->r->sh, f->sh, q, f->fd);
    if (ack == LINK_ACK_BEYOND)
        drop(f, "it acknowledged an offset beyond the end of the replication stream");
    if (ack != LINK_ACK_TAKEN)
        return;
    downstream_note_ack(f);
    lease_renew(f->r); /* before workers check whether they may send delayed replies */
    link_acks_wake_workers(f->r->heritage, &f->r->engine);
}

void
downstream_parse(struct downstream *f)
{
    static const struct resp_limits limits = {.bulk_max = INPUT_MAX};
    enum resp_parse_result got;
    struct resp_request q;
    do {
        got = resp_parse(&f->parser, &f->in, &limits, &q);
        if (got == RESP_PARSE_REQUEST)
            handle_replconf(f, &q);
        if (got != RESP_PARSE_MORE && !f->gone)
            resp_parser_release(&f->parser, &f->in);
    } while (!f->gone && (got == RESP_PARSE_REQUEST || got == RESP_PARSE_FULL));
    if (!f->gone && got != RESP_PARSE_MORE)
        drop(f, "protocol error");
}

static void
receive(struct downstream *f)
{
    if (!buf_reserve(&f->in, 4096) || buf_pending(&f->in) > INPUT_MAX) {
        drop(f, "it exceeded the input buffer limit");
        return;
    }
    ssize_t n = recv(f->fd, f->in.data + f->in.len, 4096, 0);
    if (n == 0) {
        downstream_drop_and_reserve(f, "connection lost");
    } else if (n < 0 && errno != EAGAIN && errno != EINTR) {
        downstream_drop_and_reserve(f, strerror(errno));
    } else if (n > 0) {
        f->in.len += (size_t)n;
        f->received += (uint32_t)n;
        link_acks_heard(f->sh);
        downstream_parse(f);
    }
}

static void
on_event(struct ev_loop *loop, ev_io *io, int events)
{
    struct downstream *f = io->data;
    struct replicator *r = f->r;
    (void)loop;
    if (events & EV_READ)
        receive(f);
    if (!f->gone && (events & EV_WRITE))
        serve(f);
    publish_needed(r);
    sweep(r);
}

/* ---- all replicas ---------------------------------------------------------------------------- */

void
downstream_serve_all(struct replicator *r)
{
    for (struct downstream *f = r->replicas; f; f = f->next) {
        if (!f->gone)
            serve(f);
    }
    publish_needed(r);
    sweep(r);
}

bool
downstream_all_sent(const struct replicator *r)
{
    for (const struct downstream *f = r->replicas; f; f = f->next)
        if (!f->gone && state_of(f) == DOWNSTREAM_ONLINE &&
            (f->at != replica_offset(r->sh) || buf_pending(&f->out) > 0))
            return false;
    return true;
}

/* Checks whether the replica's snapshot is done or has failed. A finished file that has not arrived
 * by the next check went to a replicator that died, and is requested again. */
static void
check_snapshot(struct downstream *f)
{
    uint64_t ended = atomic_load(&f->r->sh->copy.ended);
    bool made = ended >> 1 >= f->copy;
    if (f->copy == 0) {
        request_snapshot(f);
        return;
    }
    if (made && (ended & 1))
        drop(f, "cannot create the snapshot for its full sync");
    else if (made && f->late)
        request_snapshot(f);
    f->late = made && !f->late;
}

static void
watch(struct downstream *f, int64_t now)
{
    int64_t timeout_ms = config_number(&f->r->engine, PARAM_REPL_TIMEOUT) * 1000;
    enum downstream_state state = state_of(f);
    if (client_entry_killed(&f->session)) {
        downstream_drop_and_reserve(f, "connection closed by CLIENT KILL");
        return;
    }
    if (atomic_load(&f->sh->member) == 0) /* the members' names may be known by now */
        atomic_store(&f->sh->member, member_of(f));
    if (state == DOWNSTREAM_WAITS)
        check_snapshot(f);
    ack_times_look(&f->sh->times, clock_ms());
    publish_times(f);
    if (downstream_is_online(f)) {
        if (now / 1000000 - atomic_load(&f->sh->acked_ms) > timeout_ms)
            downstream_drop_and_reserve(f, "no data received within repl-timeout");
        else if (judge_lag(f, now) == LAG_DISCONNECT)
            drop(f,
                "it reads too slowly (client-output-buffer-limit replica). The setting "
                "repl-backpressure decides whether writers wait for a replica that still reads");
    } else if (state == DOWNSTREAM_SYNCS && needed_offset(f) != UINT64_MAX) {
        /* No output limit applies yet, so the stream would grow until the region is full. */
        if (now / 1000000 - MAX(f->sent_ns / 1000000, atomic_load(&f->sh->acked_ms)) > timeout_ms)
            drop(f, "it has read nothing of its full sync within repl-timeout");
    } else if (state == DOWNSTREAM_WAITS && !f->gone && now - f->sent_ns > KEEPALIVE_NS) {
        f->sent_ns = now;
        buf_append_str(&f->out, "\n"); /* not part of the stream, which begins after the snapshot */
        serve(f);
    }
}

/* Without replicas the backlog lasts for repl-backlog-ttl. A replica always keeps it: it may be
 * promoted, and the others then resume from it. The backlog also stays while a snapshot is made,
 * because the next replica shares that snapshot, and needs all writes since its snapshot point. */
static void
keep_stream(struct replicator *r, int64_t now)
{
    int64_t ttl = config_number(&r->engine, PARAM_REPL_BACKLOG_TTL);
    if (r->replicas || atomic_load(&r->sh->wanted) == 0 || atomic_load(&r->sh->upstream.reads) ||
        replica_makes_snapshot(r->sh))
        r->alone_since_ns = 0;
    else if (r->alone_since_ns == 0)
        r->alone_since_ns = now;
    else if (ttl > 0 && now - r->alone_since_ns > ttl * 1000000000)
        replica_forget(r->sh);
}

void
downstream_watch_all(struct replicator *r)
{
    int64_t now = clock_ns();
    for (struct downstream *f = r->replicas; f; f = f->next) {
        refuse_if_restoring(f);
        if (!f->gone)
            watch(f, now);
    }
    publish_needed(r);
    sweep(r);
    keep_stream(r, now);
}

void
downstream_close_all(struct replicator *r, const char *why)
{
    for (struct downstream *f = r->replicas; f; f = f->next)
        drop(f, why);
    sweep(r);
    publish_needed(r);
}

_Static_assert(DOWNSTREAM_MAX <= REPLICA_LINKS_MOST, "each replica has a link");

void
downstream_links(const struct replicator *r, struct replica_links *links)
{
    links->n = 0;
    for (const struct downstream *f = r->replicas; f; f = f->next)
        if (!f->gone && state_of(f) == DOWNSTREAM_ONLINE)
            links->link[links->n++] = (struct replica_link){.host = f->asked.ip,
                .port = f->asked.port,
                .member = atomic_load(&f->sh->member),
                .acked = atomic_load(&f->sh->acked),
                .heard_ms = atomic_load(&f->sh->acked_ms),
                .desired = &f->desired,
                .group_id = f->asked.group_id,
                .reaches = f->reaches,
                .reported_ms = f->reported_ms,
                .votes = f->asked.options & SYNC_HANDOFF_VOTES,
                .declines = f->declines};
}
