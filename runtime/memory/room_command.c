/* room_command.c - see room_command.h. */
#include "runtime/memory/room_command.h"

#include <sys/param.h>

#include "lib/base/clock.h"
#include "runtime/call/session.h"
#include "runtime/exec/multi.h"
#include "runtime/memory/cold.h"
#include "runtime/memory/evict.h"
#include "runtime/memory/evict_survey.h"
#include "runtime/memory/expire.h"
#include "runtime/memory/room.h"
#include "runtime/server/control.h"
#include "runtime/server/persist.h"
#include "runtime/server/restoring.h"
#include "shm/alloc/shm_alloc.h"
#include "shm/shm_cut.h"
#include "shm/alloc/shm_headroom.h"
#include "shm/alloc/shm_reclaim.h"
#include "shm/alloc/shm_span.h"
#include "shm/tx/shm_tx_record.h"

#define LOAD_PART 8u           /* of the headroom stays for the next load */
#define QUICK_ROUNDS 6u        /* that a command runs again without asking the housekeeper */
#define EVICT_MIN (8u << 10)   /* bytes; the next small writes then need not be undone */
#define ROUND_NS 200000        /* for freeing or evicting */
#define SPARE_PATIENCE_US 200u /* for the lock of a shard with empty spans */
#define MARGIN_PART 16u        /* of a value: what rounding to blocks and spans may add */
#define VAIN_NS 100000000
#define UNKNOWN_PART 3u        /* of the data may be evicted for what EXEC or a script writes */
#define SPILLED_MIN (1u << 20) /* bytes of a worker's long records that may wait for the log */

/* Until then this process's writes do not wait for spans in quarantine: one did, and was refused.
 * In a full region the index leaves a span there now and then, and each refusal would wait. */
static int64_t vain_ns;

static uint64_t
request_bytes(const struct cmd *c)
{
    uint64_t sum = 0;
    if (c->session->multi && c->row->in_multi == IN_MULTI_EXEC)
        return c->session->multi->bytes;
    for (int i = 0; i < c->argc; i++)
        sum += c->argv[i].len;
    return sum;
}

static bool
fits_rank(const struct shm_region *r, enum shm_rank rank, uint64_t bytes)
{
    return shm_span_has_more_than(r, shm_headroom_floor(r, rank) + bytes / SHM_SPAN_BYTES);
}

/* Would a client have room without the running snapshot? That takes a span of each shard for its
 * lists, and may need another for the first old version. */
static bool
is_displaced_by_snapshot(const struct shm_region *r)
{
    return shm_cut_has_leavings(r) &&
        shm_span_available(r) + shm_keep_bytes(r) / SHM_SPAN_BYTES + 2ull * r->nshards >
        shm_headroom_floor(r, SHM_RANK_CLIENT);
}

enum shm_rank
room_command_rank(struct engine *e)
{
    if (e->exec.applies)
        return SHM_RANK_CLIENT;
    /* The backup of a full region may need a few spans more in another order of keys, and the
     * restore fills a backlog that the former keys did not have beside them. */
    if (restoring_is_marked(e->control))
        return SHM_RANK_INDEX;
    return evict_may(e) || is_displaced_by_snapshot(e->region) ? SHM_RANK_BORROWER
                                                               : SHM_RANK_CLIENT;
}

static enum room_answer
free_unlinked(struct engine *e, uint64_t bytes, int64_t until_ns)
{
    room_wake(e);
    while (evict_reclaim(e) && clock_ns() < until_ns)
        if (fits_rank(e->region, SHM_RANK_CLIENT, bytes))
            return ROOM_NOW;
    return ROOM_LATER;
}

/* Frees or borrows memory without the housekeeper. True: another run may succeed. */
static bool
make_room_in_worker(struct cmd *c, uint64_t bytes, int64_t until_ns)
{
    struct engine *e = c->engine;
    if (shm_alloc_give_all_spare(c->tx, SPARE_PATIENCE_US)) {
        vain_ns = 0; /* these spans are worth waiting for, if they go through the quarantine */
        return true;
    }
    if (fits_rank(e->region, SHM_RANK_CLIENT, bytes)) /* freed since, or it needs more */
        return c->session->short_rounds == 0;
    const enum shm_rank rank = room_command_rank(e);
    if (rank == SHM_RANK_CLIENT || !fits_rank(e->region, rank, bytes))
        return false;
    const uint64_t spans = shm_span_available(e->region) +
        shm_keep_bytes(e->region) / SHM_SPAN_BYTES;
    if (spans < shm_headroom_floor(e->region, SHM_RANK_CLIENT))
        evict_for_region(e, bytes > EVICT_MIN ? bytes : EVICT_MIN, until_ns);
    return true;
}

/* Would the command fit if all evictable keys were evicted? Its log record and the replication
 * stream need spans too, but may take the headroom. */
static enum evict_survey_result
survey_for_command(struct cmd *c, uint64_t bytes)
{
    const struct shm_region *r = c->engine->region;
    const uint64_t floor = shm_headroom_floor(r, SHM_RANK_CLIENT) * SHM_SPAN_BYTES;
    const uint64_t record = shm_tx_logging(c->tx) ? shm_tx_record_room(r, request_bytes(c)) : 0;
    const uint64_t needed = bytes + bytes / MARGIN_PART + (record > floor ? record : floor);
    const uint64_t unused = shm_span_available(r) * SHM_SPAN_BYTES + shm_keep_bytes(r);
    if (needed <= unused)
        return EVICT_SURVEY_ENOUGH;
    return evict_survey(c->engine, &c->session->room.survey, needed - unused);
}

/* A short request may need much, as a script or SETRANGE does. All that is known is that the free
 * spans were too few, so it asks for more at each try. */
static bool
ask_housekeeper(struct cmd *c, uint64_t bytes)
{
    const struct shm_region *r = c->engine->region;
    const uint64_t spans = shm_span_available(r), least = shm_headroom_floor(r, SHM_RANK_CLIENT);
    const uint64_t more = spans > least ? (spans - least) * SHM_SPAN_BYTES / 4 * 5 : 0;
    if (c->session->short_used == 0)
        c->session->short_used = room_used_bytes(r) + 1;
    const uint64_t wanted = bytes > more ? bytes : more;
    if (!evict_may(c->engine))
        return room_ask_sparing_keys(c->engine, wanted);
    const enum evict_survey_result survey = survey_for_command(c, wanted);
    if (survey != EVICT_SURVEY_ENOUGH)
        return room_ask_sparing_keys(c->engine, wanted) || survey == EVICT_SURVEY_LATER;
    room_set_exhausted(c->engine, false); /* the policy or the keys may be newer than the report */
    return room_ask(c->engine, wanted);
}

/* True: the command waits for a snapshot's memory. It never aborts a snapshot that makes progress,
 * because the next one would meet the same load. A replica's stream waits as long as the snapshot
 * makes progress: if it were refused, the replica would ask for a full sync. So does a restore,
 * which has deleted the former data. */
static bool
ask_snapshot(struct cmd *c, bool has_hope, int64_t now_ns)
{
    const struct engine *e = c->engine;
    if (!shm_cut_has_leavings(e->region) ||
        (room_is_tended(e) && !has_hope && !c->tx->urgent && !is_displaced_by_snapshot(e->region)))
        return false;
    if (room_ask_snapshot(e) && (e->exec.applies || restoring_is_marked(e->control)))
        c->session->short_ns = MAX(c->session->short_ns, now_ns - ROOM_PATIENCE_NS);
    return true;
}

/* A restore has deleted the former data, so it waits as long as a full sync keeps the stream. */
static bool
ask_stream(struct cmd *c, int64_t waited_ns, int64_t now_ns)
{
    struct engine *e = c->engine;
    if (!room_ask_stream(e, waited_ns))
        return false;
    if (restoring_is_marked(e->control) && room_spares_stream(e))
        c->session->short_ns = MAX(c->session->short_ns, now_ns - ROOM_PATIENCE_NS);
    return true;
}

/* A restore has deleted the former data, so it waits for the spans of its own long records. */
static bool
ask_log(struct cmd *c)
{
    if (!restoring_is_marked(c->engine->control) || shm_tx_record_spilled_bytes(c->tx) == 0)
        return false;
    vain_ns = 0; /* as for spare spans */
    persist_wake(c->engine);
    return true;
}

static bool
has_reason_to_wait(struct cmd *c, uint64_t bytes, int64_t now_ns)
{
    struct engine *e = c->engine;
    const int64_t waited_ns = now_ns - c->session->short_ns;
    bool waits = !evict_may(e) && !expire_before_refusal(e, c->session->room.since_ms);
    /* A replica's refusal ends its link, and its indexer may yet free memory. */
    waits |= ask_housekeeper(c, bytes) || (e->exec.applies && waited_ns < ROOM_PATIENCE_NS);
    waits |= ask_snapshot(c, waits || e->exec.applies, now_ns);
    waits |= ask_stream(c, waited_ns, now_ns);
    waits |= ask_log(c);
    waits |= shm_headroom_promised(e->region) > 0 && fits_rank(e->region, SHM_RANK_CLIENT, bytes);
    if (waits && c->session->short_rounds >= QUICK_ROUNDS)
        c->session->short_rounds = QUICK_ROUNDS - 1; /* it may borrow again after the wait */
    if (waits)
        return true;
    if ((now_ns > vain_ns || c->tx->urgent) && shm_reclaim_is_under_way(e->region)) {
        room_wake(e);
        return true;
    }
    /* Memory may have become free since the command failed. */
    return fits_rank(e->region, SHM_RANK_CLIENT, bytes) &&
        c->session->short_rounds++ < QUICK_ROUNDS + 2;
}

static bool
may_pass_cooler(struct engine *e, uint64_t bytes)
{
    return evict_may(e) ||
        (is_displaced_by_snapshot(e->region) && fits_rank(e->region, SHM_RANK_BORROWER, bytes));
}

/* Meanwhile the housekeeper compacts what the cooler has freed. */
static bool
awaits_cooler(struct cmd *c, uint64_t bytes, int64_t now_ns)
{
    struct engine *e = c->engine;
    struct session *s = c->session;
    if (!cold_is_asked(e->control) || c->tx->urgent || may_pass_cooler(e, bytes))
        return false;
    const int64_t waited_ms = clock_wall_ms() - s->room.since_ms;
    if (!cold_holds_write(e, COLD_LIMIT_REGION, waited_ms, s->short_ns == now_ns))
        return false;
    s->short_ns = now_ns; /* this wait must not use up the time that snapshots and replicas get */
    room_ask_sparing_keys(e, bytes);
    e->exec.wait = WAIT_COMPRESSION;
    return true;
}

/* Long records lie in spans until the log has them. If keys made room for these, clients that write
 * faster than the disk would empty a cache. A short write adds no such record and need not wait. */
static bool
awaits_log(struct cmd *c, uint64_t bytes, int64_t now_ns)
{
    struct engine *e = c->engine;
    const uint64_t share = shm_headroom_spans(e->region) * SHM_SPAN_BYTES / 2 /
        (e->control->workers + 1u);
    if (bytes <= SHM_RECORD_INLINE || c->tx->urgent ||
        shm_tx_record_spilled_bytes(c->tx) <= MAX(share, SPILLED_MIN))
        return false;
    const int64_t waited_ms = clock_wall_ms() - c->session->room.since_ms;
    if (waited_ms < 0 /* the clock was set back */ || waited_ms > ROOM_PATIENCE_NS / 1000000 ||
        !evict_may(e))
        return false;
    c->session->short_ns = now_ns; /* as for the cooler */
    room_ask_sparing_keys(e, bytes);
    persist_wake(e);
    e->exec.wait = WAIT_LOG;
    return true;
}

/* One impossible write must not empty a cache. */
static bool
is_too_large(const struct cmd *c, uint64_t bytes)
{
    const struct shm_region *r = c->engine->region;
    const uint64_t before = c->session->short_used;
    if (bytes / SHM_SPAN_BYTES + shm_headroom_floor(r, SHM_RANK_BORROWER) >=
        shm_headroom_region_spans(r))
        return true;
    return !(c->row->flags & CMD_WRITE) && room_used_bytes(r) < before - before / UNKNOWN_PART &&
        evict_may(c->engine);
}

enum room_answer
room_command_ask(struct cmd *c)
{
    struct session *s = c->session;
    const int64_t now_ns = clock_ns();
    const uint64_t sent = request_bytes(c),
                   bytes = sent > c->tx->needed_bytes ? sent : c->tx->needed_bytes;
    const bool urgent = c->tx->urgent, is_quick = s->short_rounds < QUICK_ROUNDS;
    enum room_answer answer = ROOM_REFUSE;
    if (c->tx->bare || is_too_large(c, bytes))
        return ROOM_REFUSE;
    if (s->short_ns == 0) {
        s->short_ns = now_ns;
        s->room.since_ms = clock_wall_ms();
        s->room.survey = (struct evict_survey){0};
    }
    if (now_ns - s->short_ns > WAIT_REGION_LIMIT_MS * 1000000LL)
        return ROOM_REFUSE;
    if (shm_reclaim_has_unlinked(c->engine->region))
        answer = free_unlinked(c->engine, bytes, now_ns + ROUND_NS);
    else if (awaits_cooler(c, bytes, now_ns) || awaits_log(c, bytes, now_ns))
        answer = ROOM_LATER;
    else if (is_quick && make_room_in_worker(c, bytes, now_ns + ROUND_NS))
        answer = ROOM_NOW;
    else if (is_quick && expire_for_room(c->engine, EXPIRE_ANY_DB, bytes + EVICT_MIN) >= bytes)
        answer = ROOM_NOW;
    else if (has_reason_to_wait(c, bytes, now_ns))
        answer = ROOM_LATER;
    else
        vain_ns = now_ns + VAIN_NS;
    c->tx->urgent = urgent; /* the transactions in between have changed it */
    if (answer == ROOM_NOW && !is_quick)
        answer = ROOM_LATER;
    if (answer == ROOM_LATER && c->engine->exec.wait == WAIT_NONE)
        c->engine->exec.wait = WAIT_REGION;
    s->short_rounds += answer == ROOM_NOW;
    return answer;
}

void
room_command_end(struct engine *e, struct session *s)
{
    if (s->short_used != 0)
        room_withdraw(e);
    s->short_ns = 0;
    s->short_used = 0;
    s->short_rounds = 0;
}

/* Clears tx->urgent unless that part of the headroom is free. */
static void
keep_headroom_part(struct cmd *c, unsigned part)
{
    struct shm_tx *tx = c->tx;
    const struct shm_region *r = tx->region;
    if (!tx->urgent || tx->bare || c->engine->exec.applies)
        return;
    const uint64_t floor = shm_span_reserve(r) + shm_headroom_spans(r) / part;
    /* These hold no data, and come back. */
    const uint64_t lent = tx->undo_spans + tx->redo_spans +
        atomic_load(&c->engine->control->stream_bytes) / SHM_SPAN_BYTES;
    tx->urgent = lent > floor || shm_span_has_more_than(r, floor - lent);
}

void
room_command_limit_growth(struct cmd *c)
{
    keep_headroom_part(c, LOAD_PART);
}

void
room_command_end_growth(struct cmd *c, bool was_urgent)
{
    c->tx->urgent = was_urgent;
    keep_headroom_part(c, 2 * LOAD_PART);
}
