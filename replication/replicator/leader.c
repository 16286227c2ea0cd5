/* leader.c - see leader.h. */
#include "replication/replicator/leader.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/log/log.h"
#include "runtime/exec/write_hold.h"
#include "replication/replica/failover.h"
#include "replication/replica/managed.h"
#include "replication/replicator/applier.h"
#include "replication/replicator/candidate.h"
#include "replication/replicator/connect.h"
#include "replication/replicator/copy_file.h"
#include "replication/replicator/follower.h"
#include "replication/replicator/hold.h"
#include "replication/replicator/listed.h"
#include "replication/replicator/lost.h"
#include "replication/replicator/say.h"
#include "replication/replicator/synced.h"
#include "replication/replicator/terms.h"
#include "replication/replicator/tls_client.h"
#include "runtime/config/config.h"
#include "runtime/server/loading.h"
#include "runtime/server/order.h"
#include "shm/tx/shm_gate.h"

#define RECEIVE (64u << 10)
#define TURN_BYTES (4u << 20) /* of the stream, before other followers have their turn */
#define AGAIN_NS 100000000LL  /* a leader's replicator that died has a successor by then */
#define ORDER_NS 1000000000LL /* behind a promise to a sentinel its order comes */
#define AGAIN_MOST_NS 1000000000LL
#define REFUSED_LEAST_NS 500000000LL
#define REFUSED_MOST_NS (60 * 1000000000LL)
#define ACK_NS 1000000000LL
#define SOON_S 0.001
#define LINE_BYTES 4096u /* of a reply before the stream */

enum line { LINE_PING, LINE_AUTH, LINE_CONF, LINE_PSYNC, LINE_COPY };

struct leader {
    struct replicator *r;
    struct leader_sh *sh;
    struct connection link;
    ev_timer again; /* a command is to be run again */
    struct resp_parser parser;
    struct applier applier;
    enum line line;     /* the answer that is expected next */
    bool logs_in;       /* it was sent AUTH */
    unsigned confs;     /* answers to REPLCONF that are still to come */
    unsigned own_confs; /* the last so many are kv-stash's own, with kvstash-server first */
    bool copies;        /* this server is a candidate, and copies a member's data (candidate.h) */
    struct terms terms; /* of a leader that has a token */
    uint64_t told;      /* up to here it may have acknowledged what the disk did not have yet */
    uint64_t copies_token, copies_end;    /* then: what that member had when it was asked */
    uint64_t at;                          /* offset behind what was taken from `in` */
    int64_t tried_ns, acked_ns, pause_ns; /* pause: before the next try */
    int64_t copy_pause_ns;                /* before the last full copy for a divergence */
    struct synced synced;                 /* what this server's disk has of the stream */
    char why[LEADER_FAULT];               /* the link broke last; "": it has worked since */
    struct copy_file file;
    struct leader_copy copy; /* what it has, */
    bool loads;              /* and it is being loaded */
    int64_t told_priority;   /* over this link (tell_wish); -1: none yet */
    bool keeps;              /* the data that it replaces are saved first (lost.h) */
    bool changed_group;      /* the data may be from another group than the leader's */
};

static void
set_state(struct leader *l, enum leader_state state)
{
    atomic_store(&l->sh->state, state);
    if (state == LEADER_CONNECTED)
        atomic_store(&l->sh->down_ms, 0);
    else if (atomic_load(&l->sh->down_ms) == 0)
        atomic_store(&l->sh->down_ms, clock_ms());
}

static enum leader_state
state_of(const struct leader *l)
{
    return (enum leader_state)atomic_load_explicit(&l->sh->state, memory_order_relaxed);
}

/* For INFO, whose lines end where the text has a control character. */
static void
show_fault(struct leader *l, const char *why)
{
    uint64_t next = atomic_load(&l->sh->fault_now) + 1;
    char *text = l->sh->fault[next % 2];
    snprintf(text, LEADER_FAULT, "%s", why);
    for (; *text; text++)
        *text = (unsigned char)*text < ' ' ? ' ' : *text;
    atomic_store(&l->sh->fault_now, next);
}

/* ---- the link's end -------------------------------------------------------------------------- */

static void
hang_up(struct leader *l)
{
    applier_yield(&l->applier);
    ev_timer_stop(l->r->loop, &l->again);
    listed_end(l->r, &l->applier.session);
    connect_end(&l->link);
    copy_file_drop(&l->file, l->r);
    l->loads = false; /* what comes of the load is nobody's any more */
    resp_parser_destroy(&l->parser);
    resp_parser_init(&l->parser);
}

/* Told once for each reason in a row. */
static void
end_link(struct leader *l, int64_t most_ns, const char *format, __builtin_va_list ap)
{
    char why[sizeof l->why];
    vsnprintf(why, sizeof why, format, ap);
    if (strcmp(why, l->why) != 0)
        log_warning(
            "link to the primary %s:%u: %s; trying again", l->link.to.host, l->link.to.port, why);
    memcpy(l->why, why, sizeof l->why);
    show_fault(l, why);
    hang_up(l);
    l->pause_ns = l->pause_ns * 2 < most_ns ? l->pause_ns * 2 : most_ns;
    l->tried_ns = clock_ns();
    set_state(l, LEADER_CONNECT);
}

/* The link has broken, or there is none yet: it may work at any time. */
__attribute__((format(printf, 2, 3))) static void
fail(struct leader *l, const char *format, ...)
{
    __builtin_va_list ap;
    __builtin_va_start(ap, format);
    end_link(l, AGAIN_MOST_NS, format, ap);
    __builtin_va_end(ap);
}

/* What the leader says cannot be taken: mostly it will say the same again. */
__attribute__((format(printf, 2, 3))) static void
refuse(struct leader *l, const char *format, ...)
{
    __builtin_va_list ap;
    __builtin_va_start(ap, format);
    if (l->pause_ns < REFUSED_LEAST_NS)
        l->pause_ns = REFUSED_LEAST_NS;
    end_link(l, REFUSED_MOST_NS, format, ap);
    __builtin_va_end(ap);
}

/* ---- out ------------------------------------------------------------------------------------- */

static void
wait_for(struct leader *l)
{
    bool reads = !l->loads && !ev_is_active(&l->again); /* else what comes waits in the socket */
    connect_wait(&l->link, (reads ? EV_READ : 0) | (buf_pending(&l->link.out) > 0 ? EV_WRITE : 0));
}

static void
flush(struct leader *l)
{
    fd_send(l->link.fd, &l->link.out); /* what is wrong shows when it is read */
    wait_for(l);
}

/* To what has come and was not run yet. */
static void
come_again(struct leader *l)
{
    ev_timer_set(&l->again, SOON_S, 0.);
    ev_timer_start(l->r->loop, &l->again);
    wait_for(l);
}

/* True: the disk has more of the stream than before. The newest ticket is behind all that has run. */
static bool
look_at_disk(struct leader *l)
{
    const struct engine *e = &l->r->engine;
    bool more = config_yes(e, PARAM_APPENDONLY) &&
        synced_look(&l->synced, atomic_load(&e->control->persist.synced));
    synced_note(&l->synced, atomic_load(&e->region->header->ticket) - 1, l->sh->applied);
    return more;
}

/* What is acknowledged to the leader of a group that votes is there after a power cut, if appendfsync is
 * always: the disk has it, and that it reaches so far. */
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

/* With FACK, as from Redis 7.2 on, for WAITAOF at the leader. */
static void
acknowledge(struct leader *l)
{
    struct votes_sh *v = votes_shared(l->r->engine.control);
    char offset[24], synced[24];
    bool counts = promise_acknowledge(v, votes_on(&l->r->engine), l->copies, clock_boot_ns());
    look_at_disk(l);
    snprintf(offset, sizeof offset, "%lu", counts ? (unsigned long)kept(l) : 0);
    snprintf(synced, sizeof synced, "%lu", (unsigned long)l->synced.offset);
    tell_wish(l);
    const char *fack = counts && l->synced.offset ? "FACK" : NULL;
    say_command(&l->link.out, (const char *const[]){"REPLCONF", "ACK", offset, fack, synced, NULL});
    l->acked_ns = clock_ns();
    listed_update(l->r, &l->applier.session);
    flush(l);
}

/* ---- connecting ------------------------------------------------------------------------------ */

static void
conf(struct leader *l, const char *option, const char *value)
{
    say_command(&l->link.out, (const char *const[]){"REPLCONF", option, value, NULL});
    l->confs++;
}

/* Valkey from 9.0 on copies fields that expire only to a follower that says it knows its files; others refuse
 * the word, which does no harm. */
#define VALKEY_VERSION "9.0.0"

/* All but PSYNC, which waits for the answers. */
static void
introduce(struct leader *l)
{
    struct engine *e = &l->r->engine;
    char ip[PARAM_TEXT_MAX], port[16], token[24], group[GROUP_ID_TEXT];
    config_read_text(e, PARAM_REPLICA_ANNOUNCE_IP, ip);
    snprintf(port, sizeof port, "%ld", (long)say_own_port(e));
    l->terms.asked_ms = clock_wall_ms();
    l->terms.admitted = false;
    l->terms.group_id = 0;
    say_command(&l->link.out, (const char *const[]){"PING", NULL});
    l->logs_in = say_login(e, &l->link.out);
    l->confs = 0;
    conf(l, "listening-port", port);
    if (ip[0])
        conf(l, "ip-address", ip);
    say_command(
        &l->link.out, (const char *const[]){"REPLCONF", "capa", "eof", "capa", "psync2", NULL});
    l->confs++;
    conf(l, "version", VALKEY_VERSION);
    unsigned common = l->confs;
    if (!l->copies) /* which is perhaps this one: somebody named its own address */
        conf(l, "kvstash-server", e->control->run_id);
    if (managed_on(e) && managed_shared(e->control)->group[0])
        conf(l, "kvstash-group", managed_shared(e->control)->group);
    if (votes_on(e))
        conf(l, "kvstash-member", votes_write_group(e, group));
    if (votes_needs_lease(e)) { /* the last one: take_token reads its answer */
        snprintf(token, sizeof token, "%lu",
            (unsigned long)atomic_load(&votes_shared(e->control)->promised));
        conf(l, l->copies ? "kvstash-copy" : "kvstash-token", token);
    }
    l->own_confs = l->confs - common;
    l->line = LINE_PING;
}

static void
connect_now(struct leader *l)
{
    enum connect_begun begun = connect_begin(&l->link);
    if (begun == CONNECT_LATER)
        return;
    l->tried_ns = clock_ns();
    if (begun == CONNECT_FAILS) {
        fail(l, "%s", l->link.why);
        return;
    }
    atomic_store(&l->sh->heard_ms, clock_ms());
    set_state(l, LEADER_CONNECTING);
}

static void
on_connected(struct leader *l)
{
    if (!connect_is_up(&l->link)) {
        fail(l, "%s", l->link.why);
        return;
    }
    set_state(l, LEADER_HANDSHAKE);
    l->applier.session.fd = l->link.fd;
    listed_begin(l->r, &l->applier.session, SESSION_LEADER);
    if (config_yes(&l->r->engine, PARAM_TLS_REPLICATION) && !connect_secure(&l->link)) {
        refuse(l, "cannot set up TLS (tls-replication): %s", l->link.why);
        return;
    }
    introduce(l);
    flush(l);
}

/* ---- a full copy comes ----------------------------------------------------------------------- */

static void
begin_copy(struct leader *l, const char *length)
{
    char why[LEADER_FAULT];
    if (copy_file_begin(&l->file, l->r, length, why))
        l->line = LINE_COPY;
    else
        refuse(l, "%s", why);
}

/* The persister checks the file while the old data are served, and then loads it behind the gate. */
static void
load_copy(struct leader *l)
{
    l->copy.token = l->terms.token;
    l->sh->copy = l->copy;
    l->loads = order_ask(&l->r->engine, ORDER_RELOAD,
                   LOADING_RELOAD_COPY | (l->keeps ? 0 : LOADING_RELOAD_NOSAVE)) != 0;
    if (!l->loads) {
        fail(l, "cannot load the full sync while other data is loading"); /* DEBUG RELOAD */
        return;
    }
    log_notice("full sync from %s:%u: received %lu bytes; loading them", l->link.to.host,
        l->link.to.port, (unsigned long)atomic_load(&l->sh->copy_read));
}

/* The data are those of the copy that was loaded. A death in between has all of it done again. */
static void
adopt_copy(struct leader *l)
{
    const struct leader_copy *copy = &l->sh->copy;
    l->sh->applied_db = l->r->engine.control->loading.stream.db;
    l->sh->applied = copy->offset;
    shm_stream_reset(&l->r->stream, copy->offset, 0);
    replica_set_ids(l->r->sh, &copy->ids);
    if (votes_needs_lease(&l->r->engine)) {
        const struct votes_store s = hold_store(l->r);
        data_token_set(&s, copy->token, copy->whole || data_token_is_restored(s.file, copy->token));
    }
    atomic_store(&l->sh->data, LEADER_DATA_APPLIED);
    atomic_store(&l->sh->begins_anew, 0);
    follower_close_all(l->r, "a full sync replaced this server's data");
}

static void
begin_stream(struct leader *l)
{
    l->at = l->told = l->sh->applied;
    l->told_priority = -1;
    l->changed_group = false;
    synced_begin(&l->synced);
    applier_begin(&l->applier);
    replay_set_from_redis(atomic_load(&l->sh->from_redis));
    atomic_store(&l->sh->heard_ms, clock_ms()); /* nobody listened during the load */
    set_state(l, LEADER_CONNECTED);
    acknowledge(l); /* also reads on */
    come_again(l);  /* to what has come already */
    log_notice("replicating from %s:%u at offset %lu", l->link.to.host, l->link.to.port,
        (unsigned long)l->at);
}

bool
leader_settle(struct leader *l)
{
    const struct control_sh *c = l->r->engine.control;
    const struct order_sh *o = order_of(c, ORDER_RELOAD);
    if (!shm_gate_is_open(l->r->engine.region) ||
        (order_is_open(o) && (order_last(o).what & LOADING_RELOAD_COPY)))
        return false;
    bool awaited = l->loads, copied = atomic_load(&l->sh->data) == LEADER_DATA_COPIED;
    l->loads = false;
    if (copied)
        adopt_copy(l);
    if (awaited && copied) {
        if (!votes_needs_lease(&l->r->engine) && hold_backup(l->r))
            hold_leave_backup(l->r);
        begin_stream(l);
    } else if (awaited) {
        atomic_store(&l->sh->begins_anew, 0); /* it would say the same again */
        refuse(l, "the full sync cannot be loaded: %s", c->loading.error);
    }
    return true;
}

static void
take_copy(struct leader *l)
{
    switch (copy_file_take(&l->file, l->r, &l->link.in)) {
    case COPY_FILE_MORE:
        break;
    case COPY_FILE_WHOLE:
        load_copy(l);
        break;
    case COPY_FILE_FAILS:
        refuse(l, "the full sync file cannot be written: %s", strerror(errno));
        break;
    }
}

/* ---- answers --------------------------------------------------------------------------------- */

static void
ask_for_stream(struct leader *l)
{
    char from[24];
    struct replica_ids ids;
    replica_ids(l->r->sh, &ids);
    bool knows = atomic_load(&l->sh->data) == LEADER_DATA_APPLIED &&
        atomic_load(&l->sh->begins_anew) == 0;
    snprintf(from, sizeof from, "%ld", knows ? (long)l->sh->applied + 1 : -1L);
    bool leads = failover_state(l->r->sh) == FAILOVER_FOLLOWS; /* it is asked to */
    say_command(&l->link.out,
        (const char *const[]){
            "PSYNC", knows ? ids.id : "?", from, leads ? "FAILOVER" : NULL, NULL});
    l->line = LINE_PSYNC;
    flush(l);
}

/* +CONTINUE, perhaps with the id that the stream has by now. */
static void
go_on(struct leader *l, const char *id)
{
    struct replica_ids ids;
    replica_ids(l->r->sh, &ids);
    while (*id == ' ')
        id++;
    if (strlen(id) == REPLICA_ID && strcmp(id, ids.id) != 0) {
        memcpy(ids.id2, ids.id, sizeof ids.id2);
        ids.second = l->sh->applied + 1;
        memcpy(ids.id, id, REPLICA_ID);
        follower_close_all(l->r, "the replication ID changed");
        replica_cut(l->r->sh, &l->r->stream); /* the leader may go on with other bytes */
        replica_set_ids(l->r->sh, &ids);
    }
    begin_stream(l);
}

/* A full copy comes. Could it replace data that exist nowhere else? */
static bool
needs_snapshot(struct leader *l)
{
    const struct engine *e = &l->r->engine;
    if (votes_on(e) && (l->changed_group || votes_has_outside_data(e)))
        return true;
    bool from_member = l->copies && l->terms.list.version.token != 0;
    return votes_needs_lease(e) && !from_member &&
        !lost_keep(l->r, l->terms.common, l->terms.common_db);
}

static void
take_psync(struct leader *l, const char *line)
{
    char id[REPLICA_ID + 1];
    unsigned long offset;
    /* that it leads already was the answer to a link that broke: this server must not lead again */
    bool refused = line[0] == '-' && !strstr(line, "can't be sent to a master");
    if (line[0] != '$')
        failover_end(&l->r->engine, refused, refused ? line : "this server is now a replica");
    if (sscanf(line, "+FULLRESYNC %40s %lu", id, &offset) == 2 && strlen(id) == REPLICA_ID) {
        l->copy = (struct leader_copy){.ids.second = UINT64_MAX, .offset = offset};
        memcpy(l->copy.ids.id, id, sizeof id);
        memset(l->copy.ids.id2, '0', REPLICA_ID);
        l->keeps = needs_snapshot(l);
        set_state(l, LEADER_SYNC);
    } else if (strncmp(line, "+CONTINUE", 9) == 0) {
        go_on(l, line + 9);
    } else if (line[0] == '$') {
        begin_copy(l, line + 1);
    } else {
        fail(l, "unexpected reply to PSYNC: '%.200s'", line);
    }
}

static bool
take_list(struct leader *l)
{
    const struct member_list *had = &l->r->members.list, *next = &l->terms.list;
    l->changed_group |= had->version.token != 0 && next->version.token != 0 &&
        (had->id == 0 || had->id != next->id) && !member_list_is_related(had->text, next->text);
    return terms_take_list(&l->terms, l->r);
}

/* A token from outside says nothing about this group's data. If it is higher than the primary's,
 * the next election would replace the group's keys with this server's. */
static void
note_outside_data(struct leader *l)
{
    const struct votes_store s = hold_store(l->r);
    if (!votes_on(&l->r->engine) || !l->r->has_token || !data_token_is_outside(&s))
        return;
    l->changed_group = true;
    const struct terms *t = &l->terms;
    bool leads = !l->copies && t->whole != UINT64_MAX && t->list.version.token != 0;
    /* a primary that this server has just elected may fail before it serves */
    if (leads && (t->answers || atomic_load(&s.sh->data) >= t->token))
        data_token_drop_outside(&s);
}

static void
fail_for_group(struct leader *l)
{
    fail(l,
        "that address leads to a server of another group. To move this server to that group, "
        "start it with an empty directory");
}

/* In a group that votes, or under sentinels: does this server follow it? Then the disk knows that before anything is
 * acknowledged. */
static bool
take_token(struct leader *l, const char *line)
{
    struct terms *t = &l->terms;
    const char *why;
    if (!votes_needs_lease(&l->r->engine))
        return true;
    if (!terms_read(t, l->r, line)) {
        if (strstr(line, MANAGED_OTHER_GROUP))
            fail(l,
                "it is not in this server's group: %.140s; if the group was renamed, run KVSTASH "
                "ROLE %lu free here",
                line + 1,
                (unsigned long)atomic_load(&votes_shared(l->r->engine.control)->promised));
        else if (managed_on(&l->r->engine))
            fail(l, "kvstash-sentinel does not manage it yet");
        else
            refuse(l,
                "it does not support voting, so it cannot be the primary of a quorum-members "
                "group");
        return false;
    }
    if (terms_is_foreign(t, l->r)) {
        fail_for_group(l);
        return false;
    }
    note_outside_data(l);
    if (l->copies) {
        if (t->token != l->copies_token || t->whole < l->copies_end)
            fail(l, "it has lost data since the election started");
    } else if ((why = terms_refusal(t, l->r)) != NULL) {
        fail(l, "%s", why);
    } else if (!hold_promise(l->r, t->token) || !take_list(l)) {
        refuse(l, "cannot save its election token or member list in kvstash.token");
    }
    return l->link.fd >= 0;
}

/* The leader has said its token in the stream. */
static void
take_mark(struct leader *l, uint64_t token)
{
    const struct votes_store s = hold_store(l->r);
    if (l->copies)
        data_token_set(&s, token, false);
    else
        data_token_hear(&s, token, l->at >= l->terms.whole, clock_boot_ns());
}

/* Redis does not know REPLCONF kvstash-server. A kv-stash that passes Redis's stream on says so. */
static void
take_writer(struct leader *l, const char *line)
{
    atomic_store(&l->sh->from_redis,
        strncmp(line, "-ERR", 4) == 0 || strcmp(line, "+" REPLICA_FROM_REDIS) == 0);
}

static void
take_answer(struct leader *l, const char *line)
{
    bool refused = line[0] == '-';
    switch (l->line) {
    case LINE_PING:
        if (refused && !l->copies && strncmp(line, "-NOAUTH", 7) != 0 &&
            strncmp(line, "-NOPERM", 7) != 0 &&
            strncmp(line, "-ERR operation not permitted", 28) != 0)
            fail(l, "unexpected reply to PING: '%.200s'", line);
        else
            l->line = l->logs_in ? LINE_AUTH : LINE_CONF;
        break;
    case LINE_AUTH:
        if (refused)
            refuse(l, "it refuses masterauth: %.200s", line);
        else
            l->line = LINE_CONF;
        break;
    case LINE_CONF: /* an option that it does not know does no harm */
        if (l->confs == l->own_confs && !l->copies)
            take_writer(l, line);
        if (l->confs == 2 && !terms_read_group(&l->terms, l->r, line))
            fail_for_group(l);
        else if (--l->confs == 0 && take_token(l, line))
            ask_for_stream(l);
        break;
    case LINE_PSYNC:
        take_psync(l, line);
        break;
    case LINE_COPY:
        break;
    }
}

/* ---- the stream ------------------------------------------------------------------------------ */

static bool
asks_for_ack(const struct resp_request *q)
{
    return q->argc >= 2 && q->argv[0].len == 8 && q->argv[1].len == 6 &&
        strncasecmp(q->argv[0].data, "replconf", 8) == 0 &&
        strncasecmp(q->argv[1].data, "getack", 6) == 0;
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
    atomic_store(&l->sh->begins_anew, 1);
    l->pause_ns = l->copy_pause_ns;
    refuse(l, "a replicated command %s; requesting a full sync to recover", why);
    l->copy_pause_ns = l->pause_ns;
}

static void
begin_anew_for_command(struct leader *l)
{
    char why[sizeof l->applier.why + 32];
    snprintf(why, sizeof why, "cannot be run: %s", l->applier.why);
    begin_anew(l, why);
}

/* One command, whose bytes stand at this place of what has come. False: no more now. */
static bool
run(struct leader *l, const struct resp_request *q, size_t place)
{
    struct shm_stream *s = &l->r->stream;
    uint64_t end = l->at + q->bytes;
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
        refuse(l, "a replicated command cannot be run: %s", l->applier.why);
    if (got != APPLIED)
        return false;
    l->at = end;
    if (mark != 0)
        take_mark(l, mark);
    if (handover != 0 && !l->copies && end > l->terms.whole) /* else it comes from the backlog */
        candidate_hear_handover(l->r->candidate, handover);
    l->pause_ns = AGAIN_NS; /* what broke the link before is behind it */
    l->why[0] = '\0';
    if (asks) {
        applier_rest(&l->applier); /* who waits for the answer may look at INFO then */
        acknowledge(l);            /* without these bytes */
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
    if (l->applier.session.ticket && recv(l->link.fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) <= 0)
        applier_yield(&l->applier);
}

static void
run_stream(struct leader *l)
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
        come_again(l);
}

/* ---- in -------------------------------------------------------------------------------------- */

static void
take(struct leader *l)
{
    while (l->link.fd >= 0 && state_of(l) != LEADER_CONNECTED && l->line != LINE_COPY) {
        char *line = connect_line(&l->link);
        if (!line) {
            if (buf_pending(&l->link.in) > LINE_BYTES)
                refuse(l, "reply line is longer than %u bytes", LINE_BYTES);
            return;
        }
        if (line[0]) /* an empty one is a sign of life */
            take_answer(l, line);
    }
    if (l->link.fd >= 0 && state_of(l) == LEADER_CONNECTED) {
        run_stream(l);
        applier_rest(&l->applier);
    } else if (l->link.fd >= 0 && l->line == LINE_COPY && !l->loads && l->file.fd >= 0) {
        take_copy(l);
    }
}

static void
receive(struct leader *l)
{
    ssize_t n = connect_receive(&l->link, RECEIVE);
    if (n <= 0 && l->link.tls && tls_relay_fault(l->link.tls)[0]) {
        refuse(l, "%s", tls_relay_fault(l->link.tls));
    } else if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR)) {
        fail(l, "%s%s", n == 0 ? "it has closed the connection" : strerror(errno),
            l->line == LINE_PING && !l->link.tls
                ? "; no data was received: if its port uses TLS, tls-replication must be yes"
                : "");
    } else if (n > 0) {
        replicator_count(l->r, (size_t)n, 0);
        atomic_store_explicit(&l->sh->heard_ms, clock_ms(), memory_order_relaxed);
        take(l);
    }
}

static void
on_event(struct ev_loop *loop, ev_io *io, int events)
{
    struct leader *l = io->data;
    (void)loop;
    if (state_of(l) == LEADER_CONNECTING) {
        on_connected(l);
        return;
    }
    if (events & EV_WRITE)
        flush(l);
    if (events & EV_READ)
        receive(l);
}

static void
on_again(struct ev_loop *loop, ev_timer *t, int events)
{
    struct leader *l = t->data;
    (void)loop;
    (void)events;
    take(l);
    if (l->link.fd >= 0)
        wait_for(l);
}

/* ---- from outside ---------------------------------------------------------------------------- */

struct leader *
leader_open(struct replicator *r)
{
    struct leader *l = calloc(1, sizeof *l);
    if (!l)
        return NULL;
    l->r = r;
    l->sh = &r->sh->leader;
    l->file.fd = -1;
    l->pause_ns = AGAIN_NS;
    connect_open(&l->link, r, on_event, l);
    resp_parser_init(&l->parser);
    applier_open(&l->applier, r);
    ev_timer_init(&l->again, on_again, SOON_S, 0.);
    l->again.data = l;
    return l;
}

void
leader_close(struct leader *l)
{
    hang_up(l);
    applier_close(&l->applier);
    connect_close(&l->link);
    free(l);
}

static void
follow(struct leader *l, const struct replica_role *role, bool copies)
{
    hang_up(l);
    l->why[0] = '\0';
    l->link.to = *role;
    l->copies = copies;
    l->pause_ns = AGAIN_NS;
    l->tried_ns = 0;
    set_state(l, LEADER_CONNECT);
}

void
leader_follow(struct leader *l)
{
    const struct replica_role role = replica_role(l->r->sh);
    follow(l, &role, false);
}

void
leader_await_order(struct leader *l)
{
    l->tried_ns = clock_ns();
    l->pause_ns = ORDER_NS;
}

void
leader_forget(struct leader *l)
{
    atomic_store(&l->sh->begins_anew, 0);
    atomic_store(&l->sh->diverged_ms, 0);
    show_fault(l, "");
}

void
leader_copy_from(struct leader *l, const struct replica_role *member, uint64_t token, uint64_t end)
{
    l->copies_token = token;
    l->copies_end = end;
    follow(l, member, true);
}

void
leader_report(struct leader *l, unsigned reaches)
{
    char bits[16];
    if (state_of(l) != LEADER_CONNECTED || l->copies)
        return;
    snprintf(bits, sizeof bits, "%u", reaches);
    say_command(&l->link.out, (const char *const[]){"REPLCONF", "kvstash-reaches", bits, NULL});
    flush(l);
}

void
leader_leave(struct leader *l)
{
    hang_up(l);
    set_state(l, LEADER_NONE);
}

void
leader_watch(struct leader *l)
{
    int64_t now = clock_ns(), timeout_ms = config_number(&l->r->engine, PARAM_REPL_TIMEOUT) * 1000;
    if (state_of(l) == LEADER_NONE)
        return;
    replica_trim(
        l->r->sh, &l->r->stream, (uint64_t)config_number(&l->r->engine, PARAM_REPL_BACKLOG_SIZE));
    bool settled = leader_settle(l);
    enum leader_state state = state_of(l);
    if (!settled && !l->loads)
        return; /* a load that was asked for before this process began */
    if (listed_killed(&l->applier.session)) {
        fail(l, "connection closed by CLIENT KILL");
    } else if (state == LEADER_CONNECT && votes_is_alone(&l->link.to)) {
        return; /* it follows nobody */
    } else if (state == LEADER_CONNECT && now - l->tried_ns >= l->pause_ns) {
        connect_now(l);
    } else if (state != LEADER_CONNECT && settled &&
        now / 1000000 - atomic_load(&l->sh->heard_ms) > timeout_ms) {
        fail(l, "no data received within repl-timeout");
    } else if (state == LEADER_CONNECTED && (look_at_disk(l) || now - l->acked_ns >= ACK_NS)) {
        acknowledge(l);
    } else if (!settled && now - l->acked_ns >= ACK_NS) {
        l->acked_ns = now;
        buf_append_str(&l->link.out, "\n"); /* a sign of life while the copy is loaded */
        flush(l);
    }
}
