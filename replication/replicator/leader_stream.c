/* leader_stream.c - runs the primary's commands, keeps them for replicas, and acknowledges them.
 *
 * Process: replicator. Locks: those of each command (applier.h). Crash: each commit stores its
 * offset, and the successor asks for the rest. Fails: ends the link with a reason (leader_link.h).
 */
#include "replication/replicator/leader_link.h"

#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/xassert.h"
#include "replication/replica/managed.h"
#include "replication/replicator/candidate.h"
#include "replication/replicator/hold.h"
#include "replication/replicator/listed.h"
#include "replication/replicator/say.h"
#include "runtime/config/config.h"
#include "runtime/exec/write_hold.h"
#include "runtime/server/order.h"
#include "shm/shm_damage.h"
#include "runtime/memory/cold.h"

#define DAMAGE_LOOK_NS 100000000
#define TURN_BYTES (4u << 20) /* of the stream, before other followers have their turn */

/* ---- acknowledgements ------------------------------------------------------------------------ */

/* The newest ticket comes after all that has run. */
bool
leader_stream_look_at_disk(struct leader *l)
{
    const struct engine *e = &l->r->engine;
    bool more = config_yes(e, PARAM_APPENDONLY) &&
        synced_look(&l->synced, atomic_load(&e->control->persist.synced));
    synced_note(&l->synced, atomic_load(&e->region->header->ticket) - 1, l->sh->applied);
    return more;
}

/* The offset to acknowledge. In a group that votes, with appendfsync always, it must survive a
 * power cut: the disk has the data, and the offset too. */
static uint64_t
kept(struct leader *l)
{
    struct persist_sh *p = &l->r->engine.control->persist;
    uint64_t synced = atomic_load(&p->synced);
    synced_look(&l->synced, synced); /* mostly there is nothing that the disk lacks */
    bool all = votes_on(&l->r->engine) && hold_keeps_all(l->r);
    if (!all)
        l->told = l->sh->applied;
    if (!all || l->synced.offset < l->told)
        return hold_may_lack(l->r) ? l->told : 0;
    /* the persister wakes this process when the disk has more */
    atomic_store(&p->wanted[l->r->engine.slot], l->synced.marks > 0);
    return synced != 0 && hold_has(l->r, &l->synced) ? l->synced.offset : 0;
}

/* A leader that keeps a list in force learns this server's quorum-members, and whether the server
 * could take its place. */
static void
tell_wish(struct leader *l)
{
    const struct members_wish *wish = &l->r->members.wish;
    int64_t priority = votes_priority(&l->r->engine);
    char since[24], number[24];
    if (l->copies || l->terms.list.version.token == 0 || !votes_on(&l->r->engine) ||
        priority == l->told_priority)
        return;
    l->told_priority = priority;
    snprintf(since, sizeof since, "%ld", (long)wish->since_ms);
    snprintf(number, sizeof number, "%ld", (long)priority);
    say_command(&l->link.out,
        (const char *const[]){
            "REPLCONF", "kvstash-wish", since, "priority", number, "members", wish->text, NULL});
}

/* The leader warns if its change-stream differs. It assumes no rules until it hears of some. Redis
 * would answer this with an error, inside the stream. */
static void
tell_rules(struct leader *l)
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
        say_command(
            &l->link.out, (const char *const[]){"REPLCONF", "kvstash-change-stream", rules, NULL});
}

/* For write-quorum in-sync. This is no part of the handshake, because a node learns its ID from its
 * first cluster map, which may come later. Versions up to 0.9.0 ignore it. */
static void
tell_node(struct leader *l)
{
    const struct engine *e = &l->r->engine;
    const char *id = managed_shared(e->control)->awaited.node;
    const bool leaves = order_is_open(order_of(e->control, ORDER_SHUTDOWN));
    if (!e->cluster || leaves == l->told_leaves || !in_sync_is_id(id) ||
        atomic_load(&l->sh->from_redis))
        return;
    l->told_leaves = leaves;
    say_command(&l->link.out,
        (const char *const[]){"REPLCONF", "kvstash-node", id, "leaves", leaves ? "1" : "0", NULL});
}

/* With FACK, as from Redis 7.2 on, for WAITAOF at the leader. */
void
leader_stream_acknowledge(struct leader *l)
{
    struct votes_sh *v = votes_shared(l->r->engine.control);
    char offset[24], synced[24];
    bool counts = promise_acknowledge(v, votes_on(&l->r->engine), l->copies, clock_boot_ns());
    leader_stream_look_at_disk(l);
    snprintf(offset, sizeof offset, "%lu", counts ? (unsigned long)kept(l) : 0);
    snprintf(synced, sizeof synced, "%lu", (unsigned long)l->synced.offset);
    tell_wish(l);
    tell_rules(l);
    tell_node(l);
    const char *fack = counts && l->synced.offset ? "FACK" : NULL;
    say_command(&l->link.out, (const char *const[]){"REPLCONF", "ACK", offset, fack, synced, NULL});
    l->acked_ns = clock_ns();
    listed_update(l->r, &l->applier.session);
    leader_flush(l);
}

/* ---- the stream ------------------------------------------------------------------------------ */

void
leader_stream_begin(struct leader *l)
{
    l->at = l->told = l->sh->applied;
    /* A start from the log knows its offset, but has no stream. The leader goes on at that offset if
     * it has copied this server's data for its election. */
    if (l->r->stream.at < l->at)
        shm_stream_reset(&l->r->stream, l->at, 0);
    l->told_priority = -1;
    l->told_leaves = -1;
    l->rules_seen = 0;
    l->told_rules = false;
    l->changed_group = false;
    synced_begin(&l->synced);
    applier_begin(&l->applier);
    replay_set_from_redis(atomic_load(&l->sh->from_redis));
    atomic_store(&l->sh->heard_ms, clock_ms()); /* nobody listened during the load */
    leader_set_state(l, LEADER_CONNECTED);
    leader_stream_acknowledge(l); /* also reads on */
    leader_come_again(l);         /* to what has come already */
    log_notice("replicating from %s:%u at offset %lu", l->link.to.host, l->link.to.port,
        (unsigned long)l->at);
}

/* The leader has said its token in the stream. */
static void
take_mark(struct leader *l, uint64_t token)
{
    const struct votes_store s = hold_store(l->r);
    if (l->copies)
        data_token_set(&s, token, data_token_stays_whole(s.sh));
    else
        data_token_hear(&s, token, l->at >= l->terms.whole);
}

static bool
asks_for_ack(const struct resp_request *q)
{
    return q->argc >= 2 && q->argv[0].len == 8 && q->argv[1].len == 6 &&
        strncasecmp(q->argv[0].data, "replconf", 8) == 0 &&
        strncasecmp(q->argv[1].data, "getack", 6) == 0;
}

static void
ask_for_copy(struct leader *l, const char *what, const char *why)
{
    atomic_store(&l->sh->begins_anew, 1);
    l->pause_ns = l->copy_pause_ns;
    leader_refuse(l, "%s %s; requesting a full sync to recover", what, why);
    l->copy_pause_ns = l->pause_ns;
}

void
leader_stream_look_at_damage(struct leader *l)
{
    const int64_t now = clock_ns();
    if (now - l->damage_looked_ns < DAMAGE_LOOK_NS)
        return;
    l->damage_looked_ns = now;
    if (shm_damage_is_known(l->r->engine.region))
        ask_for_copy(l, "the data in memory", "are damaged");
}

/* The stream cannot go on: this server's data differ from the leader's, mostly because somebody
 * wrote here. A full copy mends that. Each costs the leader much, so the pause before it doubles
 * while divergences follow each other. */
static void
begin_anew(struct leader *l, const char *why)
{
    int64_t last_ms = atomic_exchange(&l->sh->diverged_ms, clock_ms());
    if (last_ms == 0 || clock_ms() - last_ms > LEADER_DIVERGED_MS)
        l->copy_pause_ns = 0;
    atomic_fetch_add(&l->sh->divergences, 1);
    ask_for_copy(l, "a replicated command", why);
}

static void
begin_anew_for_command(struct leader *l)
{
    char why[sizeof l->applier.why + 32];
    snprintf(why, sizeof why, "cannot be run: %s", l->applier.why);
    begin_anew(l, why);
}

/* The next link resumes at the same offset, or takes a full sync (starved.h). */
static void
refuse_for_memory(struct leader *l)
{
    starved_note(&l->starved, l->sh->applied);
    leader_refuse(l, "a replicated command cannot be run: %s%s", l->applier.why,
        cold_is_asked(l->r->engine.control)
            ? ""
            : " If the primary has cold-compression, set it here too.");
}

/* One command, whose bytes stand at this place of what has come. False: no more now. */
static bool
run(struct leader *l, const struct resp_request *q, size_t place)
{
    struct shm_stream *s = &l->r->stream;
    uint64_t end = l->at + q->bytes;
    xassert(s->at >= l->at);
    if (end > s->at) { /* else this server's followers have it: its run was broken off by a death */
        size_t have = (size_t)(s->at - l->at);
        shm_stream_append(s, buf_head(&l->link.in) + place + have, q->bytes - have);
        shm_stream_show(s, 0); /* before it runs: what has run is never lacking */
    }
    bool asks = asks_for_ack(q);
    uint64_t mark = votes_mark(q), handover = votes_handover(q);
    if (!asks && write_hold_is_on(&l->r->engine)) {
        atomic_store(&l->sh->heard_ms, clock_ms()); /* nobody listens */
        applier_yield(&l->applier);
        return false;
    }
    enum applied got = asks ? APPLIED : applier_run(&l->applier, q, end);
    if (got == APPLIED_NOT)
        begin_anew_for_command(l);
    if (got == APPLIED_NO_MEMORY)
        refuse_for_memory(l);
    if (got != APPLIED)
        return false;
    l->at = end;
    if (mark != 0)
        take_mark(l, mark);
    if (handover != 0 && !l->copies && end > l->terms.whole) /* else it comes from the backlog */
        candidate_hear_handover(l->r->candidate, handover);
    l->pause_ns = LEADER_AGAIN_NS; /* what broke the link before is behind it */
    l->why[0] = '\0';
    if (asks) {
        applier_rest(&l->applier);    /* who waits for the answer may look at INFO then */
        leader_stream_acknowledge(l); /* without these bytes */
        l->sh->applied = end;
    }
    return true;
}

/* Runs what was parsed together, and takes it out of what has come. False: no more now. */
static bool
run_batch(struct leader *l, const struct resp_request *q, int n)
{
    uint64_t from = l->at;
    int i = 0;
    applier_look_ahead(&l->applier, q, n);
    while (i < n && run(l, &q[i], (size_t)(l->at - from)))
        i++;
    if (l->link.fd < 0)
        return false; /* the link has ended, and with it what had come */
    resp_parser_restart(&l->parser);
    buf_consume(&l->link.in, (size_t)(l->at - from));
    return i == n;
}

/* All that was read has run. If more waits in the socket, the stream keeps its turn: else it would
 * wait for a long read at each piece of its backlog. */
static void
yield_if_caught_up(struct leader *l)
{
    char byte;
    if ((l->applier.session.ticket || l->applier.cooler_wait_ms) &&
        recv(l->link.fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) <= 0)
        applier_yield(&l->applier);
}

void
leader_stream_run(struct leader *l)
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
            if (l->spool.is_open)
                leader_read_spool(l);
            else
                yield_if_caught_up(l);
            return;
        }
        if (n == 0 && got == RESP_PARSE_BAD) {
            begin_anew(l, "is not valid RESP");
            return;
        }
        if (n == 0 || !run_batch(l, q, n))
            break;
    }
    if (l->link.fd >= 0)
        leader_come_again(l);
}
