/* upstream_stream.c - a replica runs its primary's commands, keeps them for its own replicas, and
 * acknowledges them.
 *
 * Process: replicator. Locks: those of each command (applier.h); CONFIG, to read parameters. Crash:
 * each commit stores its offset, and the next replicator asks for the rest. Fails: ends the link
 * with a reason (upstream_link.h).
 */
#include "replication/replicator/upstream_link.h"

#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/xassert.h"
#include "replication/replica/managed.h"
#include "replication/replica/quorum.h"
#include "replication/replicator/candidate.h"
#include "replication/replicator/token_store.h"
#include "replication/replicator/client_entry.h"
#include "replication/replicator/peer_request.h"
#include "runtime/config/config.h"
#include "runtime/exec/write_hold.h"
#include "runtime/server/order.h"
#include "shm/shm_damage.h"
#include "runtime/memory/cold.h"

#define DAMAGE_LOOK_NS 100000000
#define SHARED_ACK_NS 100000000
#define TURN_BYTES (4u << 20) /* of the stream, before other connections have their turn */

/* ---- acknowledgements ------------------------------------------------------------------------ */

/* The newest ticket covers all commands that have run. */
bool
upstream_stream_check_fsync(struct upstream *l)
{
    const struct engine *e = &l->r->engine;
    bool more = config_wants_log(&e->control->config.live) &&
        fsync_offset_advance(&l->synced, persist_synced(e));
    fsync_offset_note(
        &l->synced, atomic_load(&e->region->header->ticket) - 1, l->sh->applied, l->sh->applied_db);
    return more;
}

/* In a group that votes, with appendfsync always, an acknowledged offset must survive a power cut:
 * the disk has the data, and the offset too. */
static bool
acks_only_durable(const struct upstream *l)
{
    return votes_on(&l->r->engine) && token_store_is_durable(l->r);
}

static uint64_t
offset_to_ack(struct upstream *l)
{
    struct persist_sh *p = &l->r->engine.control->persist;
    _Atomic uint64_t *wanted = &p->wanted[l->r->engine.slot];
    const bool is_durable = token_store_is_durable(l->r);
    /* Before the look at the disk: the persister wakes this process when the disk has more. */
    atomic_store(wanted, is_durable);
    uint64_t synced = atomic_load(&p->synced);
    fsync_offset_advance(&l->synced, synced); /* usually the disk already has everything */
    if (is_durable && l->synced.marks > 0)
        persist_wake(&l->r->engine);
    else
        atomic_store(wanted, 0);
    const bool all = acks_only_durable(l);
    if (!all)
        l->told = l->sh->applied;
    if (!all || l->synced.offset < l->told)
        return token_store_clear_end(l->r) ? l->told : 0;
    return synced != 0 && token_store_save_end(l->r, &l->synced) ? l->synced.offset : 0;
}

/* Sends this server's quorum-members and priority to a primary that maintains a member list. The
 * priority shows whether this server could succeed it. */
static void
send_desired(struct upstream *l)
{
    const struct desired_members *desired = &l->r->members.desired;
    int64_t priority = votes_priority(&l->r->engine);
    char since[24], number[24];
    if (l->copies || l->check.list.version.token == 0 || !votes_on(&l->r->engine) ||
        priority == l->told_priority)
        return;
    l->told_priority = priority;
    snprintf(since, sizeof since, "%ld", (long)desired->since_ms);
    snprintf(number, sizeof number, "%ld", (long)priority);
    peer_request_add(&l->link.out,
        (const char *const[]){
            "REPLCONF", "kvstash-wish", since, "priority", number, "members", desired->text, NULL});
}

/* Sends change-stream, so that the primary can warn if its own differs. The primary assumes no
 * rules until it receives some. Redis would answer this with an error, inside the stream. */
static void
send_rules(struct upstream *l)
{
    struct engine *e = &l->r->engine;
    const uint64_t seen = atomic_load(&e->control->config.generation) + 1;
    char rules[PARAM_TEXT_MAX];
    if (seen == l->rules_seen || l->copies || atomic_load(&l->sh->from_redis) || e->tx.active ||
        e->tx.reading)
        return;
    l->rules_seen = seen;
    config_read_text(e, PARAM_CHANGE_STREAM, rules);
    l->told_rules |= rules[0] != '\0';
    if (l->told_rules)
        peer_request_add(
            &l->link.out, (const char *const[]){"REPLCONF", "kvstash-change-stream", rules, NULL});
}

/* For the list of awaited.h. The handshake is not enough, because a server gets its ID from its
 * first cluster map or its first order, which may come later. */
static void
send_node_id(struct upstream *l)
{
    const struct engine *e = &l->r->engine;
    const char *id = managed_shared(e->control)->awaited.node;
    if (!id[0] || votes_on(e) || atomic_load(&l->sh->from_redis))
        return;
    const int leaves = order_is_open(order_of(e->control, ORDER_SHUTDOWN)) ? IN_SYNC_SHUTS_DOWN
        : quorum_leaves_list(e)                                            ? IN_SYNC_DECLINES
                                                                           : IN_SYNC_STAYS;
    if (leaves == l->told_leaves || !in_sync_is_id(id))
        return;
    l->told_leaves = leaves;
    const char digit[] = {(char)('0' + leaves), '\0'};
    peer_request_add(
        &l->link.out, (const char *const[]){"REPLCONF", "kvstash-node", id, "leaves", digit, NULL});
}

/* Includes FACK, as from Redis 7.2 on, for WAITAOF at the primary. */
void
upstream_stream_acknowledge(struct upstream *l)
{
    struct votes_sh *v = votes_shared(l->r->engine.control);
    char offset[24], synced[24];
    bool counts = promise_acknowledge(v, votes_on(&l->r->engine), l->copies, clock_boot_ns());
    upstream_stream_check_fsync(l);
    snprintf(offset, sizeof offset, "%lu", counts ? (unsigned long)offset_to_ack(l) : 0);
    snprintf(synced, sizeof synced, "%lu", (unsigned long)l->synced.offset);
    send_desired(l);
    send_rules(l);
    send_node_id(l);
    const char *fack = counts && l->synced.offset ? "FACK" : NULL;
    peer_request_add(
        &l->link.out, (const char *const[]){"REPLCONF", "ACK", offset, fack, synced, NULL});
    l->acked_ns = clock_ns();
    l->owes_ack = false;
    client_entry_update(l->r, &l->applier.session);
    upstream_flush(l);
}

/* In a group with appendfsync always, an acknowledgement may wait for the token file. If each
 * GETACK got its own, the replica would run only one write for each such wait. So those that have
 * arrived together share one, unless slow commands lie between them. */
static void
answer_getack(struct upstream *l)
{
    l->owes_ack = acks_only_durable(l) && clock_ns() - l->acked_ns < SHARED_ACK_NS;
    if (!l->owes_ack)
        upstream_stream_acknowledge(l);
}

/* ---- the stream ------------------------------------------------------------------------------ */

/* A copy of a data directory has the ID of its original. It always starts from files. */
static bool
may_share_node_id(const struct upstream *l)
{
    const struct votes_sh *v = votes_shared(l->r->engine.control);
    return atomic_load(&v->from_files) || !atomic_load(&v->complete);
}

void
upstream_stream_begin(struct upstream *l)
{
    if (may_share_node_id(l))
        token_store_renew_node_id(l->r);
    l->at = l->told = l->sh->applied;
    /* A server that started from its append-only file knows its offset, but has no backlog. The
     * primary continues at that offset if it has copied this server's data for its election. */
    if (l->r->stream.at < l->at)
        shm_stream_reset(&l->r->stream, l->at, 0);
    l->told_priority = -1;
    l->told_leaves = -1;
    l->rules_seen = 0;
    l->told_rules = false;
    l->changed_group = false;
    fsync_offset_begin(&l->synced);
    applier_begin(&l->applier);
    replay_set_from_redis(atomic_load(&l->sh->from_redis));
    atomic_store(&l->sh->heard_ms, clock_ms()); /* the load does not count as silence */
    upstream_set_state(l, UPSTREAM_CONNECTED);
    upstream_stream_acknowledge(l); /* also resumes reading */
    upstream_resume_soon(l);        /* for input that has already arrived */
    log_notice("replicating from %s:%u at offset %lu", l->link.to.host, l->link.to.port,
        (unsigned long)l->at);
}

/* Handles the token that a primary has announced in the stream. */
static void
take_mark(struct upstream *l, uint64_t token)
{
    const struct votes_store s = token_store_handle(l->r);
    if (l->copies)
        data_token_set(&s, token, data_token_stays_whole(s.sh));
    else
        data_token_hear(&s, token, l->at >= l->check.whole);
}

static bool
asks_for_ack(const struct resp_request *q)
{
    return q->argc >= 2 && q->argv[0].len == 8 && q->argv[1].len == 6 &&
        strncasecmp(q->argv[0].data, "replconf", 8) == 0 &&
        strncasecmp(q->argv[1].data, "getack", 6) == 0;
}

static void
request_full_sync(struct upstream *l, const char *what, const char *why)
{
    atomic_store(&l->sh->needs_full_sync, 1);
    l->pause_ns = l->copy_pause_ns;
    upstream_back_off(l, "%s %s; requesting a full sync to recover", what, why);
    l->copy_pause_ns = l->pause_ns;
}

void
upstream_stream_check_damage(struct upstream *l)
{
    const int64_t now = clock_ns();
    if (now - l->damage_looked_ns < DAMAGE_LOOK_NS)
        return;
    l->damage_looked_ns = now;
    if (shm_damage_is_known(l->r->engine.region))
        request_full_sync(l, "the data in memory", "are damaged");
}

/* The stream cannot continue: this server's data differ from the primary's, usually because
 * somebody wrote here. A full sync repairs that. It is expensive for the primary, so the pause
 * before it doubles while divergences repeat. */
static void
resync_diverged(struct upstream *l, const char *why)
{
    int64_t last_ms = atomic_exchange(&l->sh->diverged_ms, clock_ms());
    if (last_ms == 0 || clock_ms() - last_ms > UPSTREAM_DIVERGED_MS)
        l->copy_pause_ns = 0;
    atomic_fetch_add(&l->sh->divergences, 1);
    request_full_sync(l, "a replicated command", why);
}

static void
resync_for_command(struct upstream *l)
{
    char why[sizeof l->applier.why + 32];
    snprintf(why, sizeof why, "cannot be run: %s", l->applier.why);
    resync_diverged(l, why);
}

/* The next link resumes at the same offset, or takes a full sync (oom_resync.h). */
static void
refuse_for_memory(struct upstream *l)
{
    oom_resync_note(&l->oom, l->sh->applied);
    upstream_back_off(l, "a replicated command cannot be run: %s%s", l->applier.why,
        cold_is_asked(l->r->engine.control)
            ? ""
            : " If the primary has cold-compression, set it here too.");
}

/* Runs one command, whose bytes begin at position `place` of link.in. False: stop for now. */
static bool
run_command(struct upstream *l, const struct resp_request *q, size_t place)
{
    struct shm_stream *s = &l->r->stream;
    uint64_t end = l->at + q->bytes;
    xassert(s->at >= l->at);
    if (end > s->at) { /* else an interrupted attempt has already added it to the backlog */
        size_t have = (size_t)(s->at - l->at);
        shm_stream_append(s, buf_head(&l->link.in) + place + have, q->bytes - have);
        shm_stream_publish(s, 0); /* first, so that the backlog has all that has run */
    }
    bool asks = asks_for_ack(q);
    uint64_t mark = votes_mark(q), handover = votes_handover(q);
    if (!asks && write_hold_is_on(&l->r->engine)) {
        atomic_store(&l->sh->heard_ms, clock_ms()); /* the pause does not count as silence */
        applier_yield(&l->applier);
        return false;
    }
    enum applied got = asks ? APPLIED : applier_run(&l->applier, q, end);
    if (got == APPLIED_NOT)
        resync_for_command(l);
    if (got == APPLIED_NO_MEMORY)
        refuse_for_memory(l);
    if (got != APPLIED)
        return false;
    l->at = end;
    if (mark != 0 && !upstream_is_ahead(l)) /* else the next PING repeats it */
        take_mark(l, mark);
    if (handover != 0 && !l->copies && end > l->check.whole) /* else it comes from the backlog */
        candidate_hear_handover(l->r->candidate, handover);
    l->pause_ns = UPSTREAM_RETRY_NS; /* the stream is past the last failure */
    l->why[0] = '\0';
    if (asks) {
        applier_flush_stats(&l->applier); /* a client of WAIT may read INFO next */
        answer_getack(l);                 /* an immediate answer excludes this GETACK */
        l->sh->applied = end;
    }
    return true;
}

/* Runs a batch of parsed commands, and removes them from link.in. False: stop for now. */
static bool
run_batch(struct upstream *l, const struct resp_request *q, int n)
{
    uint64_t from = l->at;
    int i = 0;
    applier_prefetch(&l->applier, q, n);
    upstream_ahead_begin_batch(l);
    while (i < n && run_command(l, &q[i], (size_t)(l->at - from)))
        i++;
    upstream_ahead_end_batch(l);
    if (l->link.fd < 0)
        return false; /* the link is closed, and its input is gone */
    resp_parser_restart(&l->parser);
    buf_consume(&l->link.in, (size_t)(l->at - from));
    return i == n;
}

/* All that was read has run. If more waits in the socket, the stream keeps its turn: else it would
 * wait for a long read at each piece of its backlog. */
static void
yield_if_caught_up(struct upstream *l)
{
    char byte;
    if ((l->applier.session.ticket || l->applier.cooler_wait_ms) &&
        recv(l->link.fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) <= 0)
        applier_yield(&l->applier);
}

void
upstream_stream_run(struct upstream *l)
{
    static const struct resp_limits limits = {.bulk_max = INT64_MAX};
    struct resp_request q[EXEC_BATCH_MAX];
    uint64_t from = l->at;
    while (l->at - from < TURN_BYTES) {
        enum resp_parse_result got = RESP_PARSE_REQUEST;
        int n = 0;
        while (n < EXEC_BATCH_MAX &&
            (got = resp_parse(&l->parser, &l->link.in, &limits, &q[n])) == RESP_PARSE_REQUEST)
            n++;
        if (n == 0 && got == RESP_PARSE_MORE) {
            upstream_ahead_catch_up(l);
            if (l->spool.is_open)
                upstream_read_spool(l);
            else
                yield_if_caught_up(l);
            return;
        }
        if (n == 0 && got == RESP_PARSE_BAD) {
            resync_diverged(l, "is not valid RESP");
            return;
        }
        if (n == 0 || !run_batch(l, q, n))
            break;
    }
    if (l->link.fd < 0)
        return;
    upstream_ahead_read(l);
    upstream_resume_soon(l);
}
