/* upstream_ahead.c - a replica tells its primary about input that it cannot run yet.
 *
 * The primary's clients wait for a listed replica (replica/awaited.h), and sentinels drop one that
 * falls silent. Three things hold up a healthy replica:
 *
 *   - A large command takes long to arrive and to run. The replica reports its progress, with
 *     REPLCONF kvstash-busy OFFSET, at which that command begins.
 *   - A client's long script or command has the keys of the next write. The replica then reads on,
 *     and reports how much it has, with REPLCONF kvstash-received OFFSET. That counts for the list,
 *     but not for WAIT. The replica is "ahead" until it has run all that, and promises no token
 *     meanwhile.
 *   - A write runs for long, such as ZUNIONSTORE. The replica makes both reports from within it.
 *
 * Process: replicator. Locks: none. Crash: what was read ahead is lost, so the next replicator
 * marks the data as incomplete. So does a link that ends too early.
 */
#include "replication/replicator/upstream_link.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "replication/replica/managed.h"
#include "replication/replica/tls_relay.h"
#include "replication/replicator/peer_request.h"
#include "runtime/exec/write_hold.h"
#include "runtime/memory/reserve.h"
#include "runtime/server/order.h"

#define LARGE_BYTES (256u << 10)
#define BUSY_REPEAT_NS 100000000
#define BLOCKED_NS 10000000 /* a usual command, or wait for a lock, is over by then */
#define TRY_NS 1000000
#define AHEAD_BYTES (64u << 20) /* beyond this, the replica lags */
#define AHEAD_PART 8 /* and beyond this part of the spare memory: the input is copied once */
#define RECEIVE_BYTES (256u << 10) /* in each try, which come a millisecond apart */

static _Atomic uint64_t *
completeness_of(const struct upstream *l)
{
    return &votes_shared(l->r->engine.control)->complete;
}

static bool
replace_completeness(struct upstream *l, uint64_t from, uint64_t to)
{
    return atomic_compare_exchange_strong(completeness_of(l), &from, to);
}

static void
report(struct upstream *l, const char *word, uint64_t number)
{
    char text[24];
    snprintf(text, sizeof text, "%" PRIu64, number);
    peer_request_add(&l->link.out, (const char *const[]){"REPLCONF", word, text, NULL});
    upstream_flush(l);
}

static uint64_t
received_offset(const struct upstream *l)
{
    return l->at + buf_pending(&l->link.in);
}

bool
upstream_is_ahead(const struct upstream *l)
{
    return atomic_load(completeness_of(l)) == VOTES_COMPLETE_AHEAD;
}

/* Redis would answer a report with an error, inside the stream. */
static bool
has_list(const struct upstream *l)
{
    return awaited_count(&l->r->engine) > 0 && !atomic_load(&l->sh->from_redis);
}

/* Receives into `to`, whose first byte has the offset `from`. True: it has sent a report. The end
 * of the link shows again at the next usual read, when all input has run. */
static bool
read_ahead(struct upstream *l, struct buf *to, uint64_t from)
{
    const struct engine *e = &l->r->engine;
    const uint64_t bytes = from + buf_pending(to) - l->at;
    if (l->spool.is_open ||
        bytes >= MIN(AHEAD_BYTES, reserve_share(e->control, bytes, AHEAD_PART)) ||
        write_hold_is_on(e) || order_is_open(order_of(e->control, ORDER_HOLD)))
        return false;
    if (!upstream_is_ahead(l) && !replace_completeness(l, 1, VOTES_COMPLETE_AHEAD))
        return false;
    const ssize_t n = connect_receive_into(&l->link, to, RECEIVE_BYTES);
    if (n > 0) {
        l->has_read_ahead = true;
        replicator_count(l->r, (size_t)n, 0);
        atomic_store(&l->sh->heard_ms, clock_ms());
    }
    if (from + buf_pending(to) == l->told_received)
        return false;
    l->told_received = from + buf_pending(to);
    report(l, "kvstash-received", l->told_received);
    return true;
}

static void
report_busy(struct upstream *l, int64_t now_ns)
{
    l->told_busy_ns = now_ns;
    report(l, "kvstash-busy", l->sh->applied);
}

/* Has the command at l->at held up the stream for longer than usual, in all its tries? */
static bool
is_due(struct upstream *l, int64_t now_ns)
{
    if (l->slow.due_ns == 0 || l->slow.at != l->at)
        l->slow = (struct slow_command){
            .at = l->at, .due_ns = now_ns + BLOCKED_NS, .was_received = l->at < l->told_received};
    return now_ns >= l->slow.due_ns;
}

/* A wait for the cooler or for CLIENT PAUSE is meant to slow the primary's writers. */
void
upstream_ahead_read(struct upstream *l)
{
    if (is_due(l, clock_ns()) && l->applier.waits_for_lock && has_list(l))
        read_ahead(l, &l->link.in, l->at);
}

/* region->on_progress. A long command that was itself read ahead lets the writers wait. Otherwise a
 * primary, which runs several at once, would leave its replica behind without limit. */
static void
attend_to_link(void *arg)
{
    struct upstream *l = arg;
    const int64_t now_ns = clock_ns();
    if (!is_due(l, now_ns))
        return;
    const int saved_errno = errno;
    l->slow.due_ns = now_ns + TRY_NS;
    tls_relay_carry(l->link.tls);
    /* A report of received input ends the primary's note that the replica is busy. */
    const bool has_reported = !l->slow.was_received &&
        read_ahead(l, &l->after_batch, l->batch_input_end);
    if (has_reported || now_ns - l->told_busy_ns >= BUSY_REPEAT_NS)
        report_busy(l, now_ns);
    tls_relay_carry(l->link.tls);
    errno = saved_errno;
}

void
upstream_ahead_begin_batch(struct upstream *l)
{
    struct shm_region *region = l->r->engine.region;
    l->batch_input_end = received_offset(l);
    region->on_progress = has_list(l) ? attend_to_link : NULL;
    region->on_progress_arg = l;
}

void
upstream_ahead_end_batch(struct upstream *l)
{
    struct buf *more = &l->after_batch;
    l->r->engine.region->on_progress = NULL;
    if (buf_pending(more) > 0)
        buf_append(&l->link.in, buf_head(more), buf_pending(more));
    if (buf_pending(more) > 0 && buf_failed(&l->link.in))
        upstream_fail(l, "no process memory is left for its stream");
    buf_clear(more, 0);
}

void
upstream_ahead_catch_up(struct upstream *l)
{
    l->slow.due_ns = 0;
    if (upstream_is_ahead(l))
        replace_completeness(l, VOTES_COMPLETE_AHEAD, 1);
    if (l->has_read_ahead && buf_pending(&l->link.in) == 0) {
        buf_clear(&l->link.in, 2 * RECEIVE_BYTES);
        l->has_read_ahead = false;
    }
    if (received_offset(l) - l->sh->applied >= LARGE_BYTES && has_list(l) &&
        clock_ns() - l->told_busy_ns >= BUSY_REPEAT_NS)
        report_busy(l, clock_ns());
}

void
upstream_ahead_drop(struct upstream *l)
{
    l->slow.due_ns = 0;
    l->told_received = 0;
    l->r->engine.region->on_progress = NULL;
    buf_clear(&l->after_batch, 0);
    replace_completeness(l, VOTES_COMPLETE_AHEAD, 0);
}
