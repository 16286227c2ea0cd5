/* feed.c - see feed.h. */
#include "persist/feed.h"

#include <stdio.h>
#include <stdlib.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "replication/replica/quorum.h"
#include "runtime/exec/exec_refuse.h"
#include "persist/aof.h"
#include "persist/aof_render.h"
#include "persist/log_merge.h"
#include "lib/topology/data_token.h"
#include "replication/replica/managed.h"
#include "runtime/memory/room.h"
#include "runtime/server/order.h"
#include "runtime/server/process.h"
#include "shm/alloc/shm_back.h"
#include "shm/shm_proc.h"

#define GROUP_BYTES (256u << 10)
#define TURN_BYTES (4u << 20)      /* at most in one call, because other work waits */
#define WARN_EVERY_NS 1000000000LL /* between two warnings about a lack of memory */
#define DENSE_NS 1500000           /* a pause, and the lateness of its timer */
#define NO_MARK UINT64_MAX         /* the stream's mark while nobody reads the rings for it */

#define GETACK "*3\r\n$8\r\nREPLCONF\r\n$6\r\nGETACK\r\n$1\r\n*\r\n"

/* The records before the ticket `next` reach this position. */
struct sample {
    struct token_position position;
    uint64_t next;
};

struct feed {
    struct persister *p;
    struct replica_sh *sh;
    struct shm_stream stream;
    struct log_merge merge;
    bool on;
    int64_t db; /* that the stream has selected; AOF_RENDER_NO_DB: the next command selects one */
    uint64_t shown;  /* the stream has published all records before this ticket */
    bool unreleased; /* the writers have not got back the room of all that it has read */
    /* before the last attempt at a snapshot point, the server applied a primary's stream */
    bool applies;
    bool cuts; /* a snapshot was made at merge.until, and the stream does not reach it yet */
    struct loading_stream place; /* of the last snapshot */
    struct token_position cut;   /* likewise */
    struct sample ahead; /* the append-only file had not reached it at the last feed_position */
    uint64_t asked;      /* the value of replica_sh.asks that the last or the next GETACK answers */
    /* the next GETACK follows when the stream has all records before this ticket; 0: none is due */
    uint64_t ask_at;
    uint64_t last_getack_end; /* end of the last GETACK for replies that wait */
    int64_t pinged_ns, warned_ns;
    bool has_published;      /* it has published more since it last woke the replicator */
    uint64_t records;        /* that it has read since the last turn */
    int64_t found_ns;        /* when a turn last had records */
    uint64_t newest_replica; /* the newest replica at the last ping: replica_newest */
    uint64_t handover;       /* votes_sh.handover at the last ping */
};

struct feed *
feed_open(struct persister *p)
{
    struct feed *f = calloc(1, sizeof *f);
    if (!f)
        return NULL;
    f->p = p;
    f->sh = replica_shared(p->engine.control);
    return f;
}

void
feed_close(struct feed *f)
{
    if (f->on)
        log_merge_close(&f->merge);
    free(f);
}

uint64_t
feed_needs(const struct feed *f)
{
    return f->on ? f->merge.reader.expected : UINT64_MAX;
}

/* ---- on and off ------------------------------------------------------------------------------ */

/* The first ticket to read. 0: there is no memory for the log now. */
static uint64_t
first_ticket(struct feed *f)
{
    struct shm_region *r = f->p->engine.region;
    uint64_t mark = shm_stream_place(&f->sh->stream).mark;
    struct shm_error e;
    if (shm_ring_used_for(r, SHM_RING_STREAM) && mark != NO_MARK)
        return mark + 1; /* continues after a dead persister */
    shm_stream_publish(&f->stream, NO_MARK);
    if (!shm_ring_commit(r, heritage_rings(f->p->heritage), &e) ||
        !shm_ring_switch(r, f->p->engine.slot, SHM_RING_STREAM, true, &e)) {
        log_warning("cannot serve replicas: %s", e.text);
        return 0;
    }
    return atomic_load(&r->header->ticket);
}

static void
feed_start(struct feed *f)
{
    struct shm_region *r = f->p->engine.region;
    if (!shm_back(r, f->sh->stream.span, sizeof f->sh->stream.span))
        return;
    shm_stream_take_over(&f->stream, r, &f->sh->stream, f->p->engine.slot);
    uint64_t first = first_ticket(f);
    if (first == 0)
        return;
    log_merge_open(
        &f->merge, r, SHM_RING_STREAM, first, aof_needs_rings(f->p->aof) ? 0 : UINT64_MAX);
    shm_stream_publish(&f->stream, first - 1);
    tickets_forget(&f->sh->tickets);
    atomic_store(&f->sh->quiet_to, 0);
    f->db = AOF_RENDER_NO_DB;
    f->on = f->unreleased = true;
    /* As in Redis, the first PING can wait. A quorum needs it at once. */
    f->pinged_ns = quorum_needs_replicas(&f->p->engine) ? 0 : clock_ns();
}

/* keep: the stream's bytes stay, because this server becomes a replica. */
static void
feed_stop(struct feed *f, bool keep)
{
    struct shm_region *r = f->p->engine.region;
    struct shm_error e;
    shm_ring_switch(r, f->p->engine.slot, SHM_RING_STREAM, false, &e);
    log_merge_close(&f->merge);
    f->on = f->cuts = false;
    if (!keep)
        shm_stream_reset(&f->stream, f->stream.at, NO_MARK);
    atomic_store(&f->p->engine.control->stream_bytes, shm_stream_memory(&f->sh->stream));
    if (!aof_needs_rings(f->p->aof)) /* releases the records that nobody will read */
        shm_ring_open(&f->merge.reader, r, atomic_load(&r->header->ticket), UINT64_MAX);
}

/* ---- reading --------------------------------------------------------------------------------- */

/* Publishes the bytes that were appended. */
static void
publish_stream(struct feed *f)
{
    f->shown = f->merge.reader.expected;
    shm_stream_publish(&f->stream, f->shown - 1);
    f->has_published = true;
}

/* This is not part of `publish_stream`, so that a write and its GETACK leave in one packet. */
static void
wake_replicator(struct feed *f)
{
    const struct heritage *h = f->p->heritage;
    unsigned replicator = heritage_first(h, SHM_PROC_REPLICATOR);
    struct shm_slot_sh *slot = &f->p->engine.region->slots[replicator];
    if (!f->has_published)
        return;
    f->has_published = false;
    /* pairs with the replicator's check after it has set `sleeping` */
    atomic_thread_fence(memory_order_seq_cst);
    if (atomic_load_explicit(&slot->sleeping, memory_order_relaxed) &&
        atomic_exchange(&slot->sleeping, 0))
        process_want(h, replicator, SHM_PROC_WANTED_LOOK);
}

static void
release_rings(struct feed *f, const struct log_group *g)
{
    if (aof_needs_rings(f->p->aof)) {
        f->unreleased = true;
        return;
    }
    f->unreleased = !shm_ring_release(&f->merge.reader, g->cursor, g->spilled || f->unreleased);
}

/* Limits the rate: in a full region each group may fail, a thousand times a second. */
static void
log_no_memory(struct feed *f)
{
    int64_t now = clock_ns();
    if (now - f->warned_ns < WARN_EVERY_NS)
        return;
    f->warned_ns = now;
    log_warning("no memory for the replication stream: replicas will need a full sync");
}

/* Moves one group of records from the rings to the stream. True: there are more. */
static bool
append_next_group(struct feed *f)
{
    struct log_group *g = log_merge_group(&f->merge);
    if (!g)
        return true; /* private memory is short: the rings keep it */
    g->db = f->db;
    enum shm_ring_result got = log_merge_take(&f->merge, g, GROUP_BYTES);
    f->db = g->db;
    f->records += g->records;
    size_t n = buf_pending(&g->bytes) - AOF_GROUP_LINE;
    room_for_stream(&f->p->engine, n);
    if (n > 0 && !shm_stream_append(&f->stream, buf_head(&g->bytes) + AOF_GROUP_LINE, n)) {
        log_no_memory(f);
        f->db = AOF_RENDER_NO_DB;
    }
    if (f->merge.reader.expected != f->shown)
        publish_stream(f);
    if (g->records > 0) /* the rings need not keep published records */
        release_rings(f, g);
    log_merge_done(&f->merge, g);
    return got != SHM_RING_EMPTY;
}

/* The ticket that the next commit will get. */
static uint64_t
next_ticket(const struct feed *f)
{
    return atomic_load(&f->p->engine.region->header->ticket);
}

/* ---- the stream's own commands --------------------------------------------------------------- */

static void
append_command(struct feed *f, const char *command)
{
    if (atomic_load(&f->sh->quiet_to) != f->stream.at)
        atomic_store(&f->sh->quiet_from, f->stream.at);
    if (!shm_stream_append(&f->stream, command, strlen(command)))
        return;
    atomic_store(&f->sh->quiet_to, f->stream.at);
    publish_stream(f);
}

static bool
has_quorum(const struct feed *f)
{
    return quorum_needs_replicas(&f->p->engine);
}

static void
append_ping_with(struct feed *f, const char *prefix, uint64_t number)
{
    char word[32], text[64];
    int n = snprintf(word, sizeof word, "%s%lu", prefix, (unsigned long)number);
    snprintf(text, sizeof text, "*2\r\n$4\r\nPING\r\n$%d\r\n%s\r\n", n, word);
    append_command(f, text);
}

/* In a group that votes, a PING carries the primary's token, and names its successor during a
 * handover (replica/votes.h). */
static void
append_ping(struct feed *f)
{
    uint64_t token = atomic_load(&votes_shared(f->p->engine.control)->primary_token);
    if (token == 0) {
        append_command(f, "*1\r\n$4\r\nPING\r\n");
        return;
    }
    append_ping_with(f, VOTES_MARK, token);
    if (f->handover != 0)
        append_ping_with(f, VOTES_HANDOVER, f->handover);
}

static int64_t
ping_period_ns(const struct feed *f)
{
    int64_t s = config_number(&f->p->engine, PARAM_REPL_PING_REPLICA_PERIOD);
    return votes_needs_lease(&f->p->engine) ? VOTES_LEASE_NS / 4 : s * 1000000000;
}

/* Is a PING due? Where primaries have tokens, a replica can be promoted only after it has received
 * its primary's token. So a new replica gets a PING at once. */
static bool
is_ping_due(struct feed *f, int64_t now)
{
    uint64_t newest = votes_needs_lease(&f->p->engine) ? replica_newest(f->sh) : 0;
    uint64_t handover = atomic_load(&votes_shared(f->p->engine.control)->handover);
    if (newest <= f->newest_replica && handover == f->handover &&
        now - f->pinged_ns < ping_period_ns(f))
        return false;
    f->newest_replica = newest;
    f->handover = handover;
    return true;
}

/* A sentinel has sent a hold to this primary, and to its successor, which has stopped reading. The
 * replicator first waits for the disk. A PING now would cost this server a full sync. */
static bool
is_stepping_down(const struct engine *e)
{
    return managed_on(e) && order_is_open(order_of(e->control, ORDER_HOLD));
}

static void
append_pings_and_getacks(struct feed *f)
{
    int64_t now = clock_ns();
    uint64_t asked = atomic_load(&f->sh->asks);
    /* A lease needs pings. Without them the offset stands still, so a replica can catch up
     * fully. */
    bool pings = votes_needs_lease(&f->p->engine) || !exec_keeps_all(&f->p->engine);
    if (atomic_load(&f->sh->failover.state) != FAILOVER_NONE && !votes_on(&f->p->engine))
        return;
    if (!is_stepping_down(&f->p->engine) && is_ping_due(f, now) &&
        replica_count_connected(f->sh) > 0 && pings) {
        f->pinged_ns = now;
        append_ping(f);
        if (managed_on(&f->p->engine) &&
            !has_quorum(f)) /* acknowledgements prolong the lease (replicator/lease.h) */
            append_command(f, GETACK);
    }
    if (has_quorum(f) && f->stream.at != f->last_getack_end) { /* replies wait for it */
        append_command(f, GETACK);
        f->last_getack_end = f->stream.at;
    }
    if (asked != f->asked && f->ask_at == 0) {
        f->asked = asked;
        f->ask_at = next_ticket(f);
    }
    if (f->ask_at != 0 && f->merge.reader.expected >= f->ask_at) {
        f->ask_at = 0;
        append_command(f, GETACK);
    }
}

/* ---- positions for a group's files ----------------------------------------------------------- */

/* The replicator runs meanwhile, so this reads the token, then the offset, then the ticket. */
static struct sample
take_sample(const struct feed *f)
{
    const struct votes_sh *v = votes_shared(f->p->engine.control);
    const struct upstream_sh *l = &f->sh->upstream;
    const bool managed = managed_on(&f->p->engine);
    if (v->list.version.token == 0 && !managed)
        return (struct sample){0};
    bool copied = atomic_load(&l->data) == UPSTREAM_DATA_COPIED;
    bool applies = replica_has_data(f->sh) && replica_role(f->sh).host[0];
    struct token_position p = {.group = v->list.id, .token = atomic_load(&v->data)};
    if (managed)
        p.group = data_token_managed_id(managed_shared(f->p->engine.control)->group);
    if (f->on) {
        p.offset = f->stream.at;
        return (struct sample){p, f->merge.reader.expected};
    }
    /* After repl-backlog-ttl the stream pauses. Later writes lie beyond its end, and so beyond all
     * former replicas. The next replica's offset passes this one with its first PING. */
    if (managed && atomic_load(&v->primary_token) != 0 && !replica_role(f->sh).host[0]) {
        p.offset = replica_offset(f->sh) + 1;
        return (struct sample){p, 0};
    }
    p.token = copied ? l->copy.token : p.token;
    p.offset = copied ? l->copy.offset : *(const volatile uint64_t *)&l->applied;
    atomic_thread_fence(memory_order_acquire);
    return copied || applies ? (struct sample){p, next_ticket(f)} : (struct sample){0};
}

/* Brings the stream up to this ticket, but not past a snapshot's. */
static void
append_groups_until(struct feed *f, uint64_t next)
{
    uint64_t until = f->merge.until, read = 0;
    f->merge.until = next < until ? next : until;
    while (f->merge.reader.expected < f->merge.until && f->merge.reader.expected != read) {
        read = f->merge.reader.expected;
        append_next_group(f);
    }
    f->merge.until = until;
}

struct token_position
feed_position(struct feed *f, uint64_t next)
{
    if (!votes_needs_lease(&f->p->engine))
        return (struct token_position){0};
    if (f->on)
        append_groups_until(f, next);
    if (f->ahead.next > next)
        return (struct token_position){0};
    const struct sample reached = f->ahead, now = take_sample(f);
    f->ahead = now.next > next ? now : (struct sample){0};
    return now.next > next ? reached.position : now.position;
}

const struct token_position *
feed_cut_position(const struct feed *f)
{
    return &f->cut;
}

/* ---- the offset of a snapshot ---------------------------------------------------------------- */

static void
set_snapshot_offset(struct feed *f, uint64_t offset, uint64_t db)
{
    struct replica_ids ids;
    replica_ids(f->sh, &ids);
    f->place = (struct loading_stream){.offset = offset, .db = db};
    f->cut.offset = offset;
    memcpy(f->place.id, ids.id, sizeof f->place.id);
    f->cuts = false;
    f->merge.until = UINT64_MAX;
    f->db = AOF_RENDER_NO_DB; /* a replica that starts there has selected no database */
}

void
feed_before_cut(struct feed *f)
{
    f->applies = replica_role(f->sh).host[0] && replica_has_data(f->sh);
    f->cut = take_sample(f).position;
}

void
feed_cut(struct feed *f, uint64_t ticket, const uint64_t applied[2])
{
    f->place = (struct loading_stream){0};
    f->cuts = f->on;
    if (f->on)
        f->merge.until = ticket;
    else if (f->applies)
        set_snapshot_offset(f, applied[0], applied[1]);
}

/* The first group after the snapshot point selects its database. */
static void
check_snapshot_point(struct feed *f)
{
    if (f->cuts && f->merge.reader.expected >= f->merge.until)
        set_snapshot_offset(f, f->stream.at, 0);
}

const struct loading_stream *
feed_place(const struct feed *f)
{
    return f->cuts ? NULL : &f->place;
}

/* ---- regular work ---------------------------------------------------------------------------- */

/* The replicator may begin to write the stream at this moment (replicator/role.c). Each process
 * first stores its intent, and then reads the other's. */
static void
try_to_start(struct feed *f)
{
    struct upstream_sh *l = &f->sh->upstream;
    atomic_store(&l->feeds, UPSTREAM_FEEDS_SOON);
    if (atomic_load(&l->reads) != 0)
        return;
    feed_start(f);
    /* the token precedes all else that this primary sends */
    if (f->on && votes_needs_lease(&f->p->engine))
        append_ping(f);
}

/* Has a dead persister, or the server before this start, left the feed on? The stream may then lack
 * writes that this server accepted as a primary. */
static bool
was_left_on(const struct feed *f)
{
    return !f->on && atomic_load(&f->sh->upstream.feeds) != UPSTREAM_FEEDS_NOT &&
        shm_ring_used_for(f->p->engine.region, SHM_RING_STREAM);
}

bool
feed_is_caught_up(const struct feed *f)
{
    return !f->on || replica_count_connected(f->sh) == 0 ||
        f->merge.reader.expected >= next_ticket(f);
}

/* Sets whether a worker must wake this process after its next commit. */
static void
feed_ask_for_wake(struct feed *f, bool asks)
{
    struct shm_slot_sh *own = &f->p->engine.region->slots[f->p->engine.slot];
    atomic_store_explicit(&own->sleeping, asks, memory_order_relaxed);
    atomic_thread_fence(memory_order_seq_cst); /* pairs with persist_wake's */
}

bool
feed_sleep(struct feed *f)
{
    if (!f->on)
        return true;
    feed_ask_for_wake(f, true);
    if (next_ticket(f) <= f->merge.reader.expected)
        return true;
    feed_ask_for_wake(f, has_quorum(f));
    return false;
}

/* Are further writes likely within a pause? After a lone write, the pause's timer would be one more
 * wake-up for nothing. */
static bool
has_dense_writes(struct feed *f)
{
    if (f->records == 0)
        return false;
    const int64_t now = clock_ns();
    const bool is_dense = f->records > 1 || now - f->found_ns < DENSE_NS;
    f->records = 0;
    f->found_ns = now;
    return is_dense;
}

/* A primary has left this region, and the server has started as a replica. The writes that it
 * applies must not enter the rings as a stream: after a promotion it would send them again. */
static void
end_stream_of_former_primary(struct feed *f)
{
    struct shm_region *r = f->p->engine.region;
    struct shm_error e;
    if (shm_ring_used_for(r, SHM_RING_STREAM))
        shm_ring_switch(r, f->p->engine.slot, SHM_RING_STREAM, false, &e);
}

bool
feed_turn(struct feed *f)
{
    struct upstream_sh *l = &f->sh->upstream;
    bool reads = atomic_load(&l->reads) != 0,
         wanted = !reads && (atomic_load(&f->sh->wanted) != 0 || has_quorum(f));
    bool left = was_left_on(f), more = true;
    if (left)
        feed_start(f);
    else if (wanted && !f->on)
        try_to_start(f);
    else if (!wanted && f->on && (!reads || f->merge.reader.expected >= next_ticket(f)))
        feed_stop(f, reads);
    else if (reads && !f->on)
        end_stream_of_former_primary(f);
    atomic_store(&l->feeds, f->on || left ? UPSTREAM_FEEDS : UPSTREAM_FEEDS_NOT);
    if (!f->on) {
        wake_replicator(f);
        return false;
    }
    /* The pause after this turn gathers writes. With a quorum their replies would wait for it, so
     * each write from now on ends it. It still serves the housekeeper, which wakes nobody. */
    if (has_quorum(f))
        feed_ask_for_wake(f, true);
    uint64_t from = f->stream.at, read;
    /* Stops at a record that is not committed yet: its writer may be dead, and the persister has
     * other work. */
    do {
        read = f->merge.reader.expected;
        more = append_next_group(f);
        check_snapshot_point(f);
        if (more)
            wake_replicator(f);
    } while (more && f->merge.reader.expected != read && f->stream.at - from < TURN_BYTES);
    tickets_note(&f->sh->tickets, f->merge.reader.expected - 1, f->stream.at);
    append_pings_and_getacks(f);
    wake_replicator(f);
    replica_trim(
        f->sh, &f->stream, (uint64_t)config_number(&f->p->engine, PARAM_REPL_BACKLOG_SIZE));
    const bool pauses = has_dense_writes(f);
    /* The append-only file has asked for a wake-up, with which each write would end the pause. */
    if (pauses && !has_quorum(f) && !aof_holds_replies(f->p->aof))
        feed_ask_for_wake(f, false);
    return more || reads || pauses;
}
