/* stream_feed.c - see stream_feed.h. */
#include "replication/replica/stream_feed.h"

#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "replication/replica/loans.h"
#include "replication/replica/quorum.h"
#include "replication/replica/votes.h"
#include "runtime/memory/room.h"
#include "runtime/server/log_render.h"
#include "runtime/server/process.h"
#include "shm/shm_crash.h"
#include "shm/shm_proc.h"

#define GROUP_BYTES (256u << 10)
#define SPARE_BYTES (512u << 10)   /* a larger buffer is freed after its use */
#define WARN_EVERY_NS 1000000000LL /* between two warnings about a lack of memory */

void
stream_feed_open(struct stream_feed *f, struct engine *e, bool is_owner)
{
    struct replica_sh *r = replica_shared(e->control);
    *f = (struct stream_feed){.engine = e,
        .replica = r,
        .sh = &loans_shared(e->control)->feed,
        .stream = {.region = e->region, .sh = &r->stream, .slot = e->slot},
        .is_owner = is_owner};
}

void
stream_feed_rest(struct stream_feed *f)
{
    buf_destroy(&f->text);
    buf_destroy(&f->room);
}

void
stream_feed_begin(struct stream_feed *f, uint64_t ticket, uint64_t keep)
{
    xassert(f->is_owner);
    shm_ring_open(&f->sh->reader, f->engine->region, ticket, keep);
    f->sh->reader.spilled = true; /* nobody may have released the records before it */
    f->sh->db = LOG_RENDER_NO_DB;
    f->sh->asked = f->sh->ask_at = f->sh->getack_end = 0; /* a dead process may owe a GETACK */
    shm_stream_publish(&f->stream, ticket - 1);
    f->has_published = true; /* or it may not have sent its last bytes */
    tickets_forget(&f->replica->tickets);
    atomic_store(&f->replica->quiet_to, 0);
}

void
stream_feed_resume(struct stream_feed *f)
{
    const struct shm_stream_place place = shm_stream_place(&f->replica->stream);
    xassert(place.mark + 1 == f->sh->reader.expected);
    f->sh->reader.region = f->engine->region; /* it points to private memory */
    f->stream.at = place.end;
}

static void
publish(struct stream_feed *f)
{
    shm_stream_publish(&f->stream, f->sh->reader.expected - 1);
    f->has_published = true;
}

/* May this process append so many bytes now? */
static bool
may_append(struct stream_feed *f, size_t n)
{
    return f->is_owner || shm_stream_reserve(&f->stream, n);
}

/* ---- records --------------------------------------------------------------------------------- */

/* Adds a record to the group's text. False: it stays in its ring, and nothing has changed. */
static bool
take_record(struct stream_feed *f, const struct shm_record_sh *record)
{
    if (!f->is_owner && record->length > GROUP_BYTES)
        return false;
    const size_t had = f->text.len;
    int64_t db = f->sh->db;
    const char *payload = shm_ring_payload(&f->sh->reader, record, &f->room);
    if (payload)
        log_render(&f->text, payload, record, SHM_RING_STREAM, &db);
    const bool is_taken = payload && !buf_failed(&f->text) && may_append(f, f->text.len);
    buf_clear(&f->room, SPARE_BYTES);
    if (!is_taken) {
        buf_truncate(&f->text, had);
        return false;
    }
    f->sh->db = db;
    shm_ring_pass(&f->sh->reader);
    SHM_POINT();
    return true;
}

/* Limits the rate: in a full region each group may fail, a thousand times a second. */
static void
log_no_memory(struct stream_feed *f)
{
    const int64_t now = clock_ns();
    if (now - f->warned_ns < WARN_EVERY_NS)
        return;
    f->warned_ns = now;
    log_warning("no memory for the replication stream: replicas will need a full sync");
}

bool
stream_feed_group(struct stream_feed *f, uint64_t until)
{
    struct shm_ring_reader *q = &f->sh->reader;
    const struct shm_record_sh *record;
    const uint64_t first = q->expected;
    enum shm_ring_result got;
    while ((got = shm_ring_next_before(q, until, &record)) == SHM_RING_RECORD &&
        f->text.len < GROUP_BYTES && take_record(f, record))
        continue;
    if (f->is_owner)
        room_for_stream(f->engine, f->text.len);
    if (!shm_stream_append(&f->stream, f->text.data, f->text.len)) {
        xassert(f->is_owner);
        log_no_memory(f);
        f->sh->db = LOG_RENDER_NO_DB;
    }
    buf_clear(&f->text, SPARE_BYTES);
    if (q->expected != first)
        publish(f);
    return got == SHM_RING_EMPTY;
}

void
stream_feed_note_tickets(struct stream_feed *f)
{
    tickets_note(&f->replica->tickets, f->sh->reader.expected - 1, f->stream.at);
    SHM_POINT();
}

/* ---- the stream's own commands --------------------------------------------------------------- */

bool
stream_feed_must_be_still(const struct stream_feed *f)
{
    return atomic_load(&f->replica->failover.state) != FAILOVER_NONE && !votes_on(f->engine);
}

bool
stream_feed_command(struct stream_feed *f, const char *command)
{
    struct replica_sh *r = f->replica;
    const size_t n = strlen(command);
    if (!may_append(f, n))
        return false;
    if (atomic_load(&r->quiet_to) != f->stream.at)
        atomic_store(&r->quiet_from, f->stream.at);
    if (!shm_stream_append(&f->stream, command, n))
        return false;
    atomic_store(&r->quiet_to, f->stream.at);
    publish(f);
    return true;
}

/* A client commits before it asks, so the current ticket covers its writes. */
void
stream_feed_take_asks(struct stream_feed *f)
{
    const uint64_t asks = atomic_load(&f->replica->asks);
    if (asks == f->sh->asked || f->sh->ask_at != 0)
        return;
    f->sh->asked = asks;
    f->sh->ask_at = atomic_load(&f->engine->region->header->ticket);
}

bool
stream_feed_getack(struct stream_feed *f)
{
    struct stream_feed_sh *sh = f->sh;
    if (stream_feed_must_be_still(f))
        return true;
    const bool is_asked = sh->ask_at != 0 && sh->reader.expected >= sh->ask_at;
    if (is_asked || (f->stream.at != sh->getack_end && quorum_needs_replicas(f->engine))) {
        /* If the owner finds no memory, the replicas need a full sync, and no GETACK. */
        if (!stream_feed_command(f, STREAM_FEED_GETACK) && !f->is_owner)
            return false;
        sh->getack_end = f->stream.at;
    }
    if (is_asked)
        sh->ask_at = 0;
    return sh->ask_at == 0 && sh->asked == atomic_load(&f->replica->asks);
}

void
stream_feed_wake_replicator(const struct heritage *h)
{
    const unsigned replicator = heritage_first(h, SHM_PROC_REPLICATOR);
    struct shm_slot_sh *slot = &h->region->slots[replicator];
    /* pairs with the replicator's check after it has set `sleeping` */
    atomic_thread_fence(memory_order_seq_cst);
    if (atomic_load_explicit(&slot->sleeping, memory_order_relaxed) &&
        atomic_exchange(&slot->sleeping, 0))
        process_want(h, replicator, SHM_PROC_WANTED_LOOK);
}
