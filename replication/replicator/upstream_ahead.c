/* upstream_ahead.c - a replica tells its primary about input that it cannot run yet.
 *
 * The primary's clients wait for a listed replica (replica/awaited.h), and sentinels drop one that
 * falls silent. Two things hold up a healthy replica:
 *
 *   - A large command takes long to arrive and to run. The replica reports its progress, with
 *     REPLCONF kvstash-busy OFFSET, at which that command begins.
 *   - A client's long script or command has the keys of the next write. The replica then reads on,
 *     and reports how much it has, with REPLCONF kvstash-received OFFSET. That counts for the list,
 *     but not for WAIT. The replica is "ahead" until it has run all that, and promises no token
 *     meanwhile.
 *
 * Process: replicator. Locks: none. Crash: what was read ahead is lost, so the next replicator
 * marks the data as incomplete. So does a link that ends too early.
 */
#include "replication/replicator/upstream_link.h"

#include <inttypes.h>
#include <stdio.h>

#include "lib/base/clock.h"
#include "replication/replica/managed.h"
#include "replication/replicator/peer_request.h"
#include "runtime/server/order.h"

#define LARGE_BYTES (256u << 10)
#define BUSY_REPEAT_NS 100000000
#define BLOCKED_NS 10000000        /* a usual wait for a lock is over by then */
#define AHEAD_BYTES (64u << 20)    /* beyond this, the replica lags */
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

/* A wait for memory or for CLIENT PAUSE is meant to slow the primary's writers. */
static bool
may_read_ahead(const struct upstream *l)
{
    const struct engine *e = &l->r->engine;
    return l->applier.waits_for_lock && !l->spool.is_open && awaited_count(e) > 0 &&
        buf_pending(&l->link.in) < AHEAD_BYTES && !order_is_open(order_of(e->control, ORDER_HOLD));
}

/* The end of the link shows again at the next usual read, when all input has run. */
void
upstream_ahead_read(struct upstream *l, bool has_advanced)
{
    const int64_t now_ns = clock_ns();
    if (has_advanced || l->blocked_ns == 0)
        l->blocked_ns = now_ns;
    if (now_ns - l->blocked_ns < BLOCKED_NS || !may_read_ahead(l))
        return;
    if (!upstream_is_ahead(l) && !replace_completeness(l, 1, VOTES_COMPLETE_AHEAD))
        return;
    const ssize_t n = connect_receive(&l->link, RECEIVE_BYTES);
    if (n > 0) {
        replicator_count(l->r, (size_t)n, 0);
        atomic_store(&l->sh->heard_ms, clock_ms());
    }
    if (received_offset(l) == l->told_received)
        return;
    l->told_received = received_offset(l);
    report(l, "kvstash-received", l->told_received);
}

void
upstream_ahead_catch_up(struct upstream *l)
{
    l->blocked_ns = 0;
    if (upstream_is_ahead(l))
        replace_completeness(l, VOTES_COMPLETE_AHEAD, 1);
    if (received_offset(l) - l->sh->applied < LARGE_BYTES || awaited_count(&l->r->engine) == 0 ||
        clock_ns() - l->told_busy_ns < BUSY_REPEAT_NS)
        return;
    l->told_busy_ns = clock_ns();
    report(l, "kvstash-busy", l->sh->applied);
}

void
upstream_ahead_drop(struct upstream *l)
{
    l->blocked_ns = 0;
    l->told_received = 0;
    replace_completeness(l, VOTES_COMPLETE_AHEAD, 0);
}
