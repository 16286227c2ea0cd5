/* feed.c - see feed.h. */
#include "persist/feed.h"

#include <stdio.h>
#include <stdlib.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/topology/data_token.h"
#include "persist/aof.h"
#include "replication/replica/loans.h"
#include "replication/replica/managed.h"
#include "replication/replica/quorum.h"
#include "runtime/exec/exec_refuse.h"
#include "runtime/server/log_render.h"
#include "runtime/server/order.h"
#include "runtime/server/process.h"
#include "shm/alloc/shm_back.h"
#include "shm/shm_proc.h"

#define TURN_BYTES (4u << 20) /* at most in one call, because other work waits */
#define DENSE_NS 1500000      /* a pause, and the lateness of its timer */
#define NO_MARK UINT64_MAX    /* the stream's mark while nobody reads the rings for it */

/* The records before the ticket `next` reach this position. */
struct sample {
    struct token_position position;
    uint64_t next;
};

struct feed {
    struct persister *p;
    struct replica_sh *sh;
    struct loans_sh *loans;
    struct stream_feed feed;
    bool on;
    bool is_lent;   /* then workers may change the shared state of `feed` */
    uint64_t until; /* the ticket of a snapshot that the stream has not reached; or UINT64_MAX */
    /* before the last attempt at a snapshot point, the server applied a primary's stream */
    bool applies;
    struct loading_stream place; /* of the last snapshot */
    struct token_position cut;   /* likewise */
    struct sample ahead; /* the append-only file had not reached it at the last feed_position */
    int64_t pinged_ns;
    uint64_t records;        /* that it has read since the last turn */
    uint64_t pushes;         /* loans_sh's at the last turn */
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
    f->loans = loans_shared(p->engine.control);
    f->until = UINT64_MAX;
    stream_feed_open(&f->feed, &p->engine, true);
    loans_take_back(&p->engine, &f->loans->is_feed_lent);
    return f;
}

void
feed_close(struct feed *f)
{
    stream_feed_rest(&f->feed);
    free(f);
}

uint64_t
feed_needs(const struct feed *f)
{
    return f->on ? shm_stream_place(&f->sh->stream).mark + 1 : UINT64_MAX;
}

static struct shm_ring_reader *
reader_of(const struct feed *f)
{
    xassert(!f->is_lent);
    return &f->feed.sh->reader;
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
    shm_stream_publish(&f->feed.stream, NO_MARK);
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
    shm_stream_take_over(&f->feed.stream, r, &f->sh->stream, f->p->engine.slot);
    uint64_t first = first_ticket(f);
    if (first == 0)
        return;
    stream_feed_begin(&f->feed, first, aof_needs_rings(f->p->aof) ? 0 : UINT64_MAX);
    atomic_store(&f->loans->is_feed_used, 0);
    f->on = true;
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
    stream_feed_rest(&f->feed);
    f->on = false;
    f->until = UINT64_MAX;
    if (!keep)
        shm_stream_reset(&f->feed.stream, f->feed.stream.at, NO_MARK);
    atomic_store(&f->p->engine.control->stream_bytes, shm_stream_memory(&f->sh->stream));
    if (!aof_needs_rings(f->p->aof)) /* releases the records that nobody will read */
        shm_ring_open(reader_of(f), r, atomic_load(&r->header->ticket), UINT64_MAX);
}

/* ---- the loan to the workers ----------------------------------------------------------------- */

/* Call it before any use of the feed. After a worker's death in the feed, this process continues as
 * it would after that of a persister. */
static void
take_back(struct feed *f)
{
    if (!f->is_lent)
        return;
    f->is_lent = false;
    loans_take_back(&f->p->engine, &f->loans->is_feed_lent);
    if (!atomic_load(&f->loans->is_feed_used)) {
        stream_feed_resume(&f->feed);
        return;
    }
    feed_start(f);
    xassert(!atomic_load(&f->loans->is_feed_used)); /* the stream has its memory already */
}

/* Workers know nothing of a snapshot's ticket. With appendfsync always each write wakes this
 * process anyway, and the positions in the file must be exact (feed_position). */
static void
lend(struct feed *f)
{
    if (f->until != UINT64_MAX || aof_holds_replies(f->p->aof) || f->p->draining)
        return;
    f->is_lent = true;
    atomic_store(&f->loans->is_feed_lent, 1);
}

/* ---- reading --------------------------------------------------------------------------------- */

/* The caller chooses the moment, so that a write and its GETACK leave in one packet. */
static void
wake_replicator(struct feed *f)
{
    if (f->feed.has_published)
        stream_feed_wake_replicator(f->p->heritage);
    f->feed.has_published = false;
}

/* The rings need not keep published records. While there is an append-only file, that releases
 * them. */
static void
release_rings(struct feed *f)
{
    struct shm_ring_reader *q = reader_of(f);
    q->spilled = aof_needs_rings(f->p->aof) || !shm_ring_release(q, q->cursor, q->spilled);
}

/* Moves one group of the records before a ticket to the stream, but none past a snapshot's ticket.
 * True: there are more. */
static bool
append_next_group(struct feed *f, uint64_t until)
{
    const uint64_t first = reader_of(f)->expected;
    const bool has_all = stream_feed_group(&f->feed, until < f->until ? until : f->until);
    f->records += reader_of(f)->expected - first;
    release_rings(f);
    return !has_all;
}

/* The ticket that the next commit will get. */
static uint64_t
next_ticket(const struct feed *f)
{
    return atomic_load(&f->p->engine.region->header->ticket);
}

/* ---- the stream's own commands --------------------------------------------------------------- */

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
    stream_feed_command(&f->feed, text);
}

/* In a group that votes, a PING carries the primary's token, and names its successor during a
 * handover (replica/votes.h). */
static void
append_ping(struct feed *f)
{
    uint64_t token = atomic_load(&votes_shared(f->p->engine.control)->primary_token);
    if (token == 0) {
        stream_feed_command(&f->feed, "*1\r\n$4\r\nPING\r\n");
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
append_due_ping(struct feed *f)
{
    int64_t now = clock_ns();
    /* A lease needs pings. Without them the offset stands still, so a replica can catch up
     * fully. */
    bool pings = votes_needs_lease(&f->p->engine) || !exec_keeps_all(&f->p->engine);
    if (stream_feed_must_be_still(&f->feed) || is_stepping_down(&f->p->engine) ||
        !is_ping_due(f, now) || replica_count_connected(f->sh) == 0 || !pings)
        return;
    f->pinged_ns = now;
    append_ping(f);
    /* acknowledgements prolong the lease (replicator/lease.h) */
    if (managed_on(&f->p->engine) && !has_quorum(f))
        stream_feed_command(&f->feed, STREAM_FEED_GETACK);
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
        p.offset = f->feed.stream.at;
        return (struct sample){p, reader_of(f)->expected};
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

/* Brings the stream up to this ticket, as far as that is possible now. */
static void
append_groups_until(struct feed *f, uint64_t next)
{
    for (uint64_t read = 0; reader_of(f)->expected != read;) {
        read = reader_of(f)->expected;
        if (!append_next_group(f, next))
            return;
    }
}

struct token_position
feed_position(struct feed *f, uint64_t next)
{
    if (!votes_needs_lease(&f->p->engine))
        return (struct token_position){0};
    take_back(f);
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
    f->until = UINT64_MAX;
    f->feed.sh->db = LOG_RENDER_NO_DB; /* a replica that starts there has selected no database */
}

void
feed_before_cut(struct feed *f)
{
    take_back(f); /* so that no worker passes the snapshot point */
    f->applies = replica_role(f->sh).host[0] && replica_has_data(f->sh);
    f->cut = take_sample(f).position;
}

void
feed_cut(struct feed *f, uint64_t ticket, const uint64_t applied[2])
{
    f->place = (struct loading_stream){0};
    xassert(!f->is_lent);
    if (f->on)
        f->until = ticket;
    else if (f->applies)
        set_snapshot_offset(f, applied[0], applied[1]);
}

/* The first group after the snapshot point selects its database. */
static void
check_snapshot_point(struct feed *f)
{
    if (reader_of(f)->expected >= f->until)
        set_snapshot_offset(f, f->feed.stream.at, 0);
}

const struct loading_stream *
feed_place(const struct feed *f)
{
    return f->until != UINT64_MAX ? NULL : &f->place;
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
    return !f->on || replica_count_connected(f->sh) == 0 || feed_needs(f) >= next_ticket(f);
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
    if (next_ticket(f) <= feed_needs(f))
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

/* With a quorum every client's write waits. If workers have fed the stream since the last turn, a
 * pause's timer would only take their work away. */
static bool
do_workers_feed_all(struct feed *f)
{
    const uint64_t before = f->pushes;
    f->pushes = atomic_load(&f->loans->pushes);
    return f->pushes != before && has_quorum(f);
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
    take_back(f);
    bool reads = atomic_load(&l->reads) != 0,
         wanted = !reads && (atomic_load(&f->sh->wanted) != 0 || has_quorum(f));
    bool left = was_left_on(f), more = true;
    if (left)
        feed_start(f);
    else if (wanted && !f->on)
        try_to_start(f);
    else if (!wanted && f->on && (!reads || reader_of(f)->expected >= next_ticket(f)))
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
    uint64_t from = f->feed.stream.at, read;
    stream_feed_take_asks(&f->feed);
    /* Stops at a record that is not committed yet: its writer may be dead, and the persister has
     * other work. */
    do {
        read = reader_of(f)->expected;
        more = append_next_group(f, UINT64_MAX);
        check_snapshot_point(f);
        if (more)
            wake_replicator(f);
    } while (more && reader_of(f)->expected != read && f->feed.stream.at - from < TURN_BYTES);
    stream_feed_note_tickets(&f->feed);
    append_due_ping(f);
    const bool owes_getack = !stream_feed_getack(&f->feed);
    replica_trim(
        f->sh, &f->feed.stream, (uint64_t)config_number(&f->p->engine, PARAM_REPL_BACKLOG_SIZE));
    if (!more && !reads)
        lend(f);
    wake_replicator(f);
    const bool is_dense = has_dense_writes(f), pauses = !do_workers_feed_all(f) && is_dense;
    /* The append-only file has asked for a wake-up, with which each write would end the pause. */
    if (pauses && !has_quorum(f) && !aof_holds_replies(f->p->aof))
        feed_ask_for_wake(f, false);
    return more || reads || pauses || owes_getack;
}
